package io.kintsugi.object.write;

import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.core.Pure;

/// Whether the shards of a segment that are flushed suffice to commit it.
@Pure
sealed interface WriteQuorum {
  /// Every shard has landed, or has failed within what may fail.
  record Commit() implements WriteQuorum {}

  /// Not enough have landed, but enough still may.
  record Wait() implements WriteQuorum {}

  /// Enough have landed; the others get this long, counted from when enough had.
  record WaitAtMost(long nanos) implements WriteQuorum {}

  record Fail(String reason) implements WriteQuorum {}

  /// What has become of the shards so far.
  ///
  /// @param shards how many there are
  /// @param needed so many must be flushed
  record Tally(int shards, int needed, int landed, int failed) {
    int pending() {
      return shards - landed - failed;
    }

    /// How many more may fail.
    int spare() {
      return shards - needed - failed;
    }
  }

  /// One more than bare survival, so that the commit itself can bear a loss.
  static int needed(ErasureLayout layout) {
    return layout.k() + Math.min(1, layout.m());
  }

  /// Judges a tally.
  ///
  /// @param medianNanos how long those that landed took
  /// @param graceNanos the least that a straggler gets
  static WriteQuorum decide(Tally tally, long medianNanos, long graceNanos) {
    if (tally.spare() < 0) {
      return new Fail(
          "%d of %d shards failed, and %d must be flushed"
              .formatted(tally.failed(), tally.shards(), tally.needed()));
    }
    if (tally.landed() < tally.needed()) {
      return new Wait();
    }
    return tally.pending() == 0
        ? new Commit()
        : new WaitAtMost(Math.max(graceNanos, 2 * medianNanos));
  }
}
