package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.HealedSegment;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.LingerTimer;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntSupplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Commits the location updates and task completions of several repairs in one transaction, instead
/// of two transactions per repair.
///
/// A repair arrives with its new shard files durable and verified, and gives up its worker slot
/// while it waits. After a crash those files are orphans and the repair runs again.
public final class HealCommitBatcher {
  private static final Logger LOG = LoggerFactory.getLogger(HealCommitBatcher.class);

  private static final int MAX_PENDING = 64;

  /// Batching does not pay off with fewer repairs.
  private static final int MIN_CONCURRENT_REPAIRS = 4;

  private static final Duration MAX_LINGER = Duration.ofMillis(200);

  private record PendingCommit(String owner, HealedSegment heal, Promise<Boolean> recorded) {}

  private final RuntimeEnvironment env;
  private final IntSupplier activeRepairs;
  private final Runnable onWorkerFreed;
  private final LingerTimer linger;
  private final List<PendingCommit> waiting = new ArrayList<>();
  private int pendingCount;

  /// @param activeRepairs the number of repairs that occupy a worker slot
  public HealCommitBatcher(
      RuntimeEnvironment env, IntSupplier activeRepairs, Runnable onWorkerFreed) {
    this.env = env;
    this.activeRepairs = activeRepairs;
    this.onWorkerFreed = onWorkerFreed;
    linger = new LingerTimer(env, this::flush);
  }

  /// Returns the number of repairs waiting for or in a transaction.
  public int pendingCount() {
    return pendingCount;
  }

  /// A repair always joins an open batch, so that the last one to finish ends the batch's wait.
  public boolean shouldBatch() {
    boolean busy = pendingCount + activeRepairs.getAsInt() >= MIN_CONCURRENT_REPAIRS;
    return (busy || !waiting.isEmpty()) && pendingCount < MAX_PENDING;
  }

  /// Returns true once the locations are updated and the task is complete. On false the result may
  /// be unknown, and the caller must commit individually, which is idempotent. Never fails.
  public Future<Boolean> commit(HealClaim claim, List<ShardMove> moves, HealResult result) {
    var recorded = add(claim, moves, result);
    if (activeRepairs.getAsInt() == 0 || 2 * waiting.size() >= MAX_PENDING) {
      linger.flushNow();
    } else {
      linger.flushWithin(MAX_LINGER);
    }
    onWorkerFreed.run();
    return recorded;
  }

  /// Like [#commit], but waits for the caller to [#flush].
  Future<Boolean> add(HealClaim claim, List<ShardMove> moves, HealResult result) {
    var task = claim.task();
    var heal =
        new HealedSegment(task.taskId(), task.attempt(), task.segment().writeId(), moves, result);
    var commit = new PendingCommit(claim.owner(), heal, Promise.promise());
    waiting.add(commit);
    pendingCount++;
    return commit.recorded().future();
  }

  void flush() {
    var bySession = waiting.stream().collect(Collectors.groupingBy(PendingCommit::owner));
    waiting.clear();
    bySession.forEach(this::send);
  }

  private void send(String owner, List<PendingCommit> commits) {
    var request = new CompleteHeals(owner, commits.stream().map(PendingCommit::heal).toList());
    ShardLocationCommitter.requestWithRetry(env, CatalogHealContract.COMPLETE_HEALS, request)
        .map(response -> {
          CrashPoint.HEAL_MOVED.hit();
          return response.taskIds();
        })
        .otherwise(cause -> {
          LOG.info(
              "Batch commit failed, committing individually heals={} error={}",
              commits.size(),
              KintsugiException.from(cause).text());
          return List.of();
        })
        .onSuccess(committedTaskIds -> {
          for (var commit : commits) {
            pendingCount--;
            commit.recorded().complete(committedTaskIds.contains(commit.heal().taskId()));
          }
        });
  }
}
