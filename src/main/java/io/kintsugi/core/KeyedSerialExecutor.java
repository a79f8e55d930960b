package io.kintsugi.core;

import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.function.Supplier;

/// Runs asynchronous tasks in submission order per key; tasks with different keys run concurrently.
///
/// A failed task does not affect later ones. A task must not wait for another task with the same
/// key. Confined to one event loop.
public final class KeyedSerialExecutor {
  /// The head of each queue is the running task. Idle keys have no entry.
  private final Map<String, Queue<Runnable>> queues = new HashMap<>();

  /// Submits under the empty key, for callers that need only one queue.
  public <T> Future<T> submit(Supplier<Future<T>> task) {
    return submit("", task);
  }

  public <T> Future<T> submit(String key, Supplier<Future<T>> task) {
    Promise<T> promise = Promise.promise();
    var queue = queues.computeIfAbsent(key, _ -> new ArrayDeque<>());
    // compose() turns an exception thrown by the task into a failed future.
    queue.add(() ->
        Future.succeededFuture()
            .compose(_ -> task.get())
            .onComplete(result -> {
              queue.remove();
              if (queue.isEmpty()) {
                queues.remove(key);
              } else {
                queue.element().run();
              }
              promise.handle(result);
            }));
    if (queue.size() == 1) {
      queue.element().run();
    }
    return promise.future();
  }
}
