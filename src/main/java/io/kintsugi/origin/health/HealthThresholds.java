package io.kintsugi.origin.health;

import io.kintsugi.contract.origin.OriginKind;
import io.vertx.core.json.JsonObject;
import java.time.Duration;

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

  /// Overrides the defaults with `health.remote` (unless the kind is `local`) and then with
  /// `health.<kind>` from the verticle's configuration.
  public static HealthThresholds parse(JsonObject config, OriginKind kind) {
    var defaults = forKind(kind);
    var health = config.getJsonObject("health", new JsonObject());
    var overrides = new JsonObject();
    if (!defaults.equals(LOCAL)) {
      overrides.mergeIn(health.getJsonObject("remote", new JsonObject()));
    }
    overrides.mergeIn(health.getJsonObject(kind.label(), new JsonObject()));
    return new HealthThresholds(
        (int) parsePositive(overrides, "fall", defaults.fall()),
        (int) parsePositive(overrides, "rise", defaults.rise()),
        parseMillis(overrides, "calmMillis", defaults.cooldown()),
        parseMillis(overrides, "calmMaxMillis", defaults.maxCooldown()),
        parseMillis(overrides, "forgetMillis", defaults.ejectionDecay()),
        parseMillis(overrides, "slowMillis", defaults.slowThreshold()),
        parseMillis(overrides, "recheckMillis", defaults.recheckInterval()));
  }

  private static Duration parseMillis(JsonObject overrides, String key, Duration defaultValue) {
    return Duration.ofMillis(parsePositive(overrides, key, defaultValue.toMillis()));
  }

  private static long parsePositive(JsonObject overrides, String key, long defaultValue) {
    long value = overrides.getLong(key, defaultValue);
    if (value <= 0) {
      throw new IllegalArgumentException("health: " + key + " must be positive");
    }
    return value;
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
