package io.kintsugi.storage.origin.health;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginHealthContract.HealthError;
import io.kintsugi.contract.origin.OriginHealthContract.HealthTransition;
import io.kintsugi.contract.origin.OriginHealthContract.ProbeStats;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Schedules the probes of one origin and maintains its [HealthState], operator override, and
/// recent errors and transitions.
public final class HealthMonitor {
  private static final int MAX_ERRORS = 10;
  private static final int MAX_TRANSITIONS = 20;
  private static final double NANOS_PER_MILLI = 1e6;

  /// Stretches the probe interval of an origin that bills requests, to 15 minutes by default.
  private static final int BILLED_INTERVAL_FACTOR = 30;

  /// Such an origin is rechecked after this fraction of the time that it has been in trouble.
  private static final int BILLED_RECHECK_DIVISOR = 10;

  private static final Duration MAX_BILLED_RECHECK_INTERVAL = Duration.ofMinutes(5);

  private final RuntimeEnvironment env;
  private HealthThresholds thresholds;
  private final Supplier<Duration> interval;
  private final BooleanSupplier billsRequests;
  private final Runnable probe;
  private final ArrayDeque<HealthError> errors = new ArrayDeque<>();
  private final ArrayDeque<HealthTransition> transitions = new ArrayDeque<>();
  private HealthState health = HealthState.UNKNOWN;
  private HealthStatus reportedStatus = HealthStatus.UNKNOWN;
  private boolean markerVerified;
  private @Nullable String markerProblem;
  private @Nullable ActiveOverride override;
  private RuntimeEnvironment.@Nullable Timer timer;
  private @Nullable Instant nextProbe;
  private @Nullable Instant lastProbe;
  private double lastProbeMillis;
  private long probes;
  private long probesFailed;
  private long operationFailures;
  private boolean closed;
  private boolean lastProbeFailed;

  /// When the origin became unwell or its probes last changed their outcome; null while it is well.
  private @Nullable Long troubleSinceMillis;

  private record ActiveOverride(
      HealthStatus status, Instant until, RuntimeEnvironment.Timer expiryTimer) {}

  /// @param interval the time between probes of a healthy origin
  /// @param billsRequests whether to probe rarely, and to back off during an outage
  /// @param probe starts a probe, whose result is passed to [#recordProbe]
  public HealthMonitor(
      RuntimeEnvironment env,
      HealthThresholds thresholds,
      Supplier<Duration> interval,
      BooleanSupplier billsRequests,
      Runnable probe) {
    this.billsRequests = billsRequests;
    this.env = env;
    this.thresholds = thresholds;
    this.interval = interval;
    this.probe = probe;
  }

  HealthThresholds thresholds() {
    return thresholds;
  }

  void setThresholds(HealthThresholds value) {
    thresholds = value;
  }

  HealthState health() {
    return health;
  }

  private long nowMillis() {
    return env.nanos() / 1_000_000;
  }

  /// Records a probe result, schedules the next probe and returns whether the origin just
  /// recovered.
  ///
  /// @param failure null if the probe succeeded
  /// @param circuitOpen shortens the interval, because only probes can detect recovery without
  ///   traffic
  boolean recordProbe(@Nullable String failure, long nanos, boolean circuitOpen) {
    var previous = health.status();
    probes++;
    if (lastProbeFailed != (failure != null)) {
      lastProbeFailed = failure != null;
      troubleSinceMillis = null;
    }
    lastProbe = env.clock().instant();
    lastProbeMillis = nanos / NANOS_PER_MILLI;
    if (failure == null) {
      health = health.onProbeSucceeded(thresholds, nowMillis());
    } else {
      probesFailed++;
      recordError(IoOperationType.PROBE, FailureCode.UNAVAILABLE.name(), failure);
      health = health.onProbeFailed(thresholds, nowMillis(), failure);
    }
    boolean healthy = health.status() == HealthStatus.HEALTHY;
    scheduleNextProbe(healthy && !circuitOpen);
    return healthy && previous != HealthStatus.HEALTHY;
  }

  /// Starts over without failures, ejections or a cooldown.
  void reset() {
    health = HealthState.UNKNOWN;
  }

  /// Schedules an early probe after an inconclusive one.
  void probeSoon() {
    scheduleNextProbe(false);
  }

  void probeNow() {
    scheduleProbe(Duration.ofMillis(1));
  }

  private void scheduleNextProbe(boolean healthy) {
    if (healthy) {
      troubleSinceMillis = null;
    }
    var normalInterval =
        interval.get().multipliedBy(billsRequests.getAsBoolean() ? BILLED_INTERVAL_FACTOR : 1);
    var delay = healthy ? normalInterval : shorter(normalInterval, nextRecheckInterval());
    scheduleProbe(HealthThresholds.withJitter(delay, env.random().nextDouble()));
  }

  private Duration nextRecheckInterval() {
    if (troubleSinceMillis == null) {
      troubleSinceMillis = nowMillis();
    }
    var backoff = Duration.ofMillis((nowMillis() - troubleSinceMillis) / BILLED_RECHECK_DIVISOR);
    return billsRequests.getAsBoolean() && backoff.compareTo(thresholds.recheckInterval()) > 0
        ? shorter(backoff, MAX_BILLED_RECHECK_INTERVAL)
        : thresholds.recheckInterval();
  }

  private static Duration shorter(Duration a, Duration b) {
    return a.compareTo(b) < 0 ? a : b;
  }

  /// Stops probing, even if a running probe completes later.
  void close() {
    closed = true;
    if (timer != null) {
      timer.cancel();
    }
  }

  private void scheduleProbe(Duration delay) {
    if (timer != null) {
      timer.cancel();
    }
    if (closed) {
      return;
    }
    nextProbe = env.clock().instant().plus(delay);
    timer =
        env.after(
            delay,
            () -> {
              nextProbe = null;
              probe.run();
            });
  }

  /// Counts a failed operation against the origin and triggers a probe.
  void recordFailure(IoOperationType operation, KintsugiException failure) {
    operationFailures++;
    recordError(operation, failure.code().name(), failure.text());
    health = health.onOperationFailed(thresholds, nowMillis(), failure.text());
    probeNow();
  }

  /// Records a failure that may affect only one file. It triggers a probe but does not count
  /// against the origin.
  void recordIsolatedFailure(IoOperationType operation, KintsugiException failure) {
    recordError(operation, failure.code().name(), failure.text());
    probeNow();
  }

  void recordSuccess() {
    health = health.onOperationSucceeded();
  }

  private void recordError(IoOperationType operation, String code, String text) {
    errors.add(new HealthError(env.clock().instant(), operation.label(), code, text));
    if (errors.size() > MAX_ERRORS) {
      errors.remove();
    }
  }

  /// Records the state of the marker, or of the root of a file origin.
  ///
  /// @param problem why the storage is known to be missing or wrong, or null if it is not
  void recordMarker(boolean verified, @Nullable String problem) {
    markerVerified = verified;
    markerProblem = problem;
  }

  /// Returns the status without override and impairments. Thresholds absorb transient errors, so
  /// they do not apply to storage that is known to be missing or wrong.
  HealthStatus measuredStatus() {
    if (markerProblem != null) {
      return HealthStatus.UNHEALTHY;
    }
    return !markerVerified && health.status() == HealthStatus.HEALTHY
        ? HealthStatus.UNKNOWN
        : health.status();
  }

  /// An operator can overrule failures, but cannot vouch for a marker.
  private @Nullable ActiveOverride effectiveOverride() {
    return override == null || (override.status().isUp() && !markerVerified) ? null : override;
  }

  /// Recomputes the reported status and records any transition.
  void updateReportedStatus(@Nullable String degradedReason) {
    var previous = reportedStatus;
    var forced = effectiveOverride();
    if (forced != null) {
      reportedStatus = forced.status();
    } else {
      reportedStatus =
          markerVerified ? health.reportedStatus(degradedReason != null) : measuredStatus();
    }
    if (reportedStatus != previous) {
      transitions.add(
          new HealthTransition(
              env.clock().instant(), previous, reportedStatus, transitionReason(degradedReason)));
      if (transitions.size() > MAX_TRANSITIONS) {
        transitions.remove();
      }
    }
  }

  private String transitionReason(@Nullable String degradedReason) {
    return effectiveOverride() != null
        ? "set by an operator"
        : Objects.requireNonNullElse(reason(degradedReason), "probe succeeded");
  }

  /// Explains the reported status, or returns null if the origin is healthy without an override.
  @Nullable String reason(@Nullable String degradedReason) {
    var forced = effectiveOverride();
    if (forced != null) {
      return "set by an operator until " + forced.until();
    }
    if (markerProblem != null) {
      return markerProblem;
    }
    return health.reason() != null ? health.reason() : degradedReason;
  }

  HealthStatus reportedStatus() {
    return reportedStatus;
  }

  /// @param status null to clear the override
  /// @param onChanged called immediately and again when the override expires
  void setOverride(@Nullable HealthStatus status, @Nullable Instant until, Runnable onChanged) {
    if (override != null) {
      override.expiryTimer().cancel();
      override = null;
    }
    if (status != null && until != null) {
      var expiryTimer =
          env.after(
              Duration.between(env.clock().instant(), until),
              () -> {
                override = null;
                onChanged.run();
              });
      override = new ActiveOverride(status, until, expiryTimer);
    }
    onChanged.run();
  }

  @Nullable Instant forcedUntil() {
    return override == null ? null : override.until();
  }

  @Nullable Instant ejectedUntil() {
    long now = nowMillis();
    return health.isInCooldown(thresholds, now)
        ? env.clock().instant().plusMillis(health.cooldownEndMillis(thresholds) - now)
        : null;
  }

  @Nullable Instant nextProbe() {
    return nextProbe;
  }

  ProbeStats probeStats() {
    return new ProbeStats(probes, probesFailed, lastProbe, lastProbeMillis);
  }

  long operationFailures() {
    return operationFailures;
  }

  List<HealthError> errors() {
    return List.copyOf(errors);
  }

  List<HealthTransition> transitions() {
    return List.copyOf(transitions);
  }
}
