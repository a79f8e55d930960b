package io.kintsugi.storage.origin.health;

import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.origin.config.OriginConfig.ThresholdChange;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// The thresholds that determine the health of one kind of origin.
///
/// @param fall consecutive failures that make an origin unhealthy
/// @param rise consecutive successful probes that make it healthy again
/// @param cooldown the failure-free time required after the second ejection; grows tenfold with
///   each further one
/// @param ejectionDecay the healthy time after which one ejection no longer counts
/// @param slowThreshold the latency above which an operation counts as slow
/// @param recheckInterval the time between probes of an origin that is not healthy
public record HealthThresholds(
    int fall,
    int rise,
    Duration cooldown,
    Duration maxCooldown,
    Duration ejectionDecay,
    Duration slowThreshold,
    Duration recheckInterval) {
  /// One error is significant on a local disk, whereas networks have transient failures.
  static final HealthThresholds LOCAL = withDefaults(1, 1, 1, 1_000);

  static final HealthThresholds REMOTE = withDefaults(3, 2, 10, 5_000);

  private static final double JITTER = 0.2;
  private static final int COOLDOWN_MULTIPLIER = 10;

  private static HealthThresholds withDefaults(
      int fall, int rise, long cooldownSeconds, long slowMillis) {
    return new HealthThresholds(
        fall,
        rise,
        Duration.ofSeconds(cooldownSeconds),
        Duration.ofMinutes(5),
        Duration.ofMinutes(5),
        Duration.ofMillis(slowMillis),
        Duration.ofSeconds(2));
  }

  static HealthThresholds forKind(OriginKind kind) {
    return kind == OriginKind.LOCAL ? LOCAL : REMOTE;
  }

  /// Overrides the defaults with `health.remote` (unless the kind is `local`), then with the kind's
  /// unhealthy threshold, and then with `health.<kind>`.
  public static HealthThresholds of(OriginConfig config, OriginKind kind) {
    var health = config.tuning().health();
    var base = forKind(kind).with(kind == OriginKind.LOCAL ? null : health.get("remote"));
    var fall = config.unhealthyThresholds().get(kind.label());
    return base.with(new ThresholdChange(fall, null, null, null, null, null, null))
        .with(health.get(kind.label()));
  }

  private HealthThresholds with(@Nullable ThresholdChange change) {
    return change == null
        ? this
        : new HealthThresholds(
            (int) choose("fall", change.fall(), fall),
            (int) choose("rise", change.rise(), rise),
            choose("calmMillis", change.calmMillis(), cooldown),
            choose("calmMaxMillis", change.calmMaxMillis(), maxCooldown),
            choose("forgetMillis", change.forgetMillis(), ejectionDecay),
            choose("slowMillis", change.slowMillis(), slowThreshold),
            choose("recheckMillis", change.recheckMillis(), recheckInterval));
  }

  private static Duration choose(String name, @Nullable Long millis, Duration current) {
    return Duration.ofMillis(choose(name, millis, current.toMillis()));
  }

  private static long choose(String name, @Nullable Number changed, long current) {
    if (changed != null && changed.longValue() <= 0) {
      throw new IllegalArgumentException("health: " + name + " must be positive");
    }
    return changed == null ? current : changed.longValue();
  }

  /// Randomizes a delay so that probes do not synchronize.
  ///
  /// @param random from 0 to 1
  static Duration withJitter(Duration delay, double random) {
    return Duration.ofNanos((long) (delay.toNanos() * (1 - JITTER + 2 * JITTER * random)));
  }

  /// Returns the failure-free time required for recovery.
  ///
  /// @param ejections recent ejections, including the current one
  Duration cooldownAfter(int ejections) {
    if (ejections <= 1) {
      return Duration.ZERO;
    }
    var result = cooldown;
    for (int i = 2; i < ejections && result.compareTo(maxCooldown) < 0; i++) {
      result = result.multipliedBy(COOLDOWN_MULTIPLIER);
    }
    return result.compareTo(maxCooldown) < 0 ? result : maxCooldown;
  }
}
