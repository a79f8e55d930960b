package io.kintsugi.common.transfer;

import io.kintsugi.common.transfer.TransferMemoryLimiter.Permit;
import io.kintsugi.common.transfer.TransferMemoryLimiter.Use;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// The memory of one write, which it can reserve and release several times.
public final class WriteMemory {
  /// A write that needs no more from its client gets its turn, however long the queue is. This
  /// limit is that of its stream.
  private static final Duration MAX_WAIT = Duration.ofMinutes(10);

  /// The wait of a write whose request is about to time out.
  private static final Duration MAX_EXTENSION_WAIT = Duration.ofSeconds(20);

  private final TransferMemoryLimiter limiter;
  private final long costBytes;
  private final @Nullable String caller;
  private TransferMemoryLimiter.@Nullable Acquisition acquisition;
  private boolean closed;

  /// @param caller whose turn the write takes when it has to wait
  public WriteMemory(TransferMemoryLimiter limiter, long costBytes, @Nullable String caller) {
    this.limiter = limiter;
    this.costBytes = costBytes;
    this.caller = caller;
  }

  /// Reserves memory for data that is at hand.
  public Future<Void> reserve() {
    return reserve(MAX_WAIT);
  }

  public Future<Void> reserve(Duration maxWait) {
    return acquire(limiter.useOfWrite(costBytes), costBytes, maxWait);
  }

  /// Reserves memory for data that a client has yet to send.
  Future<Void> reserveForClient(Duration maxWait) {
    return acquire(Use.CLIENT_WRITE, costBytes, maxWait);
  }

  /// Returns whether [#reserveForClient] is likely to succeed after a short wait.
  boolean isWorthWaitingForClient() {
    return limiter.useOfWrite(costBytes) == Use.WRITE && limiter.areClientWritesMoving();
  }

  /// Enlarges the reservation while the write has no data in flight. It is given up first, because
  /// the writes that waited for one origin may hold the whole budget and all need more at once.
  public Future<Void> extend(long extraBytes) {
    release();
    return acquire(Use.WRITE, costBytes + extraBytes, MAX_EXTENSION_WAIT);
  }

  private Future<Void> acquire(Use use, long bytes, Duration maxWait) {
    if (closed) {
      return Future.failedFuture(KintsugiException.cancelled("The write has ended"));
    }
    acquisition = limiter.acquire(use, bytes, caller, maxWait);
    return acquisition.permit().mapEmpty();
  }

  /// Fails a reservation that is still waiting.
  void cancelWait() {
    if (acquisition != null) {
      acquisition.cancel().run();
    }
  }

  void release() {
    var released = acquisition;
    acquisition = null;
    if (released != null) {
      released.cancel().run();
      released.permit().onSuccess(Permit::release);
    }
  }

  /// Releases the memory for good.
  public void close() {
    closed = true;
    release();
  }
}
