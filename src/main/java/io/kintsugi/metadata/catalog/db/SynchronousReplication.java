package io.kintsugi.metadata.catalog.db;

import io.vertx.core.Future;
import io.vertx.pgclient.PgConnection;
import io.vertx.sqlclient.SqlConnection;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicBoolean;

/// Guards against commits that are visible on the primary but that a failover would lose.
///
/// PostgreSQL commits locally and then waits for its synchronous standby. If that wait is
/// cancelled, or the session or the server ends during it, the commit becomes visible without being
/// replicated. A transaction that writes or locks a row waits for all earlier commits, but one that
/// only reads does not.
public final class SynchronousReplication {
  /// An SQL condition: whether commits wait for a standby.
  public static final String IS_CONFIGURED = "current_setting('synchronous_standby_names') <> ''";

  /// An SQL expression that makes a reading transaction wait, when it commits, until the standby
  /// has all that it has read. It writes an empty message to the WAL, once per statement and only
  /// if it is evaluated.
  public static final String AWAIT_STANDBY =
      "(SELECT pg_logical_emit_message(true, 'kintsugi', '')::text WHERE "
          + IS_CONFIGURED
          + " AND NOT pg_is_in_recovery())";

  private SynchronousReplication() {}

  /// Commits. PostgreSQL reports a cancelled wait only as a warning; here it fails like a
  /// connection that was lost during the commit, since the outcome is just as uncertain.
  static Future<?> commit(SqlConnection connection) {
    var cancelled = new AtomicBoolean();
    PgConnection.cast(connection)
        .noticeHandler(notice -> {
          if ("SyncRepWaitForLSN".equals(notice.getRoutine())) {
            cancelled.set(true);
          }
        });
    return connection
        .query("COMMIT")
        .execute()
        .compose(_ ->
            cancelled.get()
                ? Future.failedFuture(new IOException("The wait for the standby was cancelled"))
                : Future.succeededFuture());
  }
}
