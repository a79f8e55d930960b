package io.kintsugi.storage.origin.health;

import java.time.Duration;

/// Detects an origin that answers probes while its data reads keep timing out.
///
/// A timeout counts only if a probe has succeeded since the previous one. An outage that the probes
/// see too therefore counts once, however many reads it affects. A successful read ends a stall. So
/// does a period without timeouts, because a stalled origin may receive no reads, but a single
/// further timeout then starts it again.
final class ReadStallDetector {
  static final int MAX_TIMEOUTS = 3;
  static final Duration RETRY_AFTER = Duration.ofMinutes(5);

  private int timeouts;
  private boolean probed;
  private long lastTimeoutNanos;

  void onReadTimedOut(long nowNanos) {
    if (timeouts == 0 || probed) {
      timeouts++;
    }
    probed = false;
    lastTimeoutNanos = nowNanos;
  }

  void onProbeSucceeded() {
    probed = true;
  }

  void onReadSucceeded() {
    timeouts = 0;
  }

  boolean isStalled(long nowNanos) {
    return timeouts >= MAX_TIMEOUTS && nowNanos - lastTimeoutNanos < RETRY_AFTER.toNanos();
  }
}
