package io.kintsugi.driver.support;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import java.time.Duration;

/// Sleeps between retries with exponentially growing delays, up to an overall timeout.
public final class BlockingBackoff {
  private static final long FIRST_MILLIS = 5;
  private static final long LONGEST_MILLIS = 200;

  private final String name;
  private final long endNanos;
  private long millis = FIRST_MILLIS;

  public BlockingBackoff(String name, Duration whole) {
    this.name = name;
    endNanos = System.nanoTime() + whole.toNanos();
  }

  /// Sleeps for the next delay, or returns false if the timeout has expired.
  public boolean pause() throws DriverException {
    if (System.nanoTime() >= endNanos) {
      return false;
    }
    try {
      Thread.sleep(millis);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new DriverException(new DriverError.Disconnected(name, "interrupted"), e);
    }
    millis = Math.min(LONGEST_MILLIS, millis * 2);
    return true;
  }
}
