package io.kintsugi.storage.importer.pass;

import io.kintsugi.contract.importer.CatalogImportContract.HiddenKeys;
import io.kintsugi.contract.importer.CatalogImportContract.ImportRow;
import io.kintsugi.contract.importer.ImportContract.ImportAction;
import io.kintsugi.contract.importer.ImportContract.ImportPace;
import io.kintsugi.contract.importer.ImportContract.ImportState;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.importer.ImportContract.PassReport;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides how the row of an import changes.
@Pure
final class ImportTransitions {
  private static final List<ImportStep> FORCED = List.of(ImportStep.COPY, ImportStep.FINISH);

  private ImportTransitions() {}

  static boolean allows(ImportRow row, ImportAction action) {
    var state = row.state();
    return switch (action) {
      case REMOVE -> state.isEnded();
      case CANCEL -> state != ImportState.FINISHED;
      case FORCE_FINISH -> state != ImportState.CANCELLED;
      case PAUSE, RESUME -> !state.isEnded();
      case SYNC, VERIFY, FINISH, QUICK_FINISH ->
          !state.isEnded()
              && state != ImportState.PAUSED
              && !row.steps().contains(ImportStep.DRY_RUN);
    };
  }

  /// Throws CONFLICT if the state does not allow the action. [ImportAction#REMOVE] changes nothing.
  static ImportRow apply(ImportRow row, ImportAction action) {
    var state = row.state();
    if (!allows(row, action)) {
      throw KintsugiException.conflict(
          "Cannot %s %s: it is %s.%s"
              .formatted(
                  action.label(),
                  row.id(),
                  row.steps().contains(ImportStep.DRY_RUN) ? "a dry run" : state.label(),
                  action == ImportAction.REMOVE ? " Finish or cancel it first." : ""));
    }
    return switch (action) {
      case REMOVE -> row;
      case CANCEL -> with(row, ImportState.CANCELLED, List.of(), row.pass(), null);
      case FORCE_FINISH ->
          state.isEnded() || row.steps().contains(ImportStep.DRY_RUN)
              ? with(row, ImportState.FINISHED, List.of(), row.pass(), null)
              : with(row, ImportState.RUNNING, FORCED, row.pass() + 1, null);
      case PAUSE -> with(row, ImportState.PAUSED, row.steps(), row.pass(), null);
      case RESUME ->
          with(
              row,
              row.steps().isEmpty() ? ImportState.IDLE : ImportState.RUNNING,
              row.steps(),
              row.pass(),
              null);
      case SYNC -> enqueue(row, List.of(ImportStep.COPY));
      case VERIFY -> enqueue(row, List.of(ImportStep.VERIFY));
      case FINISH -> enqueue(row, List.of(ImportStep.COPY, ImportStep.VERIFY, ImportStep.FINISH));
      case QUICK_FINISH ->
          enqueue(row, List.of(ImportStep.COPY, ImportStep.COMPARE, ImportStep.FINISH));
    };
  }

  /// A running pass may have missed what the caller has in mind, so the steps follow it. That of a
  /// move may be waiting for space that only the finish frees, and is replaced.
  private static ImportRow enqueue(ImportRow row, List<ImportStep> steps) {
    if (row.state() != ImportState.RUNNING || row.source().move()) {
      return with(row, ImportState.RUNNING, steps, row.pass() + 1, null);
    }
    var queued = Stream.concat(Stream.of(row.steps().getFirst()), steps.stream()).toList();
    return with(row, ImportState.RUNNING, queued, row.pass(), null);
  }

  static ImportRow finishWithoutSource(ImportRow row) {
    var reason =
        row.source().move()
            ? "The source was unreachable, so current versions may be missing, and old ones may have taken their place."
            : "The source was unreachable, so what was written after the last pass is missing.";
    return with(row, ImportState.FINISHED, List.of(), row.pass(), reason);
  }

  static boolean isForced(ImportRow row) {
    return row.steps().equals(FORCED);
  }

  /// @param obstacle keeps a forced finish from ending the import
  static ImportRow afterPass(ImportRow row, PassReport report, @Nullable String obstacle) {
    if (isForced(row) && obstacle != null) {
      return with(row, ImportState.IDLE, List.of(), row.pass(), obstacle);
    }
    var rest = row.steps().subList(1, row.steps().size());
    long errors = report.counts().errors();
    // A verification could not tell why a move has left something behind.
    boolean cutOver =
        row.source().move()
            && report.kind() == ImportStep.COPY
            && !isForced(row)
            && rest.contains(ImportStep.FINISH);
    if ((report.kind().compares() || cutOver) && errors > 0) {
      var error =
          (cutOver ? "The finish" : "The verification")
              + " failed with "
              + errors
              + (errors == 1 ? " error." : " errors.");
      if (rest.isEmpty()) {
        return with(row, ImportState.IDLE, rest, row.pass(), error);
      }
      if (cutOver || rest.getFirst() == ImportStep.FINISH) {
        // The next automatic pass would replace the report before anybody has read it.
        var manual =
            withSettings(
                row,
                new ImportPace(row.pace().bytesPerSecond(), 0),
                row.credentials(),
                row.hiddenKeys(),
                row.progress());
        var stopped =
            row.pace().intervalMillis() == 0 ? "" : " The import no longer follows the source.";
        return with(manual, ImportState.IDLE, List.of(), row.pass(), error + stopped);
      }
    }
    if (rest.isEmpty()) {
      return with(row, ImportState.IDLE, rest, row.pass(), null);
    }
    return rest.getFirst() == ImportStep.FINISH
        ? with(row, ImportState.FINISHED, List.of(), row.pass(), null)
        : with(row, ImportState.RUNNING, rest, row.pass() + 1, null);
  }

  static ImportRow fail(ImportRow row, String error) {
    return with(row, ImportState.FAILED, row.steps(), row.pass(), error);
  }

  /// An import that has ended forgets its credentials.
  private static ImportRow with(
      ImportRow row, ImportState state, List<ImportStep> steps, int pass, @Nullable String error) {
    return new ImportRow(
        row.id(),
        row.source(),
        row.pace(),
        state.isEnded() ? null : row.credentials(),
        state.isEnded() ? null : row.hiddenKeys(),
        state,
        steps,
        pass,
        error,
        row.created(),
        row.progress());
  }

  static ImportRow withSettings(
      ImportRow row,
      ImportPace pace,
      @Nullable String credentials,
      @Nullable HiddenKeys hiddenKeys,
      @Nullable String progress) {
    return new ImportRow(
        row.id(),
        row.source(),
        pace,
        credentials,
        hiddenKeys,
        row.state(),
        row.steps(),
        row.pass(),
        row.error(),
        row.created(),
        progress);
  }

  static ImportRow withProgress(ImportRow row, String progress) {
    return withSettings(row, row.pace(), row.credentials(), row.hiddenKeys(), progress);
  }
}
