package io.kintsugi.common.transfer;

import io.kintsugi.common.cache.CacheWriteTee;
import io.kintsugi.core.stream.BufferLease;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.List;

/// Copies the stored bytes of a version into the offline cache while they are read from start to
/// end. Bytes that are read a second time are not copied again.
public final class CacheFillingContentSource implements ContentSource {
  private final ContentSource source;
  private final CacheWriteTee tee;
  private final long sizeBytes;
  private long copiedBytes;

  public CacheFillingContentSource(ContentSource source, CacheWriteTee tee, long sizeBytes) {
    this.source = source;
    this.tee = tee;
    this.sizeBytes = sizeBytes;
  }

  @Override
  public ContentReader open(long offset, long lengthBytes) {
    var reader = source.open(offset, lengthBytes);
    return new ContentReader() {
      private long position = offset;

      @Override
      public Future<List<Buffer>> next() {
        return Future.<Void>future(writable -> tee.whenWritable(writable::complete))
            .compose(_ -> reader.next())
            .map(buffers -> {
              for (var buffer : buffers) {
                copy(buffer, position);
                position += buffer.length();
              }
              if (copiedBytes == sizeBytes) {
                tee.end();
              }
              return buffers;
            });
      }

      @Override
      public void close() {
        reader.close();
      }
    };
  }

  private void copy(Buffer buffer, long offset) {
    long skippedBytes = copiedBytes - offset;
    if (skippedBytes >= 0 && skippedBytes < buffer.length()) {
      // Two receivers share the buffer, so neither may return it to the pool.
      BufferLease.detach(buffer);
      tee.write(List.of(buffer.slice((int) skippedBytes, buffer.length())));
      copiedBytes = offset + buffer.length();
    }
  }

  @Override
  public long memoryBytes(long lengthBytes) {
    return source.memoryBytes(lengthBytes);
  }

  @Override
  public long blockEnd(long offset) {
    return source.blockEnd(offset);
  }
}
