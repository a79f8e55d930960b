package io.kintsugi.origin.runtime;

/// Computes the delays that limit a sequence of transfers to a byte rate.
public final class ByteRateLimiter {
  private static final double NANOS_PER_SECOND = 1e9;
  private static final long NANOS_PER_MILLI = 1_000_000;

  private final long bytesPerSecond;
  private long nextFreeNanos;

  /// @param bytesPerSecond 0 for no limit
  public ByteRateLimiter(long bytesPerSecond, long nowNanos) {
    this.bytesPerSecond = bytesPerSecond;
    nextFreeNanos = nowNanos;
  }

  /// Records transferred bytes and returns the delay before the next transfer.
  public long delayMillis(long bytes, long nowNanos) {
    if (bytesPerSecond <= 0) {
      return 0;
    }
    // Idle time earns no credit, so a pause is not followed by a burst.
    nextFreeNanos = Math.max(nextFreeNanos, nowNanos);
    nextFreeNanos += (long) (bytes * NANOS_PER_SECOND / bytesPerSecond);
    return (nextFreeNanos - nowNanos) / NANOS_PER_MILLI;
  }
}
