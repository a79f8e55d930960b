package io.kintsugi.origin.file;

import io.kintsugi.contract.origin.OriginFileReadContract.FileHash;
import io.kintsugi.contract.origin.OriginFileReadContract.HashFile;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.FileOrigin;
import io.kintsugi.origin.sync.ChunkIndexLoader;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.HexFormat;

/// Computes the SHA-256 of a user file in rate-limited reads on the origin's I/O threads. Fails if
/// the file changes in the process.
public final class FileHasher {
  private static final Duration YOUNG = Duration.ofMinutes(1);
  private static final int PIECE_BYTES = 1 << 20;
  private static final long NANOS_PER_SECOND = 1_000_000_000;

  private final FileOrigin place;
  private final HashFile request;
  private final StorageDriver.Reading file;
  private final MessageDigest digest;
  private final Promise<FileHash> done = Promise.promise();
  private final long beginNanos;
  private final long limitNanos;
  private long offset;

  private FileHasher(
      FileOrigin place, HashFile request, StorageDriver.Reading file, long limitNanos) {
    this.place = place;
    this.request = request;
    this.file = file;
    this.limitNanos = limitNanos;
    beginNanos = place.env().nanos();
    try {
      digest = MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("SHA-256 is not available", e);
    }
  }

  public static Future<FileHash> start(FileOrigin place, HashFile request) {
    if (request.bytesPerSecond() < 0) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST, "Rate limit must not be negative: " + request.bytesPerSecond());
    }
    long limit = place.env().nanos() + Duration.ofMillis(request.limitMillis()).toNanos();
    return settled(place, request)
        .compose(_ -> FileRangeReader.open(place, request.path(), request.stamp()))
        .compose(opened -> {
          var file = opened.file;
          if (file == null) {
            return Future.failedFuture(FileStat.changed(place, request.path()));
          }
          var hashing = new FileHasher(place, request, file, limit);
          file.expect(0, request.stamp().sizeBytes());
          hashing.next();
          return hashing.done.future().onComplete(_ -> place.release(file));
        });
  }

  /// A file written within the backend's timestamp granularity could change again without a new
  /// fingerprint.
  private static Future<Void> settled(FileOrigin place, HashFile request) {
    var young = place.env().clock().instant().minus(YOUNG);
    return request.stamp().modified().isAfter(young)
        ? ChunkIndexLoader.settled(place, UserFilePaths.stamp(request.stamp()))
        : Future.succeededFuture();
  }

  private void next() {
    if (place.env().nanos() - limitNanos >= 0) {
      done.fail(
          KintsugiException.of(
              FailureCode.TIMEOUT, "Timed out hashing " + request.path()));
      return;
    }
    place
        .run(() -> {
          var piece = new byte[PIECE_BYTES];
          int read = file.read(ByteBuffer.wrap(piece), offset);
          digest.update(piece, 0, read);
          return read;
        })
        .onSuccess(this::took)
        .onFailure(cause -> done.fail(place.fail(IoOperationType.READ, cause)));
  }

  private void took(int read) {
    offset += read;
    if (read < PIECE_BYTES) {
      finish();
      return;
    }
    long rate = request.bytesPerSecond();
    long dueNanos = rate == 0 ? 0 : beginNanos + (long) (offset * (double) NANOS_PER_SECOND / rate);
    long waitNanos = rate == 0 ? 0 : Math.min(dueNanos, limitNanos) - place.env().nanos();
    if (waitNanos <= 0) {
      next();
    } else {
      place.env().after(Duration.ofNanos(waitNanos), this::next);
    }
  }

  private void finish() {
    place
        .run(() -> FileStat.of(place, request.path()))
        .onSuccess(now -> {
          if (now.equals(request.stamp()) && offset == now.sizeBytes()) {
            done.complete(new FileHash(HexFormat.of().formatHex(digest.digest()), offset));
          } else {
            done.fail(FileStat.changed(place, request.path()));
          }
        })
        .onFailure(cause -> done.fail(place.fail(IoOperationType.READ, cause)));
  }
}
