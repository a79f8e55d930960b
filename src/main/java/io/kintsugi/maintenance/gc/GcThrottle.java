package io.kintsugi.maintenance.gc;

import io.kintsugi.core.Pure;
import java.time.Duration;

/// Limits GC on an origin to a fixed number of files or records per second and to a 20% duty cycle,
/// so that a busy origin gets longer pauses.
@Pure
record GcThrottle(int itemsPerSecond) {
  private static final int PAUSE_FACTOR = 4;
  private static final long MAX_DUTY_PAUSE_NANOS = 10_000_000_000L;

  Duration pauseAfter(int items, long elapsedNanos) {
    long ratePause = items * 1_000_000_000L / itemsPerSecond - elapsedNanos;
    long dutyPause = Math.min(MAX_DUTY_PAUSE_NANOS, PAUSE_FACTOR * elapsedNanos);
    return Duration.ofNanos(Math.max(1_000_000, Math.max(ratePause, dutyPause)));
  }
}
