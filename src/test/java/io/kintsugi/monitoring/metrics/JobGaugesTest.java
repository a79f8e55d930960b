package io.kintsugi.monitoring.metrics;

import static io.kintsugi.monitoring.metrics.ConditionGauge.JOB_CONSECUTIVE_FAILURES;
import static io.kintsugi.monitoring.metrics.ConditionGauge.JOB_FAILING;
import static io.kintsugi.monitoring.metrics.ConditionGauge.JOB_LAST_SUCCESS_TIMESTAMP_SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.maintenance.JobContract.JobReport;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import java.time.Duration;
import java.time.Instant;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests when a job's gauges raise an alert, resolve it or leave it as it is.
class JobGaugesTest {
  private static final Instant LONG_AGO = Instant.ofEpochSecond(1_000);

  private final JobGauges gauges = new JobGauges(Duration.ofMinutes(2));
  private final Set<Map<String, String>> labelSets = new HashSet<>();

  private static TaskSummary job(TaskState state, @Nullable Instant lastSuccess, int failures) {
    return TaskSummary.of(TaskKind.TREE_MIRROR, null, state, null)
        .withRuns(new TaskSummary.Runs(null, lastSuccess, null, failures));
  }

  private Map<ConditionGauge, Double> valuesAt(int minute, TaskSummary job, TaskSummary... parts) {
    gauges.update(
        List.of(new JobReport(job, List.of(parts))), Duration.ofMinutes(minute).toNanos());
    var values = new EnumMap<ConditionGauge, Double>(ConditionGauge.class);
    gauges.collect((gauge, labels, value) -> {
      labelSets.add(labels);
      values.put(gauge, value);
    });
    return values;
  }

  @Test
  void onlyFailingAndStalledJobsAreFailing() {
    assertThat(valuesAt(0, job(TaskState.IDLE, LONG_AGO, 2))).containsEntry(JOB_FAILING, 0.0);
    assertThat(valuesAt(0, job(TaskState.WAITING, null, 5))).containsEntry(JOB_FAILING, 0.0);
    assertThat(valuesAt(0, job(TaskState.FAILING, null, 3))).containsEntry(JOB_FAILING, 1.0);
    assertThat(valuesAt(0, job(TaskState.STALLED, LONG_AGO, 0))).containsEntry(JOB_FAILING, 1.0);
  }

  @Test
  void jobThatMovedKeepsItsSeriesAndHasNoVerdictUntilItSucceeds() {
    valuesAt(0, job(TaskState.FAILING, LONG_AGO, 3).withNode("node-1"));
    assertThat(valuesAt(1, job(TaskState.IDLE, null, 1).withNode("node-2")))
        .containsOnlyKeys(JOB_CONSECUTIVE_FAILURES);
    assertThat(labelSets).containsExactly(Map.of("task_id", "tree-mirror", "service", "tree"));
  }

  @Test
  void worstPartCountsForTheJob() {
    var values =
        valuesAt(
            0,
            job(TaskState.IDLE, LONG_AGO.plusSeconds(9), 0),
            job(TaskState.FAILING, LONG_AGO, 4).withId("tree-mirror/photos"));
    assertThat(values)
        .isEqualTo(
            Map.of(
                JOB_FAILING, 1.0,
                JOB_CONSECUTIVE_FAILURES, 4.0,
                JOB_LAST_SUCCESS_TIMESTAMP_SECONDS, 1_000.0));
    assertThat(labelSets).hasSize(1);
  }

  @Test
  void unresponsiveJobIsFailingOnlyAfterATakeoverWouldHaveEnded() {
    var unknown = TaskSummary.of(TaskKind.TREE_MIRROR, null, TaskState.UNKNOWN, "no response");
    assertThat(valuesAt(0, unknown)).isEmpty();
    valuesAt(1, job(TaskState.IDLE, null, 0));
    assertThat(valuesAt(3, unknown)).isEmpty();
    assertThat(valuesAt(6, unknown)).isEqualTo(Map.of(JOB_FAILING, 1.0));
  }
}
