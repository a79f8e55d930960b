package io.kintsugi.contract.model.task;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// The state of one piece of background work, in the form that all kinds share.
///
/// @param id unique in the cluster, such as `gc`, `drain/disk-1` or `scan-17`
/// @param subject the origin, node, tree or object that the task is limited to
/// @param node the node that runs a periodic job
/// @param reason why the task is waiting, paused, failing, stalled or unknown
/// @param runs null unless the task is a periodic job that has responded
public record TaskSummary(
    String id,
    TaskKind kind,
    @Nullable String subject,
    @Nullable String node,
    TaskState state,
    @Nullable String reason,
    @Nullable Progress progress,
    @Nullable Runs runs) {

  /// The amount of work done and left. Either is null if it is not counted.
  ///
  /// @param unit a plural noun, such as `objects` or `bytes`
  public record Progress(
      @Nullable Long done, @Nullable Long remaining, String unit, @Nullable Long etaSeconds) {

    /// Estimates the remaining time from the average rate so far.
    public static Progress estimate(long done, long remaining, String unit, long elapsedSeconds) {
      boolean measurable = done > 0 && elapsedSeconds > 0;
      return new Progress(
          done,
          remaining,
          unit,
          measurable ? Long.valueOf(remaining * elapsedSeconds / done) : null);
    }
  }

  /// The runs of a periodic job since it was started on its current node.
  ///
  /// @param lastRun when the latest run began
  /// @param lastSuccess when the latest successful run ended
  /// @param lastError the error of the latest failed run, or null if a run has succeeded since
  public record Runs(
      @Nullable Instant lastRun,
      @Nullable Instant lastSuccess,
      @Nullable String lastError,
      int consecutiveFailures) {}

  /// Returns a summary whose id is the kind, followed by the subject if there is one.
  public static TaskSummary of(
      TaskKind kind, @Nullable String subject, TaskState state, @Nullable String reason) {
    return new TaskSummary(kind.taskId(subject), kind, subject, null, state, reason, null, null);
  }

  public TaskSummary withId(String newId) {
    return new TaskSummary(newId, kind, subject, node, state, reason, progress, runs);
  }

  public TaskSummary withNode(@Nullable String newNode) {
    return new TaskSummary(id, kind, subject, newNode, state, reason, progress, runs);
  }

  public TaskSummary withProgress(@Nullable Progress newProgress) {
    return new TaskSummary(id, kind, subject, node, state, reason, newProgress, runs);
  }

  public TaskSummary withRuns(Runs newRuns) {
    return new TaskSummary(id, kind, subject, node, state, reason, progress, newRuns);
  }
}
