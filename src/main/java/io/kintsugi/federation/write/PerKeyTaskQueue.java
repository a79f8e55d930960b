package io.kintsugi.federation.write;

import io.vertx.core.Future;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;

/// Serializes changes to a key on this node. The catalog serializes them across nodes.
public final class PerKeyTaskQueue {
  private final Map<String, Future<Void>> last = new HashMap<>();

  public <T> Future<T> run(String tree, String key, Supplier<Future<T>> work) {
    var name = tree + "/" + key;
    var before = last.getOrDefault(name, Future.succeededFuture());
    var mine = before.compose(_ -> work.get());
    Future<Void> over = mine.<Void>mapEmpty().otherwiseEmpty();
    last.put(name, over);
    over.onComplete(_ -> last.remove(name, over));
    return mine;
  }
}
