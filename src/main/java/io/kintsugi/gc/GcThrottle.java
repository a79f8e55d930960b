package io.kintsugi.gc;

import io.kintsugi.core.Pure;
import java.time.Duration;

/// Limits GC on an origin to a fixed number of files or records per second and to a 20% duty cycle,
/// so that a busy origin gets longer pauses.
@Pure
record GcThrottle(int namesPerSecond) {
  private static final int REST_FACTOR = 4;
  private static final long REST_NANOS_MAX = 10_000_000_000L;

  Duration rest(int names, long tookNanos) {
    long due = names * 1_000_000_000L / namesPerSecond - tookNanos;
    long fair = Math.min(REST_NANOS_MAX, REST_FACTOR * tookNanos);
    return Duration.ofNanos(Math.max(1_000_000, Math.max(due, fair)));
  }
}
