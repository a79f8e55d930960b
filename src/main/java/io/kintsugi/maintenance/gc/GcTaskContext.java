package io.kintsugi.maintenance.gc;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.util.function.BooleanSupplier;

/// The fencing tokens and cancellation check for one origin in one GC pass.
///
/// @param incarnation the origin's incarnation when the pass started
/// @param remote whether the origin is slow or metered
/// @param epoch the epoch of the GC lease
/// @param shouldContinue once false, further requests fail with CANCELLED
/// @param underPressure whether the pool is out of space, which can change during the pass
record GcTaskContext(
    LeaseTerm env,
    String incarnation,
    boolean remote,
    long epoch,
    BooleanSupplier shouldContinue,
    BooleanSupplier underPressure) {
  <Q extends Record, A extends Record> Future<A> request(RpcMethod<Q, A> method, Q request) {
    return shouldContinue.getAsBoolean()
        ? env.bus().request(method, request)
        : Future.failedFuture(KintsugiException.cancelled("GC pass was stopped"));
  }

  <Q extends Record, A extends Record> A call(RpcMethod<Q, A> method, Q request) {
    return request(method, request).await();
  }

  /// Waits as long as the throttle requires after processing `items` since `startNanos`.
  void pause(GcThrottle throttle, int items, long startNanos) {
    if (!underPressure.getAsBoolean()) {
      env.sleep(throttle.pauseAfter(items, env.nanos() - startNanos));
    }
  }
}
