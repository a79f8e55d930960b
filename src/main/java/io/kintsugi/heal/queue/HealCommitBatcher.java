package io.kintsugi.heal.queue;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.MendMany;
import io.kintsugi.contract.catalog.CatalogHealContract.Mended;
import io.kintsugi.contract.catalog.CatalogHealContract.Move;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.LingerTimer;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.heal.repair.ShardLocationCommitter;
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

  private static final int HELD_MAX = 64;

  /// Batching does not pay off with fewer repairs.
  private static final int COMPANY_MIN = 4;

  private static final Duration TIMEOUT = Duration.ofMillis(200);

  private record Ending(String owner, Mended mended, Promise<Boolean> recorded) {}

  private final RuntimeEnvironment env;
  private final IntSupplier working;
  private final Runnable freed;
  private final LingerTimer linger;
  private final List<Ending> waiting = new ArrayList<>();
  private int held;

  /// @param activeRepairs the number of repairs that occupy a worker slot
  public HealCommitBatcher(RuntimeEnvironment env, IntSupplier working, Runnable freed) {
    this.env = env;
    this.working = working;
    this.freed = freed;
    linger = new LingerTimer(env, this::send);
  }

  /// Returns the number of repairs waiting for or in a transaction.
  public int held() {
    return held;
  }

  public boolean isWorthwhile() {
    return held + working.getAsInt() >= COMPANY_MIN && held < HELD_MAX;
  }

  /// Returns true once the locations are updated and the task is complete. On false the result may
  /// be unknown, and the caller must commit individually, which is idempotent. Never fails.
  public Future<Boolean> record(HealClaim claim, List<Move> moves, HealResult result) {
    var task = claim.task();
    var mended = new Mended(task.taskId(), task.attempt(), task.segment().writeId(), moves, result);
    var ending = new Ending(claim.owner(), mended, Promise.promise());
    waiting.add(ending);
    held++;
    if (working.getAsInt() == 0 || 2 * waiting.size() >= HELD_MAX) {
      linger.end();
    } else {
      linger.atMost(TIMEOUT);
    }
    freed.run();
    return ending.recorded().future();
  }

  private void send() {
    var bySession = waiting.stream().collect(Collectors.groupingBy(Ending::owner));
    waiting.clear();
    bySession.forEach(this::send);
  }

  private void send(String owner, List<Ending> endings) {
    var request = new MendMany(owner, endings.stream().map(Ending::mended).toList());
    ShardLocationCommitter.insist(env, CatalogHealContract.MEND_MANY, request)
        .map(response -> {
          CrashPoint.HEAL_MOVED.pass();
          return response.taskIds();
        })
        .otherwise(cause -> {
          LOG.info(
              "Batch commit failed, committing individually heals={} error={}",
              endings.size(),
              KintsugiException.from(cause).text());
          return List.of();
        })
        .onSuccess(ended -> {
          for (var ending : endings) {
            held--;
            ending.recorded().complete(ended.contains(ending.mended().taskId()));
          }
        });
  }
}
