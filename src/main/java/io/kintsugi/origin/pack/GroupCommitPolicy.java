package io.kintsugi.origin.pack;

import io.kintsugi.core.Pure;
import java.time.Duration;

/// How many write to the packs of an origin at the same time, and so whether a flush should wait
/// for more of them. Each asker has one question under way at most; left alone they take turns,
/// with a flush each.
///
/// @param asking questions that are not answered yet
/// @param waiting those of them for which no flush was begun
/// @param expected as many were not answered at once, lately
/// @param misses flushes in a row that left with fewer than that
@Pure
record GroupCommitPolicy(int asking, int waiting, int expected, int misses) {
  static final GroupCommitPolicy NONE = new GroupCommitPolicy(0, 0, 0, 0);

  private static final long TIMEOUT_MILLIS_MAX = 8;

  /// After so many one asker is taken to have gone.
  private static final int MISSES_MAX = 4;

  /// So much is worth a flush of its own.
  private static final long ENOUGH_BYTES = 1 << 20;

  GroupCommitPolicy asked() {
    return new GroupCommitPolicy(asking + 1, waiting + 1, Math.max(expected, asking + 1), misses);
  }

  GroupCommitPolicy flushed() {
    int missed = waiting < expected ? misses + 1 : 0;
    return missed < MISSES_MAX
        ? new GroupCommitPolicy(asking, 0, expected, missed)
        : new GroupCommitPolicy(asking, 0, expected - 1, 0);
  }

  GroupCommitPolicy answered() {
    return new GroupCommitPolicy(asking - 1, Math.min(waiting, asking - 1), expected, misses);
  }

  /// How long the question that has just come may wait. One that brings few records tells of few
  /// clients, who would only be held up.
  Duration patience(int records, long sizeBytes) {
    return waiting >= expected || sizeBytes >= ENOUGH_BYTES
        ? Duration.ZERO
        : Duration.ofMillis(Math.clamp(2L * (records - 3), 0, TIMEOUT_MILLIS_MAX));
  }
}
