package io.kintsugi.heal.throttle;

import io.kintsugi.common.ClientLoadMonitor;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.AcquireBandwidth;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.util.function.BooleanSupplier;

/// Makes one repair or batch wait for its origins' rate while clients are busy, unless it is
/// exempt.
///
/// Each origin keeps its own rate, so the heals of all nodes share it without coordination.
public record HealThrottle(MessageBus bus, ClientLoadMonitor clientLoad, BooleanSupplier exempt) {
  /// Larger amounts are requested in parts, which bounds the wait for each response.
  private static final long MAX_REQUEST_BYTES = 8 << 20;

  public boolean isExempt() {
    return exempt.getAsBoolean();
  }

  public boolean isActive() {
    return clientLoad.isBusy() && !isExempt();
  }

  /// Completes when the repair may transfer this many bytes to or from the origin. Never fails: if
  /// the origin does not respond, the transfer itself reports that.
  public Future<Void> acquire(String originId, long bytes) {
    if (bytes <= 0 || !isActive()) {
      return Future.succeededFuture();
    }
    var request = new AcquireBandwidth(Math.min(bytes, MAX_REQUEST_BYTES));
    return bus.request(OriginContract.ACQUIRE_BANDWIDTH.at(originId), request)
        .compose(_ -> acquire(originId, bytes - request.bytes()), _ -> Future.succeededFuture());
  }
}
