package io.kintsugi.gateway.rest.resource.monitoring;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.health.ComponentHealth;
import io.kintsugi.common.health.HealthSurvey;
import io.kintsugi.common.health.HealthSurvey.HealthSnapshot;
import io.kintsugi.common.health.ReadinessCheck;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.node.ClusterContract.MachineLossVerdict;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.AnonymousCheck;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// REST endpoints for node health, liveness and readiness.
public record HealthResource(Vertx vertx, RuntimeEnvironment env, String version) {
  public List<RestRoute> routes() {
    var readiness = new ReadinessCheck(env);
    var alive = new RestResponse.RawJson(RestResponse.OK, JsonObject.of("status", "alive"));
    return List.of(
        RestRoute.get("/status/health", _ -> status()),
        RestRoute.get("/api/v1/health", new AnonymousCheck(env, this::components)),
        RestRoute.get("/livez", _ -> Future.succeededFuture(alive)),
        RestRoute.get(
            "/readyz",
            new AnonymousCheck(env, _ -> readiness.check().map(HealthResource::toResponse))));
  }

  private static RestResponse toResponse(ReadinessCheck.Readiness readiness) {
    var body = JsonObject.of("status", readiness.status());
    return readiness.isReady()
        ? new RestResponse.RawJson(RestResponse.OK, body)
        : new RestResponse.RawJson(
            RestResponse.UNAVAILABLE, body.put("reason", readiness.reason()));
  }

  private Future<RestResponse> status() {
    var checked = new HealthSurvey(env).check();
    return new SafetySurvey(vertx, env)
        .assess(checked)
        .map(JsonObject::mapFrom)
        .map(safety -> RestResponse.data(status(checked.result()).put("safety", safety)));
  }

  private JsonObject status(HealthSnapshot snapshot) {
    var subsystems = new JsonObject();
    for (var component : snapshot.components()) {
      subsystems.put(
          component.name(),
          new JsonObject()
              .put("status", component.status().toString())
              .put("last_check", ResponseEnvelope.time(component.lastCheck()))
              .put("error_message", component.errorMessage()));
    }
    var node = snapshot.node();
    var uptime =
        node == null
            ? null
            : (Long) Duration.between(node.startedAt(), env.clock().instant()).toSeconds();
    return new JsonObject()
        .put("status", snapshot.status().toString())
        .put("version", node == null ? version : node.version())
        .put("uptime_seconds", uptime)
        .put("subsystems", subsystems)
        .put("machine_loss", toJson(snapshot.verdict()));
  }

  private static @Nullable JsonObject toJson(@Nullable MachineLossVerdict verdict) {
    return verdict == null
        ? null
        : JsonObject.of("survives", verdict.survives().label(), "findings", verdict.findings());
  }

  private Future<RestResponse> components(RestRequest httpRequest) {
    var caller = httpRequest.principal();
    boolean detailed = caller != null && AccessPolicy.allows(caller, Permission.MONITORING_READ);
    var survey = new HealthSurvey(env);
    var checked = survey.check();
    var report = survey.addHardware(checked);
    var safety = new SafetySurvey(vertx, env).assess(checked);
    return Future.all(report, safety)
        .map(_ -> {
          var snapshot = report.result();
          var overall = snapshot.overall(safety.result().level());
          var body =
              new JsonObject()
                  .put("status", overall.label())
                  .put("timestamp", ResponseEnvelope.time(env.clock().instant()));
          if (detailed) {
            body.put("version", version)
                .put("components", components(snapshot))
                .put("machine_loss", toJson(checked.result().verdict()))
                .put("safety", JsonObject.mapFrom(safety.result()))
                .put("absent", new JsonArray(snapshot.absent()));
          }
          boolean up = overall != ComponentHealth.Condition.UNHEALTHY;
          return new RestResponse.RawJson(up ? RestResponse.OK : RestResponse.UNAVAILABLE, body);
        });
  }

  private static JsonObject components(HealthSurvey.ComponentReport snapshot) {
    var components = new JsonObject();
    for (var component : snapshot.components()) {
      components.put(
          component.name(),
          new JsonObject()
              .put("status", component.condition().label())
              .put(
                  "message",
                  component.isStopped() ? "stopped by an operator" : component.errorMessage())
              .put("last_check", ResponseEnvelope.time(component.lastCheck())));
    }
    return components;
  }
}
