package io.kintsugi.gateway.rest.resource.maintenance;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.core.Pure;
import java.util.List;
import java.util.stream.Stream;

/// What an administrator can do with a task.
@Pure
enum TaskAction implements LabeledEnum {
  /// Runs a periodic job ahead of its schedule.
  START,
  PAUSE,
  RESUME,
  CANCEL;

  static List<TaskAction> availableFor(TaskSummary task) {
    // Such a summary stands for a whole kind: it is a job that starts the tasks, or a placeholder
    // for tasks that could not be listed.
    boolean wholeKind = task.id().equals(task.kind().label());
    if (task.state() == TaskState.UNKNOWN) {
      return List.of();
    }
    boolean halted = task.state() == TaskState.PAUSED || task.state() == TaskState.FAILING;
    var toggle = halted ? RESUME : PAUSE;
    boolean busy = task.state() == TaskState.RUNNING || task.state() == TaskState.STALLED;
    return switch (task.kind()) {
      case SCAN, DRAIN, IMPORT -> wholeKind ? List.of() : List.of(toggle, CANCEL);
      case REBALANCE -> task.progress() == null ? List.of() : List.of(toggle, CANCEL);
      case RESTRIPE -> wholeKind ? List.of() : List.of(toggle);
      case HEAL -> wholeKind || isAutomaticHeal(task) ? List.of() : List.of(CANCEL);
      case TREE_VERIFICATION, RESTORE, OBJECT_MOVE -> wholeKind ? List.of() : List.of(CANCEL);
      case EXPIRY -> List.of(busy ? CANCEL : START);
      case GC -> busy ? List.of() : List.of(START);
      default -> List.of();
    };
  }

  private static boolean isAutomaticHeal(TaskSummary task) {
    return Stream.of(HealCause.values()).anyMatch(cause -> cause.taskId().equals(task.id()));
  }
}
