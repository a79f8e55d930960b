package io.kintsugi.origin.shard;

import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.contract.origin.OriginContract.ShardOpened;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.pack.PackHandleCache;
import io.kintsugi.origin.runtime.ShardOrigin;
import io.kintsugi.origin.shard.ShardHandle.Prefetch;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.List;

/// Streams a range of a shard with backpressure. Holds no thread while the receiver's queue is
/// full.
public final class ShardReader {
  private static final int BUFFER_BYTES = ShardHandle.BUFFER_BYTES;

  /// Uncached reads get no kernel read-ahead, so they are larger: up to half the receiver's window.
  private static final int MIN_UNCACHED_READ_BYTES = 2 * BUFFER_BYTES;

  private static final int MAX_PREFETCH_BYTES = 64 * 1024;

  private final ShardOrigin origin;
  private final ShardHandle shard;
  private final ByteStreamSink sink;
  private final long endOffset;
  private final int readSizeBytes;
  private final long startNanos;
  private long offset;
  private boolean firstRead = true;
  private boolean reading;
  private boolean ended;

  private ShardReader(
      ShardOrigin origin,
      ReadShard request,
      ShardHandle shard,
      ByteStreamSink sink,
      long startNanos) {
    this.origin = origin;
    this.shard = shard;
    this.sink = sink;
    this.startNanos = startNanos;
    offset = Math.min(request.offset(), shard.sizeBytes());
    endOffset = offset + Math.min(request.lengthBytes(), shard.sizeBytes() - offset);
    readSizeBytes = request.uncached() ? uncachedReadBytes(request, shard) : BUFFER_BYTES;
  }

  private static int uncachedReadBytes(ReadShard request, ShardHandle shard) {
    int halfWindow = request.ticket().windowBytes() / 2 / BUFFER_BYTES * BUFFER_BYTES;
    return shard.file().prefersLargeReads()
        ? Math.max(MIN_UNCACHED_READ_BYTES, halfWindow)
        : MIN_UNCACHED_READ_BYTES;
  }

  /// Opens the shard and starts the stream.
  public static Future<ShardOpened> start(
      ShardOrigin origin, PackHandleCache handles, ReadShard request) {
    if (StoragePaths.parse(request.name()).isEmpty()
        || request.offset() < 0
        || request.lengthBytes() < 0) {
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.INVALID_REQUEST, "Invalid shard name or range: " + request.name()));
    }
    var packLocation = request.packLocation();
    if (packLocation != null) {
      ShardHandle.requireValidLocation(packLocation);
    }
    origin.requireReadable(request.incarnation());
    long startNanos = origin.env().nanos();
    return open(origin, handles, request)
        .transform(opened -> {
          if (opened.failed()) {
            return onOpenFailed(origin, request, opened.cause());
          }
          var sink = origin.env().streams().connect(request.ticket());
          new ShardReader(origin, request, opened.result(), sink, startNanos).run();
          return Future.succeededFuture(new ShardOpened(opened.result().sizeBytes()));
        });
  }

  private static Future<ShardHandle> open(
      ShardOrigin origin, PackHandleCache handles, ReadShard request) {
    var packLocation = request.packLocation();
    if (packLocation != null) {
      return ShardHandle.openPacked(origin, handles, packLocation, prefetchRange(request));
    }
    if (!request.uncached()) {
      return ShardHandle.openFile(origin, request.name());
    }
    long length = Math.min(request.lengthBytes(), request.ticket().windowBytes());
    return ShardHandle.openUncached(
        origin, request.name(), new Prefetch(request.offset(), (int) length));
  }

  /// A short range is read by the task that opens the shard.
  private static Prefetch prefetchRange(ReadShard request) {
    return request.lengthBytes() <= MAX_PREFETCH_BYTES
        ? new Prefetch(request.offset(), (int) request.lengthBytes())
        : Prefetch.NONE;
  }

  private static Future<ShardOpened> onOpenFailed(
      ShardOrigin origin, ReadShard request, Throwable cause) {
    var failure = origin.recordFailure(IoOperationType.READ, cause);
    var packLocation = request.packLocation();
    return failure.is(FailureCode.NOT_FOUND)
        ? confirmMissing(origin, packLocation == null ? request.name() : packLocation.pack())
        : Future.failedFuture(failure);
  }

  private static Future<ShardOpened> confirmMissing(ShardOrigin origin, String name) {
    return origin
        .verifyOwnership()
        .compose(markerVerified ->
            Future.failedFuture(
                markerVerified
                    ? KintsugiException.of(
                        FailureCode.NOT_FOUND,
                        "Origin " + origin.id() + " has no file " + name,
                        FailureReason.SHARD)
                    : origin.unavailable(
                        "cannot confirm that " + name + " is missing: the marker did not verify")));
  }

  private void run() {
    sink.done().onComplete(_ -> end());
    if (endOffset - offset > BUFFER_BYTES) {
      shard.file().adviseSequentialRead(offset, endOffset);
    }
    pump();
  }

  private void pump() {
    if (ended) {
      return;
    }
    if (offset == endOffset) {
      sink.end();
      return;
    }
    if (sink.writeQueueFull()) {
      sink.drainHandler(_ -> pump());
      return;
    }
    if (firstRead && !shard.prefetch().isEmpty()) {
      send(shard.prefetch());
      return;
    }
    long position = offset;
    reading = true;
    origin
        .run(() -> shard.read(position, (int) Math.min(readSizeBytes, endOffset - position)))
        .onComplete(read -> {
          reading = false;
          if (ended) {
            if (read.succeeded()) {
              read.result().forEach(BufferLease::release);
            }
            shard.release().run();
          } else if (read.succeeded()) {
            send(read.result());
          } else {
            sink.abort(origin.recordFailure(IoOperationType.READ, read.cause()));
          }
        });
  }

  private void send(List<Buffer> buffers) {
    if (firstRead) {
      // Only the first read measures the origin; later ones also wait for the receiver.
      firstRead = false;
      origin.recordSuccess(IoOperationType.READ, origin.env().nanos() - startNanos);
    }
    for (var buffer : buffers) {
      if (ended) {
        return;
      }
      offset += buffer.length();
      boolean complete = buffer.length() == BUFFER_BYTES || offset == endOffset;
      if (!complete) {
        sink.abort(
            origin.unavailable(
                "returned a short read: the file was truncated after it was opened"));
        return;
      }
      sink.write(buffer).onFailure(_ -> end());
    }
    pump();
  }

  /// A read in progress closes the file when it completes. Closing earlier would cause an error
  /// that counts against the origin.
  private void end() {
    if (!ended) {
      ended = true;
      if (!reading) {
        shard.release().run();
      }
    }
  }
}
