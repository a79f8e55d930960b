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
    boolean yielding,
    LatencyBaseline usual,
    LatencyBaseline slowest,
    int silentSeconds,
    int learntSeconds) {
  static final long UNBOUNDED = Long.MAX_VALUE;
  static final long FLOOR = 1_000_000;
  static final long CAUTIOUS = 8_000_000;
  static final long TOP = 512_000_000;

  /// Prevents latency noise from holding heals at a negligible rate for minutes.
  static final long LEAST_CEILING = 4_000_000;

  /// The workload may be different after such a long idle period.
  static final int FORGETTING_SECONDS = 600;

  static final AdaptiveHealRate START =
      new AdaptiveHealRate(
          UNBOUNDED, 0, false, LatencyBaseline.UNKNOWN, LatencyBaseline.UNKNOWN, 0, 0);

  private static final int SILENCE_SECONDS = 3;
  private static final int LEARNING_SECONDS = 5;

  /// The median varies less between samples than the 99th percentile.
  private static final double USUAL_NOISE_MILLIS = 1;

  private static final double SLOWEST_NOISE_MILLIS = 2;

  /// Growth without a known ceiling: 10% per second.
  private static final int FIRST_PARTS = 10;

  /// Growth far below the ceiling: 25% per second.
  private static final int FASTER_PARTS = 4;

  /// Growth from 75% to 100% of the ceiling takes one minute.
  private static final int NEAR_PARTS = 240;

  /// Growth above the ceiling: 1% per second.
  private static final int BEYOND_PARTS = 100;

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
      return unasked(load);
    }
    // At the minimum rate, heals have no measurable effect on latency.
    boolean innocent = !healing || bytesPerSecond <= FLOOR;
    var middle = usual.meet(load.p50Millis(), innocent);
    var last = slowest.meet(load.p99Millis(), innocent);
    int learnt = innocent ? Math.min(learntSeconds + 1, LEARNING_SECONDS) : learntSeconds;
    if (learnt < LEARNING_SECONDS) {
      return new AdaptiveHealRate(FLOOR, ceiling, false, middle, last, 0, learnt);
    }
    if (!healing || !isBounded()) {
      return new AdaptiveHealRate(beginning(), ceiling, false, middle, last, 0, learnt);
    }
    if (middle.isSlow(USUAL_NOISE_MILLIS) || last.isSlow(SLOWEST_NOISE_MILLIS)) {
      long slower = Math.max(FLOOR, bytesPerSecond / 2);
      return new AdaptiveHealRate(slower, felt(), true, middle, last, 0, learnt);
    }
    if (middle.isCalm(USUAL_NOISE_MILLIS) && last.isCalm(SLOWEST_NOISE_MILLIS)) {
      return new AdaptiveHealRate(faster(), ceiling, false, middle, last, 0, learnt);
    }
    // Slightly elevated latency ends the initial search for the ceiling.
    long known = ceiling == 0 && bytesPerSecond > CAUTIOUS ? bytesPerSecond : ceiling;
    return new AdaptiveHealRate(bytesPerSecond, known, yielding, middle, last, 0, learnt);
  }

  /// Limits the rate as soon as a client arrives, without waiting for a latency sample.
  AdaptiveHealRate woken() {
    long rate = learntSeconds < LEARNING_SECONDS ? FLOOR : beginning();
    return isBounded()
        ? this
        : new AdaptiveHealRate(
            rate, ceiling, false, usual.later(), slowest.later(), 0, learntSeconds);
  }

  private AdaptiveHealRate unasked(Load load) {
    int silent = load.inFlight() == 0 ? Math.min(silentSeconds + 1, FORGETTING_SECONDS) : 0;
    boolean alone = silent >= SILENCE_SECONDS;
    return new AdaptiveHealRate(
        alone ? UNBOUNDED : bytesPerSecond,
        silent == FORGETTING_SECONDS ? 0 : ceiling,
        yielding && !alone,
        alone ? usual.later() : usual,
        alone ? slowest.later() : slowest,
        silent,
        learntSeconds);
  }

  private long beginning() {
    return ceiling == 0 ? CAUTIOUS : Math.max(FLOOR, Math.min(CAUTIOUS, ceiling / 2));
  }

  /// A slowdown that persists at the minimum rate was not caused by heals, so the ceiling is
  /// discarded. Consecutive reductions keep the ceiling of the first.
  private long felt() {
    if (bytesPerSecond <= FLOOR) {
      return 0;
    }
    return yielding ? ceiling : Math.max(LEAST_CEILING, bytesPerSecond);
  }

  private long faster() {
    long near = ceiling - ceiling / FASTER_PARTS;
    long rate = bytesPerSecond;
    if (ceiling == 0) {
      rate += rate / FIRST_PARTS;
    } else if (rate < near) {
      rate = Math.min(near, rate + rate / FASTER_PARTS);
    } else if (rate < ceiling) {
      rate += Math.max(1, ceiling / NEAR_PARTS);
    } else {
      rate += rate / BEYOND_PARTS;
    }
    return Math.min(TOP, rate);
  }
}
