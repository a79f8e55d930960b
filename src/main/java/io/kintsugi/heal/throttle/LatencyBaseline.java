package io.kintsugi.heal.throttle;

import io.kintsugi.core.Pure;

/// Compares recent client latency with a baseline learned while heals were idle. A slowdown needs
/// two consecutive slow samples, because single spikes also occur without heals.
///
/// @param baselineMillis the baseline, or 0 if unknown
/// @param lastMillis the latest sample, or 0 if unknown
/// @param recentMillis the lower of the last two samples
@Pure
record LatencyBaseline(double baselineMillis, double lastMillis, double recentMillis) {
  static final LatencyBaseline UNKNOWN = new LatencyBaseline(0, 0, 0);

  private static final double SLOW_FACTOR = 1.3;
  private static final double NORMAL_FACTOR = 1.15;
  private static final double IDLE_SAMPLE_WEIGHT = 0.1;

  /// Weight of below-baseline samples taken during heals. It is small because learning only from
  /// fast samples biases the baseline downward.
  private static final double FAST_SAMPLE_WEIGHT = 0.02;

  /// @param healIdle whether heals cannot have affected the sample
  LatencyBaseline recordSample(double millis, boolean healIdle) {
    double previous = lastMillis == 0 ? baselineMillis : lastMillis;
    double recent = previous == 0 ? millis : Math.min(previous, millis);
    if (healIdle) {
      return new LatencyBaseline(
          geometricAverage(baselineMillis, millis, IDLE_SAMPLE_WEIGHT), millis, recent);
    }
    double baseline =
        millis < baselineMillis
            ? geometricAverage(baselineMillis, millis, FAST_SAMPLE_WEIGHT)
            : baselineMillis;
    return new LatencyBaseline(baseline, millis, recent);
  }

  LatencyBaseline withoutRecentSamples() {
    return new LatencyBaseline(baselineMillis, 0, 0);
  }

  /// @param noiseMillis absolute tolerance added to the relative threshold
  boolean isSlow(double noiseMillis) {
    return recentMillis > SLOW_FACTOR * baselineMillis + noiseMillis;
  }

  boolean isNormal(double noiseMillis) {
    return recentMillis < NORMAL_FACTOR * baselineMillis + noiseMillis;
  }

  /// A geometric average limits the influence of outliers.
  private static double geometricAverage(double previous, double sample, double weight) {
    return previous == 0 || sample == 0 ? sample : previous * Math.pow(sample / previous, weight);
  }
}
