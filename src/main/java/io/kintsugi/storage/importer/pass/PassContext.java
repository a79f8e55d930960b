package io.kintsugi.storage.importer.pass;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeleteResult;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.ImportRow;
import io.kintsugi.contract.importer.CatalogImportContract.SaveImportProgress;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.importer.ImportContract.PassReport;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.copy.CopyContext;
import io.kintsugi.storage.importer.source.SourceBucket;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The state that all parts of one attempt at a pass share.

final class PassContext extends CopyContext {
  private static final Duration CHECKPOINT_INTERVAL = Duration.ofSeconds(5);

  private static final Duration WAIT_STEP = Duration.ofSeconds(1);

  private final ImportRow row;
  private final ImportStep kind;
  private final PassTally tally;
  private final Runnable onProgress;

  /// Keeps an older report from replacing a newer one.
  private final TaskLimiter saves = new TaskLimiter(1);

  private final TaskLimiter largeReadBacks = new TaskLimiter(BucketContext.LARGE_TRANSFERS);

  private long savedNanos;
  private @Nullable String waitReason;

  /// @param saved the last report, which may be that of an earlier pass
  PassContext(LeaseTerm term, ImportRow row, @Nullable PassReport saved, Runnable onProgress) {
    super(
        term,
        idOf(row) + (row.source().move() ? ImportAttributes.MOVED_SUFFIX : ""),
        row.pace().bytesPerSecond());
    this.row = row;
    this.onProgress = onProgress;
    kind = row.steps().getFirst();
    tally = new PassTally(row, saved, term.clock().instant(), term.nanos());
    savedNanos = term.nanos();
  }

  /// Returns what identifies the source in the attributes of its copies.
  static String idOf(ImportRow row) {
    return Digests.sha256Hex(row.source().endpoint()).substring(0, 12);
  }

  ImportRow row() {
    return row;
  }

  ImportStep kind() {
    return kind;
  }

  /// Is apart from that of the downloads, so that a move frees space while later copies run.
  TaskLimiter largeReadBacks() {
    return largeReadBacks;
  }

  PassTally tally() {
    return tally;
  }

  /// Returns whether the consent given at the start, to users and merges, covers this pass. A sync
  /// or a finish replaces the running pass of a move, and so can take the place of the first.
  boolean isFirst() {
    return row.pass() == 1 || (row.source().move() && !tally.hasEndedCopyPass());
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

  /// Returns why the pass is waiting, or null if it is not.
  @Nullable String waitReason() {
    return waitReason;
  }

  /// Repeats a check until it returns no reason to wait, and shows the reason in the status. After
  /// `patience`, the attempt fails with that reason, so that other imports get their turn.
  Future<Void> waitWhile(Duration patience, Supplier<Future<Optional<String>>> check) {
    long startNanos = env().nanos();
    var shown = new AtomicReference<@Nullable String>();
    return SequentialFutures.repeat(
            () -> {
              requireActive();
              return check
                  .get()
                  .compose(reason -> {
                    if (reason.isEmpty()) {
                      return Future.succeededFuture(false);
                    }
                    if (env().nanos() - startNanos >= patience.toNanos()) {
                      throw KintsugiException.unavailable(reason.get());
                    }
                    waitReason = reason.get();
                    shown.set(waitReason);
                    recordProgress();
                    return pause().map(true);
                  });
            })
        .andThen(_ -> waitReason = Objects.equals(waitReason, shown.get()) ? null : waitReason);
  }

  private Future<Void> pause() {
    requireActive();
    Promise<Void> elapsed = Promise.promise();
    env().after(WAIT_STEP, elapsed::tryComplete);
    return stoppable(elapsed.future(), elapsed::tryComplete);
  }

  /// Records a position to resume from, and saves it unless the last one is recent.
  Future<?> advance(int bucketsDone, String bucket, @Nullable String afterKey) {
    requireActive();
    tally.advance(bucketsDone, bucket, afterKey);
    return saveProgress();
  }

  /// Saves the counts and the last position, unless that was done recently.
  Future<?> saveProgress() {
    requireActive();
    recordProgress();
    return env().nanos() - savedNanos < CHECKPOINT_INTERVAL.toNanos()
        ? Future.succeededFuture()
        : saveProgressNow();
  }

  Future<?> saveProgressNow() {
    savedNanos = env().nanos();
    return saves.run(() -> {
      requireActive();
      var progress = JsonCodec.encodeToString(tally.checkpoint());
      return request(
          CatalogImportContract.SAVE_IMPORT_PROGRESS,
          new SaveImportProgress(row.id(), progress, env().epoch()));
    });
  }
}
