package io.kintsugi.storage.object.write;

import io.vertx.core.Future;
import java.util.Set;
import java.util.function.Function;

/// What becomes of a segment write that cannot reach its quorum without certain origins.
public interface WriteFallback {
  /// The write waits for a stalled origin until it times out.
  static WriteFallback waiting() {
    return _ -> Future.succeededFuture(false);
  }

  /// The write fails at once, which suits background work that is repeated anyway.
  static WriteFallback failing() {
    return _ -> Future.succeededFuture(true);
  }

  /// The write fails at once if a retry could do without the origins, and waits otherwise.
  static WriteFallback failingIf(Function<Set<String>, Future<Boolean>> canRetryWithout) {
    return canRetryWithout::apply;
  }

  /// Returns whether the write may give up these origins.
  Future<Boolean> canDoWithout(Set<String> originIds);

  /// Returns whether the data will be read back from the remaining shards. The write then completes
  /// below its quorum, as long as `k` shards are durable.
  default boolean readsBack() {
    return false;
  }
}
