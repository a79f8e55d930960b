package io.kintsugi.storage.origin.sync;

import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncFile;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.delta.ChunkIndex;
import io.kintsugi.core.delta.ChunkIndexRecord;
import io.kintsugi.core.delta.ChunkSampler;
import io.kintsugi.core.delta.DeltaPlan;
import io.kintsugi.core.delta.DeltaPlan.Piece;
import io.kintsugi.core.delta.FileFingerprint;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.PathValidator;
import io.kintsugi.storage.origin.file.AttributeInheritance;
import io.kintsugi.storage.origin.file.FileQuarantine;
import io.kintsugi.storage.origin.file.FileStat;
import io.kintsugi.storage.origin.io.IoTask;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.kintsugi.storage.origin.runtime.UserFilePaths;
import io.vertx.core.Future;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One attempt to write a new version of a file: assemble, flush, read back, publish and cache its
/// chunk index. A failure before publishing leaves the old version unchanged.
///
/// Backends that cannot read unpublished data, such as S3, are read back immediately after
/// publishing.
final class FileSyncAttempt {
  private static final Logger LOG = LoggerFactory.getLogger(FileSyncAttempt.class);

  /// The version being replaced.
  ///
  /// @param fingerprint null if the file did not exist
  /// @param reused whether ranges are copied from it
  record BaseFile(@Nullable FileFingerprint fingerprint, boolean reused) {}

  private final FileOrigin origin;
  private final SyncFile request;
  private final DeltaApplier.Source source;
  private final BaseFile base;
  private final AttributeInheritance inheritance;
  private final FileSyncStats stats;
  private @Nullable DeltaApplier applier;

  FileSyncAttempt(
      FileOrigin origin,
      SyncFile request,
      DeltaApplier.Source source,
      BaseFile base,
      PathAttributes sourceAttributes,
      FileSyncStats stats) {
    this.origin = origin;
    this.request = request;
    this.source = source;
    this.base = base;
    this.stats = stats;
    var target = request.expectedTarget();
    var purpose =
        target != null && target.corrupt()
            ? AttributeInheritance.Purpose.REPAIR
            : AttributeInheritance.Purpose.COPY;
    inheritance = new AttributeInheritance(request.path(), sourceAttributes, purpose);
  }

  void cancel(KintsugiException reason) {
    if (applier != null) {
      applier.cancel(reason);
    }
  }

  private ChunkIndex chunkIndex() {
    return source.record().index();
  }

  Future<Void> run(List<Piece> pieces, SyncObserver observer) {
    var path = request.path();
    var target = request.expectedTarget();
    var boundary = target == null ? "" : target.requiredDirectory();
    return origin
        .runChecked(
            () ->
                origin.withDirectoriesPinned(() -> {
                  createDirectories();
                  var basePath =
                      base.reused() ? FileStat.contentPath(origin, path, boundary) : null;
                  var driver = origin.driver();
                  return inheritance.protect(
                      origin, driver.createAssembling(path, basePath, chunkIndex().sizeBytes()));
                }),
            origin::closeAsync)
        .compose(file ->
            applyDelta(file, pieces, observer)
                .compose(_ -> verifyAndPublish(file, pieces, observer))
                .onComplete(_ -> origin.closeAsync(file)));
  }

  private void createDirectories() throws DriverException {
    // This directory also signals to the temporary file sweeper that the origin was written to.
    ChunkIndexStore.createDirectory(origin.driver());
    var expectedTarget = request.expectedTarget();
    if (base.fingerprint() == null && expectedTarget != null) {
      FileStat.createParentDirectories(
          origin, expectedTarget.requiredDirectory(), request.path(), inheritance);
    }
  }

  private Future<Void> applyDelta(
      StorageDriver.AssembleHandle file, List<Piece> pieces, SyncObserver observer) {
    var newApplier = new DeltaApplier(origin, file, source, pieces, observer);
    applier = newApplier;
    return newApplier
        .apply()
        .onComplete(_ -> {
          stats.sentBytes += newApplier.sentBytes();
          stats.copiedBytes += newApplier.copiedBytes();
          stats.sourceReadBytes += newApplier.sentBytes();
        });
  }

  private Future<Void> verifyAndPublish(
      StorageDriver.AssembleHandle file, List<Piece> pieces, SyncObserver observer) {
    return origin
        .run(() -> {
          origin.prepareToPublish(file);
          return Optional.ofNullable(file.openStaged());
        })
        .compose(staged ->
            awaitClockTick()
                .compose(
                    _ -> staged.isEmpty() ? Future.succeededFuture() : verify(staged.get(), pieces))
                .compose(_ -> publishOrRepairInPlace(file, observer))
                .compose(
                    _ -> staged.isEmpty() ? verifyPublished(pieces) : Future.succeededFuture()))
        .compose(_ -> origin.run(() -> cacheIndex(file)))
        .onSuccess(bytes -> stats.indexBytes += bytes)
        .mapEmpty();
  }

  private boolean isSmallFile() {
    return chunkIndex().sizeBytes() < DeltaPlan.MIN_FILE_BYTES;
  }

  /// Ensures that a later external write gets a different modification time. Small files have no
  /// cached index and skip the wait.
  private Future<Void> awaitClockTick() {
    return isSmallFile() ? Future.succeededFuture() : origin.awaitClockTick();
  }

  private Future<Void> verify(StorageDriver.ReadHandle reader, List<Piece> pieces) {
    var chunks = ChunkSampler.sample(chunkIndex(), pieces, origin.env().random());
    return new FileReadBackVerifier(origin, reader, chunkIndex(), chunks)
        .verify()
        .onSuccess(bytes -> {
          stats.verifiedBytes += bytes;
          stats.fullyVerified = chunks.size() == chunkIndex().count();
        })
        .eventually(() -> origin.execute(reader::close))
        .mapEmpty();
  }

  private Future<Void> verifyPublished(List<Piece> pieces) {
    return origin
        .runChecked(() -> FileStat.openRead(origin, request.path()), origin::closeAsync)
        .compose(reader -> verify(reader, pieces));
  }

  /// A rename would separate a repaired file from its other hard links, and leave them corrupt.
  private Future<Void> publishOrRepairInPlace(
      StorageDriver.AssembleHandle file, SyncObserver observer) {
    var previous = base.fingerprint();
    if (inheritance.purpose() != AttributeInheritance.Purpose.REPAIR
        || previous == null
        || previous.sizeBytes() != chunkIndex().sizeBytes()) {
      return publish(file);
    }
    return origin
        .runCheckedWrite(this::prepareInPlace, _ -> {})
        .compose(linked ->
            linked.isEmpty() ? publish(file) : repairInPlace(file, linked.get(), observer));
  }

  /// Returns the fingerprint of a file that is to be repaired in place. Blocks.
  private Optional<FileFingerprint> prepareInPlace() throws DriverException {
    requireBaseUnchanged();
    if (!origin.driver().canOverwriteLinked(request.path())) {
      return Optional.empty();
    }
    // The index describes the corrupt content, whose size and time stay.
    ChunkIndexStore.delete(origin.driver(), request.path());
    // Testing the permissions has changed the tag.
    var current = FileStat.indexFingerprint(origin, request.path());
    var previous = Objects.requireNonNull(base.fingerprint());
    if (current.sizeBytes() != previous.sizeBytes()
        || !current.modified().equals(previous.modified())) {
      throw FileStat.fileChanged(origin, request.path());
    }
    return Optional.of(current);
  }

  private Future<Void> repairInPlace(
      StorageDriver.AssembleHandle file, FileFingerprint fingerprint, SyncObserver observer) {
    return origin
        .run(() -> Objects.requireNonNull(file.openStaged()))
        .compose(intact ->
            new InPlaceRepair(
                    origin, request.path(), request.epoch(), fingerprint, intact, observer)
                .run()
                .eventually(() -> origin.execute(intact::close)));
  }

  private Future<Void> publish(StorageDriver.AssembleHandle file) {
    origin.requireWritable();
    return origin
        .runFenced(
            request.path(),
            request.epoch(),
            () -> {
              var keptPath = file.keepReplaced();
              var checked = keptPath == null ? null : findEntry(request.path());
              requireBaseUnchanged();
              if (origin.hasDirectories()) {
                origin.directories().syncParents(request.path());
              }
              inheritance.apply(origin, file);
              setModifiedTime(file);
              FileStat.expectTarget(file, base.fingerprint());
              file.publish();
              origin.driver().flushDirectory(PathValidator.parent(request.path()));
              if (keptPath != null) {
                disposeOfReplaced(keptPath, checked);
              }
              return true;
            })
        .mapEmpty();
  }

  /// Removes the replaced file, or quarantines it if another program has touched it since the last
  /// check. The tag cannot tell, because the rename has changed it.
  private void disposeOfReplaced(String keptPath, StorageDriver.@Nullable Entry checked)
      throws DriverException {
    boolean open = origin.driver().isOpenForWriting(keptPath);
    var kept = findEntry(keptPath);
    if (kept == null) {
      return;
    }
    if (!open
        && checked != null
        && kept.sizeBytes() == checked.sizeBytes()
        && kept.modified().equals(checked.modified())) {
      origin.driver().remove(keptPath);
    } else {
      var backup = FileQuarantine.move(origin, keptPath, request.path());
      LOG.warn(
          "File was written while it was being replaced origin={} path={} backup={}",
          origin.id(),
          request.path(),
          backup);
    }
  }

  private StorageDriver.@Nullable Entry findEntry(String path) throws DriverException {
    return IoTask.nullIfMissing(() -> origin.driver().stat(path));
  }

  private void setModifiedTime(StorageDriver.AssembleHandle file) throws DriverException {
    var modified = request.modified();
    if (modified == null) {
      return;
    }
    var previous = base.fingerprint();
    if (previous != null
        && previous.modified().equals(modified)
        && previous.sizeBytes() == chunkIndex().sizeBytes()) {
      // After a crash, the old index would otherwise match the new version's fingerprint.
      ChunkIndexStore.delete(origin.driver(), request.path());
    }
    FileStat.trySetModifiedTime(origin, request.path(), file, modified);
  }

  /// Confirms that the file being replaced, and copied from, is still the version that was indexed.
  private void requireBaseUnchanged() throws DriverException {
    if (!Objects.equals(currentFingerprint(), base.fingerprint())) {
      throw origin.unavailable(
          "cannot replace " + request.path() + ": the file changed during the sync");
    }
    if (base.fingerprint() != null) {
      FileStat.requireNotOpenForWriting(origin, request.path());
    }
  }

  private @Nullable FileFingerprint currentFingerprint() throws DriverException {
    return IoTask.nullIfMissing(() -> FileStat.indexFingerprint(origin, request.path()));
  }

  /// Caches the index only if the published fingerprint is certain. Returns the bytes written.
  private long cacheIndex(StorageDriver.AssembleHandle file) throws DriverException {
    var published = isSmallFile() ? null : file.publishedEntry();
    if (published == null) {
      ChunkIndexStore.delete(origin.driver(), request.path());
      return 0;
    }
    stats.newFingerprint = UserFilePaths.toFileFingerprint(published);
    return ChunkIndexStore.save(
        origin.driver(),
        new ChunkIndexRecord(
            request.path(), UserFilePaths.toFileFingerprint(published), chunkIndex()));
  }
}
