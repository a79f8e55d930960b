package io.kintsugi.metadata.catalog.heal;

import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.CauseBacklog;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.GetSegmentHistory;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.HealBacklog;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.Repair;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.SegmentHistory;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.ShardVerification;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;

/// Reports the verifications and repairs of a segment, and the open heal tasks by cause.
public final class RepairHistoryQuery {
  /// A scan of a partition or pack covers only the segments that existed at the time.
  private static final String VERIFICATIONS =
      """
      SELECT * FROM (
        SELECT l.shard_index, l.origin_id, greatest(s.verified, c.at, p.at) AS at
          FROM segment s JOIN location l USING (write_id)
          LEFT JOIN coverage c ON c.partition_id = s.partition_id AND c.origin_id = l.origin_id
                              AND l.container IS NULL AND c.depth = 'deep' AND c.at >= s.created
          LEFT JOIN pack_coverage p ON p.origin_id = l.origin_id AND p.pack = l.container
                              AND p.depth = 'deep' AND p.at >= s.created
         WHERE s.write_id = $1 AND l.state = 'durable') shard
       WHERE at IS NOT NULL
      """;

  private static final String REPAIRS =
      """
      SELECT cause, created, completed, outcome, reason
        FROM heal_task WHERE write_id = $1 AND state = 'open'
      UNION ALL
      (SELECT cause, created, completed, outcome, reason
         FROM heal_task WHERE write_id = $1 AND state = 'done' ORDER BY completed DESC LIMIT 20)
      ORDER BY completed DESC
      """;

  private static final String BACKLOG =
      """
      SELECT cause, sum(tasks)::bigint,
             greatest(0, sum(tasks) FILTER (WHERE claimed_until > now()))::bigint,
             (SELECT count(*) FROM heal_task d WHERE d.state = 'done' AND d.cause = t.cause
                 AND d.completed > now() - interval '1 minute'),
             min(reason) FILTER (WHERE claimed_until IS NULL AND waits_until > now() AND tasks > 0)
        FROM (SELECT cause, waits_until, claimed_until, min(reason) AS reason, sum(tasks) AS tasks
                FROM heal_task_count GROUP BY 1, 2, 3) t
       GROUP BY cause HAVING sum(tasks) > 0 ORDER BY cause
      """;

  private RepairHistoryQuery() {}

  public static Future<SegmentHistory> segmentHistory(Database db, GetSegmentHistory request) {
    var writeId = SqlIds.uuid(request.writeId());
    return db.query(VERIFICATIONS, writeId)
        .compose(shards ->
            db.query(REPAIRS, writeId)
                .map(repairs ->
                    new SegmentHistory(
                        SqlRows.map(shards, RepairHistoryQuery::toVerification),
                        SqlRows.map(repairs, RepairHistoryQuery::toRepair))));
  }

  public static Future<HealBacklog> backlog(Database db) {
    return db.query(BACKLOG)
        .map(rows ->
            new HealBacklog(
                SqlRows.map(
                    rows,
                    row ->
                        new CauseBacklog(
                            causeOf(row),
                            row.getLong(1),
                            row.getLong(2),
                            row.getLong(3),
                            row.getString(4)))));
  }

  private static ShardVerification toVerification(Row row) {
    return new ShardVerification(
        row.getInteger(0), row.getString(1), row.getOffsetDateTime(2).toInstant());
  }

  private static Repair toRepair(Row row) {
    return new Repair(
        causeOf(row),
        row.getOffsetDateTime("created").toInstant(),
        SqlRows.instantOrNull(row, "completed"),
        row.getString("outcome"),
        row.getString("reason"));
  }

  private static HealCause causeOf(Row row) {
    return LabeledEnum.parse(HealCause.class, row.getString("cause"));
  }
}
