package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.core.Pure;

/// Decides whether to recompute the durability report or reuse the last one. A cheap report is
/// always recomputed. An expensive one is cached for ten times its query duration.
@Pure
enum DurabilityRefreshDecision {
  RECOMPUTE,
  /// Waits for the query that is already running.
  JOIN_RUNNING,
  /// Reuses the last report unless a heal task shows lower redundancy.
  REUSE_UNLESS_WORSE;

  /// Queries up to this duration are never cached.
  static final long CHEAP_NANOS = 250_000_000;

  /// Above this duration, callers get the previous report while a new one is computed.
  static final long SLOW_NANOS = 10_000_000_000L;

  private static final int MAX_AGE_FACTOR = 10;

  /// Decides based on the latest query for the same set of origins.
  ///
  /// @param ageNanos the time since that query started
  /// @param durationNanos negative while it is running
  static DurabilityRefreshDecision decide(long ageNanos, long durationNanos) {
    if (durationNanos < 0) {
      return ageNanos > CHEAP_NANOS ? JOIN_RUNNING : RECOMPUTE;
    }
    boolean expired = durationNanos <= CHEAP_NANOS || ageNanos > MAX_AGE_FACTOR * durationNanos;
    return expired ? RECOMPUTE : REUSE_UNLESS_WORSE;
  }
}
