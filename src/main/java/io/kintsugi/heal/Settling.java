package io.kintsugi.heal;

import io.kintsugi.contract.CatalogHealContract;
import io.kintsugi.contract.CatalogHealContract.SettleHeal;
import io.kintsugi.heal.Claim.End;
import io.kintsugi.kernel.Failure;
import io.kintsugi.kernel.FailureCode;
import io.kintsugi.kernel.World;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Tells the queue how tasks ended, again and again where it does not answer.
final class Settling {
  private static final Logger LOG = LoggerFactory.getLogger(Settling.class);
  private static final Duration TRY_AGAIN = Duration.ofSeconds(1);

  /// After that, the lease runs out and the task is claimed anew.
  private static final int TRIES = 10;

  private final World world;
  private final BooleanSupplier closed;

  /// @param closed whether the session is, which gave all claims back
  Settling(World world, BooleanSupplier closed) {
    this.world = world;
    this.closed = closed;
  }

  /// Whether the queue knows of the end. Never fails.
  Future<Boolean> settle(Repair repair, End end) {
    var claim = repair.claim();
    if (repair.isRecorded()) {
      HealNews.log(claim.task(), end);
      return Future.succeededFuture(true);
    }
    if (end.word().equals(End.LOST)) {
      LOG.atWarn()
          .addKeyValue("task", claim.task().taskId())
          .log("claim lost attempt={}: {}", claim.task().attempt(), end.reason());
      return Future.succeededFuture(false);
    }
    return settle(claim, end, TRIES);
  }

  private Future<Boolean> settle(Claim claim, End end, int tries) {
    var task = claim.task();
    var question =
        new SettleHeal(
            task.taskId(),
            task.attempt(),
            claim.owner(),
            end.word(),
            end.result(),
            end.reason(),
            end.retryMillis(),
            end.verified());
    return world
        .bus()
        .ask(CatalogHealContract.SETTLE_HEAL, question)
        .map(_ -> {
          HealNews.log(task, end);
          return true;
        })
        .recover(cause -> {
          var failure = Failure.from(cause);
          boolean again = failure.is(FailureCode.TIMEOUT) || failure.is(FailureCode.UNAVAILABLE);
          if (closed.getAsBoolean()) {
            return Future.succeededFuture(false);
          }
          if (again && tries > 1) {
            var later = Promise.<Boolean>promise();
            world.after(TRY_AGAIN, () -> settle(claim, end, tries - 1).onComplete(later));
            return later.future();
          }
          LOG.atWarn()
              .addKeyValue("task", task.taskId())
              .addKeyValue("code", failure.code())
              .log("not settled: {}", failure.text());
          return Future.succeededFuture(false);
        });
  }
}
