package io.kintsugi.metadata.catalog.gc;

import io.kintsugi.contract.retention.RetentionContract.ExpiredHistory;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.retention.RetentionPolicyRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;

/// Deletes finished heal requests, heal tasks and scans after the period that the retention policy
/// sets.
public final class TaskHistoryPurger {
  private static final int MAX_PAGE_SIZE = 5000;

  private static final String IS_EXPIRED =
      " <= (SELECT trusted_now()) - $2::bigint * interval '1 millisecond'";

  private static final String DROP_REQUESTS =
      "DELETE FROM heal_request WHERE request_id IN (SELECT request_id FROM heal_request"
          + " WHERE ended IS NOT NULL AND ended"
          + IS_EXPIRED
          + " ORDER BY ended LIMIT $1 FOR UPDATE SKIP LOCKED)";

  /// A task is retained while a request refers to it.
  private static final String DROP_HEALS =
      "WITH removed AS (DELETE FROM heal_task WHERE task_id IN (SELECT t.task_id FROM heal_task t"
          + " WHERE t.state = 'done' AND t.completed"
          + IS_EXPIRED
          + " AND NOT EXISTS (SELECT FROM heal_request_task rt WHERE rt.task_id = t.task_id)"
          + " ORDER BY t.completed LIMIT $1 FOR UPDATE SKIP LOCKED) RETURNING task_id),"
          + " damage AS (DELETE FROM heal_damage d USING removed WHERE d.task_id = removed.task_id)"
          + " SELECT 1 FROM removed";

  /// The issue counts remain in the scan's row.
  private static final String DROP_ISSUES =
      "DELETE FROM scan_issue d USING (SELECT i.scan_id, i.number FROM scan s CROSS JOIN LATERAL"
          + " (SELECT scan_id, number FROM scan_issue WHERE scan_id = s.scan_id LIMIT $1) i"
          + " WHERE s.issues <> '{0,0,0,0}' AND s.ended"
          + IS_EXPIRED
          + " LIMIT $1) x WHERE d.scan_id = x.scan_id AND d.number = x.number";

  /// The newest 100 scans stay. So does the last of each kind and outcome, as far back as the
  /// scanner looks, because schedules and verification ages start from it.
  private static final String OLD_SCANS =
      """
       FROM scan s WHERE scan_id <= (SELECT scan_id FROM scan ORDER BY 1 DESC OFFSET 100 LIMIT 1)
        AND scan_id NOT IN (
          SELECT max(scan_id) FROM (SELECT * FROM scan ORDER BY scan_id DESC LIMIT 2000) recent
           GROUP BY definition, status)
      """;

  private static final String DROP_SCANS =
      "DELETE FROM scan WHERE scan_id = ANY(ARRAY(SELECT scan_id"
          + OLD_SCANS
          + " AND NOT EXISTS (SELECT FROM scan_issue WHERE scan_id = s.scan_id OFFSET 0) AND ended"
          + IS_EXPIRED
          + " LIMIT $1))";

  private static final String COUNT =
      """
      WITH cutoff AS (SELECT trusted_now() - $1::bigint * interval '1 millisecond' AS at)
      SELECT (SELECT count(*) FROM heal_request WHERE ended <= at)
           + (SELECT count(*) FROM heal_task t WHERE state = 'done' AND completed <= cutoff.at
                 AND NOT EXISTS (SELECT FROM heal_request_task rt JOIN heal_request r USING (request_id)
                        WHERE rt.task_id = t.task_id AND (r.ended IS NULL OR r.ended > cutoff.at)))
           + (SELECT count(*) FROM scan_issue JOIN scan s USING (scan_id) WHERE s.ended <= cutoff.at)
           + (SELECT count(*) %s AND ended <= cutoff.at)
        FROM cutoff
      """
          .formatted(OLD_SCANS);

  private TaskHistoryPurger() {}

  /// Counts the rows that a retention period of `ageMillis` would delete.
  public static Future<ExpiredHistory> count(Database db, long ageMillis) {
    return db.query(COUNT, ageMillis)
        .map(rows -> new ExpiredHistory(rows.iterator().next().getLong(0)));
  }

  /// Deletes one batch and returns whether more may remain.
  static Future<Boolean> purge(SqlConnection tx) {
    return RetentionPolicyRepository.loadGlobal(tx)
        .compose(policy -> purge(tx, policy.tasksMillis()));
  }

  private static Future<Boolean> purge(SqlConnection tx, long ageMillis) {
    return Database.run(tx, DROP_REQUESTS, MAX_PAGE_SIZE, ageMillis)
        .compose(requests -> {
          var heals = Database.run(tx, DROP_HEALS, MAX_PAGE_SIZE, ageMillis);
          var issues = Database.run(tx, DROP_ISSUES, MAX_PAGE_SIZE, ageMillis);
          var scans = Database.run(tx, DROP_SCANS, MAX_PAGE_SIZE, ageMillis);
          return Future.all(heals, issues, scans)
              .map(_ ->
                  requests.rowCount() == MAX_PAGE_SIZE
                      || heals.result().size() == MAX_PAGE_SIZE
                      || scans.result().rowCount() == MAX_PAGE_SIZE
                      || issues.result().rowCount() == MAX_PAGE_SIZE);
        });
  }
}
