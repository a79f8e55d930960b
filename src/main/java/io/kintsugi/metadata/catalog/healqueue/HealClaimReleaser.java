package io.kintsugi.metadata.catalog.healqueue;

import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlClient;

/// Returns heal tasks to the queue when the write session of their worker closes.
public final class HealClaimReleaser {
  /// Releases the claims of closed sessions without counting a failure. From the fourth abandoned
  /// claim in a row the task backs off, since it may be crashing its workers.
  ///
  /// Only the head of the queue is searched, because closing a session blocks all commits and the
  /// queue may have millions of tasks. Missed claims expire with their lease.
  public static final String RELEASE_CLAIMS =
      """
      WITH first AS MATERIALIZED (
        SELECT task_id, write_id, owner FROM heal_task WHERE completed IS NULL AND due <= now()
         ORDER BY redundancy, priority DESC, created, task_id LIMIT 10000
      )
      UPDATE heal_task t
         SET owner = NULL, lease_until = NULL,
             due = now() + CASE WHEN t.attempt - t.completed_attempt < 4 THEN interval '0'
                                ELSE interval '5 s' * least(2 ^ (t.attempt - t.completed_attempt - 4), 60) END
        FROM (SELECT task_id FROM first WHERE owner = ANY($1::text[]) ORDER BY write_id) f,
             LATERAL (SELECT h.task_id FROM heal_task h
                       WHERE h.task_id = f.task_id AND h.state <> 'done'
                         AND h.owner = ANY($1::text[]) FOR UPDATE) lost
       WHERE t.task_id = lost.task_id
      """;

  private HealClaimReleaser() {}

  /// Releases the claims of closed sessions. The attempt counter is retained to fence their late
  /// requests.
  public static Future<Void> releaseClaims(SqlClient client, RowSet<Row> closedSessions) {
    var owners = SqlRows.strings(closedSessions);
    if (owners.isEmpty()) {
      return Future.succeededFuture();
    }
    Database.preferIndexOrder(client);
    return Database.run(client, RELEASE_CLAIMS, (Object) owners.toArray(String[]::new)).mapEmpty();
  }
}
