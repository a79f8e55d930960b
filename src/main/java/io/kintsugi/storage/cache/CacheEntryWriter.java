package io.kintsugi.storage.cache;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.ByteStreamSource;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Writes a stream to a new cache file. The stream is paused during each disk write.
final class CacheEntryWriter {
  private static final Logger LOG = LoggerFactory.getLogger(CacheEntryWriter.class);

  private final OfflineCache cache;
  private final String versionId;
  private final long sizeBytes;
  private final ByteStreamSource source;
  private final Promise<Void> written = Promise.promise();
  private final ByteBuffer block = ByteBuffer.allocate(CacheFile.BLOCK_BYTES);
  private @Nullable CacheFile file;
  private long nextBlock;
  private long receivedBytes;
  private boolean closed;

  CacheEntryWriter(OfflineCache cache, String versionId, long sizeBytes, ByteStreamSource source) {
    this.cache = cache;
    this.versionId = versionId;
    this.sizeBytes = sizeBytes;
    this.source = source;
  }

  /// Completes when the file has its final name.
  Future<Void> run() {
    source.pause();
    source.exceptionHandler(this::abort);
    cache
        .runBlocking(() -> cache.directory().createTemp(versionId, sizeBytes))
        .onSuccess(this::onFileCreated)
        .onFailure(this::abort);
    return written.future();
  }

  private void onFileCreated(CacheFile opened) {
    file = opened;
    if (closed) {
      close(false);
      return;
    }
    source.endHandler(_ -> finish());
    source.handler(bytes -> onData(opened, bytes));
    source.resume();
  }

  private void onData(CacheFile target, Buffer bytes) {
    if (closed) {
      return;
    }
    source.pause();
    receivedBytes += bytes.length();
    if (receivedBytes > sizeBytes) {
      abort(KintsugiException.invalid("The body is longer than its declared size"));
      return;
    }
    cache
        .runBlocking(() -> {
          append(target, bytes);
          return true;
        })
        .onSuccess(_ -> source.resume())
        .onFailure(this::abort);
  }

  /// Runs on a worker thread. The stream is paused, so access to `block` is exclusive.
  private void append(CacheFile target, Buffer bytes) throws IOException {
    int position = 0;
    while (position < bytes.length()) {
      int count = Math.min(block.remaining(), bytes.length() - position);
      block.put(bytes.getBytes(position, position + count));
      position += count;
      if (block.position() == target.blockBytes(nextBlock)) {
        block.flip();
        target.write(nextBlock++, block);
        block.clear();
      }
    }
  }

  private void finish() {
    if (closed) {
      return;
    }
    if (receivedBytes != sizeBytes) {
      abort(KintsugiException.invalid("The body is shorter than its declared size"));
      return;
    }
    closed = true;
    close(true);
  }

  private void abort(Throwable cause) {
    if (closed) {
      return;
    }
    closed = true;
    source.cancel(KintsugiException.from(cause));
    written.tryFail(cause);
    close(false);
  }

  private void close(boolean commit) {
    var opened = file;
    if (opened == null) {
      return;
    }
    cache
        .runBlocking(() -> {
          opened.close();
          if (commit) {
            cache.directory().commit(versionId);
          } else {
            cache.directory().deleteTemp(versionId);
          }
          return true;
        })
        .onSuccess(_ -> written.tryComplete())
        .onFailure(cause -> {
          LOG.warn(
              "Failed to store cache entry version={} error={}", versionId, cause.getMessage());
          written.tryFail(cause);
        });
  }
}
