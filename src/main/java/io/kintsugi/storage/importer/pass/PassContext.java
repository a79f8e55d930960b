package io.kintsugi.storage.importer.pass;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeleteResult;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.ImportRow;
import io.kintsugi.contract.importer.CatalogImportContract.SaveImportProgress;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.importer.ImportContract.PassReport;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.storage.importer.copy.CopyContext;
import io.kintsugi.storage.importer.source.SourceBucket;
import io.vertx.core.Future;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// The state that all parts of one attempt at a pass share.

final class PassContext extends CopyContext {
  private static final Duration CHECKPOINT_INTERVAL = Duration.ofSeconds(5);

  private final ImportRow row;
  private final ImportStep kind;
  private final PassTally tally;
  private final Runnable onProgress;
  private long savedNanos;

  /// @param saved the last report, which may be that of an earlier pass
  PassContext(LeaseTerm term, ImportRow row, @Nullable PassReport saved, Runnable onProgress) {
    super(
        term,
        Digests.sha256Hex(row.source().endpoint()).substring(0, 12),
        row.pace().bytesPerSecond());
    this.row = row;
    this.onProgress = onProgress;
    kind = row.steps().getFirst();
    tally = new PassTally(row, saved, term.clock().instant(), term.nanos());
    savedNanos = term.nanos();
  }

  ImportRow row() {
    return row;
  }

  ImportStep kind() {
    return kind;
  }

  PassTally tally() {
    return tally;
  }

  /// Returns whether `import finish` has asked for this pass.
  boolean isFinishing() {
    return row.steps().size() > 1
        && row.steps().get(writes() && row.steps().size() > 2 ? 2 : 1) == ImportStep.FINISH
        && kind != ImportStep.DRY_RUN;
  }

  /// Returns whether the pass may add and delete versions and change settings.
  @Override
  public boolean writes() {
    return kind == ImportStep.COPY;
  }

  @Override
  protected RpcMethod<DeleteObjects, DeleteResult> deleteMethod() {
    return CatalogContract.DELETE_OBJECTS;
  }

  @Override
  protected Future<?> requireWorking(SourceBucket source) {
    return source.probe();
  }

  @Override
  protected void onDownloaded(int bytes) {
    tally.countTransferred(bytes);
    recordProgress();
  }

  void recordProgress() {
    onProgress.run();
  }

  /// Records a position to resume from, and saves it unless the last one is recent.
  Future<?> advance(int bucketsDone, String bucket, @Nullable String afterKey) {
    requireActive();
    tally.advance(bucketsDone, bucket, afterKey);
    recordProgress();
    if (env().nanos() - savedNanos < CHECKPOINT_INTERVAL.toNanos()) {
      return Future.succeededFuture();
    }

    savedNanos = env().nanos();
    var progress = JsonCodec.encodeToString(tally.checkpoint());
    return request(
        CatalogImportContract.SAVE_IMPORT_PROGRESS,
        new SaveImportProgress(row.id(), progress, env().epoch()));
  }
}
