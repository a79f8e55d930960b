package io.kintsugi.gc;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.util.function.BooleanSupplier;

/// The fencing tokens and cancellation check for one origin in one GC pass.
///
/// @param incarnation the origin's incarnation when the pass started
/// @param epoch the epoch of the GC lease
/// @param shouldContinue once false, further requests fail with CANCELLED
record GcTaskContext(String incarnation, long epoch, BooleanSupplier shouldContinue) {
  <Q extends Record, A extends Record> Future<A> request(
      RuntimeEnvironment env, RpcMethod<Q, A> call, Q request) {
    return shouldContinue.getAsBoolean()
        ? env.bus().request(call, request)
        : Future.failedFuture(KintsugiException.of(FailureCode.CANCELLED, "GC pass was stopped"));
  }
}
