package io.kintsugi.storage.object.support;

import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.concurrent.Callable;

/// Runs CPU-bound tasks off the event loop, one at a time in submission order.
public final class OrderedComputeQueue {
  /// Smaller tasks run inline, because switching threads would cost more than the task.
  public static final int MAX_INLINE_BYTES = 16 * 1024;

  private final RuntimeEnvironment env;
  private Future<?> tail = Future.succeededFuture();

  public OrderedComputeQueue(RuntimeEnvironment env) {
    this.env = env;
  }

  public <T> Future<T> submit(int bytes, Callable<T> work) {
    Future<T> result =
        bytes <= MAX_INLINE_BYTES
            ? tail.compose(_ -> runInline(work))
            : tail.compose(_ -> env.compute(work));
    tail = result;
    return result;
  }

  /// Runs one task without ordering, inline or on the compute pool depending on its size.
  public static <T> Future<T> run(RuntimeEnvironment env, int bytes, Callable<T> work) {
    return bytes <= MAX_INLINE_BYTES ? runInline(work) : env.compute(work);
  }

  private static <T> Future<T> runInline(Callable<T> work) {
    try {
      return Future.succeededFuture(work.call());
    } catch (Exception e) {
      return Future.failedFuture(e);
    }
  }
}
