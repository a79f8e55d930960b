package io.kintsugi.heal.throttle;

import io.vertx.core.Future;

/// Limits the bytes per second that heals read from and write to each origin.
public interface HealRateLimiter {
  HealRateLimiter UNLIMITED = (_, _) -> Future.succeededFuture();

  /// Returns the current per-origin limit, or 0 if there is none.
  default long bytesPerSecond() {
    return 0;
  }

  default boolean isUnlimited() {
    return bytesPerSecond() == 0;
  }

  /// Completes when the caller may transfer the given number of bytes.
  Future<Void> acquire(String originId, long bytes);
}
