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
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// REST endpoints for node health, liveness and readiness.
public final class HealthResource {
  private final RuntimeEnvironment env;
  private final String version;
  private final HealthSurvey survey;

  public HealthResource(RuntimeEnvironment env, String version) {
    this.env = env;
    this.version = version;
    survey = new HealthSurvey(env);
  }

  public List<RestRoute> routes() {
    var readiness = new ReadinessCheck(env);
    return List.of(
        RestRoute.get("/status/health", _ -> status()),
        RestRoute.get("/api/v1/health", new AnonymousCheck(env, this::components)),
        RestRoute.get("/livez", _ -> alive()),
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
    return survey.check().map(snapshot -> RestResponse.data(status(snapshot)));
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
        : JsonObject.of(
            "survives",
            verdict.survives().label(),
            "findings",
            new JsonArray(verdict.findings().stream().map(JsonObject::mapFrom).toList()));
  }

  private Future<RestResponse> components(RestRequest httpRequest) {
    return survey
        .checkWithHardware()
        .map(snapshot -> {
          var worst = snapshot.worst();
          // The overall status reports unknown as degraded.
          var overall =
              worst == ComponentHealth.Condition.UNKNOWN
                  ? ComponentHealth.Condition.DEGRADED
                  : worst;
          var body =
              new JsonObject()
                  .put("status", overall.label())
                  .put("timestamp", ResponseEnvelope.time(env.clock().instant()));
          var caller = httpRequest.principal();
          if (caller != null && AccessPolicy.allows(caller, Permission.MONITORING_READ)) {
            body.put("version", version)
                .put("components", components(snapshot))
                .put("machine_loss", toJson(snapshot.verdict()))
                .put("absent", new JsonArray(snapshot.absent()));
          }
          int code =
              overall == ComponentHealth.Condition.UNHEALTHY
                  ? RestResponse.UNAVAILABLE
                  : RestResponse.OK;
          return new RestResponse.RawJson(code, body);
        });
  }

  private static JsonObject components(HealthSnapshot snapshot) {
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

  private Future<RestResponse> alive() {
    return Future.succeededFuture(
        new RestResponse.RawJson(RestResponse.OK, new JsonObject().put("status", "alive")));
  }

  Future<List<ComponentHealth>> checkComponents() {
    return survey.check().map(HealthSnapshot::components);
  }
}
