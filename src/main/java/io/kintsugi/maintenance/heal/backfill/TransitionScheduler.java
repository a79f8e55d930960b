package io.kintsugi.maintenance.heal.backfill;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract.EnqueueTransitions;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import java.util.List;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the heal queue supplied with the restripes that move data between storage classes, and
/// knows why the others wait. Confined to the heal event loop.
final class TransitionScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(TransitionScheduler.class);

  private final RuntimeEnvironment env;
  private final Runnable onTasksQueued;
  private List<TaskSummary> waiting = List.of();
  private boolean running;

  TransitionScheduler(RuntimeEnvironment env, Runnable onTasksQueued) {
    this.env = env;
    this.onTasksQueued = onTasksQueued;
  }

  /// Returns a task for each class that cannot take the data which belongs in it.
  List<TaskSummary> waiting() {
    return waiting;
  }

  /// Does nothing while the previous call is in progress. The next one makes up for a failure.
  void queueNext(List<OriginState> origins, Predicate<OriginState> stable) {
    if (running) {
      return;
    }
    running = true;
    env.bus()
        .request(
            CatalogRestripeContract.ENQUEUE_TRANSITIONS,
            new EnqueueTransitions(TransitionTargets.toCandidates(origins, stable)))
        .onComplete(_ -> running = false)
        .onSuccess(response -> {
          recordWaiting(
              response.blockedClasses().stream()
                  .map(name ->
                      TaskSummary.of(
                          TaskKind.RESTRIPE,
                          name,
                          TaskState.WAITING,
                          TransitionTargets.explain(name, origins, stable)))
                  .toList());
          if (response.enqueued() + response.obsolete() > 0) {
            IdlePacer.reportActivity(env);
            onTasksQueued.run();
          }
        })
        .onFailure(cause ->
            LOG.debug(
                "Failed to queue transitions error={}", KintsugiException.from(cause).text()));
  }

  private void recordWaiting(List<TaskSummary> tasks) {
    tasks.stream()
        .filter(task -> !waiting.contains(task))
        .forEach(task ->
            LOG.info(
                "Transitions wait storageClass={} reason=\"{}\"", task.subject(), task.reason()));
    waiting = tasks;
  }
}
