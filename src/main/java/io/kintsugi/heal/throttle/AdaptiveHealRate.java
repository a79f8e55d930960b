package io.kintsugi.heal.throttle;

import io.kintsugi.core.Pure;

/// Computes the per-origin heal rate from client latency, once per second.
///
/// Heals are unlimited while no client is active. Under load the rate starts low and grows while
/// latency stays near its baseline. When latency rises, the rate is halved and the previous rate
/// becomes the ceiling. The rate then recovers quickly to 75% of the ceiling, takes a minute for
/// the rest, and probes above it. It never drops below [#MIN_RATE], so repairs always progress.
///
/// @param ceiling the rate at which heals last slowed clients down, or 0 if unknown
/// @param backingOff whether latency has not recovered since the last reduction
/// @param idleSeconds time since the last client activity
/// @param baselineSeconds time spent sampling the latency baselines
@Pure
record AdaptiveHealRate(
    long bytesPerSecond,
    long ceiling,
    boolean backingOff,
    LatencyBaseline p50,
    LatencyBaseline p99,
    int idleSeconds,
    int baselineSeconds) {
  static final long UNBOUNDED = Long.MAX_VALUE;
  static final long MIN_RATE = 1_000_000;
  static final long INITIAL_RATE = 8_000_000;
  static final long MAX_RATE = 512_000_000;

  /// Prevents latency noise from holding heals at a negligible rate for minutes.
  static final long MIN_CEILING = 4_000_000;

  /// The workload may be different after such a long idle period.
  static final int CEILING_EXPIRY_SECONDS = 600;

  static final AdaptiveHealRate INITIAL =
      new AdaptiveHealRate(
          UNBOUNDED, 0, false, LatencyBaseline.UNKNOWN, LatencyBaseline.UNKNOWN, 0, 0);

  private static final int IDLE_THRESHOLD_SECONDS = 3;
  private static final int LEARNING_SECONDS = 5;

  /// The median varies less between samples than the 99th percentile.
  private static final double P50_NOISE_MILLIS = 1;

  private static final double P99_NOISE_MILLIS = 2;

  /// Growth without a known ceiling: 10% per second.
  private static final int PROBE_DIVISOR = 10;

  /// Growth far below the ceiling: 25% per second.
  private static final int RECOVERY_DIVISOR = 4;

  /// Growth from 75% to 100% of the ceiling takes one minute.
  private static final int NEAR_CEILING_DIVISOR = 240;

  /// Growth above the ceiling: 1% per second.
  private static final int ABOVE_CEILING_DIVISOR = 100;

  /// Client load during the last second.
  ///
  /// @param operations the number of completed operations
  record Load(int inFlight, long operations, double p50Millis, double p99Millis) {
    static final Load NONE = new Load(0, 0, 0, 0);
  }

  boolean isBounded() {
    return bytesPerSecond != UNBOUNDED;
  }

  /// Returns the state for the next second.
  AdaptiveHealRate next(Load load, boolean healing) {
    if (load.operations() == 0) {
      return nextWithoutSamples(load);
    }
    // At the minimum rate, heals have no measurable effect on latency.
    boolean healIdle = !healing || bytesPerSecond <= MIN_RATE;
    var nextP50 = p50.recordSample(load.p50Millis(), healIdle);
    var nextP99 = p99.recordSample(load.p99Millis(), healIdle);
    int sampledSeconds =
        healIdle ? Math.min(baselineSeconds + 1, LEARNING_SECONDS) : baselineSeconds;
    if (sampledSeconds < LEARNING_SECONDS) {
      return new AdaptiveHealRate(MIN_RATE, ceiling, false, nextP50, nextP99, 0, sampledSeconds);
    }
    if (!healing || !isBounded()) {
      return new AdaptiveHealRate(
          startingRate(), ceiling, false, nextP50, nextP99, 0, sampledSeconds);
    }
    if (nextP50.isSlow(P50_NOISE_MILLIS) || nextP99.isSlow(P99_NOISE_MILLIS)) {
      long slower = Math.max(MIN_RATE, bytesPerSecond / 2);
      return new AdaptiveHealRate(
          slower, ceilingAfterSlowdown(), true, nextP50, nextP99, 0, sampledSeconds);
    }
    if (nextP50.isNormal(P50_NOISE_MILLIS) && nextP99.isNormal(P99_NOISE_MILLIS)) {
      return new AdaptiveHealRate(
          increasedRate(), ceiling, false, nextP50, nextP99, 0, sampledSeconds);
    }
    // Slightly elevated latency ends the initial search for the ceiling.
    long nextCeiling = ceiling == 0 && bytesPerSecond > INITIAL_RATE ? bytesPerSecond : ceiling;
    return new AdaptiveHealRate(
        bytesPerSecond, nextCeiling, backingOff, nextP50, nextP99, 0, sampledSeconds);
  }

  /// Limits the rate as soon as a client arrives, without waiting for a latency sample.
  AdaptiveHealRate onClientActivity() {
    long rate = baselineSeconds < LEARNING_SECONDS ? MIN_RATE : startingRate();
    return isBounded()
        ? this
        : new AdaptiveHealRate(
            rate,
            ceiling,
            false,
            p50.withoutRecentSamples(),
            p99.withoutRecentSamples(),
            0,
            baselineSeconds);
  }

  private AdaptiveHealRate nextWithoutSamples(Load load) {
    int nextIdleSeconds =
        load.inFlight() == 0 ? Math.min(idleSeconds + 1, CEILING_EXPIRY_SECONDS) : 0;
    boolean idle = nextIdleSeconds >= IDLE_THRESHOLD_SECONDS;
    return new AdaptiveHealRate(
        idle ? UNBOUNDED : bytesPerSecond,
        nextIdleSeconds == CEILING_EXPIRY_SECONDS ? 0 : ceiling,
        backingOff && !idle,
        idle ? p50.withoutRecentSamples() : p50,
        idle ? p99.withoutRecentSamples() : p99,
        nextIdleSeconds,
        baselineSeconds);
  }

  private long startingRate() {
    return ceiling == 0 ? INITIAL_RATE : Math.max(MIN_RATE, Math.min(INITIAL_RATE, ceiling / 2));
  }

  /// A slowdown that persists at the minimum rate was not caused by heals, so the ceiling is
  /// discarded. Consecutive reductions keep the ceiling of the first.
  private long ceilingAfterSlowdown() {
    if (bytesPerSecond <= MIN_RATE) {
      return 0;
    }
    return backingOff ? ceiling : Math.max(MIN_CEILING, bytesPerSecond);
  }

  private long increasedRate() {
    long nearCeiling = ceiling - ceiling / RECOVERY_DIVISOR;
    long rate = bytesPerSecond;
    if (ceiling == 0) {
      rate += rate / PROBE_DIVISOR;
    } else if (rate < nearCeiling) {
      rate = Math.min(nearCeiling, rate + rate / RECOVERY_DIVISOR);
    } else if (rate < ceiling) {
      rate += Math.max(1, ceiling / NEAR_CEILING_DIVISOR);
    } else {
      rate += rate / ABOVE_CEILING_DIVISOR;
    }
    return Math.min(MAX_RATE, rate);
  }
}
