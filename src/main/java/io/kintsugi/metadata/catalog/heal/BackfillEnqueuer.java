package io.kintsugi.metadata.catalog.heal;

import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.CatalogOutageContract.BackfillsEnqueued;
import io.kintsugi.contract.origin.CatalogOutageContract.EnqueueBackfills;
import io.kintsugi.contract.origin.CatalogOutageContract.EnqueueTrims;
import io.kintsugi.contract.origin.CatalogOutageContract.TrimsEnqueued;
import io.kintsugi.contract.origin.CatalogRegistryContract.EnqueueRemovedShards;
import io.kintsugi.contract.origin.CatalogRegistryContract.RemovedShardsEnqueued;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.origin.OriginOutageRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Pages through all live segments and enqueues the heal tasks needed after an origin goes out, is
/// removed or returns.
public final class BackfillEnqueuer {
  private static final int MAX_PAGE_SIZE = 10_000;
  private static final UUID MIN_UUID = new UUID(0, 0);
  private static final UUID MAX_UUID = new UUID(-1, -1);

  private static final String PAGE =
      """
      WITH page AS MATERIALIZED (
        SELECT write_id, m FROM segment WHERE live AND write_id > $1 AND write_id <= $2
      )\
      """;

  /// `OFFSET 0` forces key lookups, regardless of planner statistics.
  private static final String COPIES =
      PAGE
          + """

          SELECT p.write_id, p.m, l.shard_index, l.attempt_id, l.origin_id,
                 coalesce(%s, false) AS valid
            FROM page p
            JOIN LATERAL (SELECT * FROM location WHERE write_id = p.write_id OFFSET 0) l ON true
            LEFT JOIN origin o USING (origin_id)
           ORDER BY p.write_id, l.shard_index
          """
              .formatted(OriginOutageRepository.IS_VALID_LOCATION);

  /// Fixes the end of the page before it is read, because segments are added and deleted
  /// concurrently.
  private static final String PAGE_END =
      "SELECT max(write_id::text)::uuid, count(*) FROM (SELECT write_id FROM segment"
          + " WHERE live AND write_id > $1 ORDER BY write_id LIMIT $2) page";

  private static final String ENQUEUE_TRIMS =
      PAGE
          + """
          , duplicated AS MATERIALIZED (
            SELECT p.write_id, p.m FROM page p JOIN location l USING (write_id)
             GROUP BY p.write_id, p.m HAVING count(*) > count(DISTINCT l.shard_index)
          ), opened AS (
            INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)
            SELECT w.write_id, 'trim', 0, 'Background', w.m
              FROM duplicated w JOIN segment s USING (write_id) WHERE s.live
             ORDER BY w.write_id
            ON CONFLICT (write_id) WHERE state = 'open' DO NOTHING
            RETURNING write_id
          )
          SELECT (SELECT count(*) FROM opened),
                 (SELECT count(*) FROM duplicated w
                   WHERE EXISTS (SELECT FROM heal_task t WHERE t.write_id = w.write_id
                                    AND t.state = 'open' AND t.cause <> 'trim'))
          """;

  /// `OFFSET 0` forces key lookups for existing reports, regardless of planner statistics.
  private static final String SHARDS_ON_REMOVED_ORIGINS =
      PAGE
          + """
          , removed AS MATERIALIZED (
            SELECT origin_id FROM origin WHERE state = 'removed'
          )
          SELECT l.write_id, l.shard_index, l.attempt_id, l.origin_id
            FROM page p JOIN location l USING (write_id)
           WHERE l.origin_id IN (SELECT origin_id FROM removed)
             AND NOT EXISTS (SELECT FROM (SELECT task_id FROM heal_task t
                                          WHERE t.write_id = l.write_id
                                            AND t.state = 'open' OFFSET 0) t
                              JOIN LATERAL (SELECT FROM heal_damage d
                                             WHERE d.task_id = t.task_id
                                               AND d.shard_index = l.shard_index
                                               AND d.attempt_id = l.attempt_id OFFSET 0) d
                                                 ON true OFFSET 0)
           ORDER BY l.write_id, l.shard_index
          """;

  private final Database db;
  private final DamageReportRepository reports;

  public BackfillEnqueuer(Database db, DamageReportRepository reports) {
    this.db = db;
    this.reports = reports;
  }

  public Future<BackfillsEnqueued> enqueueBackfills(EnqueueBackfills request) {
    var after = parseCursor(request.after(), request.max());
    return findPageEnd(after, request.max())
        .compose(page ->
            db.query(COPIES, after, page.end())
                .compose(rows -> {
                  var plan = toPlan(rows, request);
                  return reports
                      .report(new ReportDamage(plan.damages, HealCause.BACKFILL, null, null))
                      .map(reported ->
                          new BackfillsEnqueued(
                              reported.reported(), plan.waiting, plan.deferred, page.nextAfter()));
                }));
  }

  private static final class BackfillPlan {
    final ArrayList<Damage> damages = new ArrayList<>();
    long waiting;
    long deferred;
  }

  private static BackfillPlan toPlan(RowSet<Row> rows, EnqueueBackfills request) {
    var rowsBySegment = new LinkedHashMap<UUID, List<Row>>();
    rows.forEach(row ->
        rowsBySegment.computeIfAbsent(row.getUUID("write_id"), _ -> new ArrayList<>()).add(row));
    var plan = new BackfillPlan();
    rowsBySegment.forEach((writeId, copies) -> {
      var decision =
          BackfillDecision.of(
              copies.getFirst().getInteger("m"),
              copies.stream().map(BackfillEnqueuer::toCopy).toList(),
              request);
      switch (decision.outcome()) {
        case COMPLETE -> {}
        case DEFERRED -> plan.deferred++;
        case NO_FREE_DOMAIN -> plan.waiting++;
        case REBUILD -> decision.lacking().forEach(copy -> plan.damages.add(absent(writeId, copy)));
      }
    });
    return plan;
  }

  private static BackfillDecision.Copy toCopy(Row row) {
    return new BackfillDecision.Copy(
        row.getInteger("shard_index"),
        row.getUUID("attempt_id"),
        row.getString("origin_id"),
        row.getBoolean("valid"));
  }

  private static Damage absent(UUID writeId, BackfillDecision.Copy copy) {
    return new Damage(
        SqlIds.hex(writeId),
        copy.index(),
        SqlIds.hex(copy.attemptId()),
        copy.originId(),
        ShardStatus.ABSENT,
        false,
        "origin is out");
  }

  public Future<RemovedShardsEnqueued> enqueueRemovedShards(EnqueueRemovedShards request) {
    var after = parseCursor(request.after(), request.max());
    return findPageEnd(after, request.max())
        .compose(page ->
            db.inTransaction(tx -> Database.run(tx, SHARDS_ON_REMOVED_ORIGINS, after, page.end()))
                .compose(rows -> {
                  var damages = SqlRows.map(rows, BackfillEnqueuer::toMissingShard);
                  return reports.report(new ReportDamage(damages, HealCause.REMOVED, null, null));
                })
                .map(reported -> new RemovedShardsEnqueued(reported.reported(), page.nextAfter())));
  }

  private static Damage toMissingShard(Row row) {
    return new Damage(
        SqlIds.hex(row.getUUID("write_id")),
        row.getInteger("shard_index"),
        SqlIds.hex(row.getUUID("attempt_id")),
        row.getString("origin_id"),
        ShardStatus.MISSING,
        false,
        "origin was removed");
  }

  public Future<TrimsEnqueued> enqueueTrims(EnqueueTrims request) {
    var after = parseCursor(request.after(), request.max());
    return findPageEnd(after, request.max())
        .compose(page ->
            db.inTransaction(tx -> Database.run(tx, ENQUEUE_TRIMS, after, page.end()))
                .map(rows -> {
                  var row = rows.iterator().next();
                  return new TrimsEnqueued(row.getLong(0), row.getLong(1), page.nextAfter());
                }));
  }

  static UUID parseCursor(@Nullable String after, int max) {
    CatalogErrors.requirePageSize(max, 1, MAX_PAGE_SIZE);
    return after == null ? MIN_UUID : SqlIds.uuid(after);
  }

  /// The last write id of a page. `nextAfter` is null on the last page.
  record PageEnd(UUID end, @Nullable String nextAfter) {}

  private Future<PageEnd> findPageEnd(UUID after, int max) {
    return db.query(PAGE_END, after, max)
        .map(rows -> {
          var row = rows.iterator().next();
          return row.getLong(1) < max
              ? new PageEnd(MAX_UUID, null)
              : new PageEnd(row.getUUID(0), SqlIds.hex(row.getUUID(0)));
        });
  }
}
