package io.kintsugi.storage.origin.shard;

import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.contract.origin.OriginContract.ShardOpened;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.RangeStreamer;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.IoStream;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.kintsugi.storage.origin.shard.ShardHandle.Prefetch;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;

/// Streams a range of a shard with backpressure. Holds no thread while the receiver's queue is
/// full.
public final class ShardReader extends RangeStreamer {
  private static final int BUFFER_BYTES = ShardHandle.BUFFER_BYTES;

  /// Covers every read that is too short for the [ShardPrefetchQueue].
  private static final int MAX_ADVICE_BYTES = 8 * BUFFER_BYTES;

  /// Uncached reads get no kernel read-ahead, so they are larger.
  private static final int MIN_UNCACHED_READ_BYTES = 2 * BUFFER_BYTES;

  /// Leaves room for the alignment of a direct read.
  private static final int MAX_UNCACHED_READ_BYTES = IoStream.MAX_OPERATION_BYTES - BUFFER_BYTES;

  private final ShardOrigin origin;
  private final IoStream io;
  private final ReadShard request;
  private final ShardHandle shard;
  private final int readSizeBytes;
  private final long startNanos;

  private ShardReader(
      ShardOrigin origin,
      IoStream io,
      ReadShard request,
      ShardHandle shard,
      ByteStreamSink sink,
      long startNanos) {
    super(
        sink,
        request.offset(),
        Math.clamp(shard.sizeBytes() - request.offset(), 0, request.lengthBytes()));
    this.origin = origin;
    this.io = io;
    this.request = request;
    this.shard = shard;
    this.startNanos = startNanos;
    readSizeBytes = readSizeBytes(origin, request, shard);
  }

  /// Local reads cover half the receiver's window, because each one costs a thread switch.
  private static int readSizeBytes(ShardOrigin origin, ReadShard request, ShardHandle shard) {
    int halfWindow = request.ticket().windowBytes() / 2 / BUFFER_BYTES * BUFFER_BYTES;
    if (request.uncached()) {
      return shard.file().prefersLargeReads()
          ? Math.clamp(halfWindow, MIN_UNCACHED_READ_BYTES, MAX_UNCACHED_READ_BYTES)
          : MIN_UNCACHED_READ_BYTES;
    }
    return Math.max(BUFFER_BYTES, origin.driver() instanceof LocalDriver ? halfWindow : 0);
  }

  /// Opens the shard and starts the stream.
  public static Future<ShardOpened> start(
      ShardOrigin origin, PackHandleCache handles, ReadShard request) {
    if (StoragePaths.parse(request.name()).isEmpty()
        || request.offset() < 0
        || request.lengthBytes() < 0) {
      return Future.failedFuture(
          KintsugiException.invalid("Invalid shard name or range: " + request.name()));
    }
    var packLocation = request.packLocation();
    if (packLocation != null) {
      ShardHandle.requireValidLocation(packLocation);
    }
    origin.requireReadable(request.incarnation());
    long startNanos = origin.env().nanos();
    var io = origin.newStream(request.ioClass());
    return open(origin, io, handles, request)
        .transform(opened -> {
          if (opened.failed()) {
            return onOpenFailed(origin, request, opened.cause());
          }
          var sink = origin.env().streams().connect(request.ticket());
          new ShardReader(origin, io, request, opened.result(), sink, startNanos).stream();
          return Future.succeededFuture(new ShardOpened(opened.result().sizeBytes()));
        });
  }

  private static Future<ShardHandle> open(
      ShardOrigin origin, IoStream io, PackHandleCache handles, ReadShard request) {
    var packLocation = request.packLocation();
    // A range of at most one block is read by the task that opens the shard.
    boolean oneBlock = request.lengthBytes() <= BUFFER_BYTES;
    var range =
        oneBlock ? new Prefetch(request.offset(), (int) request.lengthBytes()) : Prefetch.NONE;
    if (packLocation != null) {
      return ShardHandle.openPacked(origin, io, handles, packLocation, range);
    }
    if (!request.uncached()) {
      var advice =
          new Prefetch(request.offset(), (int) Math.min(request.lengthBytes(), MAX_ADVICE_BYTES));
      // Closing a remote file takes a round trip, which the response should not wait for.
      return oneBlock && origin.driver() instanceof LocalDriver
          ? ShardHandle.readFile(origin, request.name(), range)
          : ShardHandle.openFile(origin, request.name(), range, advice);
    }
    long length =
        Math.min(
            request.lengthBytes(),
            Math.min(request.ticket().windowBytes(), MAX_UNCACHED_READ_BYTES));
    return ShardHandle.openUncached(
        origin,
        io,
        request.name(),
        new Prefetch(request.offset(), (int) length),
        length == request.lengthBytes());
  }

  private static Future<ShardOpened> onOpenFailed(
      ShardOrigin origin, ReadShard request, Throwable cause) {
    var packLocation = request.packLocation();
    return recordFailure(origin, request, cause)
        .compose(failure ->
            failure.is(FailureCode.NOT_FOUND)
                ? confirmMissing(
                    origin, packLocation == null ? request.name() : packLocation.pack())
                : Future.failedFuture(failure));
  }

  private static Future<KintsugiException> recordFailure(
      ShardOrigin origin, ReadShard request, Throwable cause) {
    var name = StoragePaths.parse(request.name()).orElseThrow();
    return BadSectorDetector.recordReadFailure(origin, name, cause);
  }

  private static Future<ShardOpened> confirmMissing(ShardOrigin origin, String name) {
    return origin
        .verifyOwnership()
        .compose(markerVerified ->
            Future.failedFuture(
                markerVerified
                    ? KintsugiException.notFound(
                        "Origin " + origin.id() + " has no file " + name, FailureReason.SHARD)
                    : origin.unavailable(
                        "cannot confirm that " + name + " is missing: the marker did not verify")));
  }

  @Override
  protected Future<List<Buffer>> read(long offset, long remainingBytes) {
    if (remainingBytes == 0) {
      return Future.succeededFuture(List.of());
    }
    boolean first = offset == request.offset();
    if (first && remainingBytes > BUFFER_BYTES) {
      shard.file().adviseSequentialRead(offset, offset + remainingBytes);
    }
    int lengthBytes = (int) Math.min(readSizeBytes, remainingBytes);
    var read =
        first && !shard.prefetch().isEmpty()
            ? Future.succeededFuture(shard.prefetch())
            : io.read(lengthBytes, () -> readRange(offset, lengthBytes));
    return read.map(buffers -> {
      // Only the first read measures the origin; later ones also wait for the receiver.
      if (first && !isEnded()) {
        origin.recordSuccess(
            IoOperationType.READ, origin.env().nanos() - startNanos - io.queuedNanos());
      }
      requireComplete(buffers, remainingBytes);
      return buffers;
    });
  }

  /// Reads through the page cache block by block, because that is the size of its pooled buffers.
  private List<Buffer> readRange(long offset, int lengthBytes) throws DriverException {
    if (request.uncached()) {
      return shard.read(offset, lengthBytes);
    }
    var buffers = new ArrayList<Buffer>();
    for (int position = 0; position < lengthBytes; position += BUFFER_BYTES) {
      buffers.addAll(shard.read(offset + position, Math.min(BUFFER_BYTES, lengthBytes - position)));
    }
    return buffers;
  }

  /// Only the last buffer of the range may be partial.
  private void requireComplete(List<Buffer> buffers, long remainingBytes) {
    long readBytes = 0;
    for (var buffer : buffers) {
      readBytes += buffer.length();
      if (buffer.length() != BUFFER_BYTES && readBytes != remainingBytes) {
        buffers.forEach(BufferLease::release);
        throw origin.unavailable(
            "returned a short read: the file was truncated after it was opened");
      }
    }
  }

  @Override
  protected Future<KintsugiException> onReadFailed(Throwable cause) {
    return recordFailure(origin, request, cause);
  }

  @Override
  protected void close() {
    shard.release().run();
  }
}
