package io.kintsugi.heal.queue;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.SettleHeal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.heal.queue.HealClaim.End;
import io.kintsugi.heal.repair.SegmentRepair;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Stores repair outcomes in the heal queue, retrying while the catalog is unavailable.
public final class HealResultReporter {
  private static final Logger LOG = LoggerFactory.getLogger(HealResultReporter.class);
  private static final Duration TRY_AGAIN = Duration.ofSeconds(1);

  /// After the last attempt the lease expires and the task is claimed again.
  private static final int TRIES = 10;

  private final RuntimeEnvironment env;
  private final BooleanSupplier closed;

  /// @param closed whether the write session is closed, which releases all claims
  public HealResultReporter(RuntimeEnvironment env, BooleanSupplier closed) {
    this.env = env;
    this.closed = closed;
  }

  /// Returns whether the outcome was stored. Never fails.
  public Future<Boolean> settle(SegmentRepair repair, End end) {
    var claim = repair.claim();
    if (repair.isRecorded()) {
      HealEventPublisher.log(claim.task(), end);
      return Future.succeededFuture(true);
    }
    if (end.word().equals(End.LOST)) {
      LOG.atWarn()
          .addKeyValue("task", claim.task().taskId())
          .log("Heal claim lost attempt={} reason={}", claim.task().attempt(), end.reason());
      return Future.succeededFuture(false);
    }
    return settle(claim, end, TRIES);
  }

  private Future<Boolean> settle(HealClaim claim, End end, int tries) {
    var task = claim.task();
    var request =
        new SettleHeal(
            task.taskId(),
            task.attempt(),
            claim.owner(),
            end.word(),
            end.result(),
            end.reason(),
            end.retryMillis(),
            end.verified());
    return env.bus()
        .request(CatalogHealContract.SETTLE_HEAL, request)
        .map(_ -> {
          HealEventPublisher.log(task, end);
          return true;
        })
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          boolean again = failure.is(FailureCode.TIMEOUT) || failure.is(FailureCode.UNAVAILABLE);
          if (closed.getAsBoolean()) {
            return Future.succeededFuture(false);
          }
          if (again && tries > 1) {
            var later = Promise.<Boolean>promise();
            env.after(TRY_AGAIN, () -> settle(claim, end, tries - 1).onComplete(later));
            return later.future();
          }
          LOG.atWarn()
              .addKeyValue("task", task.taskId())
              .addKeyValue("code", failure.code())
              .log("Failed to store heal outcome error={}", failure.text());
          return Future.succeededFuture(false);
        });
  }
}
