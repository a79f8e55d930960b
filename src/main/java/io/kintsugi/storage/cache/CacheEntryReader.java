package io.kintsugi.storage.cache;

import io.kintsugi.contract.object.CacheContract.CopyOpened;
import io.kintsugi.contract.object.CacheContract.ReadCopy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.RangeStreamer;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.io.IOException;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;

/// Streams a range of a cache entry with backpressure, verifying each block.
final class CacheEntryReader extends RangeStreamer {
  private record OpenedFile(CacheFile file, List<Buffer> firstBlock) {}

  private final OfflineCache cache;
  private final ReadCopy request;
  private final OpenedFile opened;

  private CacheEntryReader(OfflineCache cache, ReadCopy request, OpenedFile opened) {
    super(
        cache.env().streams().connect(request.destination()),
        request.offset(),
        request.lengthBytes());
    this.cache = cache;
    this.request = request;
    this.opened = opened;
  }

  /// Completes once the first block is verified.
  static Future<CopyOpened> start(OfflineCache cache, ReadCopy request, Instant storedAt) {
    return cache
        .runBlocking(() -> open(cache, request))
        .map(opened -> {
          new CacheEntryReader(cache, request, opened).stream();
          return new CopyOpened(storedAt);
        });
  }

  private static OpenedFile open(OfflineCache cache, ReadCopy request) throws IOException {
    var file = cache.directory().open(request.versionId());
    try {
      if (request.offset() < 0
          || request.lengthBytes() < 0
          || request.lengthBytes() > file.sizeBytes() - request.offset()) {
        throw KintsugiException.of(
            FailureCode.INVALID_RANGE, "The requested range is outside the cached object");
      }
      return new OpenedFile(file, readBlock(file, request.offset(), request.lengthBytes()));
    } catch (IOException | RuntimeException e) {
      file.close();
      throw e;
    }
  }

  /// Reads from `offset` to the end of the block or range.
  private static List<Buffer> readBlock(CacheFile file, long offset, long remainingBytes)
      throws IOException {
    if (remainingBytes == 0) {
      return List.of();
    }
    var block = file.read(offset / CacheFile.BLOCK_BYTES);
    int skip = (int) (offset % CacheFile.BLOCK_BYTES);
    int length = (int) Math.min(block.remaining() - skip, remainingBytes);
    int from = block.arrayOffset() + block.position() + skip;
    return List.of(Buffer.buffer(Arrays.copyOfRange(block.array(), from, from + length)));
  }

  @Override
  protected Future<List<Buffer>> read(long offset, long remainingBytes) {
    return offset == request.offset()
        ? Future.succeededFuture(opened.firstBlock())
        : cache.runBlocking(() -> readBlock(opened.file(), offset, remainingBytes));
  }

  @Override
  protected Future<KintsugiException> onReadFailed(Throwable cause) {
    return cache.handleReadFailure(request.versionId(), cause);
  }

  @Override
  protected void close() {
    cache.runBlocking(() -> {
      opened.file().close();
      return true;
    });
  }
}
