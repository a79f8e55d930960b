package io.kintsugi.contract.model.task;

import io.kintsugi.contract.model.LabeledEnum;

/// The state of a [TaskSummary].
public enum TaskState implements LabeledEnum {
  /// A periodic job between two runs.
  IDLE,
  RUNNING,
  /// The task cannot proceed yet, and continues by itself once it can.
  WAITING,
  /// The task continues only when an operator resumes it.
  PAUSED,
  /// Several runs in a row have failed, or the only one.
  FAILING,
  /// The current run has made no progress for longer than the job allows.
  STALLED,
  /// The node or service that runs the task does not respond.
  UNKNOWN
}
