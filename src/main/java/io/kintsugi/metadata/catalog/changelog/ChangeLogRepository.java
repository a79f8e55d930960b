package io.kintsugi.metadata.catalog.changelog;

import io.kintsugi.common.sql.DatabaseDamage;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.AwaitJournal;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.ChangePage;
import io.kintsugi.contract.catalog.CatalogJournalContract.ChangesAvailable;
import io.kintsugi.contract.catalog.CatalogJournalContract.CheckFence;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.SyncJournal;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.EventsAvailable;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.db.CatalogRollbackDetector;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.Logged;
import io.kintsugi.metadata.catalog.db.SynchronousReplication;
import io.kintsugi.metadata.catalog.digest.DigestDocuments;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Serves the change log to the journal, and notifies or waits for the journal after a change.
public final class ChangeLogRepository {
  private static final Logger LOG = LoggerFactory.getLogger(ChangeLogRepository.class);
  private static final int MAX_PAGE_SIZE = 10_000;

  /// Changes within this window share one notification. They are journaled within a second.
  private static final Duration NOTIFY_DELAY = Duration.ofMillis(200);

  /// Changes within this window share one hint, so that their events are read together.
  private static final Duration EVENT_DELAY = Duration.ofMillis(100);

  /// How long the journal may take to move to another node.
  private static final long TAKEOVER_MILLIS = 18_000;

  private static final String STATE =
      "SELECT c.cluster_id, k.seq, (SELECT coalesce(min(h.seq), k.seq + 1) FROM change h),"
          + " (SELECT greatest(max(b.m), (SELECT max(m) FROM storage_class), 0)::int FROM bucket b),"
          + " EXISTS (SELECT FROM rebuild)"
          + " FROM cluster c, change_sequence k";

  /// The second column shows that everything but the counter was truncated: only a snapshot on an
  /// origin can empty the log, and the rows of origins are never deleted.
  private static final String END_OF_LOG =
      "SELECT seq, seq > 0 AND NOT EXISTS (SELECT FROM origin) AND NOT EXISTS (SELECT FROM change), "
          + SynchronousReplication.IS_CONFIGURED
          + " FROM change_sequence";

  /// New changes wait for the standby, or a failover could leave the database behind the journal.
  private static final String READ =
      "SELECT *, CASE WHEN seq > $1 THEN "
          + SynchronousReplication.AWAIT_STANDBY
          + " END FROM read_change_log($1, $2, $3)";

  /// @param pending whether writes of journaled tables were queued when the page was read
  private record LogState(ChangePage page, boolean pending) {}

  private final Database db;
  private final RuntimeEnvironment env;
  private final CatalogFence fence;
  private final CatalogRollbackDetector rollbackDetector;
  private final boolean journalEnabled;
  private boolean notificationScheduled;
  private boolean eventHintScheduled;

  public ChangeLogRepository(
      Database db,
      RuntimeEnvironment env,
      CatalogFence fence,
      CatalogRollbackDetector rollbackDetector,
      boolean journalEnabled) {
    this.db = db;
    this.env = env;
    this.fence = fence;
    this.rollbackDetector = rollbackDetector;
    this.journalEnabled = journalEnabled;
  }

  public Future<JournalState> getState(GetJournalState request) {
    return db.query(STATE)
        .map(rows -> {
          var row = requireRow(rows);
          return new JournalState(
              row.getString(0),
              row.getLong(1),
              row.getLong(2),
              row.getInteger(3),
              row.getBoolean(4),
              fence.state());
        });
  }

  /// Appends the queued writes of journaled tables first. That must not extend a database that was
  /// rolled back, which the read before it reveals.
  public Future<ChangePage> read(ReadChanges request) {
    if (request.max() < 1 || request.max() > MAX_PAGE_SIZE || request.maxBytes() < 1) {
      throw KintsugiException.invalid("max must be 1 to " + MAX_PAGE_SIZE);
    }
    boolean unfenced = fence.state().isUnfenced();
    return readPage(request)
        .compose(state ->
            unfenced && state.pending()
                ? appendPendingRows().compose(_ -> readPage(request))
                : Future.succeededFuture(state))
        .map(LogState::page);
  }

  private Future<Void> appendPendingRows() {
    fence.requireUnfenced();
    CrashPoint.ROWS_QUEUED.hit();
    return JournaledTables.appendPending(db).onSuccess(_ -> announceEvents());
  }

  private Future<LogState> readPage(ReadChanges request) {
    // The cursor proves that this sequence number was once committed.
    var watermark = rollbackDetector.watermark();
    rollbackDetector.recordCommit(request.afterSeq(), watermark);
    return db.query(READ, request.afterSeq(), request.max() + 2L, (long) request.maxBytes())
        .compose(rows -> {
          var changes = rows.stream().filter(row -> row.getLong(0) != null).toList();
          for (var row : changes) {
            rollbackDetector.checkChange(
                row.getLong(0), row.getOffsetDateTime(2).toInstant(), watermark);
          }
          rollbackDetector.requireNoRollback();
          var page = toPage(request, changes);
          boolean pending = rows.iterator().next().getBoolean("pending");
          return (page.changes().isEmpty() ? verifyEndOfLog() : Future.succeededFuture(page))
              .map(verified -> new LogState(verified, pending));
        });
  }

  /// Returns an empty page after checking that a rollback is not the reason it is empty.
  private Future<ChangePage> verifyEndOfLog() {
    var watermark = rollbackDetector.watermark();
    return db.query(END_OF_LOG)
        .compose(rows -> {
          var row = requireRow(rows);
          rollbackDetector.checkDatabaseSeq(row.getLong(0), row.getBoolean(2), watermark);
          rollbackDetector.requireNoRollback();
          return row.getBoolean(1) && journalEnabled && fence.state().isUnfenced()
              ? db.reportDamage("its tables were emptied")
              : Future.succeededFuture(new ChangePage(List.of(), false));
        });
  }

  /// Returns the row of a table that always has one.
  private Row requireRow(RowSet<Row> rows) {
    if (rows.size() == 0) {
      var failure = DatabaseDamage.tablesLost();
      rollbackDetector.onEmptied(failure.text());
      throw failure;
    }
    return rows.iterator().next();
  }

  private static ChangePage toPage(ReadChanges request, List<Row> rows) {
    var changes = new ArrayList<Change>();
    long bytes = 0;
    for (var row : rows) {
      if (row.getLong(0) == request.afterSeq()) {
        continue;
      }
      var body = row.getString(3);
      if (body == null
          || changes.size() == request.max()
          || (bytes + body.length() > request.maxBytes() && !changes.isEmpty())) {
        return new ChangePage(changes, true);
      }
      bytes += body.length();
      changes.add(
          new Change(
              row.getLong(0),
              row.getString(1),
              row.getOffsetDateTime(2).toInstant(),
              DigestDocuments.revealChange(body)));
    }
    return new ChangePage(changes, false);
  }

  /// Schedules a notification to the journal and returns `response` unchanged.
  public <A> A notifyJournal(A response) {
    if (journalEnabled && !notificationScheduled) {
      notificationScheduled = true;
      env.after(
          NOTIFY_DELAY,
          () -> {
            notificationScheduled = false;
            env.bus().publish(CatalogJournalContract.CHANGES_AVAILABLE, new ChangesAvailable());
          });
    }
    return response;
  }

  /// Schedules a hint to those who read bucket events from the log.
  public void announceEvents() {
    if (!eventHintScheduled) {
      eventHintScheduled = true;
      env.after(
          EVENT_DELAY,
          () -> {
            eventHintScheduled = false;
            env.bus().publish(CatalogNotificationContract.EVENTS_AVAILABLE, new EventsAvailable());
          });
    }
  }

  /// Propagates a commit rejection only after it is journaled. Otherwise a rebuild could import the
  /// rejected write's shards as a version.
  public Future<CommitResult> failAfterJournal(Throwable cause) {
    var failure = KintsugiException.from(cause);
    return switch (failure.code()) {
      case PRECONDITION_FAILED, CONFLICT, NOT_FOUND, QUOTA_EXCEEDED ->
          awaitJournal(new EmptyResponse())
              .compose(_ -> Future.<CommitResult>failedFuture(failure));
      default -> Future.failedFuture(failure);
    };
  }

  /// Checks the fence against the current database, which may have just been rolled back.
  public Future<EmptyResponse> checkFence(CheckFence request) {
    return verifyEndOfLog().map(new EmptyResponse());
  }

  /// Waits for the journal unless the store has no shard origin to hold one.
  public Future<EmptyResponse> awaitJournalIfAny(AwaitJournal request) {
    var response = new EmptyResponse();
    return db.query("SELECT " + JournaledTables.HAS_ORIGIN)
        .compose(rows ->
            rows.iterator().next().getBoolean(0)
                ? awaitJournal(response, SyncJournal.WITNESSED)
                : Future.succeededFuture(response));
  }

  /// Returns `response` once all committed changes are journaled on enough origins, or fails with
  /// TIMEOUT.
  public <A> Future<A> awaitJournal(A response) {
    return awaitJournal(response, new SyncJournal());
  }

  /// Like [#awaitJournal(Object)], and hands the change over if it continues what the journal has
  /// read. In a cluster the journal reads it, because its own node must check for a rollback.
  public <A extends Record> Future<A> handOver(Logged<A> logged) {
    var change = logged.change();
    if (change == null
        || env.bus().isClustered()
        || !rollbackDetector.isNewestRead(change.seq() - 1, logged.previousAt())) {
      return awaitJournal(logged.result());
    }
    var watermark = rollbackDetector.watermark();
    rollbackDetector.checkChange(change.seq(), change.at(), watermark);
    rollbackDetector.recordCommit(change.seq(), watermark);
    return awaitJournal(logged.result(), new SyncJournal(false, false, null, change));
  }

  public <A> Future<A> awaitJournal(A response, SyncJournal sync) {
    if (!journalEnabled) {
      return Future.succeededFuture(response);
    }
    long retryMillis = env.bus().isClustered() ? TAKEOVER_MILLIS : 0;
    return RetryPolicy.runWithDeadline(
            env, retryMillis, () -> true, () -> env.bus().request(JournalContract.SYNC, sync))
        .map(_ -> {
          CrashPoint.JOURNAL_SYNCED.hit();
          return response;
        })
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          LOG.warn("Change committed but not yet journaled error={}", failure.text());
          return Future.failedFuture(
              KintsugiException.of(
                  FailureCode.TIMEOUT,
                  "The change is committed to the catalog but not yet journaled on the origins ("
                      + failure.text()
                      + "). Retry the request.",
                  FailureReason.JOURNAL));
        });
  }
}
