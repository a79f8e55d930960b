package io.kintsugi.heal.throttle;

import io.kintsugi.core.Pure;

/// Compares recent client latency with a baseline learned while heals were idle. A slowdown needs
/// two consecutive slow samples, because single spikes also occur without heals.
///
/// @param baselineMillis the baseline, or 0 if unknown
/// @param lastMillis the latest sample, or 0 if unknown
/// @param recentMillis the lower of the last two samples
@Pure
record LatencyBaseline(double usualMillis, double lastMillis, double recentMillis) {
  static final LatencyBaseline UNKNOWN = new LatencyBaseline(0, 0, 0);

  private static final double SLOW = 1.3;
  private static final double CALM = 1.15;
  private static final double USUAL_WEIGHT = 0.1;

  /// Weight of below-baseline samples taken during heals. It is small because learning only from
  /// fast samples biases the baseline downward.
  private static final double FAST_WEIGHT = 0.02;

  /// @param healIdle whether heals cannot have affected the sample
  LatencyBaseline meet(double millis, boolean innocent) {
    double before = lastMillis == 0 ? usualMillis : lastMillis;
    double recent = before == 0 ? millis : Math.min(before, millis);
    if (innocent) {
      return new LatencyBaseline(mix(usualMillis, millis, USUAL_WEIGHT), millis, recent);
    }
    double usual = millis < usualMillis ? mix(usualMillis, millis, FAST_WEIGHT) : usualMillis;
    return new LatencyBaseline(usual, millis, recent);
  }

  LatencyBaseline later() {
    return new LatencyBaseline(usualMillis, 0, 0);
  }

  /// @param noiseMillis absolute tolerance added to the relative threshold
  boolean isSlow(double noiseMillis) {
    return recentMillis > SLOW * usualMillis + noiseMillis;
  }

  boolean isCalm(double noiseMillis) {
    return recentMillis < CALM * usualMillis + noiseMillis;
  }

  /// A geometric average limits the influence of outliers.
  private static double mix(double before, double now, double weight) {
    return before == 0 || now == 0 ? now : before * Math.pow(now / before, weight);
  }
}
