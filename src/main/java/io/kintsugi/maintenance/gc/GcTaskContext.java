package io.kintsugi.maintenance.gc;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/// The fencing tokens and cancellation check for one origin in one GC pass.
///
/// @param incarnation the origin's incarnation when the pass started
/// @param remote whether the origin is slow or metered
/// @param encrypted whether the origin is encrypted as a whole
/// @param epoch the epoch of the GC lease
/// @param shouldContinue once false, further requests fail with CANCELLED
/// @param underPressure whether the pool is out of space, which can change during the pass
record GcTaskContext(
    LeaseTerm env,
    String incarnation,
    boolean remote,
    boolean encrypted,
    long epoch,
    BooleanSupplier shouldContinue,
    BooleanSupplier underPressure,
    BooleanSupplier clientsBusy) {
  /// Leaves four fifths of the catalog's time to busy clients.
  private static final int CATALOG_PAUSE_FACTOR = 4;

  private static final long MAX_CATALOG_PAUSE_NANOS = Duration.ofSeconds(10).toNanos();

  <Q extends Record, A extends Record> Future<A> request(RpcMethod<Q, A> method, Q request) {
    return shouldContinue.getAsBoolean()
        ? env.bus().request(method, request)
        : Future.failedFuture(KintsugiException.cancelled("GC pass was stopped"));
  }

  <Q extends Record, A extends Record> A call(RpcMethod<Q, A> method, Q request) {
    return request(method, request).await();
  }

  IoClass ioClass() {
    return underPressure.getAsBoolean() ? IoClass.URGENT : IoClass.CLEANUP;
  }

  /// Waits after work that began at `startNanos`, unless the pool is full. The origins schedule the
  /// time of their disks themselves.
  ///
  /// @param itemsPerSecond the configured limit
  /// @param catalogNanos the part of the time that the catalog took
  void pause(int items, int itemsPerSecond, long startNanos, long catalogNanos) {
    long rateNanos = items * 1_000_000_000L / itemsPerSecond - (env.nanos() - startNanos);
    long yieldNanos = clientsBusy.getAsBoolean() ? CATALOG_PAUSE_FACTOR * catalogNanos : 0;
    long millis = Math.max(rateNanos, Math.min(yieldNanos, MAX_CATALOG_PAUSE_NANOS)) / 1_000_000;
    if (millis > 0 && !underPressure.getAsBoolean()) {
      env.sleep(Duration.ofMillis(millis));
    }
  }
}
