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

/// The memory that streams of this instance may hold together. Who finds no room waits a little,
/// first come first served, and is then sent away: a slow answer to all is worse than a late one to
/// some. Who needs little passes by those who wait for much, and some room is kept for him: a few
/// dozen clients that take long objects slowly hold all the rest.
public final class MemoryLimiter {
  private static final Duration WAIT_MAX = Duration.ofSeconds(2);

  /// Who needs no more than this part of all needs little.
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

  /// The right to hold so many bytes, until it is given back.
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
    // What would never fit enters alone.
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
        "too many bytes are on their way; slow down",
        Map.of("what", "slow-down"));
  }

  /// Past those who wait for much only what is kept for little ones is given.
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
    // Whoever is let in may leave, or ask for more, at once.
    admitted.forEach(Runnable::run);
  }

  long takenBytes() {
    return takenBytes;
  }
}
