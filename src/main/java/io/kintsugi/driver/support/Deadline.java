package io.kintsugi.driver.support;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import java.time.Duration;

/// When nobody waits any more, though several steps share the time.
public record Deadline(String name, long endNanos) {
  static Deadline in(String name, Duration time) {
    return new Deadline(name, System.nanoTime() + time.toNanos());
  }

  /// What is left; fails if nothing is.
  public Duration left() throws DriverException {
    long nanos = endNanos - System.nanoTime();
    if (nanos <= 0) {
      throw new DriverException(new DriverError.Timeout(name));
    }
    return Duration.ofNanos(nanos);
  }
}
