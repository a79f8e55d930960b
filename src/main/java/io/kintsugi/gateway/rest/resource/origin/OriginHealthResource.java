package io.kintsugi.gateway.rest.resource.origin;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginHealthContract.BreakerStats;
import io.kintsugi.contract.origin.OriginHealthContract.ForceHealth;
import io.kintsugi.contract.origin.OriginHealthContract.GetOriginHealth;
import io.kintsugi.contract.origin.OriginHealthContract.OperationStats;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.contract.origin.OriginHealthContract.ProbeStats;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.JsonNumbers;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;

/// REST handlers to read an origin's health details and to override its health manually.
final class OriginHealthResource {
  private static final String MEASURED = "measured";

  private final RuntimeEnvironment env;

  OriginHealthResource(RuntimeEnvironment env) {
    this.env = env;
  }

  Future<RestResponse> get(RestRequest httpRequest) {
    return env.bus()
        .request(
            OriginHealthContract.GET_ORIGIN_HEALTH,
            new GetOriginHealth(httpRequest.pathParam("id")))
        .map(health -> RestResponse.data(toJson(health)));
  }

  Future<RestResponse> setOverride(RestRequest httpRequest) {
    var id = httpRequest.pathParam("id");
    var request = httpRequest.body(fields -> parseRequest(fields, id, httpRequest.acceptedRisks()));
    return env.bus()
        .request(OriginHealthContract.FORCE_HEALTH, request)
        .map(health -> RestResponse.data(toJson(health)));
  }

  ForceHealth parseRequest(JsonFieldReader fields, String id, AcceptedRisks accepted) {
    var state = fields.requiredText("state");
    var until = fields.text("until");
    var forMillis = fields.durationMillis("for");
    boolean measured = MEASURED.equals(state);
    if (measured && (until != null || forMillis != null)) {
      fields.reject(until == null ? "for" : "until", "cannot be combined with 'measured'");
    } else if (!measured
        && !fields.isRejected("state")
        && fields.has("until") == fields.has("for")) {
      fields.reject("until", "exactly one of 'until' and 'for' is required");
    }
    if (measured) {
      return new ForceHealth(id, null, null);
    }
    var end =
        forMillis == null ? fields.time("until") : env.clock().instant().plusMillis(forMillis);
    return new ForceHealth(id, HealthStatus.fromLabel(state), end, accepted);
  }

  private static JsonObject toJson(OriginHealth health) {
    var errors = new JsonArray();
    for (var error : health.lastErrors()) {
      errors.add(
          new JsonObject()
              .put("at", ResponseEnvelope.time(error.at()))
              .put("operation", error.operation())
              .put("code", error.code())
              .put("message", error.message()));
    }
    var transitions = new JsonArray();
    for (var transition : health.transitions()) {
      transitions.add(
          new JsonObject()
              .put("at", ResponseEnvelope.time(transition.at()))
              .put("from", transition.from().label())
              .put("to", transition.to().label())
              .put("reason", transition.reason()));
    }
    var breakers = health.breakers().stream().map(OriginHealthResource::toJson).toList();
    return new JsonObject()
        .put("id", health.id())
        .put("health", health.health().label())
        .put("measured", health.measured().label())
        .put("forced_until", ResponseEnvelope.timeOrNull(health.forcedUntil()))
        .put("flags", new JsonArray(health.flags()))
        .put("reason", health.reason())
        .put(
            "device",
            new JsonObject()
                .put("smart", health.device().smart().label())
                .put("smart_reason", health.device().smartReason())
                .put("io_errors", health.device().ioErrors())
                .put("problems", health.device().problems()))
        .put("consecutive_failures", health.consecutiveFailures())
        .put("consecutive_successes", health.consecutiveSuccesses())
        .put("fall", health.fall())
        .put("rise", health.rise())
        .put("ejections", health.ejections())
        .put("ejected_until", ResponseEnvelope.timeOrNull(health.ejectedUntil()))
        .put("next_probe", ResponseEnvelope.timeOrNull(health.nextProbe()))
        .put("probes", toJson(health.probes()))
        .put("work", toJson(health.operations()))
        .put("last_errors", errors)
        .put("transitions", transitions)
        .put("breakers", breakers);
  }

  private static JsonObject toJson(ProbeStats probes) {
    return new JsonObject()
        .put("done", probes.total())
        .put("failed", probes.failed())
        .put("last_at", ResponseEnvelope.timeOrNull(probes.lastAt()))
        .put("last_ms", JsonNumbers.rounded(probes.lastMillis()));
  }

  private static JsonObject toJson(OperationStats work) {
    return new JsonObject()
        .put("done", work.total())
        .put("failed", work.failed())
        .put("slow", work.slow())
        .put("samples", work.samples())
        .put("p50_ms", JsonNumbers.rounded(work.p50Millis()))
        .put("p95_ms", JsonNumbers.rounded(work.p95Millis()))
        .put("p99_ms", JsonNumbers.rounded(work.p99Millis()))
        .put("threads", work.threads())
        .put("stuck_threads", work.stuckThreads());
  }

  private static JsonObject toJson(BreakerStats breaker) {
    return new JsonObject()
        .put("operation", breaker.operation())
        .put("state", breaker.state())
        .put("calls", breaker.calls())
        .put("failures", breaker.failures())
        .put("slow", breaker.slow())
        .put("refused", breaker.rejected())
        .put("openings", breaker.openings())
        .put("open_until", ResponseEnvelope.timeOrNull(breaker.openUntil()));
  }
}
