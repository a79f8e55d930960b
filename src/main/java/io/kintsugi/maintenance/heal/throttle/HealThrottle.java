package io.kintsugi.maintenance.heal.throttle;

import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.AcquireBandwidth;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.util.function.BooleanSupplier;

/// Makes one repair or batch wait for its origins' rates, unless it is exempt.
///
/// Each origin keeps its own rate, so the heals of all nodes share it without coordination.
public record HealThrottle(MessageBus bus, BooleanSupplier exempt) {
  /// Larger amounts are requested in parts, which bounds the wait for each response.
  private static final long MAX_REQUEST_BYTES = 8 << 20;

  public boolean isExempt() {
    return exempt.getAsBoolean();
  }

  public IoClass ioClass() {
    return isExempt() ? IoClass.URGENT : IoClass.REPAIR;
  }

  /// Completes when the repair may write this many bytes to the origin. Never fails: if the origin
  /// does not respond, the transfer itself reports that.
  public Future<Void> acquire(String originId, long bytes) {
    return acquire(originId, bytes, false);
  }

  /// Like [#acquire(String, long)] for a read, which also uses the origin's monthly budget.
  public Future<Void> acquireRead(String originId, long bytes) {
    return acquire(originId, bytes, true);
  }

  private Future<Void> acquire(String originId, long bytes, boolean download) {
    if (bytes <= 0 || isExempt()) {
      return Future.succeededFuture();
    }
    var request = new AcquireBandwidth(Math.min(bytes, MAX_REQUEST_BYTES), download);
    return bus.request(OriginContract.ACQUIRE_BANDWIDTH.at(originId), request)
        .compose(
            _ -> acquire(originId, bytes - request.bytes(), download),
            _ -> Future.succeededFuture());
  }
}
