package io.kintsugi.maintenance.heal.queue;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeal;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.maintenance.heal.repair.HealClaim.RepairOutcome;
import io.kintsugi.maintenance.heal.repair.SegmentRepair;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/// Stores repair outcomes in the heal queue, retrying while the catalog is unavailable.
public final class HealResultReporter {
  private static final Logger LOG = LoggerFactory.getLogger(HealResultReporter.class);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

  /// After the last attempt the lease expires and the task is claimed again.
  private static final int MAX_ATTEMPTS = 10;

  private final RuntimeEnvironment env;
  private final BooleanSupplier closed;

  /// @param closed whether the write session is closed, which releases all claims
  public HealResultReporter(RuntimeEnvironment env, BooleanSupplier closed) {
    this.env = env;
    this.closed = closed;
  }

  /// Returns whether the outcome was stored. Never fails.
  public Future<Boolean> report(SegmentRepair repair, RepairOutcome outcome) {
    var claim = repair.claim();
    if (repair.isRecorded()) {
      log(repair, outcome);
      return Future.succeededFuture(true);
    }
    if (outcome.kind() == HealOutcome.CLAIM_LOST) {
      LOG.atWarn()
          .addKeyValue("task", claim.task().taskId())
          .log("Heal claim lost attempt={} reason={}", claim.task().attempt(), outcome.reason());
      return Future.succeededFuture(false);
    }
    return report(repair, outcome, MAX_ATTEMPTS);
  }

  private Future<Boolean> report(SegmentRepair repair, RepairOutcome outcome, int attemptsLeft) {
    var claim = repair.claim();
    var task = claim.task();
    var request =
        new CompleteHeal(
            task.taskId(),
            task.attempt(),
            claim.owner(),
            outcome.kind(),
            outcome.result(),
            outcome.reason(),
            outcome.retryMillis(),
            outcome.verified());
    return env.bus()
        .request(CatalogHealContract.COMPLETE_HEAL, request)
        .map(_ -> {
          log(repair, outcome);
          return true;
        })
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          boolean retriable =
              failure.is(FailureCode.TIMEOUT) || failure.is(FailureCode.UNAVAILABLE);
          if (closed.getAsBoolean()) {
            return Future.succeededFuture(false);
          }
          if (retriable && attemptsLeft > 1) {
            return env.timer(RETRY_DELAY).compose(_ -> report(repair, outcome, attemptsLeft - 1));
          }
          LOG.atWarn()
              .addKeyValue("task", task.taskId())
              .addKeyValue("code", failure.code())
              .log("Failed to store heal outcome error={}", failure.text());
          return Future.succeededFuture(false);
        });
  }

  private static void log(SegmentRepair repair, RepairOutcome outcome) {
    var task = repair.claim().task();
    // A run logs one line for all that went well.
    LOG.atLevel(repair.isInRun() && outcome.reason() == null ? Level.DEBUG : Level.INFO)
        .addKeyValue("task", task.taskId())
        .addKeyValue("bucket", task.bucket())
        .addKeyValue("object", task.key())
        .log(
            "Heal ended writeId={} outcome={} shards={} reason={}",
            task.segment().writeId(),
            outcome.kind(),
            outcome.shardsRepaired(),
            outcome.reason());
  }
}
