package io.kintsugi.maintenance.retention;

import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.retention.ObjectMoveContract;
import io.kintsugi.contract.retention.ObjectMoveContract.AuthorizedPage;
import io.kintsugi.contract.retention.ObjectMoveContract.EndMove;
import io.kintsugi.contract.retention.ObjectMoveContract.ListRunningMoves;
import io.kintsugi.contract.retention.ObjectMoveContract.MoveId;
import io.kintsugi.contract.retention.ObjectMoveContract.RunningMove;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VirtualThreads;
import java.time.Duration;
import java.util.List;

/// Drives the running moves on the node that holds the lease. They take turns, one page at a time.
final class ObjectMoveRunner {
  private static final Duration NO_PAUSE = Duration.ofMillis(1);

  private final LeaseTerm term;
  private final PeriodicJob job;
  private List<RunningMove> running = List.of();
  private Duration pause = NO_PAUSE;

  ObjectMoveRunner(LeaseTerm term) {
    this.term = term;
    job = new PeriodicJob(term, TaskKind.OBJECT_MOVE, () -> VirtualThreads.async(this::runRound));
  }

  void start() {
    var bus = term.bus();
    // A request that fails may still have committed.
    bus.handle(
        ObjectMoveContract.START_MOVE,
        request ->
            bus.request(ObjectMoveContract.CREATE_MOVE, request).andThen(_ -> job.runAgain()));
    job.firstAfter(pause)
        .pausing(() -> pause)
        .withParts(() -> running.stream().map(ObjectMoveRunner::summarize).toList())
        .start();
  }

  private void runRound() {
    pause = Duration.ofSeconds(3);
    running =
        term.bus().call(ObjectMoveContract.LIST_RUNNING_MOVES, new ListRunningMoves()).moves();
    KintsugiException failure = null;
    for (var move : running) {
      try {
        runPage(move.id());
      } catch (KintsugiException e) {
        failure = e;
      }
    }
    if (failure != null) {
      throw failure;
    }
    // Only a rebuild of the catalog brings a move that was not announced.
    pause = running.isEmpty() ? Duration.ofMinutes(1) : pause;
  }

  /// Ends the move if the page fails for a reason that does not pass by itself.
  private void runPage(MoveId id) {
    var bus = term.bus();
    try {
      var page = bus.call(ObjectMoveContract.READ_MOVE_PAGE, id);
      var refusals = bus.call(ObjectMoveContract.AUTHORIZE_MOVE_PAGE, page);
      bus.call(ObjectMoveContract.COMMIT_MOVE_PAGE, new AuthorizedPage(page, refusals));
    } catch (KintsugiException e) {
      if (e.is(FailureReason.SLOW_DOWN)) {
        return;
      }
      var error =
          switch (e.code()) {
            case AUTH_ERROR -> "The token or login that started the move is no longer valid.";
            case FORBIDDEN, INVALID_REQUEST, NOT_FOUND -> e.text();
            case QUOTA_EXCEEDED ->
                "What versioning or soft delete keeps under the old names counts too. " + e.text();
            // A client has written a target meanwhile, which the next attempt will see.
            case PRECONDITION_FAILED -> null;
            default -> throw e;
          };
      if (error != null) {
        bus.call(ObjectMoveContract.END_MOVE, new EndMove(id, error));
      }
    }
    pause = NO_PAUSE;
  }

  private static TaskSummary summarize(RunningMove move) {
    return TaskSummary.of(TaskKind.OBJECT_MOVE, move.id().bucket(), TaskState.RUNNING, null)
        .withId(TaskKind.OBJECT_MOVE.taskId(move.id().id()))
        .withProgress(new TaskSummary.Progress(move.moved(), null, "objects", null));
  }
}
