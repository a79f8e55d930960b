package io.kintsugi.storage.driver.support;

import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import java.time.Duration;
import java.util.function.LongSupplier;

/// Limits an operation that takes as many requests as the server wants, such as a listing. The
/// timeout of each request does not help against a server that keeps responding.
///
/// Not thread-safe.
public final class OperationBudget {
  public static final Duration MAX_DURATION = Duration.ofMinutes(5);

  /// An S3 bucket with many delete markers returns some empty pages.
  private static final int MAX_IDLE_RESPONSES = 1000;

  /// The heap that a string in a list takes besides its characters.
  private static final int NAME_OVERHEAD_BYTES = 48;

  private final String name;
  private final LongSupplier nanos;
  private final long endNanos;
  private int idleResponses;
  private long retainedBytes;

  /// @param name the path to report in errors
  public OperationBudget(String name) {
    this(name, MAX_DURATION, System::nanoTime);
  }

  public OperationBudget(String name, Duration maxDuration, LongSupplier nanos) {
    this.name = name;
    this.nanos = nanos;
    endNanos = nanos.getAsLong() + maxDuration.toNanos();
  }

  /// Fails with [DriverError.Timeout] if the time is up, and with [DriverError.Io] if too many
  /// responses were useless.
  ///
  /// @param progress whether the response brought the operation closer to its end
  public void recordResponse(boolean progress) throws DriverException {
    if (nanos.getAsLong() - endNanos > 0) {
      throw new DriverException(new DriverError.Timeout(name));
    }
    if (!progress && ++idleResponses > MAX_IDLE_RESPONSES) {
      throw DriverException.io(name, "the server keeps responding but makes no progress");
    }
  }

  /// Accounts for a name that is kept until the operation ends, and returns it. Fails with
  /// [DriverError.Io] if the names take too much of the heap.
  public String retain(String entryName) throws DriverException {
    retainedBytes += NAME_OVERHEAD_BYTES + (long) Character.BYTES * entryName.length();
    if (retainedBytes > MemoryBudgets.PROCESS.maxListingBytes()) {
      throw DriverException.io(name, "the directory has too many entries for this node's heap");
    }
    return entryName;
  }
}
