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
  private long at;
  private boolean over;

  CacheEntryReader(OfflineCache cache, ReadCopy request) {
    this.cache = cache;
    this.request = request;
    at = request.offset();
    endOffset = request.offset() + request.lengthBytes();
  }

  private record Opened(CacheFile file, Buffer first) {}

  /// Completes once the first block is verified.
  Future<CopyOpened> run(Instant stored) {
    return cache
        .onDisk(this::open)
        .map(opened -> {
          var sink = cache.env().streams().connect(request.into());
          sink.done()
              .onComplete(_ -> {
                over = true;
                cache.onDisk(() -> {
                  opened.file().close();
                  return true;
                });
              });
          send(opened.file(), sink, opened.first());
          return new CopyOpened(stored);
        });
  }

  private Opened open() throws IOException {
    var file = cache.shelf().open(request.versionId());
    try {
      if (request.offset() < 0 || request.lengthBytes() < 0 || endOffset > file.sizeBytes()) {
        throw KintsugiException.of(FailureCode.INVALID_RANGE, "The requested range is outside the cached object");
      }
      return new Opened(file, next(file));
    } catch (IOException | RuntimeException e) {
      file.close();
      throw e;
    }
  }

  /// Reads from `position` to the end of the block or range. Returns an empty buffer at the end.
  private Buffer next(CacheFile file) throws IOException {
    if (at >= endOffset) {
      return Buffer.buffer();
    }
    ByteBuffer block = file.read(at / CacheFile.BLOCK_BYTES);
    int skip = (int) (at % CacheFile.BLOCK_BYTES);
    int length = (int) Math.min(block.remaining() - skip, endOffset - at);
    int from = block.arrayOffset() + block.position() + skip;
    return Buffer.buffer(java.util.Arrays.copyOfRange(block.array(), from, from + length));
  }

  private void send(CacheFile file, ByteStreamSink sink, Buffer bytes) {
    if (over) {
      return;
    }
    if (bytes.length() == 0) {
      sink.end();
      return;
    }
    sink.write(bytes);
    at += bytes.length();
    if (sink.writeQueueFull()) {
      sink.drainHandler(_ -> advance(file, sink));
    } else {
      advance(file, sink);
    }
  }

  private void advance(CacheFile file, ByteStreamSink sink) {
    if (over) {
      return;
    }
    cache
        .onDisk(() -> next(file))
        .onSuccess(bytes -> send(file, sink, bytes))
        .onFailure(cause -> {
          // A cancelled stream closes the file, so a failure after that does not indicate damage.
          if (!over) {
            cache.lost(request.versionId(), cause).onSuccess(sink::abort);
          }
        });
  }
}
