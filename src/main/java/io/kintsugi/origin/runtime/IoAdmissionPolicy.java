package io.kintsugi.origin.runtime;

import io.kintsugi.core.Pure;
import java.time.Duration;

/// Limits the load on an origin. After an outage, concurrency restarts at one and doubles in steps.
/// Tasks that could not start before their deadline are rejected.
///
/// @param threads the maximum concurrency
/// @param meanNanos the exponential moving average of task duration
@Pure
record IoAdmissionPolicy(int threads, int width, long meanNanos) {
  private static final int MEMORY = 16;

  static IoAdmissionPolicy of(int threads) {
    return new IoAdmissionPolicy(threads, threads, 0);
  }

  IoAdmissionPolicy narrow() {
    return new IoAdmissionPolicy(threads, 1, meanNanos);
  }

  IoAdmissionPolicy wider() {
    return new IoAdmissionPolicy(threads, Math.min(threads, 2 * width), meanNanos);
  }

  boolean isWhole() {
    return width == threads;
  }

  IoAdmissionPolicy took(long nanos) {
    return new IoAdmissionPolicy(threads, width, meanNanos + (nanos - meanNanos) / MEMORY);
  }

  /// Returns whether the estimated queue time of a new task exceeds its timeout.
  ///
  /// @param pendingTasks running and queued tasks
  boolean isTooMuch(int waiting, Duration timeout) {
    return (long) (waiting / width) * meanNanos > timeout.toNanos();
  }
}
