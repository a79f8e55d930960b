package io.kintsugi.origin.runtime;

import io.kintsugi.core.Pure;
import java.time.Duration;

/// Decides how much work an origin is given. One that comes back after it was down gets little at
/// first, however many wait for it; and none is taken that could not be begun in time.
///
/// @param threads it has
/// @param width how many of them work now
/// @param meanNanos what one piece took lately
@Pure
record IoAdmissionPolicy(int threads, int width, long meanNanos) {
  /// So many of the last pieces make the mean, about.
  private static final int MEMORY = 16;

  static IoAdmissionPolicy of(int threads) {
    return new IoAdmissionPolicy(threads, threads, 0);
  }

  /// The origin has come back.
  IoAdmissionPolicy narrow() {
    return new IoAdmissionPolicy(threads, 1, meanNanos);
  }

  /// It has borne what it was given for a while.
  IoAdmissionPolicy wider() {
    return new IoAdmissionPolicy(threads, Math.min(threads, 2 * width), meanNanos);
  }

  boolean isWhole() {
    return width == threads;
  }

  IoAdmissionPolicy took(long nanos) {
    return new IoAdmissionPolicy(threads, width, meanNanos + (nanos - meanNanos) / MEMORY);
  }

  /// Whether one more piece would wait for longer than somebody waits for it.
  ///
  /// @param waiting pieces that are under way or come before it
  boolean isTooMuch(int waiting, Duration timeout) {
    return (long) (waiting / width) * meanNanos > timeout.toNanos();
  }
}
