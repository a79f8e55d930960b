package io.kintsugi.object.read;

import io.kintsugi.common.OfflineCacheClient;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The stored bytes of a version in the offline cache.
public final class CacheContentSource implements ContentSource {
  private static final int WINDOW_BYTES = StreamTransport.SHARD_WINDOW_BYTES;

  private final RuntimeEnvironment env;
  private final OfflineCacheClient cache;
  private final String versionId;
  private @Nullable Instant storedAt;

  public CacheContentSource(RuntimeEnvironment env, OfflineCacheClient cache, String versionId) {
    this.env = env;
    this.cache = cache;
    this.versionId = versionId;
  }

  /// Returns when the entry was stored, or null before a reader has returned anything.
  public @Nullable Instant storedAt() {
    return storedAt;
  }

  @Override
  public ContentReader open(long offset, long lengthBytes) {
    return new CacheReader(offset, lengthBytes);
  }

  @Override
  public long memoryBytes(long lengthBytes) {
    return Math.min(lengthBytes, 2L * WINDOW_BYTES);
  }

  private final class CacheReader implements ContentReader {
    private final ByteStreamSource source = env.streams().listen(WINDOW_BYTES);
    private final Future<?> opened;

    CacheReader(long offset, long lengthBytes) {
      source.pause();
      opened =
          cache
              .read(versionId, offset, lengthBytes, source.ticket())
              .onSuccess(copy -> storedAt = copy.storedAt());
    }

    @Override
    public Future<List<Buffer>> next() {
      return opened.compose(_ -> {
        Promise<List<Buffer>> next = Promise.promise();
        source.exceptionHandler(next::tryFail);
        source.endHandler(_ -> next.tryComplete(List.of()));
        source.handler(bytes -> next.tryComplete(List.of(bytes)));
        source.fetch(1);
        return next.future();
      });
    }

    @Override
    public void close() {
      source.cancel(KintsugiException.of(FailureCode.CANCELLED, "The read was cancelled"));
    }
  }
}
