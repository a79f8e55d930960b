package io.kintsugi.cache;

import io.kintsugi.core.FailureCode;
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
  private long blocks;
  private long receivedBytes;
  private boolean over;

  CacheEntryWriter(OfflineCache cache, String versionId, long sizeBytes, ByteStreamSource source) {
    this.cache = cache;
    this.versionId = versionId;
    this.sizeBytes = sizeBytes;
    this.source = source;
  }

  /// Completes when the file has its final name.
  Future<Void> run() {
    source.pause();
    source.exceptionHandler(this::giveUp);
    cache
        .onDisk(() -> cache.shelf().begin(versionId, sizeBytes))
        .onSuccess(this::begin)
        .onFailure(this::giveUp);
    return written.future();
  }

  private void begin(CacheFile opened) {
    file = opened;
    if (over) {
      close(false);
      return;
    }
    source.endHandler(_ -> finish());
    source.handler(bytes -> take(opened, bytes));
    source.resume();
  }

  private void take(CacheFile into, Buffer bytes) {
    if (over) {
      return;
    }
    source.pause();
    receivedBytes += bytes.length();
    if (receivedBytes > sizeBytes) {
      giveUp(
          KintsugiException.of(FailureCode.INVALID_REQUEST, "The body is longer than its declared size"));
      return;
    }
    cache
        .onDisk(() -> {
          append(into, bytes);
          return true;
        })
        .onSuccess(_ -> source.resume())
        .onFailure(this::giveUp);
  }

  /// Runs on a worker thread. The stream is paused, so access to `block` is exclusive.
  private void append(CacheFile into, Buffer bytes) throws IOException {
    int at = 0;
    while (at < bytes.length()) {
      int moved = Math.min(block.remaining(), bytes.length() - at);
      block.put(bytes.getBytes(at, at + moved));
      at += moved;
      if (block.position() == into.blockBytes(blocks)) {
        block.flip();
        into.write(blocks++, block);
        block.clear();
      }
    }
  }

  private void finish() {
    if (over) {
      return;
    }
    if (receivedBytes != sizeBytes) {
      giveUp(
          KintsugiException.of(
              FailureCode.INVALID_REQUEST, "The body is shorter than its declared size"));
      return;
    }
    over = true;
    close(true);
  }

  private void giveUp(Throwable cause) {
    if (over) {
      return;
    }
    over = true;
    source.cancel(KintsugiException.from(cause));
    written.tryFail(cause);
    close(false);
  }

  private void close(boolean whole) {
    var opened = file;
    if (opened == null) {
      return;
    }
    cache
        .onDisk(() -> {
          opened.close();
          if (whole) {
            cache.shelf().finish(versionId);
          } else {
            cache.shelf().giveUp(versionId);
          }
          return true;
        })
        .onSuccess(_ -> written.tryComplete())
        .onFailure(cause -> {
          LOG.warn("Failed to store cache entry version={} error={}", versionId, cause.getMessage());
          written.tryFail(cause);
        });
  }
}
