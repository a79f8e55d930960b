package io.kintsugi.storage.object.read;

import java.util.Arrays;

/// Tracks one origin's time to first block and how often its recent reads were late.
final class ReadLatencyTracker {
  private static final int MAX_SAMPLES = 100;

  private static final int MIN_SAMPLES = 10;

  private static final int RECOMPUTE_EVERY = 5;

  /// An origin is slow if 4 of its last 8 reads were late. By definition, 5% of normal reads are.
  private static final int HISTORY_SIZE = 8;

  private static final int SLOW_THRESHOLD = 4;

  /// The history is cleared this long after the last late read, so that the origin is tried again.
  private static final long SLOW_EXPIRY_NANOS = 30_000_000_000L;

  private final long[] samplesNanos = new long[MAX_SAMPLES];
  private long count;
  private int lateHistoryBits;
  private long firstLateNanos;
  private long lastLateNanos;

  /// Whether a late read began after the first late read in the history had ended. One pause of
  /// this node delays all reads in flight, which must not mark their origin as slow.
  private boolean lateAgain;

  private long p95Nanos;
  private long sortedCount;

  void recordSample(long latencyNanos, boolean late, long nowNanos) {
    samplesNanos[(int) (count++ % MAX_SAMPLES)] = latencyNanos;
    if (late && lateHistoryBits == 0) {
      firstLateNanos = nowNanos;
      lateAgain = false;
    } else if (late && nowNanos - firstLateNanos >= latencyNanos) {
      lateAgain = true;
    }
    lateHistoryBits = ((lateHistoryBits << 1) | (late ? 1 : 0)) & ((1 << HISTORY_SIZE) - 1);
    if (late) {
      lastLateNanos = nowNanos;
    }
  }

  boolean hasEnoughSamples() {
    return count >= MIN_SAMPLES;
  }

  long p95Nanos() {
    if (count - sortedCount >= RECOMPUTE_EVERY) {
      var sorted = Arrays.copyOf(samplesNanos, (int) Math.min(count, MAX_SAMPLES));
      Arrays.sort(sorted);
      p95Nanos = sorted[(int) Math.ceil(0.95 * sorted.length) - 1];
      sortedCount = count;
    }
    return p95Nanos;
  }

  boolean isSlow(long nowNanos) {
    if (nowNanos - lastLateNanos > SLOW_EXPIRY_NANOS) {
      lateHistoryBits = 0;
    }
    return lateAgain && Integer.bitCount(lateHistoryBits) >= SLOW_THRESHOLD;
  }
}
