package io.kintsugi.cache;

import io.kintsugi.contract.CacheContract.CopyOpened;
import io.kintsugi.contract.CacheContract.ReadCopy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.ByteStreamSink;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;

/// Streams a range of a cache entry with backpressure, verifying each block.
final class CacheEntryReader {
  private final OfflineCache cache;
  private final ReadCopy request;
  private final long endOffset;
  private long position;
  private boolean closed;

  CacheEntryReader(OfflineCache cache, ReadCopy request) {
    this.cache = cache;
    this.request = request;
    position = request.offset();
    endOffset = request.offset() + request.lengthBytes();
  }

  private record OpenedFile(CacheFile file, Buffer firstBlock) {}

  /// Completes once the first block is verified.
  Future<CopyOpened> run(Instant storedAt) {
    return cache
        .runBlocking(this::open)
        .map(opened -> {
          var sink = cache.env().streams().connect(request.destination());
          sink.done()
              .onComplete(_ -> {
                closed = true;
                cache.runBlocking(() -> {
                  opened.file().close();
                  return true;
                });
              });
          send(opened.file(), sink, opened.firstBlock());
          return new CopyOpened(storedAt);
        });
  }

  private OpenedFile open() throws IOException {
    var file = cache.directory().open(request.versionId());
    try {
      if (request.offset() < 0 || request.lengthBytes() < 0 || endOffset > file.sizeBytes()) {
        throw KintsugiException.of(
            FailureCode.INVALID_RANGE, "The requested range is outside the cached object");
      }
      return new OpenedFile(file, readBlock(file));
    } catch (IOException | RuntimeException e) {
      file.close();
      throw e;
    }
  }

  /// Reads from `position` to the end of the block or range. Returns an empty buffer at the end.
  private Buffer readBlock(CacheFile file) throws IOException {
    if (position >= endOffset) {
      return Buffer.buffer();
    }
    ByteBuffer block = file.read(position / CacheFile.BLOCK_BYTES);
    int skip = (int) (position % CacheFile.BLOCK_BYTES);
    int length = (int) Math.min(block.remaining() - skip, endOffset - position);
    int from = block.arrayOffset() + block.position() + skip;
    return Buffer.buffer(java.util.Arrays.copyOfRange(block.array(), from, from + length));
  }

  private void send(CacheFile file, ByteStreamSink sink, Buffer bytes) {
    if (closed) {
      return;
    }
    if (bytes.length() == 0) {
      sink.end();
      return;
    }
    sink.write(bytes);
    position += bytes.length();
    if (sink.writeQueueFull()) {
      sink.drainHandler(_ -> sendNext(file, sink));
    } else {
      sendNext(file, sink);
    }
  }

  private void sendNext(CacheFile file, ByteStreamSink sink) {
    if (closed) {
      return;
    }
    cache
        .runBlocking(() -> readBlock(file))
        .onSuccess(bytes -> send(file, sink, bytes))
        .onFailure(cause -> {
          // A cancelled stream closes the file, so a failure after that does not indicate damage.
          if (!closed) {
            cache.handleReadFailure(request.versionId(), cause).onSuccess(sink::abort);
          }
        });
  }
}
