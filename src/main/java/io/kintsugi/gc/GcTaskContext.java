package io.kintsugi.gc;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.util.function.BooleanSupplier;

/// One origin's turn in one pass.
///
/// @param incarnation that the origin had when the pass began
/// @param epoch under which the collection is held
/// @param goesOn false: nothing more is begun
record GcTaskContext(String incarnation, long epoch, BooleanSupplier goesOn) {
  <Q extends Record, A extends Record> Future<A> ask(
      RuntimeEnvironment env, RpcMethod<Q, A> call, Q request) {
    return goesOn.getAsBoolean()
        ? env.bus().request(call, request)
        : Future.failedFuture(
            KintsugiException.of(FailureCode.CANCELLED, "collection was stopped"));
  }
}
