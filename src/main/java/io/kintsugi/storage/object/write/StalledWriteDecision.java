package io.kintsugi.storage.object.write;

import io.kintsugi.core.Pure;
import java.util.Arrays;

/// Decides how to handle a shard stream that receives no credit from its origin.
@Pure
enum StalledWriteDecision {
  /// Keep waiting.
  KEEP,
  /// Drop the shard: it is much slower than its peers and not needed for the quorum.
  DROP,
  /// Drop the shard even if the write then fails: the stall has reached the hard limit.
  FAIL;

  static final long MIN_LAG_NANOS = 500_000_000;

  /// Stall times are the time spent waiting for credit, or 0 for a stream that is not waiting.
  ///
  /// @param spare how many more shards may fail
  static StalledWriteDecision decide(
      long stalledNanos,
      long[] peerStalledNanos,
      int spare,
      long dropAfterNanos,
      long failAfterNanos) {
    if (stalledNanos <= Math.max(dropAfterNanos, 4 * median(peerStalledNanos))) {
      return stalledNanos > failAfterNanos ? FAIL : KEEP;
    }
    if (spare > 0) {
      return DROP;
    }
    return stalledNanos > failAfterNanos ? FAIL : KEEP;
  }

  /// Returns whether a shard has waited so much longer than its peers that its origin may have
  /// stalled. Peers that have waited just as long point to a slow machine or network instead.
  ///
  /// @param peerWaitNanos the longest wait of each other shard that has not failed
  static boolean isLagging(long waitingNanos, long[] peerWaitNanos) {
    return peerWaitNanos.length > 0
        && waitingNanos > Math.max(MIN_LAG_NANOS, 2 * median(peerWaitNanos));
  }

  static long median(long[] values) {
    if (values.length == 0) {
      return 0;
    }
    var sorted = values.clone();
    Arrays.sort(sorted);
    return sorted[sorted.length / 2];
  }
}
