package io.kintsugi.catalog.db;

import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayDeque;
import java.util.function.Supplier;

/// Runs asynchronous tasks one at a time, in order. Commits share a queue with session renewal and
/// closing, which their overlapping shared row locks would otherwise starve.
public final class SerialTaskQueue {
  private final ArrayDeque<Runnable> pending = new ArrayDeque<>();
  private boolean running;

  public <T> Future<T> submit(Supplier<Future<T>> work) {
    Promise<T> promise = Promise.promise();
    pending.add(() ->
        invoke(work)
            .onComplete(result -> {
              running = false;
              runNext();
              promise.handle(result);
            }));
    runNext();
    return promise.future();
  }

  private static <T> Future<T> invoke(Supplier<Future<T>> work) {
    try {
      return work.get();
    } catch (RuntimeException failure) {
      return Future.failedFuture(failure);
    }
  }

  private void runNext() {
    if (running) {
      return;
    }
    var task = pending.poll();
    if (task != null) {
      running = true;
      task.run();
    }
  }
}
