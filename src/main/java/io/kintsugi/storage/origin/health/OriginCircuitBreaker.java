package io.kintsugi.storage.origin.health;

import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.circuitbreaker.CircuitBreaker;
import io.vertx.circuitbreaker.CircuitBreakerOptions;
import io.vertx.circuitbreaker.CircuitBreakerState;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.time.Instant;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Rejects one type of operation on a failing or slow origin, so that callers fail over
/// immediately.
///
/// The Vert.x breaker alone knows whether calls are rejected, and for how long. It opens after
/// consecutive failures, or when the [CircuitBreakerWindow] trips it. Vert.x would close after one
/// trial call even if that was slow, so a closed breaker takes over when its open period ends and
/// the window judges the first calls strictly. That phase is reported as half-open.
final class OriginCircuitBreaker {
  private static final int MAX_FAILURES = 5;
  private static final Duration OPEN_DURATION = Duration.ofSeconds(2);

  private final Vertx vertx;
  private final RuntimeEnvironment env;
  private final String originId;
  private final IoOperationType operation;
  private final Duration slowThreshold;
  private CircuitBreaker circuit;
  private CircuitBreakerWindow window = CircuitBreakerWindow.EMPTY;
  private int activeTrials;

  /// The last failure attributed to the origin. Failures caused by callers do not count.
  private @Nullable KintsugiException lastOriginFailure;

  /// True if there were no recent failures, only slow calls.
  private boolean onlySlow = true;

  private long rejected;
  private long openings;
  private Instant openedAt = Instant.EPOCH;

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
    var created = CircuitBreaker.create(originId + "-" + operation.label(), vertx, options);
    // A replaced breaker still has its timer and its calls in progress.
    return created
        .failurePolicy(response -> response.failed() && response.cause() == lastOriginFailure)
        .openHandler(_ -> {
          if (created.equals(circuit)) {
            openings++;
            openedAt = env.clock().instant();
          }
        })
        .halfOpenHandler(_ -> {
          if (created.equals(circuit)) {
            startTrial();
          }
        });
  }

  /// Replaces the Vert.x breaker, because one that is still open cannot be reset.
  private void startTrial() {
    circuit.close();
    circuit = newCircuit();
    window = CircuitBreakerWindow.ON_TRIAL;
    activeTrials = 0;
  }

  <T> Future<T> execute(Supplier<Future<T>> task) {
    if (operation == IoOperationType.WRITE && onlySlow && !isClosed()) {
      // Placement prefers other origins, so this write has no alternative.
      return task.get();
    }
    if (isOpen() || (window.onTrial() && activeTrials >= CircuitBreakerWindow.TRIALS)) {
      return reject();
    }
    if (window.onTrial()) {
      activeTrials++;
    }
    return circuit
        .execute(task)
        .andThen(result -> {
          activeTrials = Math.max(0, activeTrials - 1);
          if (result.succeeded() && operation == IoOperationType.LIST) {
            // Other operation types report their own latency.
            recordOutcome(CircuitBreakerWindow.Outcome.SUCCESS);
          }
        });
  }

  private <T> Future<T> reject() {
    rejected++;
    return Future.failedFuture(
        KintsugiException.unavailable(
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
    if (isClosed()) {
      onlySlow = window.count(CircuitBreakerWindow.Outcome.FAILED) == 0;
    }
    onlySlow = onlySlow && outcome != CircuitBreakerWindow.Outcome.FAILED;
    window = window.add(outcome);
    if (isOpen()) {
      return;
    }
    if (window.shouldTrip()) {
      circuit.open();
    } else if (window.hasPassedTrial()) {
      window = CircuitBreakerWindow.EMPTY;
    }
  }

  /// Counts a probe as a trial call, since an origin with an open breaker may receive no other
  /// traffic.
  ///
  /// @param recovered whether the origin just became healthy, which ends the open period early
  void onProbeSucceeded(long nanos, boolean recovered) {
    if (recovered && isOpen()) {
      startTrial();
    }
    if (window.onTrial() && !isOpen()) {
      recordLatency(nanos);
    }
  }

  private boolean isOpen() {
    return circuit.state() != CircuitBreakerState.CLOSED;
  }

  boolean isClosed() {
    return !isOpen() && !window.onTrial();
  }

  OriginHealthContract.BreakerStats stats() {
    var admitting = window.onTrial() ? "half-open" : "closed";
    return new OriginHealthContract.BreakerStats(
        operation.label(),
        isOpen() ? "open" : admitting,
        window.calls(),
        window.count(CircuitBreakerWindow.Outcome.FAILED),
        window.count(CircuitBreakerWindow.Outcome.SLOW),
        rejected,
        openings,
        isOpen() ? openedAt.plus(OPEN_DURATION) : null);
  }
}
