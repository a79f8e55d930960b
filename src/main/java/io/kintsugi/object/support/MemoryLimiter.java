package io.kintsugi.object.support;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Map;

/// Limits the total memory of concurrent transfers.
///
/// Requests that do not fit wait briefly in FIFO order and are then rejected, which sheds load
/// instead of slowing every client. Small requests have a reserve and may bypass the queue, so that
/// slow transfers of large objects cannot starve them.
public final class MemoryLimiter {
  private static final Duration WAIT_MAX = Duration.ofSeconds(2);

  /// A request is small if it needs at most 1/64 of the budget.
  private static final int LITTLE = 64;

  private static final int KEPT = 16;

  private final RuntimeEnvironment env;
  private final long budgetBytes;
  private final ArrayDeque<Waiting> queue = new ArrayDeque<>();
  private long takenBytes;
  private long littleBytes;

  private record Waiting(long costBytes, Promise<Permit> entered) {}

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
      takenBytes += costBytes;
      littleBytes += isLittle(costBytes) ? costBytes : 0;
    }

    public void release() {
      if (!released) {
        released = true;
        takenBytes -= costBytes;
        littleBytes -= isLittle(costBytes) ? costBytes : 0;
        admitWaiting();
      }
    }
  }

  public Future<Permit> enter(long wantedBytes) {
    // Cap oversized requests so that they can run alone.
    long costBytes = Math.min(wantedBytes, budgetBytes - budgetBytes / KEPT);
    if (fits(costBytes) && (queue.isEmpty() || mayPass(costBytes))) {
      return Future.succeededFuture(new Permit(costBytes));
    }
    Promise<Permit> entered = Promise.promise();
    var waiting = new Waiting(costBytes, entered);
    queue.add(waiting);
    var timer =
        env.after(
            WAIT_MAX,
            () -> {
              queue.remove(waiting);
              entered.tryFail(slowDown());
              admitWaiting();
            });
    return entered.future().onSuccess(_ -> timer.cancel());
  }

  private static KintsugiException slowDown() {
    return new KintsugiException(
        FailureCode.UNAVAILABLE,
        "The memory budget for transfers is exhausted. Reduce the request rate.",
        Map.of("what", "slow-down"));
  }

  /// Small requests bypass the queue only up to the reserve, so that large ones are not starved.
  private boolean mayPass(long costBytes) {
    return isLittle(costBytes) && littleBytes + costBytes <= budgetBytes / KEPT;
  }

  private boolean isLittle(long costBytes) {
    return costBytes <= budgetBytes / LITTLE;
  }

  private boolean fits(long costBytes) {
    long keptBytes = isLittle(costBytes) ? 0 : budgetBytes / KEPT;
    return takenBytes + costBytes <= budgetBytes - keptBytes;
  }

  private void admitWaiting() {
    var admitted = new ArrayList<Runnable>();
    boolean passed = false;
    for (var each = queue.iterator(); each.hasNext(); ) {
      var waiting = each.next();
      if (fits(waiting.costBytes()) && (!passed || mayPass(waiting.costBytes()))) {
        each.remove();
        var permit = new Permit(waiting.costBytes());
        admitted.add(() -> waiting.entered().complete(permit));
      } else {
        passed = true;
      }
    }
    // Complete after the loop, because callbacks may re-enter acquire or release.
    admitted.forEach(Runnable::run);
  }

  long takenBytes() {
    return takenBytes;
  }
}
