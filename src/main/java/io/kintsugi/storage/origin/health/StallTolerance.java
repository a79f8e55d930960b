package io.kintsugi.storage.origin.health;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Comparator;

/// Learns how long an origin may pause without being stalled.
///
/// A pause is a slow task that succeeded; tasks that overlap the end of its longest one belong to
/// the same pause. The tolerance follows the second longest recent pause. An origin that is slow
/// time and again is therefore waited for, while a single freeze teaches nothing.
final class StallTolerance {
  private static final long MIN_PAUSE_NANOS = Duration.ofMillis(500).toNanos();
  private static final int MAX_PAUSES = 8;
  private static final int MARGIN_FACTOR = 2;

  /// Half of the default request timeout, which leaves a write time to move to other origins.
  private static final long MAX_NANOS = Duration.ofSeconds(15).toNanos();

  /// The pauses are forgotten after this many durable writes without one.
  static final int FORGET_AFTER_WRITES = 32;

  private final long minNanos;
  private final ArrayDeque<Long> pauses = new ArrayDeque<>();
  private long lastPauseEndNanos;
  private int writesSincePause;

  StallTolerance(Duration minimum) {
    minNanos = minimum.toNanos();
  }

  void recordTask(long durationNanos, long nowNanos) {
    if (durationNanos < MIN_PAUSE_NANOS) {
      return;
    }
    writesSincePause = 0;
    if (!pauses.isEmpty() && nowNanos - lastPauseEndNanos < durationNanos) {
      if (durationNanos > pauses.getLast()) {
        pauses.removeLast();
        pauses.add(durationNanos);
        lastPauseEndNanos = nowNanos;
      }
      return;
    }
    lastPauseEndNanos = nowNanos;
    pauses.add(durationNanos);
    if (pauses.size() > MAX_PAUSES) {
      pauses.remove();
    }
  }

  void recordDurableWrite() {
    if (!pauses.isEmpty() && ++writesSincePause >= FORGET_AFTER_WRITES) {
      pauses.clear();
    }
  }

  long nanos() {
    long usualPause =
        pauses.stream().sorted(Comparator.reverseOrder()).skip(1).findFirst().orElse(0L);
    return Math.clamp(MARGIN_FACTOR * usualPause, minNanos, MAX_NANOS);
  }
}
