package io.kintsugi.origin.health;

import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.circuitbreaker.CircuitBreaker;
import io.vertx.circuitbreaker.CircuitBreakerOptions;
import io.vertx.circuitbreaker.CircuitBreakerState;
import io.vertx.circuitbreaker.OpenCircuitException;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Rejects one type of operation on a failing or slow origin, so that callers fail over
/// immediately. A Vert.x circuit breaker counts consecutive failures; a [CircuitBreakerWindow]
/// tracks rates and trial calls.
final class OriginCircuitBreaker {
  private static final int FAILURES_MAX = 5;
  private static final Duration OPEN = Duration.ofSeconds(2);

  /// Slightly longer, so that the Vert.x breaker is half-open by then.
  private static final long GATE_MILLIS = OPEN.toMillis() + 100;

  private final Vertx vertx;
  private final RuntimeEnvironment env;
  private final String originId;
  private final IoOperationType operation;
  private final Duration slow;
  private CircuitBreaker circuit;
  private CircuitBreakerWindow gate = CircuitBreakerWindow.CLOSED;

  /// The last failure attributed to the origin. Failures caused by callers do not count.
  private @Nullable KintsugiException told;

  /// True if there were no recent failures, only slow calls.
  private boolean onlySlow = true;

  private long refused;
  private long openings;

  OriginCircuitBreaker(
      Vertx vertx,
      RuntimeEnvironment env,
      String originId,
      IoOperationType operation,
      Duration slow) {
    this.vertx = vertx;
    this.env = env;
    this.originId = originId;
    this.operation = operation;
    this.slow = slow;
    circuit = circuit();
  }

  private CircuitBreaker circuit() {
    var options =
        new CircuitBreakerOptions()
            .setMaxFailures(FAILURES_MAX)
            .setTimeout(-1)
            .setResetTimeout(OPEN.toMillis())
            .setNotificationAddress(null);
    return CircuitBreaker.create(originId + "-" + operation.word(), vertx, options)
        .failurePolicy(response -> response.failed() && response.cause() == told);
  }

  <T> Future<T> run(Supplier<Future<T>> work) {
    if (operation == IoOperationType.WRITE && onlySlow && !isClosed()) {
      // Placement prefers other origins, so this write has no alternative.
      return work.get();
    }
    var admission = gate.admit(nowMillis());
    gate = admission.gate();
    if (!admission.admitted()) {
      return refuse();
    }
    return circuit
        .execute(work)
        .onComplete(done -> {
          gate = gate.left();
          agree();
          if (done.succeeded() && operation == IoOperationType.LIST) {
            // Other operation types report their own latency.
            saw(CircuitBreakerWindow.Outcome.WELL);
          }
        })
        .recover(
            cause -> cause instanceof OpenCircuitException ? refuse() : Future.failedFuture(cause));
  }

  private <T> Future<T> refuse() {
    refused++;
    return Future.failedFuture(
        KintsugiException.of(
            FailureCode.UNAVAILABLE,
            "Circuit breaker open for origin %s (operation %s); retry shortly"
                .formatted(originId, operation.word()),
            "what",
            "origin"));
  }

  /// Records a successful operation and returns whether it was slow.
  boolean took(long nanos) {
    boolean dawdled = nanos > slow.toNanos();
    saw(dawdled ? CircuitBreakerWindow.Outcome.SLOW : CircuitBreakerWindow.Outcome.WELL);
    return dawdled;
  }

  void failed(KintsugiException failure) {
    told = failure;
    saw(CircuitBreakerWindow.Outcome.FAILED);
  }

  private void saw(CircuitBreakerWindow.Outcome outcome) {
    boolean wasOpen = gate.state() == CircuitBreakerWindow.State.OPEN;
    if (gate.state() == CircuitBreakerWindow.State.CLOSED) {
      onlySlow = gate.count(CircuitBreakerWindow.Outcome.FAILED) == 0;
    }
    onlySlow = onlySlow && outcome != CircuitBreakerWindow.Outcome.FAILED;
    gate = gate.saw(outcome, nowMillis(), GATE_MILLIS);
    if (!wasOpen && gate.state() == CircuitBreakerWindow.State.OPEN) {
      openings++;
      if (circuit.state() != CircuitBreakerState.OPEN) {
        circuit.open();
      }
    }
    agree();
  }

  /// Opens the window if the Vert.x breaker has opened.
  private void agree() {
    if (gate.state() != CircuitBreakerWindow.State.OPEN
        && circuit.state() == CircuitBreakerState.OPEN) {
      gate = gate.opened(nowMillis(), GATE_MILLIS);
      openings++;
    }
  }

  /// Counts a probe as a trial call, since an origin with an open breaker may receive no other
  /// traffic.
  ///
  /// @param recovered whether the origin just became healthy, which ends the open period early
  void probed(long nanos, boolean regained) {
    if (gate.state() == CircuitBreakerWindow.State.OPEN
        && (regained || nowMillis() >= gate.untilMillis())) {
      gate = gate.tried();
      // An open Vert.x breaker cannot be reset, so replace it.
      circuit.close();
      circuit = circuit();
    }
    if (gate.state() == CircuitBreakerWindow.State.HALF_OPEN) {
      took(nanos);
    }
  }

  boolean isClosed() {
    return gate.state() == CircuitBreakerWindow.State.CLOSED;
  }

  private long nowMillis() {
    return env.nanos() / 1_000_000;
  }

  OriginHealthContract.Breaker state() {
    boolean open = gate.state() == CircuitBreakerWindow.State.OPEN;
    return new OriginHealthContract.Breaker(
        operation.word(),
        gate.state().word(),
        gate.calls(),
        gate.count(CircuitBreakerWindow.Outcome.FAILED),
        gate.count(CircuitBreakerWindow.Outcome.SLOW),
        refused,
        openings,
        open ? env.clock().instant().plusMillis(gate.untilMillis() - nowMillis()) : null);
  }
}
