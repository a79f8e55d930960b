package io.kintsugi.common;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;

/// Limits the total memory of concurrent transfers.
///
/// Requests that do not fit wait briefly in FIFO order and are then rejected, which sheds load
/// instead of slowing every client. Small requests have a reserve and may bypass the queue, so that
/// slow transfers of large objects cannot starve them.
public final class MemoryLimiter {
  private static final Duration MAX_WAIT = Duration.ofSeconds(2);

  /// A request is small if it needs at most 1/64 of the budget.
  private static final int SMALL_REQUEST_DIVISOR = 64;

  private static final int MAX_WAITERS = 1_000;

  private final RuntimeEnvironment env;
  private final long budgetBytes;
  private final long smallReserveBytes;
  private final ArrayDeque<Waiter> queue = new ArrayDeque<>();
  private long usedBytes;
  private long smallRequestBytes;

  private record Waiter(long costBytes, Promise<Permit> granted) {}

  /// @param smallReserveBytes the part of the budget reserved for small requests; 0 for strict FIFO
  public MemoryLimiter(RuntimeEnvironment env, long budgetBytes, long smallReserveBytes) {
    this.env = env;
    this.budgetBytes = budgetBytes;
    this.smallReserveBytes = smallReserveBytes;
  }

  /// A memory reservation. Releasing it is idempotent.
  public final class Permit {
    private final long costBytes;
    private boolean released;

    private Permit(long costBytes) {
      this.costBytes = costBytes;
      usedBytes += costBytes;
      smallRequestBytes += isSmall(costBytes) ? costBytes : 0;
    }

    public void release() {
      if (!released) {
        released = true;
        usedBytes -= costBytes;
        smallRequestBytes -= isSmall(costBytes) ? costBytes : 0;
        admitWaiting();
      }
    }
  }

  public Future<Permit> acquire(long requestedBytes) {
    // Cap oversized requests so that they can run alone.
    long costBytes = Math.min(requestedBytes, budgetBytes - smallReserveBytes);
    if (fits(costBytes) && (queue.isEmpty() || mayBypassQueue(costBytes))) {
      return Future.succeededFuture(new Permit(costBytes));
    }
    if (queue.size() >= MAX_WAITERS) {
      return Future.failedFuture(slowDown());
    }
    Promise<Permit> granted = Promise.promise();
    var waiter = new Waiter(costBytes, granted);
    queue.add(waiter);
    var timer =
        env.after(
            MAX_WAIT,
            () -> {
              if (queue.remove(waiter)) {
                granted.fail(slowDown());
                admitWaiting();
              }
            });
    return granted.future().onSuccess(_ -> timer.cancel());
  }

  /// Releases the permit of an [#acquire] call, or removes the call from the queue if it still
  /// waits.
  public void cancel(Future<Permit> acquisition) {
    if (acquisition.succeeded()) {
      acquisition.result().release();
    } else if (queue.removeIf(waiter -> waiter.granted().future().equals(acquisition))) {
      admitWaiting();
    }
  }

  private static KintsugiException slowDown() {
    return KintsugiException.of(
        FailureCode.UNAVAILABLE,
        "The memory budget for transfers is exhausted. Reduce the request rate.",
        FailureReason.SLOW_DOWN);
  }

  /// Small requests bypass the queue only up to the reserve, so that large ones are not starved.
  private boolean mayBypassQueue(long costBytes) {
    return isSmall(costBytes) && smallRequestBytes + costBytes <= smallReserveBytes;
  }

  private boolean isSmall(long costBytes) {
    return costBytes <= budgetBytes / SMALL_REQUEST_DIVISOR;
  }

  private boolean fits(long costBytes) {
    long reservedBytes = isSmall(costBytes) ? 0 : smallReserveBytes;
    return usedBytes + costBytes <= budgetBytes - reservedBytes;
  }

  private void admitWaiting() {
    var admitted = new ArrayList<Runnable>();
    boolean skippedWaiter = false;
    for (var iterator = queue.iterator(); iterator.hasNext(); ) {
      var waiter = iterator.next();
      if (fits(waiter.costBytes()) && (!skippedWaiter || mayBypassQueue(waiter.costBytes()))) {
        iterator.remove();
        var permit = new Permit(waiter.costBytes());
        admitted.add(() -> waiter.granted().complete(permit));
      } else {
        skippedWaiter = true;
      }
    }
    // Complete after the loop, because callbacks may re-enter acquire or release.
    admitted.forEach(Runnable::run);
  }

  long usedBytes() {
    return usedBytes;
  }
}
