package io.kintsugi.common.transfer;

import io.kintsugi.common.cache.OfflineCacheClient;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.StreamTransport;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// The stored bytes of an object version or a file in the offline cache.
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
    return new StreamContentReader(
        env,
        WINDOW_BYTES,
        ticket ->
            cache
                .read(versionId, offset, lengthBytes, ticket)
                .onSuccess(copy -> storedAt = copy.storedAt()));
  }

  @Override
  public long memoryBytes(long lengthBytes) {
    return Math.min(lengthBytes, 2L * WINDOW_BYTES);
  }
}
