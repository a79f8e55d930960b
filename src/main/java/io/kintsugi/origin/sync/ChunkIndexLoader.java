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

/// The recipe of one file of an origin: the one that is kept, or one made by reading the file.
public final class ChunkIndexLoader {
  private static final int READ_BYTES = 1 << 20;

  /// What is wanted.
  ///
  /// @param sizes of its chunks; null: those of the kept recipe, or what is best
  /// @param reread what is kept is not believed
  /// @param bytesPerSecond 0: no bound
  record Wish(String path, @Nullable ChunkSizes sizes, boolean reread, long bytesPerSecond) {}

  /// A recipe, and what it took.
  ///
  /// @param readBytes of the file; 0 if the recipe was kept
  /// @param recipeBytes read and written of recipes
  record Cut(ChunkIndexRecord record, long readBytes, long recipeBytes) {}

  /// Told how far the reading is, and asked whether anybody wants it still.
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

  /// Fails with NOT_FOUND only if the origin was ours when it had no such file.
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

  /// Fails with [io.kintsugi.driver.DriverError.NotFound] where no plain file is.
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

  /// Where a writing within the same moment could not be told from this stamp, that moment is let
  /// pass before a byte is read: what is written later leaves another.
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
      done.fail(KintsugiException.of(FailureCode.CANCELLED, "nobody wants it any more"));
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
    return place.unavailable("has a file that changes while it is read: " + request.path());
  }
}
