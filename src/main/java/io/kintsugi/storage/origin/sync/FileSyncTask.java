package io.kintsugi.storage.origin.sync;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.GetPathAttributes;
import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.OriginFileSyncContract.IndexTrust;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncFile;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncOutcome;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncProgress;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncResult;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.delta.ChunkIndex;
import io.kintsugi.core.delta.ChunkIndexRecord;
import io.kintsugi.core.delta.DeltaPlan;
import io.kintsugi.core.delta.DeltaPlan.FullCopyReason;
import io.kintsugi.core.delta.DeltaPlan.Piece;
import io.kintsugi.core.delta.FileFingerprint;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.file.FileQuarantine;
import io.kintsugi.storage.origin.file.FileStat;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.kintsugi.storage.origin.runtime.UserFilePaths;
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
  private static final Duration KEEPALIVE_INTERVAL = Duration.ofSeconds(2);

  /// A target that is this many times larger than the source is not worth indexing.
  private static final int MAX_TARGET_SIZE_RATIO = 2;

  private final FileOrigin origin;
  private final SyncFile request;
  private final ByteStreamSink sink;
  private final FileSyncStats stats = new FileSyncStats();
  private SyncProgress progress = new SyncProgress("inspecting", 0, 0, null);
  private RuntimeEnvironment.Timer keepaliveTimer = () -> false;
  private boolean cancelled;
  private PathAttributes sourceAttributes = PathAttributes.NONE;
  private @Nullable FileFingerprint targetFingerprint;
  private @Nullable ChunkIndexFetcher activeFetcher;
  private @Nullable FileSyncAttempt activeAttempt;

  FileSyncTask(FileOrigin origin, SyncFile request, ByteStreamSink sink) {
    this.origin = origin;
    this.request = request;
    this.sink = sink;
  }

  /// Always succeeds when the sync ends. The outcome is reported on the stream.
  Future<Void> run() {
    sink.done()
        .onComplete(done -> stop(done.failed() ? KintsugiException.from(done.cause()) : null));
    keepaliveTimer = origin.env().every(KEEPALIVE_INTERVAL, this::sendProgress);
    sendProgress();
    return sync()
        .onSuccess(result -> {
          progress = new SyncProgress("done", result.sizeBytes(), result.sizeBytes(), result);
          sendProgress();
          sink.end();
          LOG.info(
              "File synced origin={} path={} source={} outcome={} reason={} sizeBytes={}"
                  + " transferredBytes={}",
              origin.id(),
              request.path(),
              request.sourceOriginId(),
              result.outcome(),
              result.reason(),
              result.sizeBytes(),
              result.transferredBytes());
        })
        .onFailure(cause -> sink.abort(origin.recordFailure(IoOperationType.WRITE, cause)))
        .transform(_ -> {
          keepaliveTimer.cancel();
          return Future.succeededFuture();
        });
  }

  private void stop(@Nullable KintsugiException reason) {
    cancelled = true;
    keepaliveTimer.cancel();
    if (reason != null && activeFetcher != null) {
      activeFetcher.cancel(reason);
    }
    if (reason != null && activeAttempt != null) {
      activeAttempt.cancel(reason);
    }
  }

  private void sendProgress() {
    if (!cancelled && !sink.writeQueueFull()) {
      sink.write(Buffer.buffer((JsonCodec.encodeToString(progress) + "\n").getBytes(UTF_8)))
          .onFailure(_ -> cancelled = true);
    }
  }

  private void updateProgress(String phase, long doneBytes, long totalBytes) {
    boolean phaseChanged = !phase.equals(progress.phase());
    progress = new SyncProgress(phase, doneBytes, totalBytes, null);
    if (phaseChanged) {
      sendProgress();
    }
  }

  private Future<SyncResult> sync() {
    return origin
        .runChecked(this::inspectTarget)
        .compose(this::fetchSourceIndex)
        .compose(this::fetchSourceAttributes)
        .compose(indexes ->
            origin
                .run(() -> origin.driver().rangeCopySupport())
                .compose(copySupport -> plan(indexes, copySupport))
                .compose(plan -> execute(indexes, plan)));
  }

  /// Checks the target's precondition and looks up its cached index. Blocks.
  private ChunkIndexStore.Lookup inspectTarget() throws DriverException {
    try {
      var fingerprint = FileStat.indexFingerprint(origin, request.path());
      acceptTarget(fingerprint);
      FileStat.requireNotOpenForWriting(origin, request.path());
      return request.trust() == IndexTrust.BOTH
          ? ChunkIndexStore.find(origin.driver(), request.path(), fingerprint)
          : ChunkIndexStore.Lookup.MISS;
    } catch (DriverException e) {
      if (e.isNotFound()) {
        acceptTarget(null);
        return ChunkIndexStore.Lookup.MISS;
      }
      throw e;
    }
  }

  /// Records the target's fingerprint. Fails with CONFLICT if the request expects another.
  private void acceptTarget(@Nullable FileFingerprint fingerprint) {
    var expectedTarget = request.expectedTarget();
    if (expectedTarget != null) {
      var expected = expectedTarget.fingerprint();
      if (!Objects.equals(
          expected == null ? null : UserFilePaths.toFileFingerprint(expected), fingerprint)) {
        throw FileStat.fileChanged(origin, request.path());
      }
    }
    targetFingerprint = fingerprint;
  }

  private record Indexes(ChunkIndexRecord source, @Nullable ChunkIndex cachedTarget) {}

  private Future<Indexes> fetchSourceIndex(ChunkIndexStore.Lookup lookup) {
    updateProgress("reading the source", 0, 0);
    stats.indexBytes += lookup.readBytes();
    var cachedTarget = lookup.record() == null ? null : lookup.record().index();
    var path = request.sourcePath() == null ? request.path() : request.sourcePath();
    var fetcher =
        ChunkIndexFetcher.fetch(
            origin.env(),
            request.sourceOriginId(),
            path,
            cachedTarget == null ? null : cachedTarget.sizes().normalBytes(),
            // The source origin can plant any cached index.
            request.trust() == IndexTrust.NONE || request.sourceSha256() != null,
            request.rateLimit());
    activeFetcher = fetcher;
    return fetcher
        .result()
        .map(fetched -> {
          var expected = request.sourceFingerprint();
          if (expected != null
              && !UserFilePaths.toFileFingerprint(expected)
                  .equals(fetched.record().fingerprint())) {
            throw KintsugiException.conflict(
                "File %s on source origin %s was changed concurrently"
                    .formatted(path, request.sourceOriginId()),
                FailureReason.FILE_CHANGED);
          }
          requireSourceContent(path, fetched.stats().sha256());
          stats.sourceReadBytes += fetched.stats().readBytes();
          stats.sourceIndexCached = fetched.stats().readBytes() == 0;
          stats.indexBytes += fetched.stats().indexBytes();
          return new Indexes(fetched.record(), cachedTarget);
        });
  }

  /// Every transferred chunk is checked against the index, so an index of the right content also
  /// stops a source that serves other data later.
  private void requireSourceContent(String path, @Nullable String indexedSha256) {
    var required = request.sourceSha256();
    if (required != null && !required.equals(indexedSha256)) {
      throw KintsugiException.of(
          FailureCode.CORRUPT,
          "File %s on origin %s does not match its expected hash"
              .formatted(path, request.sourceOriginId()),
          FailureReason.SOURCE);
    }
  }

  private Future<Indexes> fetchSourceAttributes(Indexes indexes) {
    return origin
        .env()
        .bus()
        .request(
            OriginFileReadContract.GET_PATH_ATTRIBUTES.at(request.sourceOriginId()),
            new GetPathAttributes(indexes.source().path()))
        .map(attributes -> {
          sourceAttributes = attributes;
          return indexes;
        });
  }

  private Future<DeltaPlan> plan(Indexes indexes, StorageDriver.RangeCopySupport copySupport) {
    var limits =
        copySupport instanceof StorageDriver.RangeCopySupport.ServerSide(var min, var max)
            ? new DeltaPlan.Limits(min, max)
            : null;
    var source = indexes.source().index();
    var cachedTarget = indexes.cachedTarget();
    var target = targetFingerprint;
    if (target == null) {
      return Future.succeededFuture(new DeltaPlan.FullCopy(FullCopyReason.NOTHING_THERE));
    }
    if (cachedTarget != null && cachedTarget.sizes().equals(source.sizes())) {
      stats.targetIndexCached = true;
      return origin.env().compute(() -> DeltaPlan.compute(source, cachedTarget, limits));
    }
    var fullCopyReason = fullCopyReason(target, source, limits);
    if (fullCopyReason != null) {
      return Future.succeededFuture(new DeltaPlan.FullCopy(fullCopyReason));
    }
    return indexTarget(source)
        .compose(chunkIndex ->
            origin.env().compute(() -> DeltaPlan.compute(source, chunkIndex, limits)));
  }

  /// Returns why indexing the target is not worthwhile, or null. A target of equal size is always
  /// indexed, since it may be identical.
  private static @Nullable FullCopyReason fullCopyReason(
      FileFingerprint target, ChunkIndex source, DeltaPlan.@Nullable Limits limits) {
    if (target.sizeBytes() == source.sizeBytes()) {
      return null;
    }
    if (source.sizeBytes() < DeltaPlan.MIN_FILE_BYTES) {
      return FullCopyReason.SHORT;
    }
    if (limits == null) {
      return FullCopyReason.NO_COPYING;
    }
    return target.sizeBytes() / MAX_TARGET_SIZE_RATIO > source.sizeBytes()
        ? FullCopyReason.LITTLE_IN_COMMON
        : null;
  }

  private Future<ChunkIndex> indexTarget(ChunkIndex source) {
    long size = targetFingerprint == null ? 0 : targetFingerprint.sizeBytes();
    var loadRequest =
        new ChunkIndexLoader.LoadRequest(request.path(), source.sizes(), true, request.rateLimit());
    var observer =
        new SyncObserver(
            done -> updateProgress("reading the old copy", done, size), () -> cancelled);
    return ChunkIndexLoader.load(origin, loadRequest, observer)
        .map(loaded -> {
          stats.targetReadBytes += loaded.readBytes();
          stats.indexBytes += loaded.indexBytes();
          acceptTarget(loaded.record().fingerprint());
          return loaded.record().index();
        });
  }

  private Future<SyncResult> execute(Indexes indexes, DeltaPlan plan) {
    return switch (plan) {
      case DeltaPlan.Unchanged _ ->
          Future.succeededFuture(stats.toResult(SyncOutcome.SAME, null, indexes.source(), 0));
      case DeltaPlan.FullCopy(var reason) ->
          quarantineTarget().compose(_ -> copyFully(indexes, reason));
      case DeltaPlan.Patch delta ->
          quarantineTarget()
              .compose(_ -> runAttempt(indexes, delta.pieces(), true))
              .map(_ ->
                  stats.toResult(SyncOutcome.PIECED, null, indexes.source(), delta.pieces().size()))
              .recover(cause -> {
                var reason = fallbackReason(cause);
                return reason == null
                    ? Future.failedFuture(cause)
                    : retryAsFullCopy(indexes, reason);
              });
    };
  }

  private Future<Void> quarantineTarget() {
    var expectedTarget = request.expectedTarget();
    var fingerprint = targetFingerprint;
    if (expectedTarget == null || !expectedTarget.quarantine() || fingerprint == null) {
      return Future.succeededFuture();
    }
    updateProgress("quarantining the old copy", 0, fingerprint.sizeBytes());
    return new FileQuarantine(origin, request.path(), fingerprint, () -> cancelled)
        .save()
        .onSuccess(name -> stats.quarantinePath = name)
        .mapEmpty();
  }

  /// Returns why a failed delta should be retried as a full copy, or null if that would not help.
  private static @Nullable FullCopyReason fallbackReason(Throwable cause) {
    if (DriverErrorMapper.driverError(cause) instanceof DriverError.Io) {
      return FullCopyReason.NO_COPYING;
    }
    var failure = KintsugiException.from(cause);
    boolean readBackFailed = failure.is(FailureReason.READ_BACK_MISMATCH);
    return readBackFailed && failure.is(FailureCode.CORRUPT)
        ? FullCopyReason.WRONG_WHEN_READ
        : null;
  }

  private Future<SyncResult> retryAsFullCopy(Indexes indexes, FullCopyReason reason) {
    LOG.warn(
        "Delta sync failed, copying the full file origin={} path={} reason={}",
        origin.id(),
        request.path(),
        reason);
    return origin
        .execute(() -> ChunkIndexStore.delete(origin.driver(), request.path()))
        .compose(_ -> copyFully(indexes, reason));
  }

  private Future<SyncResult> copyFully(Indexes indexes, FullCopyReason reason) {
    long size = indexes.source().index().sizeBytes();
    List<Piece> pieces = size == 0 ? List.of() : List.of(new Piece.Literal(0, 0, size));
    return runAttempt(indexes, pieces, false)
        .map(_ ->
            stats.toResult(
                SyncOutcome.WHOLE,
                reason.name().toLowerCase(Locale.ROOT).replace('_', '-'),
                indexes.source(),
                pieces.size()));
  }

  private Future<Void> runAttempt(Indexes indexes, List<Piece> pieces, boolean reuseTarget) {
    if (cancelled) {
      return Future.failedFuture(KintsugiException.cancelled("File sync was cancelled"));
    }
    long size = indexes.source().index().sizeBytes();
    var observer = new SyncObserver(done -> updateProgress("writing", done, size), () -> cancelled);
    var attempt =
        new FileSyncAttempt(
            origin,
            request,
            new DeltaApplier.Source(
                request.sourceOriginId(), indexes.source(), request.rateLimit()),
            new FileSyncAttempt.BaseFile(targetFingerprint, reuseTarget),
            sourceAttributes,
            stats);
    activeAttempt = attempt;
    return attempt.run(pieces, observer);
  }
}
