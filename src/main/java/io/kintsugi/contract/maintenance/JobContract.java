package io.kintsugi.contract.maintenance;

import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Event-bus API that every periodic job serves, whichever feature it belongs to.
public final class JobContract {
  /// Answered from memory. Addressed with [#of].
  public static final RpcMethod<GetJob, JobReport> GET_JOB =
      new RpcMethod<>("job.call.get-job.v1", GetJob.class, JobReport.class, 3_000);

  public record GetJob() {}

  /// The state of a job.
  ///
  /// @param parts the tasks that the job has started, such as one mirror pass per tree
  public record JobReport(TaskSummary job, List<TaskSummary> parts) {
    public JobReport {
      parts = List.copyOf(parts);
    }
  }

  /// Returns [#GET_JOB] addressed to one job.
  ///
  /// @param subject the node or origin that has its own job of this kind, otherwise null
  public static RpcMethod<GetJob, JobReport> of(TaskKind kind, @Nullable String subject) {
    return GET_JOB.at(kind.taskId(subject));
  }

  private JobContract() {}
}
