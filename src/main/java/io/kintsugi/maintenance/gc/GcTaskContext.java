package io.kintsugi.maintenance.gc;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.function.BooleanSupplier;

/// The fencing tokens and cancellation check for one origin in one GC pass.
///
/// @param incarnation the origin's incarnation when the pass started
/// @param remote whether the origin is slow or metered
/// @param epoch the epoch of the GC lease
/// @param shouldContinue once false, further requests fail with CANCELLED
/// @param underPressure whether the pool is out of space, which can change during the pass
record GcTaskContext(
    RuntimeEnvironment env,
    String incarnation,
    boolean remote,
    long epoch,
    BooleanSupplier shouldContinue,
    BooleanSupplier underPressure) {
  <Q extends Record, A extends Record> Future<A> request(RpcMethod<Q, A> call, Q request) {
    return shouldContinue.getAsBoolean()
        ? env.bus().request(call, request)
        : Future.failedFuture(KintsugiException.of(FailureCode.CANCELLED, "GC pass was stopped"));
  }

  /// Waits as long as the throttle requires after processing `items` since `startNanos`.
  Future<Void> pause(GcThrottle throttle, int items, long startNanos) {
    if (underPressure.getAsBoolean()) {
      return Future.succeededFuture();
    }
    Promise<Void> elapsed = Promise.promise();
    env.after(throttle.pauseAfter(items, env.nanos() - startNanos), elapsed::complete);
    return elapsed.future();
  }
}
