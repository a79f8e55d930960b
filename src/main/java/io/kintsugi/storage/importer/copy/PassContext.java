package io.kintsugi.storage.importer.copy;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.ImportRow;
import io.kintsugi.contract.importer.CatalogImportContract.SaveImportProgress;
import io.kintsugi.contract.importer.ImportContract.ImportPace;
import io.kintsugi.contract.importer.ImportContract.ImportSource;
import io.kintsugi.contract.importer.ImportContract.ImportState;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.importer.ImportContract.PassReport;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.core.ByteRateLimiter;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The state that all parts of one attempt at a pass share.
public final class PassContext {
  private static final Duration CHECKPOINT_INTERVAL = Duration.ofSeconds(5);

  private final LeaseTerm term;
  private final ImportRow row;
  private final ImportStep kind;
  private final String sourceId;
  private final PassTally tally;
  private final Runnable onProgress;
  private final ByteRateLimiter bandwidth;
  private final Set<Runnable> stopActions = new HashSet<>();
  private long bytesPerSecond;
  private long savedNanos;
  private boolean stopped;

  /// @param saved the last report, which may be that of an earlier pass
  public PassContext(
      LeaseTerm term, ImportRow row, @Nullable PassReport saved, Runnable onProgress) {
    this.term = term;
    this.row = row;
    this.onProgress = onProgress;
    kind = row.steps().getFirst();
    sourceId =
        row.id().equals(ImportAttributes.SITE_SOURCE)
            ? row.id()
            : Digests.sha256Hex(row.source().endpoint()).substring(0, 12);
    tally = new PassTally(row, saved, term.clock().instant(), term.nanos());
    bytesPerSecond = row.pace().bytesPerSecond();
    bandwidth = new ByteRateLimiter(term, () -> bytesPerSecond);
    savedNanos = term.nanos();
  }

  /// Returns the context of a replica's transfers: a copy pass that never ends and is not stored.
  public static PassContext ofReplica(LeaseTerm term, ImportSource source, long bytesPerSecond) {
    var row =
        new ImportRow(
            ImportAttributes.SITE_SOURCE,
            source,
            new ImportPace(bytesPerSecond, 0),
            null,
            null,
            ImportState.RUNNING,
            List.of(ImportStep.COPY),
            1,
            null,
            term.clock().instant(),
            null);
    return new PassContext(term, row, null, () -> {});
  }

  boolean isReplica() {
    return sourceId.equals(ImportAttributes.SITE_SOURCE);
  }

  public LeaseTerm env() {
    return term;
  }

  public ImportRow row() {
    return row;
  }

  public ImportStep kind() {
    return kind;
  }

  /// Returns whether `import finish` has asked for this pass.
  public boolean isFinishing() {
    return row.steps().size() > 1
        && row.steps().get(writes() && row.steps().size() > 2 ? 2 : 1) == ImportStep.FINISH
        && kind != ImportStep.DRY_RUN;
  }

  /// Returns whether the pass may add and delete versions and change settings.
  public boolean writes() {
    return kind == ImportStep.COPY;
  }

  /// Returns the value of [ImportAttributes#SOURCE], which depends only on the endpoint.
  String sourceId() {
    return sourceId;
  }

  public PassTally tally() {
    return tally;
  }

  public void setBytesPerSecond(long limit) {
    bytesPerSecond = limit;
  }

  /// Accounts for bytes that were downloaded from the source.
  public Future<Void> throttle(int bytes) {
    tally.countTransferred(bytes);
    recordProgress();
    return bandwidth.acquire(bytes, () -> stopped);
  }

  public void recordProgress() {
    onProgress.run();
  }

  /// Repeats an operation that fails transiently. Fails with CANCELLED once the pass is stopped.
  public <T> Future<T> retry(Supplier<Future<T>> operation) {
    return RetryPolicy.run(
        term,
        RetryPolicy.DELAYS,
        () -> {
          requireActive();
          return operation.get().recover(cause -> Future.failedFuture(stopped ? stop() : cause));
        });
  }

  public <Q extends Record, A extends Record> Future<A> request(RpcMethod<Q, A> method, Q request) {
    return term.bus().request(method, request);
  }

  /// Records a position to resume from, and saves it unless the last one is recent.
  public Future<?> advance(int bucketsDone, String bucket, @Nullable String afterKey) {
    requireActive();
    tally.advance(bucketsDone, bucket, afterKey);
    recordProgress();
    if (term.nanos() - savedNanos < CHECKPOINT_INTERVAL.toNanos()) {
      return Future.succeededFuture();
    }
    savedNanos = term.nanos();
    var progress = JsonCodec.encodeToString(tally.checkpoint());
    return request(
        CatalogImportContract.SAVE_IMPORT_PROGRESS,
        new SaveImportProgress(row.id(), progress, term.epoch()));
  }

  /// Runs `abort` if the pass is stopped before the work has ended.
  public <T> Future<T> stoppable(Future<T> work, Runnable abort) {
    stopActions.add(abort);
    return work.andThen(_ -> stopActions.remove(abort));
  }

  /// Ends the attempt, and returns the failure with which it ends.
  public KintsugiException stop() {
    if (!stopped) {
      stopped = true;
      List.copyOf(stopActions).forEach(Runnable::run);
    }
    return KintsugiException.cancelled("The import was stopped");
  }

  public boolean isStopped() {
    return stopped;
  }

  public void requireActive() {
    if (stopped) {
      throw stop();
    }
  }
}
