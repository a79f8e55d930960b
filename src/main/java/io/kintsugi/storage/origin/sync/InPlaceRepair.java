package io.kintsugi.storage.origin.sync;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.delta.FileFingerprint;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.file.FileStat;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.kintsugi.storage.origin.runtime.UserFilePaths;
import io.vertx.core.Future;
import java.nio.ByteBuffer;

/// Repairs a file that has several hard links, by copying the ranges that differ from its verified
/// replacement. All names keep sharing the file, with its attributes and modification time.
///
/// Only damaged bytes change, so an interruption leaves the file no worse than it was.
final class InPlaceRepair {
  private static final int STEP_BYTES = 1 << 20;

  private final FileOrigin origin;
  private final String path;
  private final long epoch;
  private final SyncObserver observer;
  private final StorageDriver.ReadHandle intact;
  private final long sizeBytes;
  private final ByteBuffer wanted = ByteBuffer.allocate(STEP_BYTES);
  private final ByteBuffer found = ByteBuffer.allocate(STEP_BYTES);

  /// The file as this repair has last seen or left it.
  private volatile FileFingerprint fingerprint;

  private long offset;

  InPlaceRepair(
      FileOrigin origin,
      String path,
      long epoch,
      FileFingerprint fingerprint,
      StorageDriver.ReadHandle intact,
      SyncObserver observer) {
    this.origin = origin;
    this.path = path;
    this.epoch = epoch;
    this.fingerprint = fingerprint;
    this.intact = intact;
    this.observer = observer;
    sizeBytes = fingerprint.sizeBytes();
  }

  Future<Void> run() {
    return SequentialFutures.repeat(this::repairNextRange);
  }

  /// Completes with whether more ranges remain.
  private Future<Boolean> repairNextRange() {
    if (observer.cancelled().getAsBoolean()) {
      return Future.failedFuture(KintsugiException.cancelled("File sync was cancelled"));
    }
    long position = offset;
    offset += STEP_BYTES;
    return origin
        .runChecked(() -> differsAt(position))
        .compose(differs ->
            differs
                ? origin.runFenced(path, epoch, () -> overwriteAt(position))
                : Future.succeededFuture(true))
        .map(_ -> offset < sizeBytes);
  }

  private boolean differsAt(long position) throws DriverException {
    int length = (int) Math.min(STEP_BYTES, sizeBytes - position);
    try (var file = origin.driver().openRead(path)) {
      if (intact.read(wanted.clear().limit(length), position) < length
          || file.read(found.clear().limit(length), position) < length) {
        throw FileStat.fileChanged(origin, path);
      }
    }
    return !wanted.flip().equals(found.flip());
  }

  private boolean overwriteAt(long position) throws DriverException {
    var driver = origin.driver();
    var entry = driver.stat(path);
    if (!UserFilePaths.toFileFingerprint(entry).equals(fingerprint)) {
      throw FileStat.fileChanged(origin, path);
    }
    FileStat.requireNotOpenForWriting(origin, path);
    int start = wanted.mismatch(found);
    int end = wanted.limit();
    while (wanted.get(end - 1) == found.get(end - 1)) {
      end--;
    }
    origin.overwrites().overwrite(path, entry, position + start, wanted.slice(start, end - start));
    fingerprint = UserFilePaths.toFileFingerprint(driver.stat(path));
    return true;
  }
}
