package io.kintsugi.metadata.catalog.heal;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.BOOL;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;

import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.DamageReported;
import io.kintsugi.contract.catalog.CatalogHealContract.RemapPriorities;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.core.PagingLoop;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.PriorityCodec;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.healqueue.UploadTasks;
import io.kintsugi.metadata.catalog.object.SegmentSql;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Adds damage reports to the heal queue, merging them into one open task per segment.
public final class DamageReportRepository {
  /// Locks segments in write id order, like all transactions, and blocks their deletion.
  private static final String LOCK_LIVE =
      "SELECT write_id FROM segment WHERE write_id = ANY($1::uuid[]) AND live"
          + " ORDER BY write_id FOR SHARE";

  /// Filters the reported damage (`$1` to `$7`) to current locations of live segments.
  private static final String CURRENT_DAMAGE =
      """
      WITH damage AS (
        SELECT DISTINCT ON (d.write_id, d.shard_index, d.attempt_id) d.*
          FROM unnest($1::uuid[], $2::int[], $3::uuid[], $4::text[], $5::text[], $6::bool[],
                      $7::text[])
               AS d(write_id, shard_index, attempt_id, origin_id, evidence, manifest_only, detail)
          JOIN location l ON l.write_id = d.write_id AND l.shard_index = d.shard_index
                         AND l.attempt_id = d.attempt_id
          JOIN segment s ON s.write_id = d.write_id AND s.live
         ORDER BY d.write_id, d.shard_index, d.attempt_id, d.manifest_only
      )
      """;

  /// Computes a new task's redundancy from this report alone, since its segment has no other known
  /// damage. Existing tasks need [#REFRESH_REDUNDANCY].
  private static final String UPSERT_TASKS =
      CURRENT_DAMAGE
          + """
          , damaged AS MATERIALIZED (
            SELECT write_id, array_agg(shard_index || '.' || attempt_id) AS lost
              FROM damage GROUP BY write_id
          ), usable AS MATERIALIZED (
            SELECT array_agg(origin_id || '/' || incarnation) AS origins FROM origin o
             WHERE state = 'ready' AND NOT EXISTS (
                   SELECT FROM origin_outage a WHERE a.origin_id = o.origin_id AND a.is_out)
          )
          INSERT INTO heal_task (write_id, cause, scan_id, priority, mode, redundancy)
          SELECT s.write_id, $8, $9, coalesce($10::int, p2.priority), $11, n.intact - s.k
            FROM damaged h JOIN segment s USING (write_id)
          """
          + SegmentSql.JOIN_OWNERS
          + """
            JOIN heal_priority p2 ON p2.class = b.class
           CROSS JOIN LATERAL (
                 SELECT count(DISTINCT l.shard_index)::int AS intact FROM location l
                  WHERE l.write_id = h.write_id AND l.state = 'durable'
                    AND l.shard_index || '.' || l.attempt_id <> ALL (h.lost)
                    AND l.origin_id || '/' || l.origin_incarnation
                        = ANY ((SELECT origins FROM usable)::text[])) n
           ORDER BY s.write_id
          ON CONFLICT (write_id) WHERE state = 'open' DO UPDATE
             SET priority = greatest(heal_task.priority, excluded.priority)
          RETURNING task_id, xmax = 0 AS fresh
          """;

  /// New damage makes the task due; known damage leaves its backoff unchanged.
  ///
  /// `OFFSET 0` forces key lookups. With statistics from an empty queue, the planner would scan the
  /// queue once per damaged shard.
  static final String UPSERT_DAMAGES =
      CURRENT_DAMAGE
          + """
          , reported AS MATERIALIZED (
            SELECT d.*, t.task_id, t.reported_in_attempt,
                   NOT EXISTS (SELECT FROM heal_damage h
                                WHERE h.task_id = t.task_id AND h.shard_index = d.shard_index
                                  AND h.attempt_id = d.attempt_id OFFSET 0) AS fresh
              FROM damage d CROSS JOIN LATERAL (
                   SELECT task_id, CASE WHEN owner IS NULL
                     THEN 0 ELSE attempt END AS reported_in_attempt
                     FROM heal_task t WHERE t.write_id = d.write_id AND t.state = 'open'
                   OFFSET 0) t
          ), made_due AS (
            UPDATE heal_task t SET due = least(t.due, now())
              FROM (SELECT DISTINCT task_id FROM reported WHERE fresh) f
             WHERE t.task_id = f.task_id AND t.due > now()
          )
          INSERT INTO heal_damage
          SELECT task_id, shard_index, attempt_id, origin_id, evidence, manifest_only, detail,
                 reported_in_attempt
            FROM reported ORDER BY task_id, shard_index, attempt_id
          ON CONFLICT (task_id, shard_index, attempt_id) DO UPDATE
             SET origin_id = excluded.origin_id, evidence = excluded.evidence,
                 detail = excluded.detail, reported_in_attempt = excluded.reported_in_attempt,
                 since = CASE WHEN heal_damage.evidence = excluded.evidence THEN heal_damage.since
                              ELSE excluded.since END,
                 manifest_only = excluded.manifest_only AND heal_damage.manifest_only
          """;

  /// Adds damage found outside a scan to the origin's verification statistics. Scans record their
  /// own samples.
  private static final String RECORD_VERIFY_SAMPLES =
      CURRENT_DAMAGE
          + """
          INSERT INTO origin_verify_stats (origin_id, verified, damaged)
          SELECT d.origin_id, count(*), count(*) FROM damage d
           WHERE d.evidence IN ('CORRUPT', 'STALE') AND NOT EXISTS (
                 SELECT FROM heal_damage h JOIN heal_task t USING (task_id)
                  WHERE t.write_id = d.write_id AND t.state = 'open'
                    AND h.shard_index = d.shard_index AND h.attempt_id = d.attempt_id)
           GROUP BY d.origin_id
          """;

  private static final String REFRESH_REDUNDANCY =
      """
      UPDATE heal_task t
         SET redundancy = (SELECT count(DISTINCT l.shard_index) FROM location l
                            WHERE l.write_id = t.write_id)::int - s.k
             - (SELECT count(*) FROM lost_shard x WHERE x.write_id = t.write_id)::int
             + CASE WHEN t.cause = 'write' AND (
                      SELECT bool_and(%s) FROM heal_damage d JOIN location l
                          ON l.write_id = t.write_id AND l.shard_index = d.shard_index
                         AND l.attempt_id = d.attempt_id
                       WHERE d.task_id = t.task_id)
                    THEN %d ELSE 0 END
        FROM segment s
       WHERE s.write_id = t.write_id AND t.state = 'open' AND t.task_id = ANY($1::bigint[])
         AND (t.redundancy <> %d OR EXISTS (SELECT FROM heal_damage d WHERE d.task_id = t.task_id))
      """
          .formatted(UploadTasks.IS_DEFERRED, UploadTasks.RANK, PendingTransitionRepository.RANK);

  private static final String SAVE_PRIORITIES =
      """
      UPDATE heal_priority p SET priority = n
        FROM (VALUES ('critical', $1::int), ('important', $2::int), ('standard', $3::int)) v(class, n)
       WHERE p.class = v.class AND priority <> n
      """;

  private static final String REMAP_PAGE =
      """
      WITH page AS (
        SELECT task_id, write_id FROM heal_task WHERE state = 'open' AND write_id > $1
         ORDER BY write_id LIMIT 2000 FOR NO KEY UPDATE
      ), remapped AS (
        UPDATE heal_task t SET priority = p2.priority
          FROM page JOIN segment s USING (write_id) %s JOIN heal_priority p2 ON p2.class = b.class
         WHERE t.task_id = page.task_id AND NOT t.requested AND t.priority <> p2.priority AND %s)
      SELECT max(write_id::text)::uuid FROM page
      """
          .formatted(SegmentSql.JOIN_OWNERS, UploadTasks.IS_REPAIR);

  private final Database db;

  public DamageReportRepository(Database db) {
    this.db = db;
  }

  /// Enqueues the damage and ignores inconclusive evidence. An unreachable shard also gets a task,
  /// because it counts as absent if it stays unreachable.
  public Future<DamageReported> report(ReportDamage request) {
    var damages = request.damages().stream().filter(DamageReportRepository::needsTask).toList();
    if (damages.isEmpty()) {
      return Future.succeededFuture(new DamageReported(0));
    }
    var params = toParameters(damages);
    var writeIds =
        damages.stream().map(d -> SqlIds.uuid(d.writeId())).distinct().toArray(UUID[]::new);
    return db.inTransaction(tx ->
        Database.run(tx, LOCK_LIVE, (Object) writeIds)
            .compose(_ -> Database.run(tx, UPSERT_TASKS, taskParameters(params, request)))
            .compose(rows -> {
              if (rows.size() == 0) {
                return Future.succeededFuture(new DamageReported(0));
              }
              boolean foundOutsideScan = request.cause() != HealCause.SCAN;
              Future<?> recorded =
                  foundOutsideScan
                      ? Database.run(tx, RECORD_VERIFY_SAMPLES, params.values())
                      : Future.succeededFuture();
              return recorded
                  .compose(_ -> Database.run(tx, UPSERT_DAMAGES, params.values()))
                  .compose(_ -> refreshRedundancy(tx, existingTaskIds(rows)))
                  .map(_ -> new DamageReported(rows.size()));
            }));
  }

  private static boolean needsTask(Damage damage) {
    return damage.evidence().isDamage() || damage.evidence() == ShardStatus.UNREACHABLE;
  }

  private static List<Long> existingTaskIds(RowSet<Row> rows) {
    return rows.stream()
        .filter(row -> !row.getBoolean("fresh"))
        .map(row -> row.getLong(0))
        .toList();
  }

  private static UnnestParameters toParameters(List<Damage> damages) {
    var params = new UnnestParameters(ID, INT, ID, TEXT, TEXT, BOOL, TEXT);
    for (var damage : damages) {
      SqlIds.requireText("detail", damage.detail());
      params.add(
          SqlIds.uuid(damage.writeId()),
          damage.shardIndex(),
          SqlIds.uuid(damage.attemptId()),
          damage.originId(),
          damage.evidence().name(),
          damage.manifestOnly(),
          damage.detail());
    }
    return params;
  }

  private static @Nullable Object[] taskParameters(UnnestParameters params, ReportDamage request) {

    var priority = request.priority();
    boolean foreground = request.cause() == HealCause.READ || request.cause() == HealCause.WRITE;
    return params.valuesFollowedBy(
        request.cause().toString(),
        request.scanId(),
        priority == null ? null : PriorityCodec.encode(priority),
        (foreground ? HealMode.REAL_TIME : HealMode.BACKGROUND).toString());
  }

  /// Recomputes how many more losses the segments of these tasks tolerate.
  static Future<Void> refreshRedundancy(SqlConnection tx, List<Long> taskIds) {
    return taskIds.isEmpty()
        ? Future.succeededFuture()
        : Database.run(tx, REFRESH_REDUNDANCY, (Object) taskIds.toArray(Long[]::new)).mapEmpty();
  }

  /// Reads the queue only if the mapping has changed, because every start sends it.
  public Future<EmptyResponse> remapPriorities(RemapPriorities request) {
    return db.query(
            SAVE_PRIORITIES,
            PriorityCodec.encode(request.critical()),
            PriorityCodec.encode(request.important()),
            PriorityCodec.encode(request.standard()))
        .compose(changed -> changed.rowCount() == 0 ? Future.succeededFuture() : remapTasks())
        .map(new EmptyResponse());
  }

  private Future<Void> remapTasks() {
    return PagingLoop.<UUID, RowSet<Row>>forEach(
        id ->
            db.inTransaction(tx -> Database.run(tx, REMAP_PAGE, id == null ? new UUID(0, 0) : id)),
        page -> page.iterator().next().getUUID(0),
        Future::succeededFuture);
  }
}
