package io.kintsugi.origin.health;

import io.vertx.core.json.JsonObject;
import java.time.Duration;

/// The thresholds that determine the health of one kind of origin.
///
/// @param fall consecutive failures that make an origin unhealthy
/// @param rise consecutive successful probes that make it healthy again
/// @param cooldown the failure-free time required after the second ejection; grows tenfold with
///     each further one
/// @param ejectionDecay the healthy time after which one ejection no longer counts
/// @param slowThreshold the latency above which an operation counts as slow
/// @param recheckInterval the time between probes of an origin that is not healthy
public record HealthThresholds(
    int fall,
    int rise,
    Duration calm,
    Duration calmMax,
    Duration forget,
    Duration slow,
    Duration recheck) {
  /// One error is significant on a local disk, whereas networks have transient failures.
  static final HealthThresholds LOCAL = usual(1, 1, 1, 1_000);

  static final HealthThresholds REMOTE = usual(3, 2, 10, 5_000);

  private static final double JITTER = 0.2;
  private static final int GROWTH = 10;

  private static HealthThresholds usual(int fall, int rise, long calmSeconds, long slowMillis) {
    return new HealthThresholds(
        fall,
        rise,
        Duration.ofSeconds(calmSeconds),
        Duration.ofMinutes(5),
        Duration.ofMinutes(5),
        Duration.ofMillis(slowMillis),
        Duration.ofSeconds(2));
  }

  static HealthThresholds of(String kind) {
    return kind.equals("local") ? LOCAL : REMOTE;
  }

  /// Overrides the defaults with `health.remote` (unless the kind is `local`) and then with
  /// `health.<kind>` from the verticle's configuration.
  public static HealthThresholds parse(JsonObject config, String kind) {
    var usual = of(kind);
    var health = config.getJsonObject("health", new JsonObject());
    var told = new JsonObject();
    if (!usual.equals(LOCAL)) {
      told.mergeIn(health.getJsonObject("remote", new JsonObject()));
    }
    told.mergeIn(health.getJsonObject(kind, new JsonObject()));
    return new HealthThresholds(
        (int) positive(told, "fall", usual.fall()),
        (int) positive(told, "rise", usual.rise()),
        millis(told, "calmMillis", usual.calm()),
        millis(told, "calmMaxMillis", usual.calmMax()),
        millis(told, "forgetMillis", usual.forget()),
        millis(told, "slowMillis", usual.slow()),
        millis(told, "recheckMillis", usual.recheck()));
  }

  private static Duration millis(JsonObject told, String key, Duration usual) {
    return Duration.ofMillis(positive(told, key, usual.toMillis()));
  }

  private static long positive(JsonObject told, String key, long usual) {
    long value = told.getLong(key, usual);
    if (value <= 0) {
      throw new IllegalArgumentException("health: " + key + " must be positive");
    }
    return value;
  }

  /// Randomizes a delay so that probes do not synchronize.
  ///
  /// @param random from 0 to 1
  static Duration jittered(Duration pause, double random) {
    return Duration.ofNanos((long) (pause.toNanos() * (1 - JITTER + 2 * JITTER * random)));
  }

  /// Returns the failure-free time required for recovery.
  ///
  /// @param ejections recent ejections, including the current one
  Duration calm(int ejections) {
    if (ejections <= 1) {
      return Duration.ZERO;
    }
    var wanted = calm;
    for (int i = 2; i < ejections && wanted.compareTo(calmMax) < 0; i++) {
      wanted = wanted.multipliedBy(GROWTH);
    }
    return wanted.compareTo(calmMax) < 0 ? wanted : calmMax;
  }
}
