package io.kintsugi.storage.origin.shard;

import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract.ShardWritten;
import io.kintsugi.contract.origin.OriginContract.WriteShard;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.IoStream;
import io.kintsugi.storage.origin.runtime.ShardFlusher;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;

/// Writes one shard from a stream to a new file. The stream is paused during each write, so at most
/// two [windows][ShardWindow] are in memory.
///
/// A crash or a failed stream leaves only an unreferenced file, which garbage collection removes.
public final class ShardWriter {
  /// Writeback starts after this many bytes, which keeps the disk busy and the final flush short.
  private static final long WRITEBACK_BYTES = 2L << 20;

  /// A header or footer of up to this size is written together with the adjacent block, because
  /// handing a task to a disk thread costs more than writing it.
  private static final int SMALL_WRITE_BYTES = 8 << 10;

  private final ShardOrigin origin;
  private final FlushGroups flushGroups;
  private final WriteShard request;
  private final ShardName name;
  private final StorageDriver.WriteHandle file;
  private final ByteStreamSource source;
  private final Promise<ShardWritten> result = Promise.promise();
  private final int syncEpoch;
  private final IoStream stream;
  private final List<Buffer> pending = new ArrayList<>();
  private long receivedBytes;
  private long submittedBytes;
  private long writebackOffset;
  private Future<?> writeback = Future.succeededFuture();
  private Future<Long> flush = Future.succeededFuture();
  private boolean resuming;
  private boolean streamEnded;
  private boolean ended;

  private ShardWriter(
      ShardOrigin origin,
      FlushGroups flushGroups,
      WriteShard request,
      ShardName name,
      int syncEpoch,
      IoStream stream,
      StorageDriver.WriteHandle file,
      ByteStreamSource source) {
    this.origin = origin;
    this.flushGroups = flushGroups;
    this.request = request;
    this.name = name;
    this.syncEpoch = syncEpoch;
    this.stream = stream;
    this.file = file;
    this.source = source;
  }

  /// Completes when the file and its name are durable.
  public static Future<ShardWritten> start(
      ShardOrigin origin, FlushGroups flushGroups, WriteShard request) {
    var name = StoragePaths.parse(request.name());
    if (name.isEmpty() || request.sizeBytes() < 0) {
      return Future.failedFuture(
          KintsugiException.invalid("Invalid shard name or size: " + request.name()));
    }
    origin.requireWritable(request.incarnation());
    origin.requireKeyFor(name.get().writeId());
    int syncEpoch = origin.syncEpoch();
    var stream = origin.newStream(request.ioClass());
    flushGroups.enter(request);
    return createWithRetry(origin, request, stream)
        .compose(file ->
            new ShardWriter(
                    origin,
                    flushGroups,
                    request,
                    name.get(),
                    syncEpoch,
                    stream,
                    file,
                    accept(origin, request))
                .run())
        .onFailure(_ -> flushGroups.leave(request));
  }

  /// Only creation is retried, because no stream data has been consumed yet.
  private static Future<StorageDriver.WriteHandle> createWithRetry(
      ShardOrigin origin, WriteShard request, IoStream stream) {
    var failures = new ArrayDeque<KintsugiException>();
    return RetryPolicy.run(
            origin.env(),
            RetryPolicy.DELAYS,
            () -> {
              origin.requireOwned(request.incarnation());
              return stream
                  .run(
                      0,
                      origin.checked(() ->
                          ShardFileCreator.create(
                              origin,
                              request.name(),
                              () ->
                                  origin.driver().createNew(request.name(), request.sizeBytes()))),
                      origin::closeAsync)
                  .recover(cause -> {
                    var failure = origin.recordCreateFailure(cause);
                    failures.add(failure);
                    return Future.failedFuture(failure);
                  });
            })
        .recover(
            cause -> Future.failedFuture(selectFailure(KintsugiException.from(cause), failures)));
  }

  /// A CONFLICT on a retry comes from the file of an earlier attempt, so the first failure is
  /// reported instead.
  private static KintsugiException selectFailure(
      KintsugiException last, ArrayDeque<KintsugiException> failures) {
    return last.is(FailureCode.CONFLICT) && failures.size() > 1 ? failures.getFirst() : last;
  }

  private static ByteStreamSource accept(ShardOrigin origin, WriteShard request) {
    boolean fromOtherNode = !request.body().node().equals(origin.env().node());
    var window = ShardWindow.acquire(request.sizeBytes(), fromOtherNode);
    var source = origin.env().streams().accept(request.body(), window.bytes());
    source.closed().onComplete(_ -> window.release().run());
    return source;
  }

  private Future<ShardWritten> run() {
    source.exceptionHandler(cause -> abort(KintsugiException.from(cause)));
    source.endHandler(_ -> {
      streamEnded = true;
      writePending();
    });
    source.handler(this::onData);
    return result.future();
  }

  private void onData(Buffer bytes) {
    if (ended) {
      return;
    }
    receivedBytes += bytes.length();
    pending.add(bytes);
    if (receivedBytes > request.sizeBytes()) {
      abort(sizeMismatch());
      return;
    }
    long unclaimedBytes = Math.min(bytes.length(), receivedBytes - ShardOrigin.MAX_CLAIM_BYTES);
    if (unclaimedBytes > 0) {
      try {
        origin.takeUnclaimedSpace(unclaimedBytes);
      } catch (KintsugiException e) {
        abort(e);
        return;
      }
    }
    writePending();
  }

  /// Passes on what the file only copies to its buffer, which costs less than a switch of threads.
  /// Background work does not, because the scheduler paces it by the bytes of its tasks.
  private void bufferPending() {
    while (stream.ioClass() == IoClass.CLIENT
        && writeback.isComplete()
        && !pending.isEmpty()
        && file.tryBuffer(ZeroCopyBuffers.view(pending.getFirst()))) {
      var buffer = pending.removeFirst();
      submittedBytes += buffer.length();
      // Such a file does not write through the page cache.
      writebackOffset = submittedBytes;
      BufferLease.release(buffer);
      CrashPoint.SHARD_STARTED.hit();
    }
  }

  private void writePending() {
    if (ended || resuming) {
      return;
    }
    bufferPending();
    if (!streamEnded && shouldAwaitMore()) {
      return;
    }
    source.pause();
    submittedBytes = receivedBytes;
    var bytes = List.copyOf(pending);
    pending.clear();
    if (streamEnded) {
      finish(bytes);
      return;
    }
    write(bytes)
        .onSuccess(_ -> {
          startWriteback();
          resumeSource();
          writePending();
        })
        .onFailure(this::onIoFailure);
  }

  private boolean shouldAwaitMore() {
    return receivedBytes - submittedBytes <= SMALL_WRITE_BYTES
        || request.sizeBytes() - receivedBytes <= SMALL_WRITE_BYTES;
  }

  private void resumeSource() {
    resuming = true;
    source.resume();
    resuming = false;
  }

  private Future<Void> write(List<Buffer> bytes) {
    return bytes.isEmpty()
        ? Future.succeededFuture()
        : stream.execute(bytes.stream().mapToLong(Buffer::length).sum(), () -> append(bytes));
  }

  private void append(List<Buffer> bytes) throws DriverException {
    for (var buffer : bytes) {
      file.write(ZeroCopyBuffers.view(buffer));
      BufferLease.release(buffer);
      CrashPoint.SHARD_STARTED.hit();
    }
  }

  private void startWriteback() {
    if (!ended && writeback.isComplete() && receivedBytes - writebackOffset >= WRITEBACK_BYTES) {
      writebackOffset = receivedBytes;
      writeback = stream.execute(0, file::flushAhead).onFailure(this::onIoFailure);
    }
  }

  private void finish(List<Buffer> remaining) {
    if (receivedBytes != request.sizeBytes()) {
      abort(sizeMismatch());
      return;
    }
    long startNanos = origin.env().nanos();
    // Only one of two concurrent flushes sees an error, so wait for the writeback's result.
    flush =
        writeback
            .compose(_ -> write(remaining))
            .compose(_ -> {
              CrashPoint.SHARD_WRITTEN.hit();
              var written = new ShardFlusher.NewFile(file, name.partition(), syncEpoch);
              return flushGroups.flush(request, written);
            });
    flush
        .onSuccess(flushNanos ->
            succeed(
                stream.ioClass() == IoClass.CLIENT
                    ? origin.env().nanos() - startNanos
                    : flushNanos))
        .onFailure(this::onIoFailure);
  }

  private void succeed(long flushNanos) {
    if (ended) {
      return;
    }
    try {
      // Never acknowledge a write to a disk that has been replaced.
      origin.requireOwned(request.incarnation());
    } catch (KintsugiException e) {
      abort(e);
      return;
    }
    CrashPoint.SHARD_DURABLE.hit();
    end();
    origin.recordSuccess(IoOperationType.WRITE, flushNanos);
    origin.recordBytesWritten(Math.min(receivedBytes, ShardOrigin.MAX_CLAIM_BYTES));
    result.complete(new ShardWritten(receivedBytes));
  }

  private KintsugiException sizeMismatch() {
    return KintsugiException.invalid(
        "Shard stream has %s bytes, but %s were declared"
            .formatted(receivedBytes, request.sizeBytes()));
  }

  private void onIoFailure(Throwable cause) {
    if (!ended) {
      abort(origin.recordFailure(IoOperationType.WRITE, cause));
    }
  }

  private void abort(KintsugiException failure) {
    if (ended) {
      return;
    }
    end();
    source.cancel(failure);
    result.fail(failure);
  }

  private void end() {
    ended = true;
    // A closed file would fail the other writes of its flush.
    flush.onComplete(_ -> origin.closeAsync(file));
  }
}
