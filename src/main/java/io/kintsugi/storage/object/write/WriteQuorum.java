package io.kintsugi.storage.object.write;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.core.Pure;

/// Decides whether enough shards of a segment are durable to commit it.
@Pure
sealed interface WriteQuorum {
  /// The quorum is reached and no shard is pending.
  record Commit() implements WriteQuorum {}

  /// The quorum is not reached but still possible.
  record Wait() implements WriteQuorum {}

  /// The quorum is reached. Pending shards get this long, measured from when it was reached.
  record WaitAtMost(long nanos) implements WriteQuorum {}

  record Fail(String reason) implements WriteQuorum {}

  /// The progress of a segment's shard writes.
  record ShardCounts(int shards, int quorum, int durable, int failed) {
    int pending() {
      return shards - durable - failed;
    }

    /// How many more may fail.
    int spare() {
      return shards - quorum - failed;
    }
  }

  /// Returns k+1, or k without parity, so that a committed segment survives the loss of a shard.
  static int requiredShards(ErasureLayout layout) {
    return layout.k() + Math.min(1, layout.m());
  }

  /// Decides whether to commit, wait or fail.
  ///
  /// @param medianNanos the median flush latency of the durable shards
  /// @param graceNanos the minimum wait for stragglers
  static WriteQuorum decide(ShardCounts counts, long medianNanos, long graceNanos) {
    if (counts.spare() < 0) {
      return new Fail(
          "Write quorum not reached: %d of %d shards failed and %d must be durable"
              .formatted(counts.failed(), counts.shards(), counts.quorum()));
    }
    if (counts.durable() < counts.quorum()) {
      return new Wait();
    }
    // A shard that has just missed a shared flush waits for two, which may include repairs.
    return counts.pending() == 0
        ? new Commit()
        : new WaitAtMost(Math.max(graceNanos, 5 * medianNanos));
  }
}
