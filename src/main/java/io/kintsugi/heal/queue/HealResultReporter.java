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

/// Tells the queue how tasks ended, again and again where it does not answer.
public final class HealResultReporter {
  private static final Logger LOG = LoggerFactory.getLogger(HealResultReporter.class);
  private static final Duration TRY_AGAIN = Duration.ofSeconds(1);

  /// After that, the lease runs out and the task is claimed anew.
  private static final int TRIES = 10;

  private final RuntimeEnvironment env;
  private final BooleanSupplier closed;

  /// @param closed whether the session is, which gave all claims back
  public HealResultReporter(RuntimeEnvironment env, BooleanSupplier closed) {
    this.env = env;
    this.closed = closed;
  }

  /// Whether the queue knows of the end. Never fails.
  public Future<Boolean> settle(SegmentRepair repair, End end) {
    var claim = repair.claim();
    if (repair.isRecorded()) {
      HealEventPublisher.log(claim.task(), end);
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
              .log("not settled: {}", failure.text());
          return Future.succeededFuture(false);
        });
  }
}
