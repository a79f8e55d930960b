package io.kintsugi.object.write;

import io.kintsugi.core.Pure;
import java.util.Arrays;

/// Decides how to handle a shard stream that receives no credit from its origin.
@Pure
enum StalledWriteDecision {
  /// Keep waiting.
  KEEP,
  /// Drop the shard: it is much slower than its peers and not needed for the quorum.
  DROP,
  /// Fail the write: the stall has reached the hard limit.
  FAIL;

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

  static long median(long[] values) {
    if (values.length == 0) {
      return 0;
    }
    var sorted = values.clone();
    Arrays.sort(sorted);
    return sorted[sorted.length / 2];
  }
}
