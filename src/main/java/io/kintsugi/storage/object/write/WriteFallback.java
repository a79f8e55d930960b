package io.kintsugi.storage.object.write;

import io.vertx.core.Future;
import java.util.Set;

/// What becomes of a segment write that cannot reach its quorum without certain origins.
public interface WriteFallback {
  /// The write fails at once, which suits background work that is repeated anyway.
  static WriteFallback failing() {
    return _ -> Future.succeededFuture(true);
  }

  /// Returns whether the write may give up these origins.
  Future<Boolean> canDoWithout(Set<String> originIds);

  /// Returns whether the data will be read back from the remaining shards. The write then completes
  /// below its quorum, as long as `k` shards are durable.
  default boolean readsBack() {
    return false;
  }

  /// Returns whether the write waits for a stalled origin even if it could do without it.
  default boolean awaitsStalledOrigins() {
    return false;
  }
}
