package io.kintsugi.storage.driver.support;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import java.time.Duration;

/// Sleeps between retries with exponentially growing delays, up to an overall timeout.
public final class BlockingBackoff {
  private static final long INITIAL_DELAY_MILLIS = 5;
  private static final long MAX_DELAY_MILLIS = 200;

  private final String name;
  private final long deadlineNanos;
  private long delayMillis = INITIAL_DELAY_MILLIS;

  public BlockingBackoff(String name, Duration timeout) {
    this.name = name;
    deadlineNanos = System.nanoTime() + timeout.toNanos();
  }

  /// Sleeps for the next delay, or returns false if the timeout has expired.
  public boolean pause() throws DriverException {
    if (System.nanoTime() >= deadlineNanos) {
      return false;
    }
    try {
      Thread.sleep(delayMillis);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new DriverException(new DriverError.Disconnected(name, "interrupted"), e);
    }
    delayMillis = Math.min(MAX_DELAY_MILLIS, delayMillis * 2);
    return true;
  }
}
