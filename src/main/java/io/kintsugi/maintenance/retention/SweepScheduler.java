package io.kintsugi.maintenance.retention;

import static io.kintsugi.core.VirtualThreads.async;

import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.SweepReport;
import io.kintsugi.contract.retention.RetentionContract.SweepState;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Starts sweeps periodically and on request, on the node that holds the lease.
final class SweepScheduler {
  private static final SweepReport NO_SWEEP =
      new SweepReport(
          SweepState.IDLE, null, null, 0, 0, 0, List.of(), List.of(), List.of(), List.of(), null);

  private final LeaseTerm term;
  private final PeriodicJob job;
  private @Nullable RetentionSweep latest;

  SweepScheduler(LeaseTerm term) {
    this.term = term;
    job = new PeriodicJob(term, TaskKind.EXPIRY, () -> sweep(false));
  }

  void start(Duration firstDelay, Duration period) {
    var bus = term.bus();
    bus.handle(RetentionContract.GET_SWEEP, _ -> report());
    bus.handle(
        RetentionContract.START_SWEEP,
        _ -> latest != null && latest.isRunning() ? report() : startNow(false));
    bus.handle(
        RetentionContract.ABORT_UPLOADS,
        request -> {
          if (request.dryRun()) {
            return async(() -> RetentionSweep.listAbandonedUploads(term));
          }
          // A refusal must reach the operator, because no later sweep makes up for this one.
          var firstPage = new RetentionContract.AbandonedPage(null, true);
          return bus.request(RetentionContract.EXPIRE_ABANDONED_PAGE, firstPage)
              .compose(_ -> {
                cancelSweep();
                return startNow(true);
              });
        });
    bus.handle(
        RetentionContract.CANCEL_SWEEP,
        _ -> {
          cancelSweep();
          return report();
        });
    term.onEnd(this::cancelSweep);
    job.firstAfter(firstDelay)
        .every(period)
        .withBackoff()
        .withProgress(() -> latest == null ? null : latest.progress())
        .start();
  }

  private Future<SweepReport> startNow(boolean abortsUploads) {
    // A cancelled sweep may still be finishing its last page.
    return job.awaitRun()
        .compose(_ -> {
          job.runNow(() -> sweep(abortsUploads));
          return report();
        });
  }

  private Future<?> sweep(boolean abortsUploads) {
    latest = new RetentionSweep(term, job.monitor()::recordProgress);
    return latest.run(abortsUploads);
  }

  private void cancelSweep() {
    if (latest != null) {
      latest.cancel();
    }
  }

  private Future<SweepReport> report() {
    return Future.succeededFuture(latest == null ? NO_SWEEP : latest.report());
  }
}
