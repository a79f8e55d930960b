package io.kintsugi.maintenance.heal.backfill;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract.EnqueueTransitions;
import io.kintsugi.contract.catalog.CatalogRestripeContract.TransitionsEnqueued;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import java.util.List;
import java.util.TreeMap;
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

  /// Returns a task for each class that cannot take its data, or into which a move keeps failing.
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
          recordWaiting(describe(response, origins, stable));
          if (response.enqueued() + response.obsolete() > 0) {
            IdlePacer.reportActivity(env);
            onTasksQueued.run();
          }
        })
        .onFailure(cause ->
            LOG.debug(
                "Failed to queue transitions error={}", KintsugiException.from(cause).text()));
  }

  /// A class that is blocked explains its own failures.
  private static List<TaskSummary> describe(
      TransitionsEnqueued response, List<OriginState> origins, Predicate<OriginState> stable) {
    var tasks = new TreeMap<String, TaskSummary>();
    response.failures().forEach((name, reason) -> tasks.put(name, failing(name, reason)));
    for (var name : response.blockedClasses()) {
      var reason = TransitionTargets.explain(name, origins, stable);
      tasks.put(name, TaskSummary.of(TaskKind.RESTRIPE, name, TaskState.WAITING, reason));
    }
    return List.copyOf(tasks.values());
  }

  /// Only a task with runs raises the alert for failing jobs.
  private static TaskSummary failing(String storageClass, String reason) {
    return TaskSummary.of(TaskKind.RESTRIPE, storageClass, TaskState.FAILING, reason)
        .withRuns(
            new TaskSummary.Runs(
                null, null, reason, CatalogRestripeContract.ATTEMPTS_UNTIL_FAILING));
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
