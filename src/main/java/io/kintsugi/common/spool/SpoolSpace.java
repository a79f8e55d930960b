package io.kintsugi.common.spool;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Vertx;
import io.vertx.core.shareddata.Shareable;
import java.util.concurrent.atomic.AtomicLong;

/// Counts the disk space that the spool files of a node occupy. They share the file system with the
/// embedded database, so together they get at most half of the space that would be free without
/// them, and never the last GiB, or the last 5 % of a small disk. Thread-safe.
final class SpoolSpace implements Shareable {
  private static final long MAX_RESERVE_BYTES = 1L << 30;
  private static final int RESERVE_DIVISOR = 20;

  private final AtomicLong usedBytes = new AtomicLong();

  /// Returns the instance that all gateways of the node share.
  static SpoolSpace of(Vertx vertx) {
    return vertx
        .sharedData()
        .<String, SpoolSpace>getLocalMap(SpoolSpace.class.getName())
        .computeIfAbsent("space", _ -> new SpoolSpace());
  }

  /// Throws STORAGE_ERROR if the bytes do not fit.
  ///
  /// @param freeBytes the current free space of the file system
  void reserve(long bytes, long freeBytes, long totalBytes) {
    long keptBytes =
        Math.max(
            usedBytes.addAndGet(bytes), Math.min(MAX_RESERVE_BYTES, totalBytes / RESERVE_DIVISOR));
    if (freeBytes - bytes < keptBytes) {
      release(bytes);
      throw KintsugiException.of(
          FailureCode.STORAGE_ERROR,
          "Cannot buffer the upload: the data directory of the node has too little free space."
              + " Retry later, or use PutObject instead of a form.");
    }
  }

  void release(long bytes) {
    usedBytes.addAndGet(-bytes);
  }
}
