package io.kintsugi.core;

import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayList;
import java.util.List;

/// Runs an asynchronous action on the items of a list, one at a time.
public final class SequentialFutures {
  public interface AsyncAction<T> {
    Future<?> apply(T item);
  }

  private SequentialFutures() {}

  /// Stops at the first failure. Actions that complete synchronously do not grow the stack.
  public static <T> Future<Void> forEach(List<T> items, AsyncAction<T> action) {
    Promise<Void> promise = Promise.promise();
    runFrom(items, 0, action, promise);
    return promise.future();
  }

  private static <T> void runFrom(
      List<T> items, int from, AsyncAction<T> action, Promise<Void> promise) {
    int index = from;
    while (index < items.size()) {
      Future<?> done;
      try {
        done = action.apply(items.get(index++));
      } catch (RuntimeException e) {
        done = Future.failedFuture(e);
      }
      if (done.failed()) {
        promise.fail(done.cause());
        return;
      }
      if (!done.isComplete()) {
        int nextIndex = index;
        done.onSuccess(_ -> runFrom(items, nextIndex, action, promise)).onFailure(promise::fail);
        return;
      }
    }
    promise.complete();
  }

  public static <T> List<List<T>> partition(List<T> items, int size) {
    var pages = new ArrayList<List<T>>();
    for (int index = 0; index < items.size(); index += size) {
      pages.add(items.subList(index, Math.min(items.size(), index + size)));
    }
    return pages;
  }
}
