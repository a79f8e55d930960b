package io.kintsugi.storage.origin.health;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.core.Pure;
import org.jspecify.annotations.Nullable;

/// Immutable health state machine of an origin. Failed probes and failed operations both count
/// immediately. Recovery requires consecutive successful probes and the end of the cooldown.
///
/// @param status the measured status, ignoring impairments such as a full disk
/// @param probeFailures consecutive failed probes
/// @param operationFailures consecutive failed operations
/// @param successes successful probes since the last failure of either kind
/// @param ejections how often the origin recently stopped being healthy
/// @param sinceMillis the time of the last status change
/// @param reason the last failure, or null if healthy
@Pure
public record HealthState(
    HealthStatus status,
    int probeFailures,
    int operationFailures,
    int successes,
    int ejections,
    long sinceMillis,
    long lastFailureMillis,
    @Nullable String reason) {
  static final HealthState UNKNOWN = new HealthState(HealthStatus.UNKNOWN, 0, 0, 0, 0, 0, 0, null);

  int failures() {
    return probeFailures + operationFailures;
  }

  HealthState onProbeFailed(HealthThresholds thresholds, long nowMillis, String reason) {
    return onFailure(thresholds, nowMillis, reason, probeFailures + 1, operationFailures);
  }

  HealthState onOperationFailed(HealthThresholds thresholds, long nowMillis, String reason) {
    return onFailure(thresholds, nowMillis, reason, probeFailures, operationFailures + 1);
  }

  private HealthState onFailure(
      HealthThresholds thresholds,
      long nowMillis,
      String reason,
      int failedProbes,
      int failedOperations) {
    boolean wasHealthy = status == HealthStatus.HEALTHY;
    int newEjections = wasHealthy ? decayedEjections(thresholds, nowMillis) + 1 : ejections;
    var next = status;
    if (failedProbes + failedOperations >= thresholds.fall()) {
      next = HealthStatus.UNHEALTHY;
    } else if (wasHealthy) {
      next = HealthStatus.DEGRADED;
    }
    return new HealthState(
        next,
        failedProbes,
        failedOperations,
        0,
        newEjections,
        next == status ? sinceMillis : nowMillis,
        nowMillis,
        reason);
  }

  /// Subtracts one ejection for each decay period spent healthy.
  private int decayedEjections(HealthThresholds thresholds, long nowMillis) {
    long decayed = (nowMillis - sinceMillis) / thresholds.ejectionDecay().toMillis();
    return (int) Math.max(0, ejections - decayed);
  }

  /// Until the origin recovers, a successful probe clears operation failures only if the origin is
  /// unhealthy, because it then receives no operations that could clear them.
  HealthState onProbeSucceeded(HealthThresholds thresholds, long nowMillis) {
    int newSuccesses = successes + 1;
    boolean isHealthy = status == HealthStatus.HEALTHY;
    boolean recovers =
        status == HealthStatus.UNKNOWN
            || (newSuccesses >= thresholds.rise() && nowMillis >= cooldownEndMillis(thresholds));
    if (isHealthy || recovers) {
      long since = isHealthy ? sinceMillis : nowMillis;
      return new HealthState(
          HealthStatus.HEALTHY, 0, 0, newSuccesses, ejections, since, lastFailureMillis, null);
    }
    int failedOperations = status == HealthStatus.DEGRADED ? operationFailures : 0;
    return new HealthState(
        status,
        0,
        failedOperations,
        newSuccesses,
        ejections,
        sinceMillis,
        lastFailureMillis,
        reason);
  }

  HealthState onOperationSucceeded() {
    return operationFailures == 0
        ? this
        : new HealthState(
            status, probeFailures, 0, successes, ejections, sinceMillis, lastFailureMillis, reason);
  }

  long cooldownEndMillis(HealthThresholds thresholds) {
    return lastFailureMillis + thresholds.cooldownAfter(ejections).toMillis();
  }

  boolean isInCooldown(HealthThresholds thresholds, long nowMillis) {
    return status != HealthStatus.HEALTHY
        && status != HealthStatus.UNKNOWN
        && nowMillis < cooldownEndMillis(thresholds);
  }

  /// Reports a healthy origin as degraded if it is impaired (full, read-only or slow).
  HealthStatus reportedStatus(boolean impaired) {
    return status == HealthStatus.HEALTHY && impaired ? HealthStatus.DEGRADED : status;
  }
}
