package io.kintsugi.rest.resource;

import io.kintsugi.contract.GcContract;
import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.JournalContract;
import io.kintsugi.contract.MemberContract;
import io.kintsugi.contract.MemberContract.GetNode;
import io.kintsugi.contract.MemberContract.Node;
import io.kintsugi.contract.MetricsContract;
import io.kintsugi.contract.MetricsContract.MetricValues;
import io.kintsugi.contract.MetricsContract.QueryMetrics;
import io.kintsugi.contract.PolicyContract;
import io.kintsugi.contract.PolicyContract.GetPolicies;
import io.kintsugi.contract.PolicyContract.Policies;
import io.kintsugi.contract.ScanContract;
import io.kintsugi.contract.TreeMaintenanceContract;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.model.SubsystemStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFileOrigins;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.rest.support.ComponentHealth;
import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.rest.support.RestResponse;
import io.kintsugi.rest.support.RestRoute;
import io.kintsugi.web.ResponseEnvelope;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// REST endpoints for node health, liveness and readiness. Components are queried in parallel with
/// a short timeout, so that an unresponsive one is reported instead of blocking the response.
public final class HealthResource {
  private static final long TIMEOUT_MILLIS = 2_000;
  private static final String UNRECOVERABLE = "heal_queue_unrecoverable";
  private static final String CATALOG_FREE = "catalog_free_bytes";

  /// PostgreSQL can write this much between checkpoints, and shuts down if the disk fills up.
  private static final long CATALOG_FREE_MIN = 1L << 30;

  private final RuntimeEnvironment env;
  private final String version;

  private record Round(
      List<ComponentHealth> parts, @Nullable Node node, @Nullable Policies policies) {
    ComponentHealth.Condition worst() {
      return parts.stream()
          .map(ComponentHealth::condition)
          .max(Comparator.naturalOrder())
          .orElse(ComponentHealth.Condition.UNKNOWN);
    }
  }

  private record Known<T>(@Nullable T value) {}

  public HealthResource(RuntimeEnvironment env, String version) {
    this.env = env;
    this.version = version;
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/status/health", this::status),
        RestRoute.get("/api/v1/health", this::components).forAnybody(),
        RestRoute.get("/livez", this::alive).forAnybody(),
        RestRoute.get("/readyz", this::ready).forAnybody());
  }

  private Future<RestResponse> status(RestRequest asked) {
    asked.nothing();
    return round().map(round -> RestResponse.data(status(round)));
  }

  private JsonObject status(Round round) {
    var subsystems = new JsonObject();
    for (var part : round.parts()) {
      subsystems.put(
          part.name(),
          new JsonObject()
              .put("status", part.status())
              .put("last_check", ResponseEnvelope.time(part.lastCheck()))
              .put("error_message", part.errorMessage()));
    }
    var node = round.node();
    var uptime =
        node == null
            ? null
            : (Long) Duration.between(node.started(), env.clock().instant()).toSeconds();
    return new JsonObject()
        .put("status", word(round))
        .put("version", node == null ? version : node.version())
        .put("uptime_seconds", uptime)
        .put("subsystems", subsystems);
  }

  /// Degradation takes precedence over the configured run state. Stopped components do not count as
  /// degraded.
  private static String word(Round round) {
    var policies = round.policies();
    boolean wrong =
        round.parts().stream()
            .anyMatch(
                part -> part.condition() != ComponentHealth.Condition.HEALTHY && !part.isStopped());
    if (policies == null || wrong) {
      return "Degraded";
    }
    return policies.system().status();
  }

  private Future<RestResponse> components(RestRequest asked) {
    asked.nothing();
    return round()
        .map(round -> {
          var worst = round.worst();
          // The overall status reports unknown as degraded.
          var whole =
              worst == ComponentHealth.Condition.UNKNOWN
                  ? ComponentHealth.Condition.DEGRADED
                  : worst;
          var body =
              new JsonObject()
                  .put("status", whole.label())
                  .put("timestamp", ResponseEnvelope.time(env.clock().instant()));
          if (asked.isLocal()) {
            body.put("version", version).put("components", components(round));
          }
          int code =
              whole == ComponentHealth.Condition.UNHEALTHY
                  ? RestResponse.UNAVAILABLE
                  : RestResponse.OK;
          return new RestResponse.Bare(code, body);
        });
  }

  private static JsonObject components(Round round) {
    var components = new JsonObject();
    for (var part : round.parts()) {
      components.put(
          part.name(),
          new JsonObject()
              .put("status", part.condition().label())
              .put("message", part.isStopped() ? "stopped by an operator" : part.errorMessage())
              .put("last_check", ResponseEnvelope.time(part.lastCheck())));
    }
    return components;
  }

  private Future<RestResponse> alive(RestRequest asked) {
    asked.nothing();
    return Future.succeededFuture(
        new RestResponse.Bare(RestResponse.OK, new JsonObject().put("status", "alive")));
  }

  private Future<RestResponse> ready(RestRequest asked) {
    asked.nothing();
    var node = known(MemberContract.GET_NODE, new GetNode());
    var cluster = known(CatalogOriginContract.GET_CLUSTER, new GetCluster());
    var journal = told("journal", JournalContract.STATUS).map(ComponentHealth::vital);
    return Future.all(node, cluster, journal)
        .map(_ -> {
          var member = node.result().value();
          boolean ready =
              member != null
                  && member.ready()
                  && cluster.result().value() != null
                  && journal.result().condition() != ComponentHealth.Condition.UNHEALTHY;
          boolean starting = member == null || !member.ready();
          return new RestResponse.Bare(
              ready ? RestResponse.OK : RestResponse.UNAVAILABLE,
              new JsonObject()
                  .put("status", ready ? "ready" : starting ? "starting" : "unavailable"));
        });
  }

  Future<List<ComponentHealth>> parts() {
    return round().map(Round::parts);
  }

  private Future<Round> round() {
    var scanner = told("scanner", ScanContract.STATUS);
    var figures =
        known(
            MetricsContract.QUERY_METRICS,
            new QueryMetrics(TIMEOUT_MILLIS, List.of(UNRECOVERABLE, CATALOG_FREE)));
    var heal =
        told("heal", HealContract.STATUS)
            .compose(part -> figures.map(known -> part.complaining(lost(known.value()))));
    var collect = told("collect", GcContract.STATUS);
    var metrics = told("metrics", MetricsContract.STATUS);
    var journal = told("journal", JournalContract.STATUS).map(ComponentHealth::vital);
    var trees = told("trees", TreeMaintenanceContract.STATUS);
    var catalog =
        part(
                "catalog",
                CatalogOriginContract.GET_CLUSTER,
                new GetCluster(),
                _ -> ComponentHealth.catalog(env.clock().instant()))
            .compose(part -> figures.map(known -> part.complaining(cramped(known.value()))));
    var files = known(OriginFileReadContract.LIST_FILE_ORIGINS, new ListFileOrigins());
    var origins =
        part(
                "origins",
                OriginContract.LIST_ORIGINS,
                new ListOrigins(),
                list -> ComponentHealth.origins(list.origins(), env.clock().instant()))
            .compose(shards -> files.map(of -> shards.with(of.value())));
    var node = known(MemberContract.GET_NODE, new GetNode());
    var policies = known(PolicyContract.GET_POLICIES, new GetPolicies());
    return Future.all(
            List.of(
                scanner, heal, collect, metrics, journal, trees, catalog, origins, node, policies))
        .map(_ ->
            new Round(
                List.of(
                    scanner.result(),
                    heal.result(),
                    collect.result(),
                    metrics.result(),
                    journal.result(),
                    trees.result(),
                    catalog.result(),
                    origins.result()),
                node.result().value(),
                policies.result().value()));
  }

  /// An idle healer does not imply health: it may have given up on some segments.
  private static @Nullable String lost(@Nullable MetricValues figures) {
    long segments = figure(figures, UNRECOVERABLE, 0);
    return segments == 0
        ? null
        : "%d segments have lost more shards than can be rebuilt; run a scan to list the affected objects"
            .formatted(segments);
  }

  private static @Nullable String cramped(@Nullable MetricValues figures) {
    long free = figure(figures, CATALOG_FREE, CATALOG_FREE_MIN);
    return free >= CATALOG_FREE_MIN
        ? null
        : "The catalog disk has only %d MB left; the database stops when it is full".formatted(free / 1_000_000);
  }

  private static long figure(@Nullable MetricValues figures, String name, long unknown) {
    return figures == null
        ? unknown
        : figures.metrics().stream()
            .filter(figure -> figure.name().equals(name))
            .mapToLong(figure -> (long) figure.value())
            .findFirst()
            .orElse(unknown);
  }

  private Future<ComponentHealth> told(
      String name, RpcMethod<SubsystemStatus.Ask, SubsystemStatus> call) {
    return env.bus()
        .request(call, new SubsystemStatus.Ask(), TIMEOUT_MILLIS)
        .map(subsystem -> ComponentHealth.of(name, subsystem))
        .otherwise(cause ->
            ComponentHealth.silent(
                name, KintsugiException.from(cause), false, env.clock().instant()));
  }

  private <Q extends Record, A extends Record> Future<ComponentHealth> part(
      String name, RpcMethod<Q, A> call, Q request, Function<A, ComponentHealth> part) {
    return env.bus()
        .request(call, request, TIMEOUT_MILLIS)
        .map(part)
        .otherwise(cause ->
            ComponentHealth.silent(
                name, KintsugiException.from(cause), true, env.clock().instant()));
  }

  private <Q extends Record, A extends Record> Future<Known<A>> known(
      RpcMethod<Q, A> call, Q request) {
    return env.bus()
        .request(call, request, TIMEOUT_MILLIS)
        .map(response -> new Known<A>(response))
        .otherwise(_ -> new Known<A>(null));
  }
}
