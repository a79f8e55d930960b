package io.kintsugi.storage.origin.file;

import io.kintsugi.common.checksum.FileContentDigest;
import io.kintsugi.contract.origin.OriginFileReadContract.FileHash;
import io.kintsugi.contract.origin.OriginFileReadContract.HashFile;
import io.kintsugi.core.ByteRateLimiter;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.kintsugi.storage.origin.runtime.FileRateSupplier;
import io.kintsugi.storage.origin.runtime.UserFilePaths;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.nio.ByteBuffer;
import java.time.Duration;

/// Computes the hashes of a user file in rate-limited reads on the origin's I/O threads. Fails if
/// the file changes in the process.
public final class FileHasher {
  private static final Duration RECENT_WRITE_WINDOW = Duration.ofMinutes(1);
  private static final int READ_BYTES = 1 << 20;

  private final FileOrigin origin;
  private final HashFile request;
  private final StorageDriver.ReadHandle file;
  private final FileContentDigest digest;
  private final Promise<FileHash> result = Promise.promise();
  private final ByteRateLimiter rateLimiter;
  private final long deadlineNanos;
  private long offset;

  private FileHasher(
      FileOrigin origin, HashFile request, StorageDriver.ReadHandle file, long deadlineNanos) {
    this.origin = origin;
    this.request = request;
    this.file = file;
    digest = new FileContentDigest(request.fingerprint().sizeBytes());
    this.deadlineNanos = deadlineNanos;
    rateLimiter =
        new ByteRateLimiter(origin.env(), new FileRateSupplier(origin.env(), request.rateLimit()));
  }

  public static Future<FileHash> start(FileOrigin origin, HashFile request) {
    UserFilePaths.requireRate(request.rateLimit().bytesPerSecond());
    long deadlineNanos =
        origin.env().nanos() + Duration.ofMillis(request.timeoutMillis()).toNanos();
    return awaitStableFingerprint(origin, request)
        .compose(_ ->
            FileRangeReader.open(origin, request.path(), request.boundary(), request.fingerprint()))
        .compose(file -> {
          var hasher = new FileHasher(origin, request, file, deadlineNanos);
          file.adviseSequentialRead(0, request.fingerprint().sizeBytes());
          hasher.begin();
          return hasher.result.future().onComplete(_ -> origin.closeAsync(file));
        });
  }

  /// A file written within the backend's timestamp granularity could change again without a new
  /// fingerprint.
  private static Future<Void> awaitStableFingerprint(FileOrigin origin, HashFile request) {
    var cutoff = origin.env().clock().instant().minus(RECENT_WRITE_WINDOW);
    return request.fingerprint().modified().isAfter(cutoff)
        ? FileStat.awaitStableFingerprint(
            origin, UserFilePaths.toFileFingerprint(request.fingerprint()))
        : Future.succeededFuture();
  }

  private void begin() {
    if (request.fingerprint().tag() == null || !origin.hasDirectories()) {
      readNext();
      return;
    }
    origin
        .run(this::writeBack)
        .onSuccess(_ -> readNext())
        .onFailure(cause -> result.fail(origin.recordFailure(IoOperationType.READ, cause)));
  }

  /// Linux updates the ctime only for the first write to a mapped page after its write-back.
  /// Further writes to a page that was hashed while it was dirty would look like corruption.
  /// Blocks.
  private boolean writeBack() throws DriverException {
    try {
      origin.driver().flushFile(FileStat.contentPath(origin, request.path(), request.boundary()));
      return true;
    } catch (DriverException e) {
      // Read-only formats such as SquashFS refuse the call.
      if (e.error() instanceof DriverError.Io || e.error() instanceof DriverError.ReadOnly) {
        return false;
      }
      throw e;
    }
  }

  private void readNext() {
    if (origin.env().nanos() - deadlineNanos >= 0) {
      result.fail(KintsugiException.of(FailureCode.TIMEOUT, "Timed out hashing " + request.path()));
      return;
    }
    origin
        .run(() -> {
          // One byte more than expected shows whether the file has grown.
          var buffer =
              new byte[Math.clamp(request.fingerprint().sizeBytes() - offset + 1, 1, READ_BYTES)];
          int bytesRead = file.read(ByteBuffer.wrap(buffer), offset);
          digest.update(ByteBuffer.wrap(buffer, 0, bytesRead));
          return bytesRead;
        })
        .onSuccess(this::onRead)
        .onFailure(cause -> result.fail(origin.recordFailure(IoOperationType.READ, cause)));
  }

  private void onRead(int bytesRead) {
    offset += bytesRead;
    if (bytesRead < READ_BYTES) {
      finish();
      return;
    }
    Promise<Void> ready = Promise.promise();
    var untilDeadline = Duration.ofNanos(deadlineNanos - origin.env().nanos()).plusMillis(1);
    var timer = origin.env().after(untilDeadline, ready::tryComplete);
    rateLimiter.acquire(bytesRead).onSuccess(ready::tryComplete);
    ready
        .future()
        .onSuccess(_ -> {
          timer.cancel();
          readNext();
        });
  }

  private void finish() {
    origin
        .run(() -> FileStat.fingerprint(origin, request.path(), request.boundary()))
        .onSuccess(current -> {
          if (current.equals(request.fingerprint()) && offset == current.sizeBytes()) {
            result.complete(digest.finish());
          } else {
            result.fail(FileStat.fileChanged(origin, request.path()));
          }
        })
        .onFailure(cause -> result.fail(origin.recordFailure(IoOperationType.READ, cause)));
  }
}
