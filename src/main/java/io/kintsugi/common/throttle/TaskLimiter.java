package io.kintsugi.common.throttle;

import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/// Limits how many tasks run at a time; the others wait in order. Confined to one event loop.
public final class TaskLimiter {
  private final ArrayDeque<Promise<Void>> waiting = new ArrayDeque<>();
  private int free;

  public TaskLimiter(int limit) {
    free = limit;
  }

  /// Runs the action on up to `limit` items at a time. After a failure it starts no further ones,
  /// and fails when those that are running have ended.
  public static <T> Future<Void> forEach(
      List<T> items, int limit, SequentialFutures.AsyncAction<T> action) {
    var remaining = new ArrayDeque<>(items);
    var workers = new ArrayList<Future<Void>>();
    var failures = new ArrayList<Throwable>();
    for (int i = 0; i < Math.min(limit, items.size()); i++) {
      workers.add(
          SequentialFutures.repeat(() ->
                  remaining.isEmpty() || !failures.isEmpty()
                      ? Future.succeededFuture(false)
                      : action.apply(remaining.remove()).map(true))
              .onFailure(failures::add));
    }
    return Future.join(workers)
        .transform(_ ->
            failures.isEmpty()
                ? Future.succeededFuture()
                : Future.failedFuture(failures.getFirst()));
  }

  public <T> Future<T> run(Supplier<Future<T>> task) {
    Promise<Void> turn = Promise.promise();
    if (free > 0) {
      free--;
      turn.complete();
    } else {
      waiting.add(turn);
    }
    return turn.future().compose(_ -> task.get()).andThen(_ -> release());
  }

  private void release() {
    var next = waiting.poll();
    if (next == null) {
      free++;
    } else {
      next.complete();
    }
  }
}
