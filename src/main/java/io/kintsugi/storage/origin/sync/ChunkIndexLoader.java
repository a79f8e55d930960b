package io.kintsugi.storage.origin.sync;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.core.ByteRateLimiter;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.delta.ChunkIndexBuilder;
import io.kintsugi.core.delta.ChunkIndexRecord;
import io.kintsugi.core.delta.ChunkSizes;
import io.kintsugi.core.delta.DeltaPlan;
import io.kintsugi.core.delta.FileFingerprint;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.file.FileStat;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.kintsugi.storage.origin.runtime.FileRateSupplier;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/// Returns the chunk index of a file from the origin's cache, or builds and caches it by reading
/// the file.
final class ChunkIndexLoader {
  private static final int READ_BYTES = 1 << 20;

  /// The index to load.
  ///
  /// @param sizes the preferred chunk sizes, or null for any that suit the file
  record LoadRequest(
      String path, @Nullable ChunkSizes sizes, boolean ignoreCache, FileRateLimit rateLimit) {}

  /// An index and the I/O needed to obtain it.
  ///
  /// @param readBytes file data read; 0 if the index was cached
  /// @param indexBytes index data read and written
  /// @param sha256 of the data read; null if the index was cached
  record LoadedIndex(
      ChunkIndexRecord record, long readBytes, long indexBytes, @Nullable String sha256) {}

  private final FileOrigin origin;
  private final LoadRequest request;
  private final SyncObserver observer;
  private final ByteRateLimiter rateLimiter;
  private final MessageDigest sha256 = Digests.newDigest("SHA-256");

  private ChunkIndexLoader(FileOrigin origin, LoadRequest request, SyncObserver observer) {
    this.origin = origin;
    this.request = request;
    this.observer = observer;
    rateLimiter =
        new ByteRateLimiter(origin.env(), new FileRateSupplier(origin.env(), request.rateLimit()));
  }

  /// Fails with NOT_FOUND only if the file is missing from the registered root.
  static Future<LoadedIndex> load(FileOrigin origin, LoadRequest request, SyncObserver observer) {
    return new ChunkIndexLoader(origin, request, observer).loadOrBuild();
  }

  private Future<LoadedIndex> loadOrBuild() {
    return origin
        .runChecked(this::lookUpCache)
        .recover(cause -> origin.confirmFailure(IoOperationType.READ, cause))
        .compose(state -> {
          var cached = state.lookup().record();
          return cached != null && hasUsableChunkSizes(cached)
              ? Future.succeededFuture(new LoadedIndex(cached, 0, state.lookup().readBytes(), null))
              : buildIndex(state.fingerprint(), state.lookup().readBytes());
        });
  }

  private boolean hasUsableChunkSizes(ChunkIndexRecord cached) {
    var sizes = request.sizes();
    return sizes == null
        ? cached.index().sizes().isSuitableFor(cached.index().sizeBytes())
        : sizes.equals(cached.index().sizes());
  }

  private record FileState(FileFingerprint fingerprint, ChunkIndexStore.Lookup lookup) {}

  private FileState lookUpCache() throws DriverException {
    var fingerprint = FileStat.indexFingerprint(origin, request.path());
    return new FileState(
        fingerprint,
        request.ignoreCache()
            ? ChunkIndexStore.Lookup.MISS
            : ChunkIndexStore.find(origin.driver(), request.path(), fingerprint));
  }

  private Future<LoadedIndex> buildIndex(FileFingerprint fingerprint, long indexBytes) {
    var sizes = request.sizes();
    var chunkSizes =
        sizes == null || !sizes.isSuitableFor(fingerprint.sizeBytes())
            ? ChunkSizes.forFileSize(fingerprint.sizeBytes())
            : sizes;
    var builder = new ChunkIndexBuilder(chunkSizes);
    return FileStat.awaitStableFingerprint(origin, fingerprint)
        .compose(_ ->
            origin.runChecked(() -> FileStat.openRead(origin, request.path()), origin::closeAsync))
        .compose(
            file -> readAll(file, fingerprint, builder).onComplete(_ -> origin.closeAsync(file)))
        .compose(_ -> origin.run(() -> finish(fingerprint, builder, indexBytes)))
        .recover(cause -> origin.confirmFailure(IoOperationType.READ, cause));
  }

  private Future<Void> readAll(
      StorageDriver.ReadHandle file, FileFingerprint fingerprint, ChunkIndexBuilder builder) {
    Promise<Void> done = Promise.promise();
    file.adviseSequentialRead(0, fingerprint.sizeBytes());
    readFrom(file, fingerprint, builder, ByteBuffer.allocate(READ_BYTES), 0, done);
    return done.future();
  }

  private void readFrom(
      StorageDriver.ReadHandle file,
      FileFingerprint fingerprint,
      ChunkIndexBuilder builder,
      ByteBuffer buffer,
      long offset,
      Promise<Void> done) {
    if (observer.cancelled().getAsBoolean()) {
      done.fail(KintsugiException.cancelled("Indexing of " + request.path() + " was cancelled"));
      return;
    }
    observer.progress().accept(offset);
    if (offset >= fingerprint.sizeBytes()) {
      done.complete();
      return;
    }
    origin
        .run(() -> {
          int read = file.read(buffer.clear(), offset);
          sha256.update(buffer.flip().duplicate());
          builder.update(buffer);
          return read;
        })
        .onSuccess(read -> {
          if (read == 0) {
            done.fail(fileChanged());
          } else {
            rateLimiter
                .acquire(read)
                .onSuccess(_ -> readFrom(file, fingerprint, builder, buffer, offset + read, done));
          }
        })
        .onFailure(done::fail);
  }

  private LoadedIndex finish(
      FileFingerprint fingerprint, ChunkIndexBuilder builder, long indexBytes)
      throws DriverException {
    var chunkIndex = builder.build();
    if (!FileStat.indexFingerprint(origin, request.path()).equals(fingerprint)
        || chunkIndex.sizeBytes() != fingerprint.sizeBytes()) {
      throw fileChanged();
    }
    var record = new ChunkIndexRecord(request.path(), fingerprint, chunkIndex);
    long savedBytes =
        fingerprint.sizeBytes() < DeltaPlan.MIN_FILE_BYTES || !origin.isWritable()
            ? 0
            : ChunkIndexStore.save(origin.driver(), record);
    return new LoadedIndex(
        record,
        fingerprint.sizeBytes(),
        indexBytes + savedBytes,
        HexFormat.of().formatHex(sha256.digest()));
  }

  private KintsugiException fileChanged() {
    return origin.unavailable(
        "cannot index " + request.path() + ": the file changed while it was read");
  }
}
