package io.kintsugi.object.read;

import java.util.Arrays;

/// Tracks one origin's time to first block and how often its recent reads were late.
final class ReadLatencyTracker {
  private static final int SAMPLES = 100;

  private static final int SAMPLES_MIN = 10;

  private static final int SORT_EVERY = 5;

  /// An origin is slow if 4 of its last 8 reads were late. By definition, 5% of normal reads are.
  private static final int LAST = 8;

  private static final int LATE = 4;

  /// The history is cleared this long after the last late read, so that the origin is tried again.
  private static final long LATE_NANOS = 30_000_000_000L;

  private final long[] nanos = new long[SAMPLES];
  private long count;
  private int lateness;
  private long lateNanos;
  private long p95Nanos;
  private long sortedCount;

  void took(long tookNanos, boolean late, long nowNanos) {
    nanos[(int) (count++ % SAMPLES)] = tookNanos;
    lateness = ((lateness << 1) | (late ? 1 : 0)) & ((1 << LAST) - 1);
    if (late) {
      lateNanos = nowNanos;
    }
  }

  boolean isMeasured() {
    return count >= SAMPLES_MIN;
  }

  long p95Nanos() {
    if (count - sortedCount >= SORT_EVERY) {
      var sorted = Arrays.copyOf(nanos, (int) Math.min(count, SAMPLES));
      Arrays.sort(sorted);
      p95Nanos = sorted[(int) Math.ceil(0.95 * sorted.length) - 1];
      sortedCount = count;
    }
    return p95Nanos;
  }

  boolean dawdles(long nowNanos) {
    if (nowNanos - lateNanos > LATE_NANOS) {
      lateness = 0;
    }
    return Integer.bitCount(lateness) >= LATE;
  }
}
