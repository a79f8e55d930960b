package io.kintsugi.monitoring.metrics;

import io.kintsugi.contract.maintenance.JobContract.JobReport;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskKind.Scope;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.core.Pure;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// Derives the gauges of the periodic jobs from their reports.
///
/// A job's parts count towards the job, so that the number of series does not grow with that of the
/// trees. The labels of a singleton job name no node, so its alert survives a move of the lease.
@Pure
final class JobGauges {
  static final String ID_LABEL = "task_id";

  private final Duration unknownLimit;
  private List<JobReport> reports = List.of();
  private Map<String, Long> unknownSinceNanos = Map.of();
  private long updatedNanos;

  /// @param unknownLimit how long a job may go without responding, as during a restart or takeover
  JobGauges(Duration unknownLimit) {
    this.unknownLimit = unknownLimit;
  }

  void update(List<JobReport> latest, long nowNanos) {
    var unknown = new HashMap<String, Long>();
    latest.stream()
        .map(JobReport::job)
        .filter(JobGauges::isMissing)
        .forEach(job -> unknown.put(job.id(), unknownSinceNanos.getOrDefault(job.id(), nowNanos)));
    reports = latest;
    unknownSinceNanos = unknown;
    updatedNanos = nowNanos;
  }

  List<TaskSummary> parts() {
    return reports.stream().flatMap(report -> report.parts().stream()).toList();
  }

  /// Nodes and origins that do not respond have their own alerts.
  private static boolean isMissing(TaskSummary job) {
    var scope = job.kind().scope();
    return job.state() == TaskState.UNKNOWN && (scope == Scope.CLUSTER || scope == Scope.NODE);
  }

  void collect(ConditionCollector.GaugeSink sink) {
    for (var report : reports) {
      var job = report.job();
      var labels = Map.of(ID_LABEL, job.id(), "service", job.kind().service());
      var unknownSince = unknownSinceNanos.get(job.id());
      if (job.runs() != null) {
        collect(report, labels, sink);
      } else if (unknownSince != null && updatedNanos - unknownSince > unknownLimit.toNanos()) {
        sink.accept(ConditionGauge.JOB_FAILING, labels, 1);
      }
    }
  }

  private static void collect(
      JobReport report, Map<String, String> labels, ConditionCollector.GaugeSink sink) {
    int failures = 0;
    long lastSuccessMillis = Long.MAX_VALUE;
    boolean failing = false;
    boolean allSucceeded = true;
    boolean undecided = false;
    for (var task : Stream.concat(Stream.of(report.job()), report.parts().stream()).toList()) {
      var runs = task.runs();
      if (runs == null) {
        continue;
      }
      failures = Math.max(failures, runs.consecutiveFailures());
      failing |= task.state() == TaskState.FAILING || task.state() == TaskState.STALLED;
      var success = runs.lastSuccess();
      if (success == null) {
        allSucceeded = false;
        undecided |= task.state() != TaskState.WAITING;
      } else {
        lastSuccessMillis = Math.min(lastSuccessMillis, success.toEpochMilli());
      }
    }
    sink.accept(ConditionGauge.JOB_CONSECUTIVE_FAILURES, labels, failures);
    if (allSucceeded) {
      sink.accept(
          ConditionGauge.JOB_LAST_SUCCESS_TIMESTAMP_SECONDS, labels, lastSuccessMillis / 1e3);
    }
    // Without a value, a restart neither raises an alert nor resolves one.
    if (failing || !undecided) {
      sink.accept(ConditionGauge.JOB_FAILING, labels, failing ? 1 : 0);
      if (report.job().kind() == TaskKind.LDAP_CHECK) {
        sink.accept(ConditionGauge.LDAP_FAILING, labels, failing ? 1 : 0);
      }
    }
  }

  /// Returns the ids of all jobs that can exist with the given nodes and origins.
  static List<String> possibleIds(List<String> nodes, List<String> origins) {
    var ids = new ArrayList<String>();
    for (var kind : TaskKind.values()) {
      switch (kind.scope()) {
        case CLUSTER -> ids.add(kind.taskId(null));
        case NODE -> nodes.forEach(node -> ids.add(kind.taskId(node)));
        case ORIGIN -> origins.forEach(origin -> ids.add(kind.taskId(origin)));
        case ON_DEMAND -> {}
      }
    }
    return ids;
  }
}
