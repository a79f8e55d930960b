package io.kintsugi.federation.maintenance;

import io.vertx.core.Future;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;

/// Runs tasks sequentially per origin.
final class PerOriginTaskQueue {
  private final Map<String, Future<?>> last = new HashMap<>();

  /// A task must not wait for another task of the same origin.
  <T> Future<T> run(String originId, Supplier<Future<T>> work) {
    var before = last.get(originId);
    Future<T> mine =
        before == null
            ? Future.<Void>succeededFuture().compose(_ -> work.get())
            : before.transform(_ -> work.get());
    last.put(originId, mine);
    return mine.onComplete(_ -> last.remove(originId, mine));
  }
}
