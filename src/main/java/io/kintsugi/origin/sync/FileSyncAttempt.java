package io.kintsugi.origin.sync;

import io.kintsugi.contract.origin.OriginFileSyncContract.RefreshFile;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.delta.ChunkIndex;
import io.kintsugi.delta.ChunkIndexRecord;
import io.kintsugi.delta.ChunkSampler;
import io.kintsugi.delta.DeltaPlan;
import io.kintsugi.delta.DeltaPlan.Piece;
import io.kintsugi.delta.FileFingerprint;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.file.FileStat;
import io.kintsugi.origin.file.UserFilePaths;
import io.kintsugi.origin.runtime.FileOrigin;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// One attempt to write a new version of a file: assemble, flush, read back, publish and cache its
/// chunk index. A failure before publishing leaves the old version unchanged.
///
/// Backends that cannot read unpublished data, such as S3, are read back immediately after
/// publishing.
final class FileSyncAttempt {
  /// The version being replaced.
  ///
  /// @param fingerprint null if the file did not exist
  /// @param reused whether ranges are copied from it
  record Base(@Nullable FileFingerprint stamp, boolean used) {}

  private final FileOrigin place;
  private final RefreshFile request;
  private final DeltaApplier.Source source;
  private final Base base;
  private final FileSyncStats bill;
  private @Nullable DeltaApplier assembly;

  FileSyncAttempt(
      FileOrigin place,
      RefreshFile request,
      DeltaApplier.Source source,
      Base base,
      FileSyncStats bill) {
    this.place = place;
    this.request = request;
    this.source = source;
    this.base = base;
    this.bill = bill;
  }

  void cancel(KintsugiException reason) {
    if (assembly != null) {
      assembly.cancel(reason);
    }
  }

  private ChunkIndex recipe() {
    return source.record().recipe();
  }

  Future<Void> make(List<Piece> pieces, DeltaApplier.Ear ear) {
    var path = request.path();
    var from = base.used() ? path : null;
    return place
        .open(
            () -> {
              makeDirectories();
              return place.driver().createAssembling(path, from, recipe().sizeBytes());
            },
            place::release)
        .compose(file ->
            fill(file, pieces, ear)
                .compose(_ -> land(file, pieces))
                .onComplete(_ -> place.release(file)));
  }

  private void makeDirectories() throws DriverException {
    // This directory also signals to the temporary file sweeper that the origin was written to.
    place.driver().createDirectory(ChunkIndexStore.DIRECTORY);
    var judged = request.replaced();
    if (base.stamp() == null && judged != null) {
      FileStat.makeDirectories(place, judged.within(), request.path());
    }
  }

  private Future<Void> fill(
      StorageDriver.Assembling file, List<Piece> pieces, DeltaApplier.Ear ear) {
    var writing = new DeltaApplier(place, file, source, pieces, ear);
    assembly = writing;
    return writing
        .write()
        .onComplete(_ -> {
          bill.sentBytes += writing.sentBytes();
          bill.copiedBytes += writing.copiedBytes();
          bill.sourceReadBytes += writing.sentBytes();
        });
  }

  private Future<Void> land(StorageDriver.Assembling file, List<Piece> pieces) {
    return place
        .run(() -> {
          file.flush();
          return Shown.of(file.written());
        })
        .compose(shown ->
            settled()
                .compose(_ -> shown.reading() == null ? done() : check(shown.reading(), pieces))
                .compose(_ -> publish(file))
                .compose(_ -> shown.reading() == null ? checkPublished(pieces) : done()))
        .compose(_ -> place.run(() -> keep(file)))
        .onSuccess(bytes -> bill.recipeBytes += bytes)
        .mapEmpty();
  }

  /// A reader for the unpublished file, or null if the backend has none.
  private record Shown(StorageDriver.@Nullable Reading reading) {
    static Shown of(StorageDriver.@Nullable Reading reading) {
      return new Shown(reading);
    }
  }

  private static Future<Void> done() {
    return Future.succeededFuture();
  }

  private boolean isShort() {
    return recipe().sizeBytes() < DeltaPlan.SHORT_BYTES;
  }

  /// Ensures that a later external write gets a different modification time. Small files have no
  /// cached index and skip the wait.
  private Future<Void> settled() {
    var grain = isShort() ? Duration.ZERO : place.driver().timeGrain();
    Promise<Void> passed = Promise.promise();
    if (grain.isZero()) {
      passed.complete();
    } else {
      place.env().after(grain, passed::complete);
    }
    return passed.future();
  }

  private Future<Void> check(StorageDriver.Reading reading, List<Piece> pieces) {
    var chunks = ChunkSampler.of(recipe(), pieces, place.env().random());
    return new FileReadBackVerifier(place, reading, recipe(), chunks)
        .check()
        .onSuccess(bytes -> {
          bill.checkedBytes += bytes;
          bill.checkedWhole = chunks.size() == recipe().count();
        })
        .eventually(() ->
            place.run(() -> {
              reading.close();
              return true;
            }))
        .mapEmpty();
  }

  private Future<Void> checkPublished(List<Piece> pieces) {
    return place
        .open(() -> place.driver().openRead(request.path()), place::release)
        .compose(reading -> check(reading, pieces));
  }

  private Future<Void> publish(StorageDriver.Assembling file) {
    place.requireWritable();
    return place
        .alone(
            request.path(),
            () ->
                place.open(
                    () -> {
                      requireBase();
                      if (place.hasDirectories()) {
                        place.directories().settle(request.path());
                      }
                      date(file);
                      file.publish();
                      place.driver().flushDirectory(UserFilePaths.directory(request.path()));
                      return true;
                    },
                    _ -> {}))
        .mapEmpty();
  }

  private void date(StorageDriver.Assembling file) throws DriverException {
    var time = request.modified();
    if (time == null) {
      return;
    }
    var old = base.stamp();
    if (old != null && old.modified().equals(time) && old.sizeBytes() == recipe().sizeBytes()) {
      // After a crash, the old index would otherwise match the new version's fingerprint.
      ChunkIndexStore.forget(place.driver(), request.path());
    }
    FileStat.date(place, request.path(), file, time);
  }

  /// Confirms that the file being replaced, and copied from, is still the version that was indexed.
  private void requireBase() throws DriverException {
    if (!Objects.equals(stampNow(), base.stamp())) {
      throw place.unavailable("cannot replace " + request.path() + ": the file changed during the sync");
    }
    if (base.stamp() != null) {
      FileStat.requireIdle(place, request.path());
    }
  }

  private @Nullable FileFingerprint stampNow() throws DriverException {
    try {
      return ChunkIndexLoader.stampOf(place, request.path());
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        return null;
      }
      throw e;
    }
  }

  /// Caches the index only if the published fingerprint is certain. Returns the bytes written.
  private long keep(StorageDriver.Assembling file) throws DriverException {
    var told = isShort() ? null : file.published();
    if (told == null) {
      ChunkIndexStore.forget(place.driver(), request.path());
      return 0;
    }
    bill.made = UserFilePaths.stamp(told);
    return ChunkIndexStore.keep(
        place.driver(), new ChunkIndexRecord(request.path(), UserFilePaths.stamp(told), recipe()));
  }
}
