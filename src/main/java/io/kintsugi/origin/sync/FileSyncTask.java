package io.kintsugi.origin.sync;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.origin.OriginFileSyncContract.FileRefreshed;
import io.kintsugi.contract.origin.OriginFileSyncContract.Outcome;
import io.kintsugi.contract.origin.OriginFileSyncContract.RefreshFile;
import io.kintsugi.contract.origin.OriginFileSyncContract.RefreshLine;
import io.kintsugi.contract.origin.OriginFileSyncContract.Trust;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.delta.ChunkIndex;
import io.kintsugi.delta.ChunkIndexRecord;
import io.kintsugi.delta.DeltaPlan;
import io.kintsugi.delta.DeltaPlan.Piece;
import io.kintsugi.delta.DeltaPlan.Why;
import io.kintsugi.delta.FileFingerprint;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.file.FileQuarantine;
import io.kintsugi.origin.file.FileStat;
import io.kintsugi.origin.file.UserFilePaths;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.DriverErrorMapper;
import io.kintsugi.origin.runtime.FileOrigin;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Makes a file equal to its copy on another origin. Compares their chunk indexes, transfers only
/// the missing chunks, and falls back to a full copy if a delta is not worthwhile or fails.
///
/// After a crash, either the old or the new version is complete.
final class FileSyncTask {
  private static final Logger LOG = LoggerFactory.getLogger(FileSyncTask.class);
  private static final Duration SIGN_OF_LIFE = Duration.ofSeconds(2);

  /// A target that is this many times larger than the source is not worth indexing.
  private static final int LONGER_BY = 2;

  private final FileOrigin place;
  private final RefreshFile request;
  private final ByteStreamSink sink;
  private final FileSyncStats bill = new FileSyncStats();
  private RefreshLine line = new RefreshLine("looking", 0, 0, null);
  private RuntimeEnvironment.Timer life = () -> false;
  private boolean gone;
  private @Nullable FileFingerprint old;
  private @Nullable ChunkIndexFetcher asking;
  private @Nullable FileSyncAttempt making;

  FileSyncTask(FileOrigin place, RefreshFile request, ByteStreamSink sink) {
    this.place = place;
    this.request = request;
    this.sink = sink;
  }

  /// Always succeeds when the sync ends. The outcome is reported on the stream.
  Future<Void> run() {
    sink.done()
        .onComplete(done -> stop(done.failed() ? KintsugiException.from(done.cause()) : null));
    life = place.env().every(SIGN_OF_LIFE, this::tell);
    tell();
    return work()
        .onSuccess(result -> {
          line = new RefreshLine("done", result.sizeBytes(), result.sizeBytes(), result);
          tell();
          sink.end();
          LOG.info(
              "File synced origin={} path={} source={} outcome={} reason={} sizeBytes={} transferredBytes={}",
              place.id(),
              request.path(),
              request.fromOriginId(),
              result.outcome(),
              result.reason(),
              result.sizeBytes(),
              result.movedBytes());
        })
        .onFailure(cause -> sink.abort(place.fail(IoOperationType.WRITE, cause)))
        .transform(_ -> {
          life.cancel();
          return Future.succeededFuture();
        });
  }

  private void stop(@Nullable KintsugiException reason) {
    gone = true;
    life.cancel();
    if (reason != null && asking != null) {
      asking.cancel(reason);
    }
    if (reason != null && making != null) {
      making.cancel(reason);
    }
  }

  private void tell() {
    if (!gone && !sink.writeQueueFull()) {
      sink.write(Buffer.buffer((JsonCodec.text(line) + "\n").getBytes(UTF_8)))
          .onFailure(_ -> gone = true);
    }
  }

  private void at(String phase, long doneBytes, long totalBytes) {
    boolean next = !phase.equals(line.phase());
    line = new RefreshLine(phase, doneBytes, totalBytes, null);
    if (next) {
      tell();
    }
  }

  private Future<FileRefreshed> work() {
    return place
        .open(this::look, _ -> {})
        .compose(this::askSource)
        .compose(told ->
            place
                .run(() -> place.driver().copying())
                .compose(copying -> decide(told, copying))
                .compose(plan -> make(told, plan)));
  }

  /// Checks the target's precondition and looks up its cached index. Blocks.
  private ChunkIndexStore.Found look() throws DriverException {
    try {
      var stamp = ChunkIndexLoader.stampOf(place, request.path());
      require(stamp);
      FileStat.requireIdle(place, request.path());
      return request.trust() == Trust.RECIPES
          ? ChunkIndexStore.find(place.driver(), request.path(), stamp)
          : ChunkIndexStore.Found.NOTHING;
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        require(null);
        return ChunkIndexStore.Found.NOTHING;
      }
      throw e;
    }
  }

  /// Records the target's fingerprint. Fails with CONFLICT if the request expects another.
  private void require(@Nullable FileFingerprint stamp) {
    var judged = request.replaced();
    if (judged != null) {
      var meant = judged.stamp();
      if (!Objects.equals(meant == null ? null : UserFilePaths.stamp(meant), stamp)) {
        throw FileStat.changed(place, request.path());
      }
    }
    old = stamp;
  }

  private record Told(ChunkIndexRecord wanted, @Nullable ChunkIndex kept) {}

  private Future<Told> askSource(ChunkIndexStore.Found found) {
    at("reading the source", 0, 0);
    bill.recipeBytes += found.readBytes();
    var kept = found.recipe() == null ? null : found.recipe().recipe();
    var path = request.fromPath() == null ? request.path() : request.fromPath();
    var cut =
        ChunkIndexFetcher.at(
            place.env(),
            request.fromOriginId(),
            path,
            kept == null ? null : kept.sizes().normalBytes(),
            request.trust() == Trust.NOTHING,
            request.bytesPerSecond());
    asking = cut;
    return cut.told()
        .map(told -> {
          var meant = request.fromStamp();
          if (meant != null && !UserFilePaths.stamp(meant).equals(told.record().stamp())) {
            throw KintsugiException.of(
                FailureCode.CONFLICT,
                "File " + path + " on source origin " + request.fromOriginId() + " was changed concurrently",
                "what",
                "file-changed");
          }
          bill.sourceReadBytes += told.told().readBytes();
          bill.sourceKnown = told.told().readBytes() == 0;
          bill.recipeBytes += told.told().recipeBytes();
          return new Told(told.record(), kept);
        });
  }

  private Future<DeltaPlan> decide(Told told, StorageDriver.Copying copying) {
    var limits =
        copying instanceof StorageDriver.Copying.Within(var least, var most)
            ? new DeltaPlan.Limits(least, most)
            : null;
    var wanted = told.wanted().recipe();
    var kept = told.kept();
    var there = old;
    if (there == null) {
      return Future.succeededFuture(new DeltaPlan.Whole(Why.NOTHING_THERE));
    }
    if (kept != null && kept.sizes().equals(wanted.sizes())) {
      bill.targetKnown = true;
      return place.env().compute(() -> DeltaPlan.of(wanted, kept, limits));
    }
    var pointless = pointless(there, wanted, limits);
    if (pointless != null) {
      return Future.succeededFuture(new DeltaPlan.Whole(pointless));
    }
    return cutOld(wanted)
        .compose(recipe -> place.env().compute(() -> DeltaPlan.of(wanted, recipe, limits)));
  }

  /// Returns why indexing the target is not worthwhile, or null. A target of equal size is always
  /// indexed, since it may be identical.
  private static @Nullable Why pointless(
      FileFingerprint there, ChunkIndex wanted, DeltaPlan.@Nullable Limits limits) {
    if (there.sizeBytes() == wanted.sizeBytes()) {
      return null;
    }
    if (wanted.sizeBytes() < DeltaPlan.SHORT_BYTES) {
      return Why.SHORT;
    }
    if (limits == null) {
      return Why.NO_COPYING;
    }
    return there.sizeBytes() / LONGER_BY > wanted.sizeBytes() ? Why.LITTLE_IN_COMMON : null;
  }

  private Future<ChunkIndex> cutOld(ChunkIndex wanted) {
    long size = old == null ? 0 : old.sizeBytes();
    var wish =
        new ChunkIndexLoader.Wish(request.path(), wanted.sizes(), true, request.bytesPerSecond());
    var ear = new ChunkIndexLoader.Ear(done -> at("reading the old copy", done, size), () -> gone);
    return ChunkIndexLoader.of(place, wish, ear)
        .map(cut -> {
          bill.targetReadBytes += cut.readBytes();
          bill.recipeBytes += cut.recipeBytes();
          require(cut.record().stamp());
          return cut.record().recipe();
        });
  }

  private Future<FileRefreshed> make(Told told, DeltaPlan plan) {
    return switch (plan) {
      case DeltaPlan.Same _ ->
          Future.succeededFuture(bill.result(Outcome.SAME, null, told.wanted(), 0));
      case DeltaPlan.Whole(var why) -> keepOld().compose(_ -> whole(told, why));
      case DeltaPlan.Pieced pieced ->
          keepOld()
              .compose(_ -> attempt(told, pieced.pieces(), true))
              .map(_ -> bill.result(Outcome.PIECED, null, told.wanted(), pieced.pieces().size()))
              .recover(cause -> {
                var why = another(cause);
                return why == null ? Future.failedFuture(cause) : again(told, why);
              });
    };
  }

  private Future<Void> keepOld() {
    var judged = request.replaced();
    var stamp = old;
    if (judged == null || !judged.keep() || stamp == null) {
      return Future.succeededFuture();
    }
    at("quarantining the old copy", 0, stamp.sizeBytes());
    return new FileQuarantine(place, request.path(), stamp, () -> gone)
        .keep()
        .onSuccess(name -> bill.keptAs = name)
        .mapEmpty();
  }

  /// Returns why a failed delta should be retried as a full copy, or null if that would not help.
  private static @Nullable Why another(Throwable cause) {
    if (DriverErrorMapper.fault(cause) instanceof DriverError.Io) {
      return Why.NO_COPYING;
    }
    var failure = KintsugiException.from(cause);
    boolean read = FileReadBackVerifier.WHAT.equals(failure.detail("what"));
    return read && failure.is(FailureCode.CORRUPT) ? Why.WRONG_WHEN_READ : null;
  }

  private Future<FileRefreshed> again(Told told, Why why) {
    LOG.warn("Delta sync failed, copying the full file origin={} path={} reason={}", place.id(), request.path(), why);
    return place
        .run(() -> {
          ChunkIndexStore.forget(place.driver(), request.path());
          return true;
        })
        .compose(_ -> whole(told, why));
  }

  private Future<FileRefreshed> whole(Told told, Why why) {
    long size = told.wanted().recipe().sizeBytes();
    List<Piece> pieces = size == 0 ? List.of() : List.of(new Piece.Fresh(0, 0, size));
    return attempt(told, pieces, false)
        .map(_ ->
            bill.result(
                Outcome.WHOLE,
                why.name().toLowerCase(Locale.ROOT).replace('_', '-'),
                told.wanted(),
                pieces.size()));
  }

  private Future<Void> attempt(Told told, List<Piece> pieces, boolean fromOld) {
    if (gone) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.CANCELLED, "File sync was cancelled"));
    }
    long size = told.wanted().recipe().sizeBytes();
    var ear = new DeltaApplier.Ear(done -> at("writing", done, size), () -> gone);
    var copy =
        new FileSyncAttempt(
            place,
            request,
            new DeltaApplier.Source(
                request.fromOriginId(), told.wanted(), request.bytesPerSecond()),
            new FileSyncAttempt.Base(old, fromOld),
            bill);
    making = copy;
    return copy.make(pieces, ear);
  }
}
