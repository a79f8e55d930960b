package io.kintsugi.origin.shard;

import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.contract.origin.OriginContract.ShardOpened;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.pack.PackHandleCache;
import io.kintsugi.origin.runtime.ShardOrigin;
import io.kintsugi.origin.shard.ShardHandle.Ahead;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.List;

/// Streams a range of a shard with backpressure. Holds no thread while the receiver's queue is
/// full.
public final class ShardReader {
  private static final int PIECE_BYTES = ShardHandle.PIECE_BYTES;

  /// Uncached reads get no kernel read-ahead, so they are larger: up to half the receiver's window.
  private static final int UNCACHED_BYTES = 2 * PIECE_BYTES;

  private static final int AHEAD_BYTES = 64 * 1024;

  private final ShardOrigin origin;
  private final ShardHandle shard;
  private final ByteStreamSink sink;
  private final long endOffset;
  private final int atOnceBytes;
  private final long beginNanos;
  private long offset;
  private boolean first = true;
  private boolean reading;
  private boolean ended;

  private ShardReader(
      ShardOrigin origin,
      ReadShard request,
      ShardHandle shard,
      ByteStreamSink sink,
      long beginNanos) {
    this.origin = origin;
    this.shard = shard;
    this.sink = sink;
    this.beginNanos = beginNanos;
    offset = Math.min(request.offset(), shard.sizeBytes());
    endOffset = offset + Math.min(request.lengthBytes(), shard.sizeBytes() - offset);
    atOnceBytes = request.uncached() ? uncachedBytes(request, shard) : PIECE_BYTES;
  }

  private static int uncachedBytes(ReadShard request, ShardHandle shard) {
    int half = request.into().windowBytes() / 2 / PIECE_BYTES * PIECE_BYTES;
    return shard.file().favoursLargePieces() ? Math.max(UNCACHED_BYTES, half) : UNCACHED_BYTES;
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
    var packed = request.packed();
    if (packed != null) {
      ShardHandle.requirePlace(packed);
    }
    origin.requireReadable(request.incarnation());
    long begin = origin.env().nanos();
    return open(origin, handles, request)
        .transform(opened -> {
          if (opened.failed()) {
            return refused(origin, request, opened.cause());
          }
          var sink = origin.env().streams().connect(request.into());
          new ShardReader(origin, request, opened.result(), sink, begin).run();
          return Future.succeededFuture(new ShardOpened(opened.result().sizeBytes()));
        });
  }

  private static Future<ShardHandle> open(
      ShardOrigin origin, PackHandleCache handles, ReadShard request) {
    var packed = request.packed();
    if (packed != null) {
      return ShardHandle.lent(origin, handles, packed, ahead(request));
    }
    if (!request.uncached()) {
      return ShardHandle.ofFile(origin, request.name());
    }
    long length = Math.min(request.lengthBytes(), request.into().windowBytes());
    return ShardHandle.toReadOnce(
        origin, request.name(), new Ahead(request.offset(), (int) length));
  }

  /// A short range is read by the task that opens the shard.
  private static Ahead ahead(ReadShard request) {
    return request.lengthBytes() <= AHEAD_BYTES
        ? new Ahead(request.offset(), (int) request.lengthBytes())
        : Ahead.NOTHING;
  }

  private static Future<ShardOpened> refused(
      ShardOrigin origin, ReadShard request, Throwable cause) {
    var failure = origin.fail(IoOperationType.READ, cause);
    var packed = request.packed();
    return failure.is(FailureCode.NOT_FOUND)
        ? absent(origin, packed == null ? request.name() : packed.pack())
        : Future.failedFuture(failure);
  }

  private static Future<ShardOpened> absent(ShardOrigin origin, String name) {
    return origin
        .isStillOurs()
        .compose(ours ->
            Future.failedFuture(
                ours
                    ? KintsugiException.of(
                        FailureCode.NOT_FOUND,
                        "Origin " + origin.id() + " has no file " + name,
                        "what",
                        "shard")
                    : origin.unavailable("cannot confirm that " + name + " is missing: the marker did not verify")));
  }

  private void run() {
    sink.done().onComplete(_ -> end());
    if (endOffset - offset > PIECE_BYTES) {
      shard.file().expect(offset, endOffset);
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
    if (first && !shard.ahead().isEmpty()) {
      send(shard.ahead());
      return;
    }
    long from = offset;
    reading = true;
    origin
        .run(() -> shard.read(from, (int) Math.min(atOnceBytes, endOffset - from)))
        .onComplete(read -> {
          reading = false;
          if (ended) {
            if (read.succeeded()) {
              read.result().forEach(BufferLease::giveBack);
            }
            shard.release().run();
          } else if (read.succeeded()) {
            send(read.result());
          } else {
            sink.abort(origin.fail(IoOperationType.READ, read.cause()));
          }
        });
  }

  private void send(List<Buffer> bytes) {
    if (first) {
      // Only the first read measures the origin; later ones also wait for the receiver.
      first = false;
      origin.took(IoOperationType.READ, origin.env().nanos() - beginNanos);
    }
    for (var piece : bytes) {
      if (ended) {
        return;
      }
      offset += piece.length();
      boolean whole = piece.length() == PIECE_BYTES || offset == endOffset;
      if (!whole) {
        sink.abort(origin.unavailable("returned a short read: the file was truncated after it was opened"));
        return;
      }
      sink.write(piece).onFailure(_ -> end());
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
