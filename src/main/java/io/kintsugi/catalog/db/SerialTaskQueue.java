package io.kintsugi.catalog.db;

import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayDeque;
import java.util.function.Supplier;

/// Runs asynchronous tasks one at a time, in order. Commits share a queue with session renewal and
/// closing, which their overlapping shared row locks would otherwise starve.
public final class SerialTaskQueue {
  private final ArrayDeque<Runnable> waiting = new ArrayDeque<>();
  private boolean busy;

  public <T> Future<T> run(Supplier<Future<T>> work) {
    Promise<T> promise = Promise.promise();
    waiting.add(() ->
        started(work)
            .onComplete(result -> {
              busy = false;
              next();
              promise.handle(result);
            }));
    next();
    return promise.future();
  }

  private static <T> Future<T> started(Supplier<Future<T>> work) {
    try {
      return work.get();
    } catch (RuntimeException failure) {
      return Future.failedFuture(failure);
    }
  }

  private void next() {
    if (busy) {
      return;
    }
    var turn = waiting.poll();
    if (turn != null) {
      busy = true;
      turn.run();
    }
  }
}
