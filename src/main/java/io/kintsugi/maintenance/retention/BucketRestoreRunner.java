package io.kintsugi.maintenance.retention;

import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.retention.BucketRestoreContract;
import io.kintsugi.contract.retention.BucketRestoreContract.ListRestores;
import io.kintsugi.contract.retention.BucketRestoreContract.Restore;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VirtualThreads;
import java.time.Duration;
import java.util.List;

/// Drives the running restores on the node that holds the lease. They take turns, one page at a
/// time, so a small one does not wait for a large one, and commits wait for one page at most.
final class BucketRestoreRunner {
  private final LeaseTerm term;
  private final PeriodicJob job;
  private List<Restore> running = List.of();
  private Duration pause = Duration.ofMillis(1);

  BucketRestoreRunner(LeaseTerm term) {
    this.term = term;
    job = new PeriodicJob(term, TaskKind.RESTORE, () -> VirtualThreads.async(this::runRound));
  }

  void start() {
    var bus = term.bus();
    // A request that fails may still have committed.
    bus.handle(
        BucketRestoreContract.START_RESTORE,
        request ->
            bus.request(BucketRestoreContract.CREATE_RESTORE, request)
                .andThen(_ -> job.runAgain()));
    job.firstAfter(pause)
        .pausing(() -> pause)
        .withParts(() -> running.stream().map(BucketRestoreRunner::summarize).toList())
        .start();
  }

  private void runRound() {
    pause = Duration.ofSeconds(3);
    var bus = term.bus();
    running = bus.call(BucketRestoreContract.LIST_RESTORES, new ListRestores(null)).restores();
    KintsugiException failure = null;
    for (var restore : running) {
      try {
        bus.call(BucketRestoreContract.RESTORE_PAGE, restore.id());
        pause = Duration.ofMillis(1);
      } catch (KintsugiException e) {
        failure = e;
      }
    }
    if (failure != null) {
      throw failure;
    }
    // Only a rebuild of the catalog brings a restore that was not announced.
    pause = running.isEmpty() ? Duration.ofMinutes(1) : pause;
  }

  private static TaskSummary summarize(Restore restore) {
    long done = restore.counts().values().stream().mapToLong(Long::longValue).sum();
    var detail = restore.scope().dryRun() ? "dry run" : null;
    return TaskSummary.of(TaskKind.RESTORE, restore.id().bucket(), TaskState.RUNNING, detail)
        .withId(TaskKind.RESTORE.taskId(restore.id().id()))
        .withProgress(new TaskSummary.Progress(done, null, "objects", null));
  }
}
