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

/// Repairs of files whose shards are flushed and proven, gathered so that one transaction moves the
/// rows and ends the claims of all of them: alone, each takes two. They need no worker meanwhile.
/// If the process dies, their files are in no row, and the work is done again.
public final class HealCommitBatcher {
  private static final Logger LOG = LoggerFactory.getLogger(HealCommitBatcher.class);

  private static final int HELD_MAX = 64;

  /// Fewer repairs are no quicker together.
  private static final int COMPANY_MIN = 4;

  private static final Duration TIMEOUT = Duration.ofMillis(200);

  private record Ending(String owner, Mended mended, Promise<Boolean> recorded) {}

  private final RuntimeEnvironment env;
  private final IntSupplier working;
  private final Runnable freed;
  private final LingerTimer linger;
  private final List<Ending> waiting = new ArrayList<>();
  private int held;

  /// @param working how many repairs have a worker now
  /// @param freed called when one has become free
  public HealCommitBatcher(RuntimeEnvironment env, IntSupplier working, Runnable freed) {
    this.env = env;
    this.working = working;
    this.freed = freed;
    linger = new LingerTimer(env, this::send);
  }

  /// Repairs that wait for their transaction, or are in it.
  public int held() {
    return held;
  }

  /// Whether one more would have company, and room.
  public boolean isWorthwhile() {
    return held + working.getAsInt() >= COMPANY_MIN && held < HELD_MAX;
  }

  /// Whether the rows are moved and the claim has ended. If not, or if that is not known, the
  /// repair ends alone, which changes nothing twice. Never fails.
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
              "heals={} not ended together: {}",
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
