package io.kintsugi.origin.shard;

import io.kintsugi.contract.origin.OriginContract.ShardWritten;
import io.kintsugi.contract.origin.OriginContract.WriteShard;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.StoragePaths.ShardName;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.ShardOrigin;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;

/// Writes one shard from a stream to a new file. The stream is paused during each write, so at most
/// two stream windows are in memory.
///
/// A crash or a failed stream leaves only an orphan file.
public final class ShardWriter {
  /// Writeback starts after this many bytes, which keeps the disk busy and the final flush short.
  private static final long AHEAD_BYTES = 2L << 20;

  private final ShardOrigin origin;
  private final WriteShard request;
  private final ShardName name;
  private final StorageDriver.Writing file;
  private final ByteStreamSource source;
  private final Promise<ShardWritten> written = Promise.promise();
  private final int losses;
  private final List<Buffer> waiting = new ArrayList<>();
  private long receivedBytes;
  private long aheadBytes;
  private Future<?> ahead = Future.succeededFuture();
  private boolean taking;
  private boolean complete;
  private boolean ended;

  private ShardWriter(
      ShardOrigin origin,
      WriteShard request,
      ShardName name,
      int losses,
      StorageDriver.Writing file,
      ByteStreamSource source) {
    this.origin = origin;
    this.request = request;
    this.name = name;
    this.losses = losses;
    this.file = file;
    this.source = source;
  }

  /// Completes when the file and its name are durable.
  public static Future<ShardWritten> start(ShardOrigin origin, WriteShard request) {
    var name = StoragePaths.parse(request.name());
    if (name.isEmpty() || request.sizeBytes() < 0) {
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.INVALID_REQUEST, "Invalid shard name or size: " + request.name()));
    }
    origin.requireWritable(request.incarnation());
    int losses = origin.losses();
    return create(origin, request)
        .compose(file ->
            new ShardWriter(origin, request, name.get(), losses, file, accept(origin, request))
                .run());
  }

  /// Only creation is retried, because no stream data has been consumed yet.
  private static Future<StorageDriver.Writing> create(ShardOrigin origin, WriteShard request) {
    var failures = new ArrayDeque<KintsugiException>();
    return RetryPolicy.run(
            origin.env(),
            RetryPolicy.DELAYS,
            () -> {
              origin.requireOurs(request.incarnation());
              return origin
                  .open(
                      () -> origin.driver().createNew(request.name(), request.sizeBytes()),
                      origin::release)
                  .recover(cause -> {
                    var failure = refused(origin, cause);
                    failures.add(failure);
                    return Future.failedFuture(failure);
                  });
            })
        .recover(cause -> Future.failedFuture(known(KintsugiException.from(cause), failures)));
  }

  /// A CONFLICT on a retry comes from the file of an earlier attempt, so the first failure is
  /// reported instead.
  private static KintsugiException known(
      KintsugiException last, ArrayDeque<KintsugiException> failures) {
    return last.is(FailureCode.CONFLICT) && failures.size() > 1 ? failures.getFirst() : last;
  }

  private static ByteStreamSource accept(ShardOrigin origin, WriteShard request) {
    return origin.env().streams().accept(request.body(), StreamTransport.SHARD_WINDOW_BYTES);
  }

  /// A missing parent directory suggests an unmounted disk.
  private static KintsugiException refused(ShardOrigin origin, Throwable cause) {
    var failure = origin.fail(IoOperationType.WRITE, cause);
    if (failure.is(FailureCode.NOT_FOUND)) {
      origin.check();
      return KintsugiException.of(
          FailureCode.UNAVAILABLE,
          "Origin " + origin.id() + " has no shard directory; check that it is mounted",
          "what",
          "origin");
    }
    return failure;
  }

  private Future<ShardWritten> run() {
    source.exceptionHandler(cause -> giveUp(KintsugiException.from(cause)));
    source.endHandler(_ -> {
      complete = true;
      proceed();
    });
    source.handler(this::take);
    return written.future();
  }

  private void take(Buffer bytes) {
    if (ended) {
      return;
    }
    receivedBytes += bytes.length();
    waiting.add(bytes);
    if (receivedBytes > request.sizeBytes()) {
      giveUp(wrongSize());
      return;
    }
    proceed();
  }

  private void proceed() {
    if (ended || taking || (waiting.isEmpty() && !complete)) {
      return;
    }
    source.pause();
    var bytes = List.copyOf(waiting);
    waiting.clear();
    if (complete) {
      finish(bytes);
      return;
    }
    origin
        .run(() -> {
          write(bytes);
          return true;
        })
        .onSuccess(_ -> {
          flushAhead();
          takeAll();
          proceed();
        })
        .onFailure(this::fail);
  }

  private void takeAll() {
    taking = true;
    source.resume();
    taking = false;
  }

  private void write(List<Buffer> bytes) throws DriverException {
    for (var some : bytes) {
      file.write(ZeroCopyBuffers.view(some));
      BufferLease.giveBack(some);
      CrashPoint.SHARD_BEGUN.pass();
    }
  }

  private void flushAhead() {
    if (!ended && ahead.isComplete() && receivedBytes - aheadBytes >= AHEAD_BYTES) {
      aheadBytes = receivedBytes;
      ahead =
          origin
              .run(() -> {
                file.flushAhead();
                return true;
              })
              .onFailure(this::fail);
    }
  }

  private void finish(List<Buffer> rest) {
    if (receivedBytes != request.sizeBytes()) {
      giveUp(wrongSize());
      return;
    }
    long begin = origin.env().nanos();
    // Only one of two concurrent flushes sees an error, so wait for the writeback's result.
    ahead
        .compose(_ ->
            origin.run(() -> {
              write(rest);
              CrashPoint.SHARD_WRITTEN.pass();
              file.flush();
              return true;
            }))
        .onSuccess(_ -> CrashPoint.SHARD_FLUSHED.pass())
        .compose(_ -> origin.flushLeaf(name.leaf(), losses))
        .onSuccess(_ -> succeed(origin.env().nanos() - begin))
        .onFailure(this::fail);
  }

  private void succeed(long flushNanos) {
    if (ended) {
      return;
    }
    try {
      // Never acknowledge a write to a disk that has been replaced.
      origin.requireOurs(request.incarnation());
    } catch (KintsugiException lost) {
      giveUp(lost);
      return;
    }
    CrashPoint.SHARD_LANDED.pass();
    end();
    origin.took(IoOperationType.WRITE, flushNanos);
    origin.wrote(receivedBytes);
    written.complete(new ShardWritten(receivedBytes));
  }

  private KintsugiException wrongSize() {
    return KintsugiException.of(
        FailureCode.INVALID_REQUEST,
        "Shard stream has " + receivedBytes + " bytes, but " + request.sizeBytes() + " were declared");
  }

  private void fail(Throwable cause) {
    if (!ended) {
      giveUp(origin.fail(IoOperationType.WRITE, cause));
    }
  }

  private void giveUp(KintsugiException failure) {
    if (ended) {
      return;
    }
    end();
    source.cancel(failure);
    written.fail(failure);
  }

  private void end() {
    ended = true;
    origin.release(file);
  }
}
