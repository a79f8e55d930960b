package io.kintsugi.origin.pack;

import io.kintsugi.core.Pure;
import java.time.Duration;

/// Decides how long to delay a pack fsync so that concurrent writers can share it (group commit).
///
/// Each writer has at most one request in flight. Without a delay, writers alternate and each pays
/// for its own fsync.
///
/// @param inFlight requests without a response
/// @param waiting requests whose flush has not started
/// @param expectedWriters the recent peak of `inFlight`
/// @param misses consecutive flushes that covered fewer requests than expected
@Pure
record GroupCommitPolicy(int asking, int waiting, int expected, int misses) {
  static final GroupCommitPolicy NONE = new GroupCommitPolicy(0, 0, 0, 0);

  private static final long TIMEOUT_MILLIS_MAX = 8;

  /// After this many misses, one writer fewer is expected.
  private static final int MISSES_MAX = 4;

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

  /// Returns how long a new request may wait. A request with few records indicates light load,
  /// where waiting only adds latency.
  Duration patience(int records, long sizeBytes) {
    return waiting >= expected || sizeBytes >= ENOUGH_BYTES
        ? Duration.ZERO
        : Duration.ofMillis(Math.clamp(2L * (records - 3), 0, TIMEOUT_MILLIS_MAX));
  }
}
