package io.kintsugi.rest.resource;

import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginHealthContract.Breaker;
import io.kintsugi.contract.origin.OriginHealthContract.ForceHealth;
import io.kintsugi.contract.origin.OriginHealthContract.GetOriginHealth;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.contract.origin.OriginHealthContract.Probes;
import io.kintsugi.contract.origin.OriginHealthContract.Work;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.rest.support.JsonNumbers;
import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.rest.support.RestResponse;
import io.kintsugi.web.JsonFieldReader;
import io.kintsugi.web.ResponseEnvelope;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// REST handlers to read an origin's health details and to override its health manually.
final class OriginHealthResource {
  private static final List<String> STATES = List.of("healthy", "unhealthy", "measured");
  private static final String MEASURED = "measured";

  private final RuntimeEnvironment env;

  OriginHealthResource(RuntimeEnvironment env) {
    this.env = env;
  }

  Future<RestResponse> get(RestRequest asked) {
    asked.nothing();
    return env.bus()
        .request(OriginHealthContract.GET_ORIGIN_HEALTH, new GetOriginHealth(asked.part("id")))
        .map(health -> RestResponse.data(body(health)));
  }

  Future<RestResponse> force(RestRequest asked) {
    var id = asked.part("id");
    var request = asked.body(fields -> wish(fields, id));
    return env.bus()
        .request(OriginHealthContract.FORCE_HEALTH, request)
        .map(health -> RestResponse.data(body(health)));
  }

  private ForceHealth wish(JsonFieldReader fields, String id) {
    var state = fields.choice("state", STATES);
    var until = fields.text("until");
    var forMillis = fields.durationMillis("for");
    if (!fields.has("state")) {
      fields.refuse("state", "is missing");
    }
    boolean measured = MEASURED.equals(state);
    if (measured && (until != null || forMillis != null)) {
      fields.refuse(until == null ? "for" : "until", "cannot be combined with 'measured'");
    } else if (!measured && (until == null) == (forMillis == null)) {
      fields.refuse("until", "exactly one of 'until' and 'for' is required");
    }
    if (measured) {
      return new ForceHealth(id, null, null);
    }
    var end =
        forMillis == null ? instant(fields, until) : env.clock().instant().plusMillis(forMillis);
    return new ForceHealth(id, state, end);
  }

  private static @Nullable Instant instant(JsonFieldReader fields, @Nullable String text) {
    try {
      return text == null ? null : Instant.parse(text);
    } catch (DateTimeParseException e) {
      fields.refuse("until", "must be a time such as 2026-01-31T12:00:00Z");
      return null;
    }
  }

  private static JsonObject body(OriginHealth health) {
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
    for (var step : health.transitions()) {
      transitions.add(
          new JsonObject()
              .put("at", ResponseEnvelope.time(step.at()))
              .put("from", step.from())
              .put("to", step.to())
              .put("reason", step.reason()));
    }
    var breakers = new JsonArray();
    health.breakers().forEach(breaker -> breakers.add(body(breaker)));
    return new JsonObject()
        .put("id", health.id())
        .put("health", health.health())
        .put("measured", health.measured())
        .put("forced_until", ResponseEnvelope.timeOrNull(health.forcedUntil()))
        .put("flags", new JsonArray(health.flags()))
        .put("reason", health.reason())
        .put("failures_in_row", health.failuresInRow())
        .put("successes_in_row", health.successesInRow())
        .put("fall", health.fall())
        .put("rise", health.rise())
        .put("ejections", health.ejections())
        .put("ejected_until", ResponseEnvelope.timeOrNull(health.ejectedUntil()))
        .put("next_probe", ResponseEnvelope.timeOrNull(health.nextProbe()))
        .put("probes", body(health.probes()))
        .put("work", body(health.work()))
        .put("last_errors", errors)
        .put("transitions", transitions)
        .put("breakers", breakers);
  }

  private static JsonObject body(Probes probes) {
    return new JsonObject()
        .put("done", probes.done())
        .put("failed", probes.failed())
        .put("last_at", ResponseEnvelope.timeOrNull(probes.lastAt()))
        .put("last_ms", JsonNumbers.rounded(probes.lastMillis()));
  }

  private static JsonObject body(Work work) {
    return new JsonObject()
        .put("done", work.done())
        .put("failed", work.failed())
        .put("slow", work.slow())
        .put("samples", work.samples())
        .put("p50_ms", JsonNumbers.rounded(work.p50Millis()))
        .put("p95_ms", JsonNumbers.rounded(work.p95Millis()))
        .put("p99_ms", JsonNumbers.rounded(work.p99Millis()))
        .put("threads", work.threads())
        .put("stuck_threads", work.stuckThreads());
  }

  private static JsonObject body(Breaker breaker) {
    return new JsonObject()
        .put("operation", breaker.operation())
        .put("state", breaker.state())
        .put("calls", breaker.calls())
        .put("failures", breaker.failures())
        .put("slow", breaker.slow())
        .put("refused", breaker.refused())
        .put("openings", breaker.openings())
        .put("open_until", ResponseEnvelope.timeOrNull(breaker.openUntil()));
  }
}
