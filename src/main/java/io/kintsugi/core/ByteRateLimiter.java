package io.kintsugi.core;

import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.function.LongSupplier;

/// Limits transfers to a byte rate. Confined to one event loop.
///
/// A large request is granted in slices, so that it takes turns with other callers and follows
/// changes of the rate.
public final class ByteRateLimiter {
  private static final double NANOS_PER_SECOND = 1e9;
  private static final long SLICE_BYTES = 1 << 20;

  /// Unused time that is credited to later requests. It makes up for late timers and for the
  /// duration of the transfers themselves.
  private static final Duration MAX_CREDIT = Duration.ofMillis(50);

  private final RuntimeEnvironment env;
  private final LongSupplier bytesPerSecond;
  private long nextFreeNanos;

  /// @param bytesPerSecond supplies the current limit, or 0 for none
  public ByteRateLimiter(RuntimeEnvironment env, LongSupplier bytesPerSecond) {
    this.env = env;
    this.bytesPerSecond = bytesPerSecond;
    nextFreeNanos = env.nanos();
  }

  /// Completes when the rate allows for this many more bytes. Never fails.
  public Future<Void> acquire(long bytes) {
    Promise<Void> granted = Promise.promise();
    acquireSlices(bytes, granted);
    return granted.future();
  }

  private void acquireSlices(long bytes, Promise<Void> granted) {
    long rate = bytesPerSecond.getAsLong();
    for (long remaining = bytes; remaining > 0 && rate > 0; remaining -= SLICE_BYTES) {
      long nowNanos = env.nanos();
      long costNanos = (long) (Math.min(remaining, SLICE_BYTES) * NANOS_PER_SECOND / rate);
      nextFreeNanos = Math.max(nextFreeNanos, nowNanos - MAX_CREDIT.toNanos()) + costNanos;
      var delay = Duration.ofNanos(nextFreeNanos - nowNanos);
      if (delay.toMillis() > 0) {
        long rest = remaining - SLICE_BYTES;
        env.after(delay, () -> acquireSlices(rest, granted));
        return;
      }
    }
    granted.complete();
  }
}
