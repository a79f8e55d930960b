package io.kintsugi.common.network;

import io.kintsugi.core.bus.ProgressCheck;
import java.time.Duration;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Counts the bytes that one TCP connection moves, so that a timeout can start again with every
/// [#STEP_BYTES]. A slow line is then waited for, while a server that hangs or trickles is not.
///
/// A write completes when the kernel has taken its bytes, which may be minutes before it has sent
/// them. A thread that keeps waiting therefore also watches the kernel's send queue. Thread-safe.
public final class ConnectionProgress {
  /// Writes should be counted in pieces of at most this size.
  public static final int WRITE_BYTES = 64 << 10;

  private static final int STEP_BYTES = 16 << 10;

  /// About one packet. Less is not reported to the observer.
  private static final int MIN_REPORTED_BYTES = 1 << 10;

  private static final long POLL_NANOS = Duration.ofMillis(500).toNanos();
  private static final ScopedValue<LongConsumer> OBSERVER = ScopedValue.newInstance();

  /// One part of a longer wait.
  public interface Poll<T, X extends Exception> {
    /// Returns null if the result has not arrived within the time.
    @Nullable T poll(Duration maxWait) throws X;
  }

  private final AtomicLong countedBytes = new AtomicLong();
  private volatile LongSupplier sendQueue = () -> 0;
  private volatile long lastStepNanos = System.nanoTime();

  /// This and the following field are guarded by `this`.
  private long lastUnsentBytes;

  private long stepBytes;

  /// Runs a task. The observer learns, on the task's thread, of each response that it receives and
  /// of the bytes that its connections move while it waits.
  public static <T, X extends Exception> T observe(
      LongConsumer observer, ScopedValue.CallableOp<T, X> task) throws X {
    return ScopedValue.where(OBSERVER, observer).call(task);
  }

  public void onConnected(int localPort, int remotePort) {
    sendQueue = () -> TcpSendQueue.readUnsentBytes(localPort, remotePort);
  }

  /// Counts bytes that were received, or handed to the kernel.
  public void count(long bytes) {
    countedBytes.addAndGet(bytes);
  }

  /// Returns the time left of a wait. Only [#await] extends it.
  public long remainingNanos(long startNanos, Duration timeout) {
    long now = System.nanoTime();
    long waitedNanos = now - startNanos;
    long idleNanos =
        waitedNanos > ProgressCheck.MAX_WAIT.toNanos()
            ? waitedNanos
            : Math.min(waitedNanos, now - lastStepNanos);
    return timeout.toNanos() - idleNanos;
  }

  /// Blocks until there is a result, or the connection has made no progress for the timeout.
  public <T, X extends Exception> T await(Duration timeout, Poll<T, X> poll)
      throws X, TimeoutException {
    long startNanos = System.nanoTime();
    long leftNanos = timeout.toNanos();
    while (leftNanos > 0) {
      var result = poll.poll(Duration.ofNanos(Math.min(leftNanos, POLL_NANOS)));
      long movedBytes = collectMovedBytes(result == null ? sendQueue.getAsLong() : -1);
      if (OBSERVER.isBound() && (result != null || movedBytes >= MIN_REPORTED_BYTES)) {
        OBSERVER.get().accept(movedBytes);
      }
      if (result != null) {
        return result;
      }
      leftNanos = remainingNanos(startNanos, timeout);
    }
    throw new TimeoutException("the connection made no progress in time");
  }

  /// Like [#await(Duration, Poll)], for a result that is never null.
  public <T> T awaitFuture(Duration timeout, Future<T> future)
      throws InterruptedException, ExecutionException, TimeoutException {
    await(timeout, maxWait -> isDoneWithin(future, maxWait) ? future : null);
    return future.get(1, TimeUnit.NANOSECONDS);
  }

  private static boolean isDoneWithin(Future<?> future, Duration maxWait)
      throws InterruptedException {
    try {
      future.get(maxWait.toNanos(), TimeUnit.NANOSECONDS);
      return true;
    } catch (ExecutionException | TimeoutException e) {
      // SMBJ wraps its timeouts like failures, and calls no future done that has failed.
      Throwable cause = e;
      while (cause.getCause() != null) {
        cause = cause.getCause();
      }
      return future.isDone() || !(cause instanceof TimeoutException);
    }
  }

  /// The queue grows by more than was counted if it takes a part of a write, for which the line
  /// must have made room.
  ///
  /// @param unsentBytes -1 if the queue was not read, which a short wait cannot afford
  private synchronized long collectMovedBytes(long unsentBytes) {
    long movedBytes = countedBytes.getAndSet(0);
    if (unsentBytes >= 0) {
      movedBytes = Math.abs(movedBytes + lastUnsentBytes - unsentBytes);
      lastUnsentBytes = unsentBytes;
    }
    stepBytes += movedBytes;
    if (stepBytes >= STEP_BYTES) {
      stepBytes = 0;
      lastStepNanos = System.nanoTime();
    }
    return movedBytes;
  }
}
