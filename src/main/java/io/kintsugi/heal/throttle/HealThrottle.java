package io.kintsugi.heal.throttle;

import io.kintsugi.common.BackgroundThrottle;
import io.vertx.core.Future;
import java.util.function.BooleanSupplier;

/// Applies the [BackgroundThrottle] to one repair or batch, except while it is urgent.
public record HealThrottle(BackgroundThrottle shared, BooleanSupplier urgent) {
  public boolean isExempt() {
    return urgent.getAsBoolean();
  }

  public boolean isActive() {
    return shared.isActive() && !isExempt();
  }

  /// Completes when the repair may transfer this many bytes to or from the origin.
  public Future<Void> acquire(String originId, long bytes) {
    return isActive() ? shared.acquire(originId, bytes) : Future.succeededFuture();
  }
}
