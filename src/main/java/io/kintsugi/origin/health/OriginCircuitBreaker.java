package io.kintsugi.origin.health;

import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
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
  private static final int MAX_FAILURES = 5;
  private static final Duration OPEN_DURATION = Duration.ofSeconds(2);

  /// Slightly longer, so that the Vert.x breaker is half-open by then.
  private static final long WINDOW_OPEN_MILLIS = OPEN_DURATION.toMillis() + 100;

  private final Vertx vertx;
  private final RuntimeEnvironment env;
  private final String originId;
  private final IoOperationType operation;
  private final Duration slowThreshold;
  private CircuitBreaker circuit;
  private CircuitBreakerWindow window = CircuitBreakerWindow.CLOSED;

  /// The last failure attributed to the origin. Failures caused by callers do not count.
  private @Nullable KintsugiException lastOriginFailure;

  /// True if there were no recent failures, only slow calls.
  private boolean onlySlow = true;

  private long rejected;
  private long openings;

  OriginCircuitBreaker(
      Vertx vertx,
      RuntimeEnvironment env,
      String originId,
      IoOperationType operation,
      Duration slowThreshold) {
    this.vertx = vertx;
    this.env = env;
    this.originId = originId;
    this.operation = operation;
    this.slowThreshold = slowThreshold;
    circuit = newCircuit();
  }

  private CircuitBreaker newCircuit() {
    var options =
        new CircuitBreakerOptions()
            .setMaxFailures(MAX_FAILURES)
            .setTimeout(-1)
            .setResetTimeout(OPEN_DURATION.toMillis())
            .setNotificationAddress(null);
    return CircuitBreaker.create(originId + "-" + operation.label(), vertx, options)
        .failurePolicy(response -> response.failed() && response.cause() == lastOriginFailure);
  }

  <T> Future<T> execute(Supplier<Future<T>> task) {
    if (operation == IoOperationType.WRITE && onlySlow && !isClosed()) {
      // Placement prefers other origins, so this write has no alternative.
      return task.get();
    }
    var admission = window.admit(nowMillis());
    window = admission.window();
    if (!admission.admitted()) {
      return reject();
    }
    return circuit
        .execute(task)
        .onComplete(result -> {
          window = window.onCallEnded();
          syncWindowWithCircuit();
          if (result.succeeded() && operation == IoOperationType.LIST) {
            // Other operation types report their own latency.
            recordOutcome(CircuitBreakerWindow.Outcome.SUCCESS);
          }
        })
        .recover(
            cause -> cause instanceof OpenCircuitException ? reject() : Future.failedFuture(cause));
  }

  private <T> Future<T> reject() {
    rejected++;
    return Future.failedFuture(
        KintsugiException.of(
            FailureCode.UNAVAILABLE,
            "Circuit breaker open for origin %s (operation %s); retry shortly"
                .formatted(originId, operation.label()),
            FailureReason.ORIGIN));
  }

  /// Records a successful operation and returns whether it was slow.
  boolean recordLatency(long nanos) {
    boolean isSlow = nanos > slowThreshold.toNanos();
    recordOutcome(
        isSlow ? CircuitBreakerWindow.Outcome.SLOW : CircuitBreakerWindow.Outcome.SUCCESS);
    return isSlow;
  }

  void recordFailure(KintsugiException failure) {
    lastOriginFailure = failure;
    recordOutcome(CircuitBreakerWindow.Outcome.FAILED);
  }

  private void recordOutcome(CircuitBreakerWindow.Outcome outcome) {
    boolean wasOpen = window.state() == CircuitBreakerWindow.State.OPEN;
    if (window.state() == CircuitBreakerWindow.State.CLOSED) {
      onlySlow = window.count(CircuitBreakerWindow.Outcome.FAILED) == 0;
    }
    onlySlow = onlySlow && outcome != CircuitBreakerWindow.Outcome.FAILED;
    window = window.recordOutcome(outcome, nowMillis(), WINDOW_OPEN_MILLIS);
    if (!wasOpen && window.state() == CircuitBreakerWindow.State.OPEN) {
      openings++;
      if (circuit.state() != CircuitBreakerState.OPEN) {
        circuit.open();
      }
    }
    syncWindowWithCircuit();
  }

  /// Opens the window if the Vert.x breaker has opened.
  private void syncWindowWithCircuit() {
    if (window.state() != CircuitBreakerWindow.State.OPEN
        && circuit.state() == CircuitBreakerState.OPEN) {
      window = window.open(nowMillis(), WINDOW_OPEN_MILLIS);
      openings++;
    }
  }

  /// Counts a probe as a trial call, since an origin with an open breaker may receive no other
  /// traffic.
  ///
  /// @param recovered whether the origin just became healthy, which ends the open period early
  void onProbeSucceeded(long nanos, boolean recovered) {
    if (window.state() == CircuitBreakerWindow.State.OPEN
        && (recovered || nowMillis() >= window.openUntilMillis())) {
      window = window.halfOpen();
      // An open Vert.x breaker cannot be reset, so replace it.
      circuit.close();
      circuit = newCircuit();
    }
    if (window.state() == CircuitBreakerWindow.State.HALF_OPEN) {
      recordLatency(nanos);
    }
  }

  boolean isClosed() {
    return window.state() == CircuitBreakerWindow.State.CLOSED;
  }

  private long nowMillis() {
    return env.nanos() / 1_000_000;
  }

  OriginHealthContract.BreakerStats stats() {
    boolean open = window.state() == CircuitBreakerWindow.State.OPEN;
    return new OriginHealthContract.BreakerStats(
        operation.label(),
        window.state().label(),
        window.calls(),
        window.count(CircuitBreakerWindow.Outcome.FAILED),
        window.count(CircuitBreakerWindow.Outcome.SLOW),
        rejected,
        openings,
        open ? env.clock().instant().plusMillis(window.openUntilMillis() - nowMillis()) : null);
  }
}
