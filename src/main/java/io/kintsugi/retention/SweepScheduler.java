package io.kintsugi.retention;

import io.kintsugi.common.lease.LeaseTerm;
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
      new SweepReport(SweepState.IDLE, null, null, 0, 0, 0, List.of(), List.of(), null);

  private final LeaseTerm term;
  private @Nullable RetentionSweep latest;

  SweepScheduler(LeaseTerm term) {
    this.term = term;
  }

  void start(Duration firstDelay, Duration period) {
    var bus = term.bus();
    bus.handle(RetentionContract.GET_SWEEP, _ -> report());
    bus.handle(
        RetentionContract.START_SWEEP,
        _ -> {
          startSweep();
          return report();
        });
    bus.handle(
        RetentionContract.CANCEL_SWEEP,
        _ -> {
          cancelSweep();
          return report();
        });
    term.onEnd(this::cancelSweep);
    term.after(firstDelay, this::startSweep);
    term.every(period, this::startSweep);
  }

  private void startSweep() {
    if (latest == null || !latest.isRunning()) {
      latest = RetentionSweep.start(term);
    }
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
