package io.kintsugi.storage.origin.health;

import java.util.Arrays;

/// Computes latency percentiles over the last 100 operations of an origin.
final class LatencyWindow {
  private static final int MAX_SAMPLES = 100;

  /// Reported until the first sample arrives.
  private static final double DEFAULT_MILLIS = 10;

  private static final double NANOS_PER_MILLI = 1e6;

  private final double[] ring = new double[MAX_SAMPLES];
  private long count;
  private long slowCount;

  void add(long nanos, boolean wasSlow) {
    ring[(int) (count++ % MAX_SAMPLES)] = nanos / NANOS_PER_MILLI;
    slowCount += wasSlow ? 1 : 0;
  }

  long count() {
    return count;
  }

  long slowCount() {
    return slowCount;
  }

  int samples() {
    return (int) Math.min(count, MAX_SAMPLES);
  }

  /// Returns the nearest-rank percentile for a quantile in (0, 1].
  double percentileMillis(double quantile) {
    if (count == 0) {
      return DEFAULT_MILLIS;
    }
    var sorted = Arrays.copyOf(ring, samples());
    Arrays.sort(sorted);
    return sorted[(int) Math.ceil(quantile * sorted.length) - 1];
  }
}
