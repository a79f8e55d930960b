package io.kintsugi.common;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayDeque;

/// Limits the total memory of concurrent requests.
///
/// Requests that do not fit wait briefly in FIFO order and are then rejected, which sheds load
/// instead of slowing every client.
public final class MemoryLimiter {
  private static final Duration MAX_WAIT = Duration.ofSeconds(2);

  private static final int MAX_WAITERS = 1_000;

  private final RuntimeEnvironment env;
  private final long budgetBytes;
  private final ArrayDeque<Waiter> queue = new ArrayDeque<>();
  private long usedBytes;

  private record Waiter(long costBytes, Promise<Permit> granted) {}

  public MemoryLimiter(RuntimeEnvironment env, long budgetBytes) {
    this.env = env;
    this.budgetBytes = budgetBytes;
  }

  /// A memory reservation. Releasing it is idempotent.
  public final class Permit {
    private final long costBytes;
    private boolean released;

    private Permit(long costBytes) {
      this.costBytes = costBytes;
      usedBytes += costBytes;
    }

    public void release() {
      if (!released) {
        released = true;
        usedBytes -= costBytes;
        admitWaiting();
      }
    }
  }

  public Future<Permit> acquire(long requestedBytes) {
    // Cap oversized requests so that they can run alone.
    long costBytes = Math.min(requestedBytes, budgetBytes);
    if (fits(costBytes) && queue.isEmpty()) {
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

  private boolean fits(long costBytes) {
    return usedBytes + costBytes <= budgetBytes;
  }

  private void admitWaiting() {
    while (!queue.isEmpty() && fits(queue.getFirst().costBytes())) {
      var waiter = queue.remove();
      waiter.granted().complete(new Permit(waiter.costBytes()));
    }
  }

  long usedBytes() {
    return usedBytes;
  }
}
