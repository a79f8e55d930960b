package io.kintsugi.core;

import io.kintsugi.core.diagnostics.InvariantCheck.ThreadConfinement;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/// Limits transfers to a byte rate with a token bucket. Confined to one event loop.
///
/// Callers wait in one queue, so the rate goes to the caller that is ready to use it. A large
/// request is granted in slices and takes turns with the others. Nothing is reserved ahead, so all
/// waiting requests follow a change of the rate.
public final class ByteRateLimiter {
  private static final double NANOS_PER_SECOND = 1e9;
  private static final long SLICE_BYTES = 1 << 20;

  /// Idle time that is credited to later requests. It makes up for the duration of the transfers
  /// themselves.
  private static final Duration MAX_CREDIT = Duration.ofMillis(50);

  /// The rate is read at least this often while requests wait.
  private static final long MAX_WAIT_MILLIS = 100;

  private record Waiter(long bytes, BooleanSupplier cancelled, Promise<Void> granted) {}

  private final ThreadConfinement confinement = new ThreadConfinement();
  private final RuntimeEnvironment env;
  private final LongSupplier bytesPerSecond;
  private final ArrayDeque<Waiter> waiters = new ArrayDeque<>();
  private double creditBytes;
  private long refilledNanos;

  /// @param bytesPerSecond supplies the current limit, or 0 for none
  public ByteRateLimiter(RuntimeEnvironment env, LongSupplier bytesPerSecond) {
    this.env = env;
    this.bytesPerSecond = bytesPerSecond;
    refilledNanos = env.nanos();
  }

  /// Completes when the rate allows for this many more bytes. Never fails.
  public Future<Void> acquire(long bytes) {
    return acquire(bytes, () -> false);
  }

  /// Like [#acquire(long)], but completes without using the rate if the request has been cancelled
  /// when its turn comes.
  public Future<Void> acquire(long bytes, BooleanSupplier cancelled) {
    assert confinement.holds();
    Promise<Void> granted = Promise.promise();
    waiters.add(new Waiter(bytes, cancelled, granted));
    // With other waiters, a timer is already running.
    if (waiters.size() == 1) {
      long rate = refill();
      creditBytes = Math.min(creditBytes, bytesIn(MAX_CREDIT.toNanos(), rate));
      grant(rate);
    }
    return granted.future();
  }

  /// Credits the time since the last call and returns the current rate.
  private long refill() {
    long rate = bytesPerSecond.getAsLong();
    long nowNanos = env.nanos();
    creditBytes += bytesIn(nowNanos - refilledNanos, rate);
    refilledNanos = nowNanos;
    return rate;
  }

  private static double bytesIn(long nanos, long rate) {
    return (double) nanos * rate / NANOS_PER_SECOND;
  }

  private void grant(long rate) {
    assert confinement.holds();
    var granted = new ArrayList<Promise<Void>>();
    while (!waiters.isEmpty()) {
      var next = waiters.element();
      if (rate == 0 || next.cancelled().getAsBoolean()) {
        granted.add(waiters.remove().granted());
        continue;
      }
      long sliceBytes = Math.min(next.bytes(), SLICE_BYTES);
      if (creditBytes < sliceBytes) {
        long waitMillis = (long) Math.ceil((sliceBytes - creditBytes) * 1000 / rate);
        env.after(Duration.ofMillis(Math.min(waitMillis, MAX_WAIT_MILLIS)), () -> grant(refill()));
        break;
      }
      creditBytes -= sliceBytes;
      waiters.remove();
      if (sliceBytes == next.bytes()) {
        granted.add(next.granted());
      } else {
        waiters.add(new Waiter(next.bytes() - sliceBytes, next.cancelled(), next.granted()));
      }
    }
    // Last, because a caller may acquire again at once.
    granted.forEach(Promise::complete);
  }
}
