package io.kintsugi.storage.origin.io;

import io.kintsugi.contract.origin.IoClass;
import io.vertx.core.Future;
import java.util.function.Consumer;
import java.util.function.ToLongFunction;

/// Runs operations of one class that are close to each other on the disk, such as the reads of a
/// scan in one partition. They start in order, when the [DeviceScheduler] allows. A stream holds no
/// resources. Confined to the origin's context.
///
/// A client waits for the operations that have started, so each should take about 10 ms: up to
/// [#MAX_OPERATION_BYTES], or one seek.
public final class IoStream {
  public static final int MAX_OPERATION_BYTES = 2 << 20;

  private final OriginIoExecutor executor;
  private final BackgroundIoQueue queue;
  private final IoClass ioClass;
  private final boolean measuresSeeks;
  private long queuedNanos;

  /// @param measuresSeeks false if the time of a read is mostly that of the network
  public IoStream(
      OriginIoExecutor executor, BackgroundIoQueue queue, IoClass ioClass, boolean measuresSeeks) {
    this.executor = executor;
    this.queue = queue;
    this.ioClass = ioClass;
    this.measuresSeeks = measuresSeeks;
  }

  /// Returns how long the operations have waited for their turn, which says nothing about the
  /// origin's health.
  public long queuedNanos() {
    return queuedNanos;
  }

  public IoClass ioClass() {
    return ioClass;
  }

  /// Runs a blocking task that writes `bytes`, or 0 for one that only works on names and sizes.
  public <T> Future<T> run(long bytes, IoTask<T> task) {
    return run(bytes, task, _ -> {});
  }

  /// Like [#run(long, IoTask)]. `onLateResult` releases a result that arrives after the timeout.
  public <T> Future<T> run(long bytes, IoTask<T> task, Consumer<T> onLateResult) {
    return submit(task, _ -> bytes, false, onLateResult);
  }

  /// Like [#run(long, IoTask)], without a result.
  public Future<Void> execute(long bytes, IoAction action) {
    return run(
            bytes,
            () -> {
              action.call();
              return true;
            })
        .mapEmpty();
  }

  /// Runs a blocking task that reads `bytes`. Background reads must bypass the page cache.
  public <T> Future<T> read(long bytes, IoTask<T> task) {
    return read(task, _ -> bytes, _ -> {});
  }

  /// Like [#read(long, IoTask)], for a task whose result tells how much it has read.
  public <T> Future<T> read(IoTask<T> task, ToLongFunction<T> bytes, Consumer<T> onLateResult) {
    return submit(task, bytes, measuresSeeks, onLateResult);
  }

  private <T> Future<T> submit(
      IoTask<T> task, ToLongFunction<T> bytesOf, boolean measured, Consumer<T> onLateResult) {
    if (ioClass == IoClass.CLIENT) {
      return executor.run(task, onLateResult);
    }
    IoTask<T> accounted =
        () -> {
          var device = executor.device();
          var operation = device.begin(ioClass);
          long bytes = 0;
          try {
            T result = task.call();
            bytes = bytesOf.applyAsLong(result);
            return result;
          } finally {
            // An operation without bytes is charged its time, which a remote disk has not spent.
            long serviceNanos = device.end(operation, measuresSeeks ? bytes : Math.max(1, bytes));
            if (measured && bytes > 0) {
              device.recordRead(this, bytes, serviceNanos);
            }
          }
        };
    long submittedNanos = queue.nanos();
    return queue.submit(
        ioClass,
        this,
        () -> {
          queuedNanos += queue.nanos() - submittedNanos;
          return executor.runAccounted(accounted, onLateResult);
        });
  }
}
