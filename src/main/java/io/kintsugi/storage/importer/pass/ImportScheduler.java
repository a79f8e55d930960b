package io.kintsugi.storage.importer.pass;

import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.ImportRow;
import io.kintsugi.contract.importer.CatalogImportContract.ImportRows;
import io.kintsugi.contract.importer.CatalogImportContract.ListImportRows;
import io.kintsugi.contract.importer.CatalogImportContract.SaveImportProgress;
import io.kintsugi.contract.importer.CatalogImportContract.SaveImportRow;
import io.kintsugi.contract.importer.ImportContract.ImportAction;
import io.kintsugi.contract.importer.ImportContract.ImportState;
import io.kintsugi.contract.importer.ImportContract.ImportStatus;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.importer.ImportContract.PassProgress;
import io.kintsugi.contract.importer.ImportContract.PassReport;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.Schedules;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.storage.importer.source.SourceConnector;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/// Runs the passes of all imports, one at a time, on the node that holds the lease.
///
/// The rows in the catalog are the only state that matters: another node, or this one after a
/// restart, continues from them. Each run of the job is one attempt at one pass.
public final class ImportScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(ImportScheduler.class);
  private static final Duration POLL = Duration.ofMinutes(1);
  private static final Duration MAX_RETRY_DELAY = Duration.ofMinutes(5);
  private static final int ATTEMPTS_UNTIL_FAILING = 3;

  /// How long the pass of another import, which may be endless, can delay a following one
  /// unnoticed.
  private static final Duration MAX_WAIT = Duration.ofHours(1);

  /// Why the last attempts at an import's pass were interrupted.
  private record Interruption(String reason, int attempts, long retryNanos) {}

  private final LeaseTerm term;
  private final SourceConnector connector;
  private final Duration retryDelay;
  private final String configuredKey;
  private final PeriodicJob job;

  /// Orders the changes to the rows.
  private final KeyedSerialExecutor changes = new KeyedSerialExecutor();

  private final Map<String, Interruption> interruptions = new HashMap<>();

  /// The rows as last read or written, without their progress, for the list of tasks.
  private final Map<String, ImportRow> known = new LinkedHashMap<>();

  /// Why the copy of an import needs an operator although its passes end.
  private final Map<String, String> problems = new HashMap<>();

  private long activeSinceNanos;
  private @Nullable PassContext active;
  private Future<?> activeEnded = Future.succeededFuture();
  private Duration nextDelay;

  public ImportScheduler(
      LeaseTerm term, SourceConnector connector, Duration retryDelay, String configuredKey) {
    this.configuredKey = configuredKey;
    this.term = term;
    this.connector = connector;
    this.retryDelay = retryDelay;
    nextDelay = retryDelay;
    job = new PeriodicJob(term, TaskKind.IMPORT, this::runNext);
  }

  public void start() {
    term.onEnd(() -> {
      if (active != null) {
        active.stop();
      }
    });
    job.firstAfter(Duration.ofMillis(1))
        .pausing(() -> nextDelay)
        .withParts(this::summarize)
        .start();
  }

  /// Runs a change while no other one runs.
  <T> Future<T> exclusively(Supplier<Future<T>> change) {
    return changes.submit(change);
  }

  Future<List<ImportRow>> load(@Nullable String id) {
    return term.bus()
        .request(CatalogImportContract.LIST_IMPORT_ROWS, new ListImportRows(id))
        .map(ImportRows::rows);
  }

  Future<ImportRow> save(ImportRow row) {
    return term.bus()
        .request(CatalogImportContract.SAVE_IMPORT_ROW, new SaveImportRow(row, term.epoch()))
        .onSuccess(_ -> remember(row))
        .map(row);
  }

  private void remember(ImportRow row) {
    known.put(row.id(), ImportTransitions.withSettings(row, row.pace(), null, null, null));
    problems.compute(row.id(), (_, _) -> problemOf(row));
  }

  private static @Nullable String problemOf(ImportRow row) {
    var report = row.state().isEnded() ? null : reportOf(row);
    if (report == null) {
      return null;
    }
    var advice = " See the status of the import (`kintsugi import status " + row.id() + "`).";
    var held = report.heldBuckets();
    if (held != null && !held.isEmpty()) {
      var others = held.size() > 1 ? " and others" : "";
      return "Deletions are held in bucket "
          + Collections.min(held.keySet())
          + others
          + "."
          + advice;
    }
    return row.pace().intervalMillis() > 0 && Boolean.TRUE.equals(report.incomplete())
        ? "The last pass has left something out." + advice
        : null;
  }

  /// Looks for work at once, and without waiting for the import's next attempt.
  void wake(String id) {
    interruptions.remove(id);
    job.runAgain();
  }

  private @Nullable PassContext activeOf(String id) {
    return active != null && active.row().id().equals(id) ? active : null;
  }

  /// Stops the import's pass if it is running, and returns the row with the position to resume
  /// from.
  ImportRow stop(ImportRow row) {
    var pass = activeOf(row.id());
    if (pass == null) {
      return row;
    }
    pass.stop();
    return ImportTransitions.withProgress(row, JsonCodec.encodeToString(pass.tally().checkpoint()));
  }

  /// Completes when a stopped pass of the import can write no more.
  Future<?> awaitStopped(String id) {
    var pass = activeOf(id);
    return pass != null && pass.isStopped() ? activeEnded : Future.succeededFuture();
  }

  void setBytesPerSecond(String id, long limit) {
    var pass = activeOf(id);
    if (pass != null) {
      pass.setBytesPerSecond(limit);
    }
  }

  private Future<?> runNext() {
    nextDelay = retryDelay;
    return exclusively(() -> load(null).compose(this::begin))
        .compose(begun -> begun.isEmpty() ? Future.succeededFuture() : run(begun.get()));
  }

  /// Begins the pass of the oldest import that is due, or sets the delay until one is.
  private Future<Optional<PassContext>> begin(List<ImportRow> rows) {
    known.clear();
    problems.clear();
    rows.forEach(this::remember);
    interruptions.keySet().retainAll(known.keySet());
    var next = rows.stream().min(Comparator.comparing(this::timeUntilDue)).orElse(null);
    var delay = next == null ? POLL : timeUntilDue(next);
    if (next == null || delay.isPositive()) {
      nextDelay = delay.plusMillis(1);
      return Future.succeededFuture(Optional.empty());
    }
    var running =
        next.state() == ImportState.RUNNING
            ? Future.succeededFuture(next)
            : save(ImportTransitions.apply(next, ImportAction.SYNC));
    return running.map(row -> {
      var pass = new PassContext(term, row, reportOf(row), job.monitor()::recordProgress);
      active = pass;
      activeSinceNanos = term.nanos();
      return Optional.of(pass);
    });
  }

  private Duration timeUntilDue(ImportRow row) {
    var delay = POLL;
    if (row.state() == ImportState.RUNNING) {
      var interruption = interruptions.get(row.id());
      delay = Duration.ofNanos(interruption == null ? 0 : interruption.retryNanos() - term.nanos());
    } else if (row.state() == ImportState.IDLE && row.pace().intervalMillis() > 0) {
      var report = reportOf(row);
      var now = term.clock().instant();
      var ended = report == null ? null : report.ended();
      delay =
          ended == null || Schedules.isInFuture(ended, now)
              ? Duration.ZERO
              : Duration.between(now, ended.plusMillis(row.pace().intervalMillis()));
    }
    return delay.isNegative() ? Duration.ZERO : Collections.min(List.of(delay, POLL));
  }

  private static @Nullable PassReport reportOf(ImportRow row) {
    var progress = row.progress();
    return progress == null ? null : JsonCodec.decode(progress, PassReport.class);
  }

  private Future<?> run(PassContext pass) {
    var start = pass.tally().checkpoint();
    var attempt = new ImportPass(pass, connector).run(configuredKey);
    activeEnded = attempt.otherwiseEmpty();
    return attempt
        .transform(_ ->
            exclusively(() ->
                pass.isStopped()
                    ? Future.<Void>succeededFuture()
                    : load(pass.row().id())
                        .compose(rows ->
                            attempt.succeeded()
                                ? complete(rows.getFirst(), pass, attempt.result())
                                : interrupt(rows.getFirst(), pass, start, attempt.cause()))))
        .andThen(outcome -> {
          active = null;
          nextDelay = outcome.succeeded() ? Duration.ofMillis(1) : retryDelay;
        });
  }

  private Future<Void> complete(ImportRow row, PassContext pass, PassReport report) {
    interruptions.remove(row.id());
    boolean routine = row.pace().intervalMillis() > 0 && report.kind() == ImportStep.COPY;
    LOG.atLevel(routine ? Level.DEBUG : Level.INFO)
        .log(
            "Import pass ended import={} kind={} counts={}",
            row.id(),
            report.kind().label(),
            report.counts());
    var next = ImportTransitions.afterPass(row, report, pass.tally().findObstacleToFinish());
    return save(ImportTransitions.withProgress(next, JsonCodec.encodeToString(report))).mapEmpty();
  }

  private Future<Void> interrupt(
      ImportRow row, PassContext pass, PassReport start, Throwable cause) {
    var failure = KintsugiException.from(cause);
    var checkpoint = pass.tally().checkpoint();
    var progress = JsonCodec.encodeToString(checkpoint);
    if (!RetryPolicy.isRetryable(failure)) {
      LOG.warn(
          "Import failed import={} error=\"{}\"", row.id(), failure.text(), failure.getCause());
      interruptions.remove(row.id());
      var failed = ImportTransitions.fail(row, UntrustedText.sanitize(failure.text()));
      return save(ImportTransitions.withProgress(failed, progress)).mapEmpty();
    }
    var previous = interruptions.get(row.id());
    int attempts =
        previous == null || !checkpoint.counts().equals(start.counts())
            ? 1
            : previous.attempts() + 1;
    var delay = RetryPolicy.exponentialDelay(retryDelay, attempts - 1, MAX_RETRY_DELAY);
    interruptions.put(
        row.id(), new Interruption(failure.text(), attempts, term.nanos() + delay.toNanos()));
    LOG.warn(
        "Import interrupted import={} attempts={} error=\"{}\"",
        row.id(),
        attempts,
        failure.text());
    return term.bus()
        .request(
            CatalogImportContract.SAVE_IMPORT_PROGRESS,
            new SaveImportProgress(row.id(), progress, term.epoch()))
        .mapEmpty();
  }

  ImportStatus statusOf(ImportRow row) {
    var pass = activeOf(row.id());
    boolean running = row.state() == ImportState.RUNNING;
    var interruption = running ? interruptions.get(row.id()) : null;
    var reason = row.error();
    if (interruption != null && pass == null) {
      reason = interruption.reason();
    } else if (running && pass == null && active != null) {
      reason = "It waits for the pass of " + active.row().id() + ".";
    } else if (running && pass != null && pass.waitReason() != null) {
      reason = pass.waitReason();
    }
    if (reason != null && ImportTransitions.isForced(row)) {
      reason +=
          " To end it without catching up, cancel it (`kintsugi tasks cancel %s`) and delete it (`kintsugi import remove %s`)."
              .formatted(row.id(), row.id());
    }
    var live = running && pass != null && pass.row().pass() == row.pass() ? pass.tally() : null;
    return new ImportStatus(
        row.id(),
        row.source(),
        row.pace(),
        row.state(),
        row.steps(),
        reason,
        interruption == null || pass != null ? 0 : interruption.attempts(),
        row.created(),
        live == null ? reportOf(row) : live.live(),
        live == null ? null : live.progress(term.nanos()),
        row.lastSearch().drives());
  }

  private List<TaskSummary> summarize() {
    return known.values().stream()
        .filter(row -> !row.state().isEnded())
        .map(row -> summarize(statusOf(row)))
        .toList();
  }

  private TaskSummary summarize(ImportStatus status) {
    var interruption = interruptions.get(status.id());
    int attempts = interruption == null ? 0 : interruption.attempts();
    var problem = findProblem(status);
    var state =
        switch (status.state()) {
          case PAUSED -> TaskState.PAUSED;
          case FAILED -> TaskState.FAILING;
          default -> {
            if (problem != null) {
              yield TaskState.FAILING;
            }
            yield activeOf(status.id()) == null ? TaskState.WAITING : TaskState.RUNNING;
          }
        };
    var reason =
        problem == null || status.state() == ImportState.FAILED ? status.reason() : problem;
    if (reason == null && status.state() == ImportState.IDLE) {
      reason = "for the next pass, or to be finished";
    }
    var pass = status.pass();
    var task =
        TaskSummary.of(TaskKind.IMPORT, status.source().endpoint(), state, reason)
            .withId(status.id())
            .withNode(term.node())
            .withProgress(pass == null ? null : toProgress(pass, status.progress()));
    // Only a task with runs raises the alert for failing jobs.
    return state == TaskState.FAILING
        ? task.withRuns(new TaskSummary.Runs(null, null, reason, Math.max(1, attempts)))
        : task;
  }

  /// A problem lasts through the next attempt or pass, or the alert's delay would start over.
  private @Nullable String findProblem(ImportStatus status) {
    var own = activeOf(status.id());
    var interruption = interruptions.get(status.id());
    if (interruption != null
        && interruption.attempts() >= ATTEMPTS_UNTIL_FAILING
        && (own == null || !own.tally().hasAdvanced())) {
      return interruption.reason();
    }
    long intervalMillis = status.pace().intervalMillis();
    if (own == null
        && active != null
        && intervalMillis > 0
        && Duration.ofNanos(term.nanos() - activeSinceNanos).minus(MAX_WAIT).toMillis()
            > intervalMillis) {
      return "It has waited over an hour for the pass of " + active.row().id() + ".";
    }
    return problems.get(status.id());
  }

  private static TaskSummary.Progress toProgress(PassReport pass, @Nullable PassProgress progress) {
    var totals = pass.totals();
    if (progress == null || totals == null) {
      return new TaskSummary.Progress(pass.counts().versions(), null, "versions", null);
    }
    long doneBytes = (long) (progress.fraction() * totals.bytes());
    return new TaskSummary.Progress(
        doneBytes, totals.bytes() - doneBytes, "bytes", progress.etaSeconds());
  }
}
