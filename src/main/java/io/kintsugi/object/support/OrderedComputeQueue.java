package io.kintsugi.object.support;

import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.concurrent.Callable;

/// Work off the event loop, one piece after the other, in the order it was given.
public final class OrderedComputeQueue {
  /// Work on fewer bytes is done at once: going to another thread and back would take longer.
  public static final int SMALL_BYTES = 16 * 1024;

  private final RuntimeEnvironment env;
  private Future<?> tail = Future.succeededFuture();

  public OrderedComputeQueue(RuntimeEnvironment env) {
    this.env = env;
  }

  public <T> Future<T> then(int bytes, Callable<T> work) {
    Future<T> result =
        bytes <= SMALL_BYTES
            ? tail.compose(_ -> atOnce(work))
            : tail.compose(_ -> env.compute(work));
    tail = result;
    return result;
  }

  /// Runs one piece now or on another core, by its size.
  public static <T> Future<T> run(RuntimeEnvironment env, int bytes, Callable<T> work) {
    return bytes <= SMALL_BYTES ? atOnce(work) : env.compute(work);
  }

  private static <T> Future<T> atOnce(Callable<T> work) {
    try {
      return Future.succeededFuture(work.call());
    } catch (Exception e) {
      return Future.failedFuture(e);
    }
  }
}
