package io.kintsugi.metadata.catalog.healqueue;

import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;

/// Completes heal requests when all of their tasks are done.
public final class HealRequestCompleter {
  /// Serializes transactions that complete tasks of the same request. Otherwise each could see the
  /// other's task as open, and the request would never complete.
  private static final String LOCK_REQUESTS =
      """
      SELECT FROM heal_request WHERE status IS NULL AND request_id IN (
        SELECT request_id FROM heal_request_task WHERE task_id = ANY($1::bigint[]))
       ORDER BY request_id FOR NO KEY UPDATE
      """;

  private static final String COMPLETE_REQUESTS =
      """
      UPDATE heal_request r
         SET ended = now(),
             status = CASE WHEN d.healed THEN 'Completed' ELSE 'Cancelled' END,
             reason = CASE WHEN NOT d.healed THEN 'the version was overwritten or deleted' END
        FROM (SELECT rt.request_id, bool_or(t.outcome <> 'gone') AS healed
                FROM heal_request_task rt JOIN heal_task t USING (task_id)
               WHERE rt.request_id IN (SELECT request_id FROM heal_request_task
                                        WHERE task_id = ANY($1::bigint[]))
               GROUP BY rt.request_id HAVING bool_and(t.state = 'done')) d
       WHERE r.request_id = d.request_id AND r.status IS NULL
      """;

  /// Waits for transactions that are attaching a new request to these tasks.
  private static final String LOCK_REQUESTED_TASKS =
      """
      SELECT FROM heal_task WHERE requested AND task_id IN (
        SELECT task_id FROM heal_request_task WHERE request_id = ANY($1::bigint[]))
       ORDER BY write_id FOR UPDATE
      """;

  /// A task counts as requested while any open request refers to it.
  private static final String CLEAR_REQUESTED =
      """
      UPDATE heal_task t SET requested = false
       WHERE t.requested AND t.task_id IN (SELECT task_id FROM heal_request_task
                                        WHERE request_id = ANY($1::bigint[]))
         AND NOT EXISTS (SELECT FROM heal_request_task rt JOIN heal_request r USING (request_id)
                          WHERE rt.task_id = t.task_id AND r.status IS NULL)
      """;

  private HealRequestCompleter() {}

  /// Completes the requests of these tasks that have no open task left.
  public static Future<Void> completeRequests(SqlConnection tx, List<Long> taskIds) {
    if (taskIds.isEmpty()) {
      return Future.succeededFuture();
    }
    return lockAndUpdate(tx, LOCK_REQUESTS, COMPLETE_REQUESTS, taskIds);
  }

  /// Updates the tasks of requests that ended early.
  public static Future<Void> clearRequested(SqlConnection tx, List<Long> requestIds) {
    return requestIds.isEmpty()
        ? Future.succeededFuture()
        : lockAndUpdate(tx, LOCK_REQUESTED_TASKS, CLEAR_REQUESTED, requestIds);
  }

  private static Future<Void> lockAndUpdate(
      SqlConnection tx, String lockSql, String updateSql, List<Long> ids) {
    Object array = ids.toArray(Long[]::new);
    return Database.run(tx, lockSql, array)
        .compose(_ -> Database.run(tx, updateSql, array))
        .mapEmpty();
  }
}
