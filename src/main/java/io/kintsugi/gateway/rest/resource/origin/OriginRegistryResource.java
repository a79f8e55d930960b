package io.kintsugi.gateway.rest.resource.origin;

import io.kintsugi.common.capacity.ClassCapacitiesLoader;
import io.kintsugi.common.capacity.DurationEstimator;
import io.kintsugi.common.capacity.DurationEstimatorLoader;
import io.kintsugi.common.config.OriginSettingText;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.origin.DrainAction;
import io.kintsugi.contract.origin.DrainState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangeOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainView;
import io.kintsugi.contract.origin.OriginRegistryContract.ListViews;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginChange;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginView;
import io.kintsugi.contract.origin.OriginRegistryContract.Rebalance;
import io.kintsugi.contract.origin.OriginRegistryContract.RemoveOrigin;
import io.kintsugi.contract.origin.OriginRole;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.TrafficLimits;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.support.EstimateJsonMapper;
import io.kintsugi.gateway.rest.support.OriginTrustWarnings;
import io.kintsugi.gateway.rest.support.PoolJsonMapper;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// REST endpoints to add, update, drain, rebalance and remove origins at runtime, and to configure
/// the pool. Credentials are write-only.
public record OriginRegistryResource(RuntimeEnvironment env) {
  public List<RestRoute> routes() {
    return OriginNotFoundExplainer.wrapAll(
        env,
        RestRoute.post("/api/v1/origins", this::create)
            .withReader(body -> readCreate(body, AcceptedRisks.NONE)),
        RestRoute.get("/api/v1/origins/{id}", this::get),
        RestRoute.patch("/api/v1/origins/{id}", this::update)
            .withReader(body -> readChange(body, false)),
        RestRoute.delete("/api/v1/origins/{id}", this::remove),
        RestRoute.get("/api/v1/origins/{id}/stats", this::stats),
        RestRoute.get("/api/v1/origins/{id}/drain", this::drainStatus),
        RestRoute.post("/api/v1/origins/{id}/drain", this::drain),
        RestRoute.post(
            "/api/v1/origins/{id}/rebalance",
            httpRequest -> rebalance(httpRequest, httpRequest.pathParam("id"))),
        RestRoute.get("/api/v1/pool", _ -> pool()),
        RestRoute.patch("/api/v1/pool", this::changePool),
        RestRoute.get("/api/v1/pool/stats", _ -> poolStats()),
        RestRoute.post("/api/v1/pool/rebalance", httpRequest -> rebalance(httpRequest, null)),
        RestRoute.get("/api/v1/pool/explain", this::explain));
  }

  private Future<OriginView> findOrigin(String id) {
    return env.bus()
        .request(OriginRegistryContract.LIST_VIEWS, new ListViews())
        .map(views ->
            views.origins().stream()
                .filter(view -> view.definition().id().equals(id))
                .findFirst()
                .orElseThrow(() ->
                    KintsugiException.notFound(
                        "Origin " + id + " not found", FailureReason.ORIGIN)));
  }

  private Future<RestResponse> get(RestRequest httpRequest) {
    var id = httpRequest.pathParam("id");
    return findOrigin(id)
        .compose(this::describeWithEstimates)
        .compose(body -> OriginTrafficLookup.addTo(body, env, id))
        .map(RestResponse::data);
  }

  private Future<JsonObject> describeWithEstimates(OriginView view) {
    var id = view.definition().id();
    var drain = view.drain();
    return DurationEstimatorLoader.load(env.bus())
        .map(estimator ->
            PoolJsonMapper.toJson(view)
                .put("drain", drain == null ? null : describeDrain(drain, estimator))
                .put(
                    "estimates",
                    estimator.map(found -> EstimateJsonMapper.forOrigin(found, id)).orElse(null)));
  }

  private JsonObject describeDrain(DrainView drain, Optional<DurationEstimator> estimator) {
    return PoolJsonMapper.toJson(drain)
        .put(
            "eta_seconds",
            EstimateJsonMapper.drainSecondsLeft(drain, estimator, env.clock().instant()));
  }

  private Future<RestResponse> stats(RestRequest httpRequest) {
    return findOrigin(httpRequest.pathParam("id"))
        .map(view -> RestResponse.data(PoolJsonMapper.stats(view)));
  }

  private Future<RestResponse> create(RestRequest httpRequest) {
    var request = httpRequest.body(body -> readCreate(body, httpRequest.acceptedRisks()));
    return env.bus()
        .request(OriginRegistryContract.CREATE_ORIGIN, request)
        .compose(view ->
            ClassCapacitiesLoader.loadClasses(env.bus())
                .otherwise(StorageClasses.NONE)
                .map(classes -> RestResponse.created(describeNew(view, classes))));
  }

  private static JsonObject describeNew(OriginView view, StorageClasses classes) {
    var checks =
        view.checks().stream()
            .map(check -> JsonObject.of("status", check.status().label(), "text", check.text()));
    var warning =
        view.checks().stream()
            .filter(check -> check.status() != OriginFinding.Status.OK)
            .map(OriginFinding::text)
            .collect(Collectors.joining(" "));
    return PoolJsonMapper.toJson(view)
        .put("checks", new JsonArray(checks.toList()))
        .put("warning", warning.isEmpty() ? null : warning)
        .put("note", OriginTrustWarnings.forNewOrigin(view.definition(), classes));
  }

  private static CreateOrigin readCreate(JsonFieldReader body, AcceptedRisks accepted) {
    var id = body.requiredText("id");
    var kind = body.choice(body.has("kind") ? "kind" : "origin_type", OriginKind.class);
    if (!body.has("kind") && !body.has("origin_type")) {
      body.reject("origin_type", "is missing");
    }
    var change = readChange(body, true);
    var defaults =
        OriginDefinition.of(
            id,
            Objects.requireNonNullElse(kind, OriginKind.LOCAL),
            Objects.requireNonNullElse(change.settings(), Map.of()));
    var role = body.choice("role", OriginRole.class);
    return new CreateOrigin(
        change.applyTo(defaults).role(role).build(),
        Objects.requireNonNullElse(change.credentials(), OriginCredentials.NONE),
        body.text("node"),
        accepted,
        body.text("storage_class"));
  }

  private Future<RestResponse> update(RestRequest httpRequest) {
    var change = httpRequest.body(body -> readChange(body, false));
    return env.bus()
        .request(
            OriginRegistryContract.CHANGE_ORIGIN,
            new ChangeOrigin(httpRequest.pathParam("id"), change, httpRequest.acceptedRisks()))
        .map(view -> RestResponse.data(PoolJsonMapper.toJson(view)));
  }

  /// @param creating whether to reject empty settings
  private static OriginChange readChange(JsonFieldReader body, boolean creating) {
    return new OriginChange(
        readSettings(body, creating),
        body.intValue("priority"),
        body.text("domain"),
        body.flag("enabled"),
        body.flag("read_enabled"),
        body.flag("write_enabled"),
        body.sizeBytes("reserve_bytes"),
        body.sizeBytes("capacity"),
        body.number("cost_per_gb"),
        body.sizeBytes("size_threshold"),
        body.number("weight"),
        readCredentials(body),
        body.flag("remote"),
        new TrafficLimits(
            body.bytesPerSecond("bandwidth_limit"),
            body.longValue("monthly_requests"),
            body.sizeBytes("monthly_download")));
  }

  private static Map<String, String> readSettings(JsonFieldReader body, boolean creating) {
    var settings = new HashMap<String, String>();
    for (var name : OriginKind.allSettings()) {
      var value = body.text(name);
      if (value != null && creating && value.isEmpty()) {
        body.reject(name, "must not be empty");
      }
      if (value != null) {
        settings.put(name, OriginSettingText.normalize(name, value));
      }
    }
    return settings;
  }

  private static @Nullable OriginCredentials readCredentials(JsonFieldReader body) {
    var values = body.textMap("credentials");
    return values == null ? null : new OriginCredentials(values);
  }

  private Future<RestResponse> remove(RestRequest httpRequest) {
    boolean force = httpRequest.query(query -> query.isSet("force"));
    return env.bus()
        .request(
            OriginRegistryContract.REMOVE_ORIGIN,
            new RemoveOrigin(
                httpRequest.pathParam("id"),
                force ? AcceptedRisks.FORCED_REMOVAL : httpRequest.acceptedRisks()))
        .map(removed ->
            RestResponse.data(
                new JsonObject()
                    .put("id", removed.originId())
                    .put("removed", true)
                    .put("segments_lost", removed.segments())));
  }

  private Future<RestResponse> drain(RestRequest httpRequest) {
    var action = httpRequest.body(body -> body.choiceOr("action", DrainAction.START));
    return env.bus()
        .request(
            OriginRegistryContract.DRAIN_ORIGIN,
            new DrainOrigin(httpRequest.pathParam("id"), action, httpRequest.acceptedRisks()))
        .map(drain -> RestResponse.data(PoolJsonMapper.toJson(drain)));
  }

  private Future<RestResponse> drainStatus(RestRequest httpRequest) {
    var id = httpRequest.pathParam("id");
    return findOrigin(id)
        .compose(view -> {
          var usage = view.usage();
          var none =
              new DrainView(
                  id, DrainState.NONE, null, usage.segments(), usage.liveBytes(), 0, 0, null);
          var drain = Objects.requireNonNullElse(view.drain(), none);
          return DurationEstimatorLoader.load(env.bus())
              .map(estimator -> RestResponse.data(describeDrain(drain, estimator)));
        });
  }

  private Future<RestResponse> rebalance(RestRequest httpRequest, @Nullable String id) {
    var action = httpRequest.body(body -> body.choiceOr("action", DrainAction.START));
    return env.bus()
        .request(OriginRegistryContract.REBALANCE, new Rebalance(id, action))
        .map(view -> RestResponse.data(PoolJsonMapper.toJson(view)));
  }

  private Future<RestResponse> pool() {
    return env.bus()
        .request(OriginRegistryContract.GET_POOL, new OriginRegistryContract.GetPool())
        .map(pool -> RestResponse.data(PoolJsonMapper.toJson(pool)));
  }

  private Future<RestResponse> poolStats() {
    return env.bus()
        .request(OriginRegistryContract.GET_POOL, new OriginRegistryContract.GetPool())
        .map(pool -> RestResponse.data(PoolJsonMapper.stats(pool)));
  }

  private Future<RestResponse> changePool(RestRequest httpRequest) {
    var change =
        httpRequest.body(body ->
            new OriginRegistryContract.ChangePool(
                body.choice("strategy", PlacementStrategy.class),
                body.intValue("replication_factor"),
                body.durationMillis("health_check_interval"),
                body.flag("auto_failover"),
                body.intValue("min_healthy_backends"),
                httpRequest.acceptedRisks()));
    return env.bus()
        .request(OriginRegistryContract.CHANGE_POOL, change)
        .map(config -> RestResponse.data(PoolJsonMapper.toJson(config)));
  }

  private Future<RestResponse> explain(RestRequest httpRequest) {
    var request =
        httpRequest.query(query ->
            new PlacementRequest(
                    query.requiredInt("count"),
                    List.of(),
                    query.choice("strategy", PlacementStrategy.class),
                    query.requiredLong("size"),
                    query.requiredLong("key"))
                .withStorageClass(query.text("storage_class")));
    return env.bus()
        .request(OriginRegistryContract.EXPLAIN_PLACEMENT, request)
        .map(found -> RestResponse.data(PoolJsonMapper.toJson(found)));
  }
}
