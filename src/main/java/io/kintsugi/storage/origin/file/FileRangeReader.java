package io.kintsugi.storage.origin.file;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.origin.BlockChecksums;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.contract.origin.OriginFileReadContract.ReadFile;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.RangeStreamer;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/// Streams a range of a user file with backpressure. The stream succeeds only if the file's
/// fingerprint is unchanged at the end.
public final class FileRangeReader extends RangeStreamer {
  private static final int READ_BYTES = 256 * 1024;

  private final FileOrigin origin;
  private final ReadFile request;
  private final StorageDriver.ReadHandle file;
  private final ByteStreamSink sink;
  private final long startNanos;

  /// The alignment of reads; 1 if they are not verified.
  private final int blockBytes;

  private FileRangeReader(
      FileOrigin origin,
      ReadFile request,
      StorageDriver.ReadHandle file,
      ByteStreamSink sink,
      long startNanos) {
    super(sink, request.offset(), request.lengthBytes());
    this.origin = origin;
    this.request = request;
    this.file = file;
    this.sink = sink;

    this.startNanos = startNanos;
    blockBytes =
        request.checksums() == null
            ? 1
            : BlockChecksums.blockBytes(request.fingerprint().sizeBytes());
  }

  /// Opens the file and starts the stream.
  public static Future<FoundFile> start(FileOrigin origin, ReadFile request) {
    long size = request.fingerprint().sizeBytes();
    if (request.offset() < 0
        || request.lengthBytes() < 0
        || request.offset() > size - request.lengthBytes()) {
      throw KintsugiException.invalid("Range is outside the file: " + request);
    }
    long startNanos = origin.env().nanos();
    return open(origin, request.path(), request.boundary(), request.fingerprint())
        .compose(file -> {
          var sink = origin.env().streams().connect(request.ticket());
          new FileRangeReader(origin, request, file, sink, startNanos).stream();
          return Future.succeededFuture(new FoundFile(request.fingerprint()));
        });
  }

  /// Opens a file through the read circuit breaker. Fails with CONFLICT if it has changed.
  static Future<StorageDriver.ReadHandle> open(
      FileOrigin origin, String path, String boundary, Fingerprint fingerprint) {
    return origin
        .withCircuitBreaker(
            IoOperationType.READ,
            () ->
                origin
                    .runChecked(
                        () -> openIfUnchanged(origin, path, boundary, fingerprint),
                        lateResult -> lateResult.ifPresent(origin::closeAsync))
                    .recover(cause -> origin.confirmFailure(IoOperationType.READ, cause)))
        .map(file -> file.orElseThrow(() -> FileStat.fileChanged(origin, path)));
  }

  /// Checks the fingerprint before and after opening, to detect a concurrent replacement. Blocks.
  private static Optional<StorageDriver.ReadHandle> openIfUnchanged(
      FileOrigin origin, String path, String boundary, Fingerprint fingerprint)
      throws DriverException {
    var target = FileStat.locate(origin, path, boundary);
    if (!FileStat.fingerprint(target.entry()).equals(fingerprint)) {
      return Optional.empty();
    }
    var file = origin.driver().openRead(target.path());
    boolean unchanged = false;
    try {
      unchanged =
          FileStat.fingerprint(origin, path, boundary).equals(fingerprint)
              && file.sizeBytes() == fingerprint.sizeBytes();
    } finally {
      if (!unchanged) {
        file.close();
      }
    }
    return unchanged ? Optional.of(file) : Optional.empty();
  }

  @Override
  protected Future<List<Buffer>> read(long offset, long remainingBytes) {
    if (remainingBytes == 0) {
      return requireUnchanged().map(List.of());
    }
    if (offset == request.offset() && remainingBytes > READ_BYTES) {
      file.adviseSequentialRead(blockStart(offset), blockEnd(offset + remainingBytes - 1));
    }
    // A trip to an I/O thread costs as much as reading a block from the page cache.
    long batchBytes =
        origin.kind() == OriginKind.LOCAL ? Math.min(remainingBytes, sink.creditBytes()) : 0;
    return origin
        .run(() -> {
          List<Buffer> buffers = new ArrayList<>();
          long position = offset;
          do {
            var buffer = readBlock(position, offset + remainingBytes);
            buffers.add(buffer);
            position += buffer.length();
          } while (position - offset < batchBytes);
          // An in-place write can mix old and new data. Many clients only count bytes, so the last
          // buffer is withheld until the fingerprint is confirmed.
          if (position == offset + remainingBytes) {
            checkFingerprint();
          }
          return buffers;
        })
        .map(buffers -> {
          // Only the first read measures the origin; later ones also wait for the receiver.
          if (offset == request.offset() && !isEnded()) {
            origin.recordSuccess(IoOperationType.READ, origin.env().nanos() - startNanos);
          }
          return buffers;
        });
  }

  private long blockStart(long offset) {
    return offset - offset % blockBytes;
  }

  private long blockEnd(long offset) {
    return Math.min(blockStart(offset) + blockBytes, request.fingerprint().sizeBytes());
  }

  /// Reads from the offset to the end of its block, which is verified as a whole. Blocks.
  private Buffer readBlock(long offset, long endOffset) throws DriverException {
    var checksums = request.checksums();
    if (checksums == null) {
      return readFully(offset, (int) Math.min(READ_BYTES, endOffset - offset));
    }
    long start = blockStart(offset);
    var block = readFully(start, (int) (blockEnd(offset) - start));
    var sha256 = Digests.newDigest("SHA-256");
    sha256.update(ZeroCopyBuffers.view(block));
    if (!checksums.matches((int) (start / blockBytes), BlockChecksums.finish(sha256))) {
      // An ordinary concurrent write is not corruption.
      checkFingerprint();
      throw KintsugiException.of(
          FailureCode.CORRUPT,
          "File %s on origin %s does not match its checksum at offset %d"
              .formatted(request.path(), origin.id(), start));
    }
    int from = (int) (offset - start);
    int to = (int) Math.min(block.length(), endOffset - start);
    if (to - from == block.length()) {
      return block;
    }
    // A view would keep the whole block in memory while it waits for a client.
    var part = ZeroCopyBuffers.wrap(block.getBytes(from, to));
    BufferLease.release(block);
    return part;
  }

  /// Reads off the heap if that fills most of a pooled buffer, which saves two copies.
  private Buffer readFully(long offset, int length) throws DriverException {
    var pooled = length > READ_BYTES / 2 ? file.readPooled(offset, length) : null;
    if (pooled != null) {
      requireLength(pooled.bytes().remaining(), length);
      return pooled.toBuffer();
    }
    var bytes = new byte[length];
    requireLength(file.read(ByteBuffer.wrap(bytes), offset), length);
    return ZeroCopyBuffers.wrap(bytes);
  }

  private void requireLength(int readBytes, int expectedBytes) {
    if (readBytes < expectedBytes) {
      throw FileStat.fileChanged(origin, request.path());
    }
  }

  private Future<Void> requireUnchanged() {
    return origin.execute(this::checkFingerprint);
  }

  private void checkFingerprint() throws DriverException {
    if (!FileStat.fingerprint(origin, request.path(), request.boundary())
        .equals(request.fingerprint())) {
      throw FileStat.fileChanged(origin, request.path());
    }
  }

  @Override
  protected Future<KintsugiException> onReadFailed(Throwable cause) {
    return Future.succeededFuture(origin.recordFailure(IoOperationType.READ, cause));
  }

  @Override
  protected void close() {
    origin.closeAsync(file);
  }
}
