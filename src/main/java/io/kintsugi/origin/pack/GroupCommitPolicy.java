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
record GroupCommitPolicy(int inFlight, int waiting, int expectedWriters, int misses) {
  static final GroupCommitPolicy INITIAL = new GroupCommitPolicy(0, 0, 0, 0);

  private static final long MAX_DELAY_MILLIS = 8;

  /// After this many misses, one writer fewer is expected.
  private static final int MAX_MISSES = 4;

  private static final long IMMEDIATE_FLUSH_BYTES = 1 << 20;

  GroupCommitPolicy onRequest() {
    return new GroupCommitPolicy(
        inFlight + 1, waiting + 1, Math.max(expectedWriters, inFlight + 1), misses);
  }

  GroupCommitPolicy onFlush() {
    int newMisses = waiting < expectedWriters ? misses + 1 : 0;
    return newMisses < MAX_MISSES
        ? new GroupCommitPolicy(inFlight, 0, expectedWriters, newMisses)
        : new GroupCommitPolicy(inFlight, 0, expectedWriters - 1, 0);
  }

  GroupCommitPolicy onResponse() {
    return new GroupCommitPolicy(
        inFlight - 1, Math.min(waiting, inFlight - 1), expectedWriters, misses);
  }

  /// Returns how long a new request may wait. A request with few records indicates light load,
  /// where waiting only adds latency.
  Duration flushDelay(int records, long sizeBytes) {
    return waiting >= expectedWriters || sizeBytes >= IMMEDIATE_FLUSH_BYTES
        ? Duration.ZERO
        : Duration.ofMillis(Math.clamp(2L * (records - 3), 0, MAX_DELAY_MILLIS));
  }
}
