package io.kintsugi.storage.origin.io;

import io.kintsugi.core.Pure;
import java.time.Duration;

/// Limits the load on an origin. After an outage, concurrency restarts at one and doubles in steps.
/// Tasks that could not start before their deadline are rejected.
///
/// @param threads the maximum concurrency
/// @param meanNanos the exponential moving average of task duration
@Pure
record IoAdmissionPolicy(int threads, int concurrency, long meanNanos) {
  private static final int SMOOTHING_SAMPLES = 16;

  static IoAdmissionPolicy of(int threads) {
    return new IoAdmissionPolicy(threads, threads, 0);
  }

  IoAdmissionPolicy slowStart() {
    return new IoAdmissionPolicy(threads, 1, meanNanos);
  }

  IoAdmissionPolicy rampUp() {
    return new IoAdmissionPolicy(threads, Math.min(threads, 2 * concurrency), meanNanos);
  }

  boolean isAtFullConcurrency() {
    return concurrency == threads;
  }

  IoAdmissionPolicy recordDuration(long nanos) {
    return new IoAdmissionPolicy(
        threads, concurrency, meanNanos + (nanos - meanNanos) / SMOOTHING_SAMPLES);
  }

  /// Returns whether the estimated queue time of a new task exceeds its timeout.
  ///
  /// @param pendingTasks running and queued tasks
  boolean wouldTimeOut(int pendingTasks, Duration timeout) {
    return (long) (pendingTasks / concurrency) * meanNanos > timeout.toNanos();
  }
}
