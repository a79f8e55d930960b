package io.kintsugi.storage.driver.support;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import java.time.Duration;

/// A timeout shared by the steps of one driver operation.
///
/// @param name the path to report in the error
/// @param endNanos the expiry time, in terms of [System#nanoTime]
public record Deadline(String name, long endNanos) {
  static Deadline after(String name, Duration timeout) {
    return new Deadline(name, System.nanoTime() + timeout.toNanos());
  }

  /// Returns the remaining time, or fails with [DriverError.Timeout] if it has expired.
  public Duration remaining() throws DriverException {
    long nanos = endNanos - System.nanoTime();
    if (nanos <= 0) {
      throw new DriverException(new DriverError.Timeout(name));
    }
    return Duration.ofNanos(nanos);
  }
}
