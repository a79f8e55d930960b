package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.db.CatalogRollbackDetector;
import io.kintsugi.metadata.catalog.db.CatalogRollbackDetector.CommittedVersion;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Groups concurrent object commits into one transaction (group commit). Commits that arrive while
/// a batch is running form the next batch. A rejected commit does not affect the others.
public final class CommitBatcher {
  private static final int MAX_BATCH_SIZE = 64;
  private static final Duration LINGER = Duration.ofMillis(2);
  private static final int MAX_RETRIES = 50;

  static final class PendingCommit {
    final CommitObject request;
    final Promise<CommitResult> promise = Promise.promise();
    private int retries;

    PendingCommit(CommitObject request) {
      this.request = request;
    }
  }

  /// The outcome of one commit in a batch.
  sealed interface Outcome {
    record Success(CommitResult committed) implements Outcome {}

    record Rejected(KintsugiException failure) implements Outcome {}

    /// A concurrent transaction created the key or used up the quota; the commit joins the next
    /// batch.
    record Retry() implements Outcome {}
  }

  private final Database db;
  private final RetentionCap retentionCap;
  private final KeyedSerialExecutor commitQueue;
  private final RuntimeEnvironment env;
  private final ArrayDeque<PendingCommit> pending = new ArrayDeque<>();
  private boolean scheduled;

  /// A decaying maximum of recent batch sizes.
  private int expectedBatchSize;

  private RuntimeEnvironment.@Nullable Timer lingerTimer;

  public CommitBatcher(
      Database db,
      KeyedSerialExecutor commitQueue,
      RuntimeEnvironment env,
      RetentionCap retentionCap) {
    this.retentionCap = retentionCap;
    this.db = db;
    this.commitQueue = commitQueue;
    this.env = env;
  }

  public Future<CommitResult> commit(CommitObject request) {
    CommitDecision.validate(request);
    var commit = new PendingCommit(request);
    pending.add(commit);
    schedule();
    return commit.promise.future();
  }

  /// Delays a batch only while it is smaller than expected, so a single writer never waits.
  private void schedule() {
    if (pending.size() >= expectedBatchSize) {
      if (!scheduled) {
        scheduled = true;
        submitBatch();
      } else if (lingerTimer != null && lingerTimer.cancel()) {
        lingerTimer = null;
        submitBatch();
      }
    } else if (!scheduled) {
      scheduled = true;
      lingerTimer =
          env.after(
              LINGER,
              () -> {
                lingerTimer = null;
                submitBatch();
              });
    }
  }

  private void submitBatch() {
    commitQueue
        .submit(() -> {
          scheduled = false;
          var batch = nextBatch();
          // Decay slowly, since one small batch does not mean that the load has ended.
          expectedBatchSize =
              Math.max(batch.size(), expectedBatchSize - Math.ceilDiv(expectedBatchSize, 8));
          return commitBatch(batch);
        })
        .onComplete(_ -> {
          if (!pending.isEmpty()) {
            schedule();
          }
        });
  }

  /// Takes at most one commit per key, because a later commit depends on the result of the earlier
  /// one.
  private List<PendingCommit> nextBatch() {
    var batch = new ArrayList<PendingCommit>();
    var keys = new HashSet<String>();
    var deferred = new ArrayDeque<PendingCommit>();
    while (batch.size() < MAX_BATCH_SIZE && !pending.isEmpty()) {
      var commit = pending.remove();
      var firstForKey = keys.add(commit.request.bucket() + "/" + commit.request.key());
      (firstForKey ? batch : deferred).add(commit);
    }
    deferred.addAll(pending);
    pending.clear();
    pending.addAll(deferred);
    return batch;
  }

  private Future<Void> commitBatch(List<PendingCommit> batch) {
    var watermark = db.rollbackDetector().watermark();
    return db.inTransaction(tx ->
            new CommitTransaction(batch.stream().map(m -> m.request).toList(), retentionCap)
                .run(tx)
                .onSuccess(_ -> CrashPoint.OBJECT_COMMITTING.hit()))
        .onSuccess(_ -> CrashPoint.OBJECT_COMMITTED.hit())
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.QUOTA_EXCEEDED)
                ? Future.succeededFuture(Collections.nCopies(batch.size(), new Outcome.Retry()))
                : Future.failedFuture(cause))
        .<Void>map(outcomes -> {
          for (int i = 0; i < batch.size(); i++) {
            complete(batch.get(i), outcomes.get(i), watermark);
          }
          return null;
        })
        .recover(cause -> retryIndividually(batch, KintsugiException.from(cause)));
  }

  /// If one commit may have failed the batch, retries each separately to isolate it.
  private Future<Void> retryIndividually(List<PendingCommit> batch, KintsugiException failure) {
    boolean causedByOneCommit =
        failure.is(FailureCode.INTERNAL_ERROR) || failure.is(FailureCode.CONFLICT);
    if (batch.size() == 1 || !causedByOneCommit) {
      batch.forEach(commit -> commit.promise.fail(failure));
      return Future.succeededFuture();
    }
    Future<Void> chain = Future.succeededFuture();
    for (var commit : batch) {
      chain = chain.compose(_ -> commitBatch(List.of(commit)));
    }
    return chain;
  }

  private void complete(
      PendingCommit commit, Outcome outcome, CatalogRollbackDetector.Watermark watermark) {
    switch (outcome) {
      case Outcome.Success(var committed) -> {
        // Until the commit is journaled, only this process can detect its rollback.
        db.rollbackDetector()
            .recordVersion(new CommittedVersion(committed.seq(), committed.versionId()), watermark);
        commit.promise.complete(committed);
      }
      case Outcome.Rejected(var failure) -> commit.promise.fail(failure);
      case Outcome.Retry() -> {
        if (++commit.retries > MAX_RETRIES) {
          commit.promise.fail(
              KintsugiException.unavailable(
                  "Too many concurrent writes to the same key or bucket. Try again."));
        } else {
          pending.addFirst(commit);
        }
      }
    }
  }
}
