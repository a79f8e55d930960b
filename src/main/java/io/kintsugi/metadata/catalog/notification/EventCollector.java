package io.kintsugi.metadata.catalog.notification;

import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.NotificationsChanged;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.sqlclient.SqlConnection;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Copies the events that rules select from the change log to the backlogs of their targets.
///
/// One transaction queues a page of events and advances the cursor, so a crash neither loses nor
/// repeats any. A full backlog drops and counts events instead of holding the cursor back. The
/// cursor therefore never waits for a target, and the log is collected before it is truncated.
///
/// The rules are also changed only after a collection, and those of a deleted bucket are removed
/// when the cursor passes its deletion. Each change thus meets the rules of its own time.
public final class EventCollector {
  private static final Logger LOG = LoggerFactory.getLogger(EventCollector.class);

  private static final String POSITION =
      "SELECT (SELECT seq FROM notification_cursor), seq FROM change_sequence";

  /// Serializes collections and all changes to rules and targets. A row lock would not do, because
  /// the cursor has no row without rules.
  private static final String LOCK = "LOCK TABLE notification_cursor IN SHARE ROW EXCLUSIVE MODE";

  private static final String START_CURSOR =
      "INSERT INTO notification_cursor (seq) SELECT seq FROM change_sequence"
          + " WHERE EXISTS (SELECT FROM notification_rule) ON CONFLICT DO NOTHING";

  private static final String STOP_CURSOR =
      "DELETE FROM notification_cursor WHERE NOT EXISTS (SELECT FROM notification_rule)";

  /// Marks the targets in use as having lost an unknown number of events.
  private static final String RECORD_LOSS =
      """
      INSERT INTO notification_status (target, dropped_at, drop_reason)
      SELECT DISTINCT target, now(), $1::text FROM notification_rule
      ON CONFLICT (target) DO UPDATE SET dropped_at = now(), drop_reason = excluded.drop_reason
      """;

  private static final String DELETE_ORPHANED_RULES =
      """
      DELETE FROM notification_rule r
       WHERE NOT EXISTS (SELECT FROM bucket WHERE name = r.bucket)
         AND NOT EXISTS (SELECT FROM tree WHERE name = r.bucket)
      """;

  private final Database db;
  private final RuntimeEnvironment env;
  private final EventRouter router;
  private final KeyedSerialExecutor passes = new KeyedSerialExecutor();

  /// The pass that has not started yet, which all callers share.
  private @Nullable Promise<Boolean> nextPass;

  public EventCollector(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
    router = new EventRouter(env);
  }

  /// Collects every change that was committed before the call, and returns whether there are rules.
  /// Writes nothing if there are no rules or no new changes.
  public Future<Boolean> collect() {
    if (nextPass != null) {
      return nextPass.future();
    }
    Promise<Boolean> pass = Promise.promise();
    nextPass = pass;
    passes.submit(this::runPass).onComplete(pass);
    return pass.future();
  }

  private Future<Boolean> runPass() {
    nextPass = null;
    return db.query(POSITION)
        .compose(rows -> {
          var row = rows.iterator().next();
          var cursor = row.getLong(0);
          long endSeq = row.getLong(1);
          return cursor == null || cursor >= endSeq
              ? Future.succeededFuture(cursor != null)
              : collectUpTo(endSeq).map(true);
        });
  }

  /// A commit that a power failure undoes takes the cursor back with it, so none waits for the
  /// disk.
  private Future<Void> collectUpTo(long endSeq) {
    return db.withAsyncCommit()
        .withGenericPlans()
        .inTransaction(tx -> lock(tx).compose(_ -> collectPage(tx, endSeq)))
        .compose(seq -> {
          env.bus()
              .publish(
                  CatalogNotificationContract.TARGET_STATUS_CHANGED, new NotificationsChanged());
          return seq < endSeq ? collectUpTo(endSeq) : Future.succeededFuture();
        });
  }

  static Future<?> lock(SqlConnection tx) {
    return tx.query(LOCK).execute();
  }

  /// Starts or stops the cursor after the rules have changed. The caller holds the [#lock].
  static Future<?> adjustCursor(SqlConnection tx) {
    return Future.all(Database.run(tx, START_CURSOR), Database.run(tx, STOP_CURSOR));
  }

  /// Starts the cursor at the end of the replayed log, unless it has survived. The backlogs were
  /// then lost with it, which raises the alert for dropped events.
  public static Future<?> resumeAfterRebuild(SqlConnection tx) {
    return Database.run(tx, START_CURSOR)
        .compose(started ->
            started.rowCount() == 0
                ? Future.succeededFuture()
                : Database.run(tx, DELETE_ORPHANED_RULES)
                    .compose(_ ->
                        Database.run(
                            tx,
                            RECORD_LOSS,
                            "The catalog was rebuilt; undelivered events may be lost")))
        .compose(_ -> adjustCursor(tx));
  }

  /// Returns the new position of the cursor.
  private Future<Long> collectPage(SqlConnection tx, long endSeq) {
    return Database.run(tx, "SELECT seq FROM notification_cursor")
        .compose(rows -> {
          long cursor = rows.size() == 0 ? endSeq : rows.iterator().next().getLong(0);
          if (cursor >= endSeq) {
            return Future.succeededFuture(endSeq);
          }
          return EventLogReader.read(env, tx, cursor)
              .compose(read -> {
                boolean emptied = read.page().lastSeq() == cursor;
                long next = emptied ? endSeq : read.page().lastSeq();
                return Future.all(
                        emptied || read.firstSeq() > cursor + 1
                            ? recordGap(tx, cursor)
                            : Future.succeededFuture(),
                        Database.run(tx, "UPDATE notification_cursor SET seq = $1", next),
                        router.route(tx, read.page().events(), read.withDigests()))
                    .map(next);
              });
        });
  }

  /// Only a rebuild with an accepted gap leaves changes out.
  private static Future<?> recordGap(SqlConnection tx, long cursor) {
    LOG.warn("Bucket events lost because the change log has a gap afterSeq={}", cursor);
    return Database.run(tx, RECORD_LOSS, "The change log had a gap; its events are lost");
  }
}
