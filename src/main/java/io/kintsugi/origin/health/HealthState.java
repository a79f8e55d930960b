package io.kintsugi.origin.health;

import io.kintsugi.core.Pure;
import java.util.Locale;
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
    Word word,
    int probeFailures,
    int workFailures,
    int successes,
    int ejections,
    long sinceMillis,
    long failedMillis,
    @Nullable String reason) {
  static final HealthState UNKNOWN = new HealthState(Word.UNKNOWN, 0, 0, 0, 0, 0, 0, null);

  /// The health of an origin, from best to worst. Unknown never counts as healthy.
  public enum Word {
    HEALTHY,
    DEGRADED,
    UNKNOWN,
    UNHEALTHY;

    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }

    public boolean isUsable() {
      return this != UNHEALTHY;
    }
  }

  int failures() {
    return probeFailures + workFailures;
  }

  HealthState probeFailed(HealthThresholds rules, long nowMillis, String why) {
    return failed(rules, nowMillis, why, probeFailures + 1, workFailures);
  }

  HealthState workFailed(HealthThresholds rules, long nowMillis, String why) {
    return failed(rules, nowMillis, why, probeFailures, workFailures + 1);
  }

  private HealthState failed(
      HealthThresholds rules, long nowMillis, String why, int probes, int work) {
    boolean wasWell = word == Word.HEALTHY;
    int times = wasWell ? remembered(rules, nowMillis) + 1 : ejections;
    var next = word;
    if (probes + work >= rules.fall()) {
      next = Word.UNHEALTHY;
    } else if (wasWell) {
      next = Word.DEGRADED;
    }
    return new HealthState(
        next, probes, work, 0, times, next == word ? sinceMillis : nowMillis, nowMillis, why);
  }

  /// Subtracts one ejection for each decay period spent healthy.
  private int remembered(HealthThresholds rules, long nowMillis) {
    long forgotten = (nowMillis - sinceMillis) / rules.forget().toMillis();
    return (int) Math.max(0, ejections - forgotten);
  }

  /// Until the origin recovers, a successful probe clears operation failures only if the origin is
  /// unhealthy, because it then receives no operations that could clear them.
  HealthState probeSucceeded(HealthThresholds rules, long nowMillis) {
    int row = successes + 1;
    boolean isWell = word == Word.HEALTHY;
    boolean recovers =
        word == Word.UNKNOWN || (row >= rules.rise() && nowMillis >= calmMillis(rules));
    if (isWell || recovers) {
      long since = isWell ? sinceMillis : nowMillis;
      return new HealthState(Word.HEALTHY, 0, 0, row, ejections, since, failedMillis, null);
    }
    int work = word == Word.DEGRADED ? workFailures : 0;
    return new HealthState(word, 0, work, row, ejections, sinceMillis, failedMillis, reason);
  }

  HealthState workSucceeded() {
    return workFailures == 0
        ? this
        : new HealthState(
            word, probeFailures, 0, successes, ejections, sinceMillis, failedMillis, reason);
  }

  long calmMillis(HealthThresholds rules) {
    return failedMillis + rules.calm(ejections).toMillis();
  }

  boolean isHeld(HealthThresholds rules, long nowMillis) {
    return word != Word.HEALTHY && word != Word.UNKNOWN && nowMillis < calmMillis(rules);
  }

  /// Reports a healthy origin as degraded if it is impaired (full, read-only or slow).
  Word told(boolean hampered) {
    return word == Word.HEALTHY && hampered ? Word.DEGRADED : word;
  }
}
