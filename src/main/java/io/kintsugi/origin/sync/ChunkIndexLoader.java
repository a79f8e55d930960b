package io.kintsugi.origin.sync;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.delta.ChunkIndexBuilder;
import io.kintsugi.delta.ChunkIndexRecord;
import io.kintsugi.delta.ChunkSizes;
import io.kintsugi.delta.DeltaPlan;
import io.kintsugi.delta.FileFingerprint;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.file.FileStat;
import io.kintsugi.origin.file.UserFilePaths;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.ByteRateLimiter;
import io.kintsugi.origin.runtime.FileOrigin;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// Returns the chunk index of a file from the origin's cache, or builds and caches it by reading
/// the file.
public final class ChunkIndexLoader {
  private static final int READ_BYTES = 1 << 20;

  /// The index to load.
  ///
  /// @param sizes the preferred chunk sizes, or null for any that suit the file
  /// @param bytesPerSecond the read rate limit, or 0 for none
  record Wish(String path, @Nullable ChunkSizes sizes, boolean reread, long bytesPerSecond) {}

  /// An index and the I/O needed to obtain it.
  ///
  /// @param readBytes file data read; 0 if the index was cached
  /// @param indexBytes index data read and written
  record Cut(ChunkIndexRecord record, long readBytes, long recipeBytes) {}

  /// Receives the number of processed bytes and signals cancellation.
  record Ear(LongConsumer progress, BooleanSupplier gone) {}

  private final FileOrigin place;
  private final Wish request;
  private final Ear ear;
  private final ByteRateLimiter pace;

  private ChunkIndexLoader(FileOrigin place, Wish request, Ear ear) {
    this.place = place;
    this.request = request;
    this.ear = ear;
    pace = new ByteRateLimiter(request.bytesPerSecond(), place.env().nanos());
  }

  /// Fails with NOT_FOUND only if the file is missing from the registered root.
  static Future<Cut> of(FileOrigin place, Wish request, Ear ear) {
    return new ChunkIndexLoader(place, request, ear).cut();
  }

  private Future<Cut> cut() {
    return place
        .open(this::look, _ -> {})
        .recover(cause -> place.failed(IoOperationType.READ, cause))
        .compose(seen -> {
          var kept = seen.found().recipe();
          return kept != null && fits(kept)
              ? Future.succeededFuture(new Cut(kept, 0, seen.found().readBytes()))
              : read(seen.stamp(), seen.found().readBytes());
        });
  }

  private boolean fits(ChunkIndexRecord kept) {
    var sizes = request.sizes();
    return sizes == null
        ? kept.recipe().sizes().suit(kept.recipe().sizeBytes())
        : sizes.equals(kept.recipe().sizes());
  }

  private record Seen(FileFingerprint stamp, ChunkIndexStore.Found found) {}

  private Seen look() throws DriverException {
    var stamp = stampOf(place, request.path());
    return new Seen(
        stamp,
        request.reread()
            ? ChunkIndexStore.Found.NOTHING
            : ChunkIndexStore.find(place.driver(), request.path(), stamp));
  }

  /// Fails with [io.kintsugi.driver.DriverError.NotFound] unless the path is a user file.
  public static FileFingerprint stampOf(FileOrigin place, String path) throws DriverException {
    return UserFilePaths.stamp(FileStat.of(place, path));
  }

  private Future<Cut> read(FileFingerprint stamp, long recipeBytes) {
    var sizes = request.sizes();
    var best =
        sizes == null || !sizes.suit(stamp.sizeBytes()) ? ChunkSizes.of(stamp.sizeBytes()) : sizes;
    var maker = new ChunkIndexBuilder(best);
    return settled(place, stamp)
        .compose(_ -> place.open(() -> place.driver().openRead(request.path()), place::release))
        .compose(file -> readAll(file, stamp, maker).onComplete(_ -> place.release(file)))
        .compose(_ -> place.run(() -> finish(stamp, maker, recipeBytes)))
        .recover(cause -> place.failed(IoOperationType.READ, cause));
  }

  /// If the fingerprint has no tag, waits one tick of the backend's clock, so that any later write
  /// changes the modification time.
  public static Future<Void> settled(FileOrigin place, FileFingerprint stamp) {
    var grain = stamp.tag() == null ? place.driver().timeGrain() : Duration.ZERO;
    Promise<Void> passed = Promise.promise();
    if (grain.isZero()) {
      passed.complete();
    } else {
      place.env().after(grain, passed::complete);
    }
    return passed.future();
  }

  private Future<Void> readAll(
      StorageDriver.Reading file, FileFingerprint stamp, ChunkIndexBuilder maker) {
    Promise<Void> done = Promise.promise();
    file.expect(0, stamp.sizeBytes());
    readOn(file, stamp, maker, ByteBuffer.allocate(READ_BYTES), 0, done);
    return done.future();
  }

  private void readOn(
      StorageDriver.Reading file,
      FileFingerprint stamp,
      ChunkIndexBuilder maker,
      ByteBuffer buffer,
      long at,
      Promise<Void> done) {
    if (ear.gone().getAsBoolean()) {
      done.fail(KintsugiException.of(FailureCode.CANCELLED, "Indexing of " + request.path() + " was cancelled"));
      return;
    }
    ear.progress().accept(at);
    if (at >= stamp.sizeBytes()) {
      done.complete();
      return;
    }
    place
        .run(() -> {
          int read = file.read(buffer.clear(), at);
          maker.take(buffer.flip());
          return read;
        })
        .onSuccess(read -> {
          if (read == 0) {
            done.fail(changed());
          } else {
            pace(read, () -> readOn(file, stamp, maker, buffer, at + read, done));
          }
        })
        .onFailure(done::fail);
  }

  private void pace(int readBytes, Runnable next) {
    long delayMillis = pace.delayMillis(readBytes, place.env().nanos());
    if (delayMillis <= 0) {
      next.run();
    } else {
      place.env().after(Duration.ofMillis(delayMillis), next);
    }
  }

  private Cut finish(FileFingerprint stamp, ChunkIndexBuilder maker, long recipeBytes)
      throws DriverException {
    var recipe = maker.end();
    if (!stampOf(place, request.path()).equals(stamp) || recipe.sizeBytes() != stamp.sizeBytes()) {
      throw changed();
    }
    var record = new ChunkIndexRecord(request.path(), stamp, recipe);
    long kept =
        stamp.sizeBytes() < DeltaPlan.SHORT_BYTES || !place.isWritable()
            ? 0
            : ChunkIndexStore.keep(place.driver(), record);
    return new Cut(record, stamp.sizeBytes(), recipeBytes + kept);
  }

  private KintsugiException changed() {
    return place.unavailable("cannot index " + request.path() + ": the file changed while it was read");
  }
}
