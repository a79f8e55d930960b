package io.kintsugi.heal.throttle;

import io.vertx.core.Future;

/// Whose turn it is to move bytes to or from an origin.
public interface HealRateLimiter {
  /// For what cannot wait.
  HealRateLimiter AT_ONCE = (_, _) -> Future.succeededFuture();

  /// How fast bytes of one origin may be moved now; 0: there is no bound.
  default long bytesPerSecond() {
    return 0;
  }

  /// Whether nobody else wants anything.
  default boolean isFree() {
    return bytesPerSecond() == 0;
  }

  /// Done when so many bytes may be moved.
  Future<Void> take(String originId, long bytes);
}
