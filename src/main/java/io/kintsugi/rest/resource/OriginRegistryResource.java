package io.kintsugi.rest.resource;

import io.kintsugi.contract.origin.OriginContract.Place;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangeOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.ListViews;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginChange;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginView;
import io.kintsugi.contract.origin.OriginRegistryContract.Rebalance;
import io.kintsugi.contract.origin.OriginRegistryContract.RemoveOrigin;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.rest.support.ApiEnumValues;
import io.kintsugi.rest.support.PoolJsonMapper;
import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.rest.support.RestResponse;
import io.kintsugi.rest.support.RestRoute;
import io.kintsugi.web.JsonFieldReader;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// REST endpoints to add, update, drain, rebalance and remove origins at runtime, and to configure
/// the pool. Credentials are write-only.
public final class OriginRegistryResource {
  private static final List<String> KINDS = List.of("local", "nfs", "smb", "s3", "sftp");
  private static final int PORT_MAX = 65_535;

  private final RuntimeEnvironment env;

  public OriginRegistryResource(RuntimeEnvironment env) {
    this.env = env;
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/api/v1/origins", this::create),
        RestRoute.get("/api/v1/origins/{id}", this::get),
        RestRoute.patch("/api/v1/origins/{id}", this::change),
        RestRoute.delete("/api/v1/origins/{id}", this::remove),
        RestRoute.get("/api/v1/origins/{id}/stats", this::stats),
        RestRoute.get("/api/v1/origins/{id}/drain", this::drained),
        RestRoute.post("/api/v1/origins/{id}/drain", this::drain),
        RestRoute.post(
            "/api/v1/origins/{id}/rebalance", asked -> rebalance(asked, asked.part("id"))),
        RestRoute.get("/api/v1/pool", this::pool),
        RestRoute.patch("/api/v1/pool", this::changePool),
        RestRoute.get("/api/v1/pool/stats", this::poolStats),
        RestRoute.post("/api/v1/pool/rebalance", asked -> rebalance(asked, null)),
        RestRoute.get("/api/v1/pool/explain", this::explain));
  }

  private Future<OriginView> view(String id) {
    return env.bus()
        .request(OriginRegistryContract.LIST_VIEWS, new ListViews())
        .map(views ->
            views.origins().stream()
                .filter(view -> view.definition().id().equals(id))
                .findFirst()
                .orElseThrow(() ->
                    KintsugiException.of(
                        FailureCode.NOT_FOUND, "Origin " + id + " not found", "what", "origin")));
  }

  private Future<RestResponse> get(RestRequest asked) {
    asked.nothing();
    return view(asked.part("id")).map(view -> RestResponse.data(PoolJsonMapper.of(view)));
  }

  private Future<RestResponse> stats(RestRequest asked) {
    asked.nothing();
    return view(asked.part("id")).map(view -> RestResponse.data(PoolJsonMapper.stats(view)));
  }

  private Future<RestResponse> create(RestRequest asked) {
    var request =
        asked.body(body -> {
          var id = body.requiredText("id");
          var kind = body.choice(body.has("kind") ? "kind" : "origin_type", KINDS);
          if (!body.has("kind") && !body.has("origin_type")) {
            body.refuse("origin_type", "is missing");
          }
          var change = change(body, true);
          var usual =
              OriginDefinition.of(
                  id,
                  Objects.requireNonNullElse(kind, "local"),
                  Objects.requireNonNullElse(change.settings(), Map.of()));
          var role = body.choice("role", List.of("shards", "files"));
          return new CreateOrigin(
              change.saidOf(usual).role(role).done(),
              Objects.requireNonNullElse(change.secrets(), OriginCredentials.NONE));
        });
    return env.bus()
        .request(OriginRegistryContract.CREATE_ORIGIN, request)
        .map(
            view -> new RestResponse.Data(RestResponse.CREATED, PoolJsonMapper.of(view), Map.of()));
  }

  private Future<RestResponse> change(RestRequest asked) {
    var change = asked.body(body -> change(body, false));
    return env.bus()
        .request(OriginRegistryContract.CHANGE_ORIGIN, new ChangeOrigin(asked.part("id"), change))
        .map(view -> RestResponse.data(PoolJsonMapper.of(view)));
  }

  /// @param creating whether to reject empty settings
  private static OriginChange change(JsonFieldReader body, boolean whole) {
    return new OriginChange(
        settings(body, whole),
        body.wholeInt("priority", 0, Integer.MAX_VALUE),
        body.text("domain"),
        body.flag("enabled"),
        body.flag("read_enabled"),
        body.flag("write_enabled"),
        body.whole("reserve_bytes", 0, Long.MAX_VALUE),
        body.whole("capacity", 0, Long.MAX_VALUE),
        body.number("cost_per_gb", 0, Double.MAX_VALUE),
        body.whole("size_threshold", -1, Long.MAX_VALUE),
        body.number("weight", 0, Double.MAX_VALUE),
        secrets(body));
  }

  private static Map<String, String> settings(JsonFieldReader body, boolean whole) {
    var settings = new HashMap<String, String>();
    for (var name : OriginKind.allSettings()) {
      var value =
          switch (name) {
            case "port" -> {
              var port = body.wholeInt(name, 1, PORT_MAX);
              yield port == null ? null : port.toString();
            }
            case "encrypt", "path_style" -> {
              var flag = body.flag(name);
              yield flag == null ? null : flag.toString();
            }
            default -> body.scalar(name);
          };
      if (value != null && whole && value.isEmpty()) {
        body.refuse(name, "must not be empty");
      }
      if (value != null) {
        settings.put(name, value);
      }
    }
    return settings;
  }

  private static @Nullable OriginCredentials secrets(JsonFieldReader body) {
    var given = body.object("credentials");
    if (given == null) {
      return null;
    }
    var values = new HashMap<String, String>();
    for (var kind : OriginKind.values()) {
      for (var name : kind.secrets()) {
        var value = given.text(name);
        if (value != null) {
          values.put(name, value);
        }
      }
    }
    return new OriginCredentials(values);
  }

  private Future<RestResponse> remove(RestRequest asked) {
    boolean force =
        "true"
            .equals(
                asked.query(q ->
                    Objects.requireNonNullElse(q.choice("force", List.of("true", "false")), "")));
    return env.bus()
        .request(OriginRegistryContract.REMOVE_ORIGIN, new RemoveOrigin(asked.part("id"), force))
        .map(removed ->
            RestResponse.data(
                new JsonObject()
                    .put("id", removed.originId())
                    .put("removed", true)
                    .put("segments_lost", removed.segments())));
  }

  private Future<RestResponse> drain(RestRequest asked) {
    var action =
        asked.body(body ->
            Objects.requireNonNullElse(
                body.choice("action", List.of("start", "pause", "resume", "cancel")), "start"));
    return env.bus()
        .request(OriginRegistryContract.DRAIN_ORIGIN, new DrainOrigin(asked.part("id"), action))
        .map(drain -> RestResponse.data(PoolJsonMapper.of(drain)));
  }

  private Future<RestResponse> drained(RestRequest asked) {
    asked.nothing();
    var id = asked.part("id");
    return view(id)
        .map(view ->
            RestResponse.data(
                PoolJsonMapper.of(
                    view.drain() == null
                        ? new OriginRegistryContract.DrainView(
                            id,
                            "none",
                            null,
                            view.usage().segments(),
                            view.usage().liveBytes(),
                            0,
                            0)
                        : view.drain())));
  }

  private Future<RestResponse> rebalance(RestRequest asked, @Nullable String id) {
    var action =
        asked.body(body ->
            Objects.requireNonNullElse(body.choice("action", List.of("start", "cancel")), "start"));
    return env.bus()
        .request(OriginRegistryContract.REBALANCE, new Rebalance(id, action))
        .map(view -> RestResponse.data(PoolJsonMapper.of(view)));
  }

  private Future<RestResponse> pool(RestRequest asked) {
    asked.nothing();
    return env.bus()
        .request(OriginRegistryContract.GET_POOL, new OriginRegistryContract.GetPool())
        .map(pool -> RestResponse.data(PoolJsonMapper.of(pool)));
  }

  private Future<RestResponse> poolStats(RestRequest asked) {
    asked.nothing();
    return env.bus()
        .request(OriginRegistryContract.GET_POOL, new OriginRegistryContract.GetPool())
        .map(pool -> RestResponse.data(PoolJsonMapper.stats(pool)));
  }

  private Future<RestResponse> changePool(RestRequest asked) {
    var change =
        asked.body(body ->
            new OriginRegistryContract.ChangePool(
                body.choice("strategy", ApiEnumValues.PLACEMENTS),
                body.wholeInt("replication_factor", 1, Integer.MAX_VALUE),
                body.durationMillis("health_check_interval"),
                body.flag("auto_failover"),
                body.wholeInt("min_healthy_backends", 1, Integer.MAX_VALUE)));
    return env.bus()
        .request(OriginRegistryContract.CHANGE_POOL, change)
        .map(config -> RestResponse.data(PoolJsonMapper.of(config)));
  }

  private Future<RestResponse> explain(RestRequest asked) {
    var request =
        asked.query(query ->
            new Place(
                (int) query.whole("count", 1, PoolJsonMapper.COUNT_MAX, 1),
                List.of(),
                Objects.requireNonNullElse(query.choice("strategy", ApiEnumValues.PLACEMENTS), ""),
                query.whole("size", 0, Long.MAX_VALUE >> 1, 0),
                query.whole("key", 0, Long.MAX_VALUE, 0)));
    return env.bus()
        .request(OriginRegistryContract.EXPLAIN, request)
        .map(found -> RestResponse.data(PoolJsonMapper.of(found)));
  }
}
