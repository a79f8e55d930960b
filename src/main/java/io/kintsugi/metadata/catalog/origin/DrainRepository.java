package io.kintsugi.metadata.catalog.origin;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.BOOL;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.Drain;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainList;
import io.kintsugi.contract.origin.CatalogRegistryContract.EnqueueMoves;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListDrains;
import io.kintsugi.contract.origin.CatalogRegistryContract.MovesEnqueued;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDrain;
import io.kintsugi.contract.origin.DrainState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.changelog.JournaledTables;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.object.SegmentSql;
import io.kintsugi.metadata.catalog.origin.OriginUsageQuery.SoleCopies;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Stores the state and progress of drains and rebalancing, and enqueues their shard moves as heal
/// tasks.
public final class DrainRepository {
  private static final int MAX_TASKS = 10_000;

  /// SQL condition: location `l` is on one of the origins `$1`, and no other origin that is not out
  /// has an undamaged copy.
  public static final String IS_SOLE_COPY =
      "l.origin_id = ANY($1::text[]) AND s.live AND "
          + OriginOutageRepository.IS_VALID_LOCATION
          + """
           AND NOT EXISTS (
             SELECT FROM location x JOIN origin q ON q.origin_id = x.origin_id
              WHERE x.write_id = l.write_id AND x.shard_index = l.shard_index
                AND x.attempt_id <> l.attempt_id AND x.state = 'durable' AND q.state = 'ready'
                AND q.incarnation = x.origin_incarnation AND NOT x.origin_id = ANY($1::text[])
                AND NOT EXISTS (SELECT FROM origin_outage a
                                 WHERE a.origin_id = x.origin_id AND a.is_out)
                AND NOT EXISTS (SELECT FROM heal_task t JOIN heal_damage d USING (task_id)
                                 WHERE t.write_id = x.write_id AND t.state = 'open'
                                   AND d.attempt_id = x.attempt_id))
          """;

  /// Counts an origin's sole copies before it is removed, if the counters are unavailable. Copies
  /// on origins that are merely down do not count here either.
  static final String COUNT_REMAINING =
      "SELECT count(*) FROM location l"
          + " JOIN origin o USING (origin_id) JOIN segment s USING (write_id) WHERE "
          + IS_SOLE_COPY.replace(" AND a.is_out", "");

  private static final String LIST =
      "SELECT origin_id, state, target_origin_id, started_at, moved_segments, moved_bytes FROM"
          + " origin_drain ORDER BY origin_id";

  /// Restarting a finished drain resets its counters; resuming a paused one does not.
  private static final String SAVE =
      """
      INSERT INTO origin_drain AS d (origin_id, state, target_origin_id) VALUES ($1, $2, $3)
      ON CONFLICT (origin_id) DO UPDATE SET state = $2, target_origin_id = $3,
        started_at = CASE WHEN d.state = 'done' THEN now() ELSE d.started_at END,
        moved_segments = CASE WHEN d.state = 'done' AND $2 = 'running' THEN 0
                              ELSE d.moved_segments END,
        moved_bytes = CASE WHEN d.state = 'done' AND $2 = 'running' THEN 0 ELSE d.moved_bytes END
      """;

  private static final String TARGETS =
      "target AS MATERIALIZED (SELECT * FROM unnest($2::text[], $3::text[], $4::bool[], $9::text[], $10::text[])"
          + " AS s(origin_id, domain, usable, group_name, storage_class))";

  /// Yields a segment once per shard to move.
  private static final String CANDIDATES =
      "candidate AS (SELECT l.write_id, l.origin_id, s.k, s.m, s.storage_class FROM location l"
          + " JOIN origin o USING (origin_id) JOIN segment s USING (write_id) WHERE "
          + IS_SOLE_COPY
          + """
           AND NOT EXISTS (SELECT FROM heal_task t
                            WHERE t.write_id = l.write_id AND t.state = 'open')
          )
          """;

  /// SQL expression: how many more shards of segment `c` the placement group of `s` may take, apart
  /// from those being moved; null if there is no limit.
  public static final String GROUP_HEADROOM =
      """
      CASE WHEN s.group_name IS NOT NULL AND c.m > 0 THEN greatest(0, c.m - (
        SELECT count(DISTINCT x.shard_index) FROM location x JOIN target y USING (origin_id)
         WHERE x.write_id = c.write_id AND y.group_name = s.group_name
           AND NOT x.origin_id = ANY($1::text[]))) END\
      """;

  /// SQL condition: a writable failure domain has no shard of segment `c`, apart from those being
  /// moved, and its placement group has headroom. A shard stays in the storage class of its origin,
  /// unless a drain finds it outside the class of its segment.
  private static final String HAS_FREE_DOMAIN =
      """
      EXISTS (
        SELECT FROM target s WHERE s.usable AND coalesce((
          SELECT f.storage_class = s.storage_class OR ($5 = 'drain' AND f.storage_class <> c.storage_class)
            FROM target f WHERE f.origin_id = c.origin_id), s.storage_class = c.storage_class)
        AND s.domain NOT IN (
          SELECT coalesce(y.domain, x.origin_id) FROM location x
            LEFT JOIN target y USING (origin_id)
           WHERE x.write_id = c.write_id AND NOT x.origin_id = ANY($1::text[]))
          AND coalesce(%s, 1) > 0)\
      """
          .formatted(GROUP_HEADROOM);

  /// SQL condition: segment `c` is in a Replicated bucket and has at least `$7` usable replicas
  /// elsewhere.
  public static final String HAS_ENOUGH_REPLICAS =
      """
      c.k = 1 AND $7::int <= (
        SELECT count(DISTINCT x.origin_id) FROM location x JOIN origin q USING (origin_id)
         WHERE x.write_id = c.write_id AND NOT x.origin_id = ANY($1::text[])
           AND x.state = 'durable' AND q.state = 'ready' AND q.incarnation = x.origin_incarnation
           AND NOT EXISTS (SELECT FROM origin_outage a
                            WHERE a.origin_id = x.origin_id AND a.is_out)) AND\
      """
          + " "
          + SegmentSql.IN_REPLICATED_BUCKET;

  private static final String ENQUEUE =
      "WITH "
          + TARGETS
          + ", "
          + CANDIDATES
          + """
          , opened AS (
            INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)
            SELECT f.write_id, $5, 0, 'Background', f.m
              FROM (SELECT c.write_id, c.m FROM candidate c WHERE\
          """
          + " CASE WHEN $5 = 'drain' THEN "
          + HAS_FREE_DOMAIN
          + " OR "
          + HAS_ENOUGH_REPLICAS
          + " ELSE NOT (c.k = 1 AND "
          + SegmentSql.IN_REPLICATED_BUCKET
          + ") AND "
          + HAS_FREE_DOMAIN
          + " END"
          + """
           AND c.write_id > $8 ORDER BY c.write_id LIMIT $6) f ORDER BY f.write_id
            ON CONFLICT (write_id) WHERE state = 'open' DO NOTHING
            RETURNING write_id
          )
          SELECT count(*), max(write_id::text)::uuid FROM opened
          """;

  private static final String COUNT_WAITING =
      "WITH " + CANDIDATES + "SELECT count(DISTINCT write_id) FROM candidate";

  /// Waits for concurrent damage reports on these tasks, so that [#DEQUEUE] sees them.
  private static final String LOCK_QUEUED =
      "SELECT FROM heal_task WHERE state = 'open' AND owner IS NULL AND cause = $1"
          + " ORDER BY write_id FOR UPDATE";

  /// Closes unclaimed move tasks that have no damage and no heal request.
  private static final String DEQUEUE =
      """
      UPDATE heal_task t SET state = 'done', outcome = 'interrupted', completed = now()
       WHERE state = 'open' AND owner IS NULL AND cause = $1 AND NOT requested
         AND NOT EXISTS (SELECT FROM heal_damage d WHERE d.task_id = t.task_id)
         AND ($1 = 'rebalance' OR NOT EXISTS (
           SELECT FROM location l JOIN origin_drain r USING (origin_id)
            WHERE l.write_id = t.write_id AND r.state = 'running'))
      """;

  /// Adds the relation `totals` to the counters. Locks in a fixed order, because one segment can
  /// leave several origins.
  private static final String ADD_TOTALS =
      """
      UPDATE origin_drain d SET moved_segments = d.moved_segments + t.shards,
             moved_bytes = d.moved_bytes + t.bytes
        FROM (SELECT n.* FROM totals n JOIN origin_drain x USING (origin_id) WHERE n.shards > 0
               ORDER BY x.origin_id FOR NO KEY UPDATE OF x) t
       WHERE t.origin_id = d.origin_id
      """;

  private static final String ADD_RESTRIPE_PROGRESS =
      """
      WITH totals AS (
        SELECT origin_id, count(*) AS shards, sum(length) AS bytes FROM location
         WHERE write_id = $1 AND state = 'durable' GROUP BY origin_id
      )
      """
          + ADD_TOTALS;

  private static final String ADD_PROGRESS =
      """
      WITH removed AS (
        SELECT r.origin_id, r.length,
               (SELECT cause FROM heal_task WHERE write_id = w.write_id AND state = 'open') AS cause
          FROM (SELECT DISTINCT * FROM unnest($1::uuid[], $2::uuid[]) AS u(write_id, attempt_id)) w
         CROSS JOIN LATERAL (SELECT origin_id, length FROM garbage_shard
                              WHERE write_id = w.write_id AND attempt_id = w.attempt_id OFFSET 0) r
         WHERE EXISTS (SELECT FROM origin_drain)
      ), totals AS (
        SELECT origin_id, count(*) AS shards, sum(length) AS bytes FROM removed GROUP BY origin_id
        UNION ALL
        SELECT '*', count(*), sum(length) FROM removed WHERE cause = 'rebalance'
      )
      """
          + ADD_TOTALS;

  private final Database db;
  private final OriginUsageQuery usage;

  /// The position of the segment scan, by cause.
  private final Map<HealCause, Cursor> cursors = new HashMap<>();

  private record Cursor(List<String> sourceOriginIds, UUID writeId) {}

  DrainRepository(Database db, OriginUsageQuery usage) {
    this.db = db;
    this.usage = usage;
  }

  public Future<DrainList> list(ListDrains request) {
    return db.query(LIST)
        .compose(rows -> {
          var ids = SqlRows.map(rows, row -> row.getString("origin_id"));
          return request.countRemaining() && !ids.isEmpty()
              ? usage.countRemaining(ids).map(left -> toDrains(rows, left, SoleCopies.NONE))
              : Future.succeededFuture(toDrains(rows, Map.of(), SoleCopies.UNKNOWN));
        });
  }

  private static DrainList toDrains(
      RowSet<Row> rows, Map<String, SoleCopies> remaining, SoleCopies otherwise) {
    return new DrainList(
        SqlRows.map(
            rows,
            row -> {
              var id = row.getString("origin_id");
              var left = remaining.getOrDefault(id, otherwise);
              return new Drain(
                  id,
                  LabeledEnum.parse(DrainState.class, row.getString("state")),
                  row.getString("target_origin_id"),
                  row.getOffsetDateTime("started_at").toInstant(),
                  left.shards(),
                  left.bytes(),
                  row.getLong("moved_segments"),
                  row.getLong("moved_bytes"));
            }));
  }

  public Future<DrainList> save(SaveDrain request) {
    var state = request.state();
    if (state == DrainState.NONE || state == DrainState.DRAINED || state == DrainState.BLOCKED) {
      throw KintsugiException.invalid("The drain state must be running, paused or done");
    }
    var cause =
        request.originId().equals(CatalogRegistryContract.REBALANCE)
            ? HealCause.REBALANCE
            : HealCause.DRAIN;
    return db.inTransaction(tx ->
            (state == null
                    ? Database.run(
                        tx, "DELETE FROM origin_drain WHERE origin_id = $1", request.originId())
                    : Database.run(
                        tx, SAVE, request.originId(), state.label(), request.targetOriginId()))
                .compose(_ ->
                    state == DrainState.RUNNING
                        ? Future.succeededFuture()
                        : Database.run(tx, LOCK_QUEUED, cause.toString())
                            .compose(_ -> Database.run(tx, DEQUEUE, cause.toString())))
                .compose(_ -> JournaledTables.append(tx)))
        .compose(_ -> list(new ListDrains(false)));
  }

  /// Enqueues the next page of moves. Segments that have an open task are skipped.
  public Future<MovesEnqueued> enqueueMoves(EnqueueMoves request) {
    CatalogErrors.requirePageSize(request.max(), 1, MAX_TASKS);
    if (!request.cause().isMove()) {
      throw KintsugiException.invalid("The move cause must be drain or rebalance");
    }
    return usage
        .mayHaveSoleCopy(request.sourceOriginIds())
        .compose(any -> any ? search(request) : Future.succeededFuture(new MovesEnqueued(0, 0)));
  }

  private Future<MovesEnqueued> search(EnqueueMoves request) {
    var candidates = new UnnestParameters(TEXT, TEXT, BOOL, TEXT, TEXT);
    request
        .candidates()
        .forEach(candidate ->
            candidates.add(
                candidate.originId(),
                candidate.domain(),
                candidate.writable(),
                candidate.group(),
                candidate.storageClass()));
    var sourceOriginIds = (Object) request.sourceOriginIds().toArray(String[]::new);
    var values = candidates.values(sourceOriginIds);
    return enqueueNextPage(request, values)
        .compose(enqueued -> {
          // Restart from the beginning, since skipped segments may now have a free failure domain.
          boolean restart = enqueued == 0 && cursors.remove(request.cause()) != null;
          return restart ? enqueueNextPage(request, values) : Future.succeededFuture(enqueued);
        })
        .compose(enqueued ->
            enqueued > 0
                ? Future.succeededFuture(new MovesEnqueued(enqueued, 0))
                : db.query(COUNT_WAITING, sourceOriginIds)
                    .map(
                        remaining -> new MovesEnqueued(0, remaining.iterator().next().getLong(0))));
  }

  /// Continues after the last enqueued segment to avoid rescanning earlier ones for each page.
  private Future<Long> enqueueNextPage(EnqueueMoves request, @Nullable Object[] values) {
    var cursor = cursors.get(request.cause());
    var after =
        cursor != null && cursor.sourceOriginIds().equals(request.sourceOriginIds())
            ? cursor.writeId()
            : new UUID(0, 0);
    return db.inTransaction(tx ->
            Database.run(
                tx,
                ENQUEUE,
                values[0],
                values[1],
                values[2],
                values[3],
                request.cause().toString(),
                request.max(),
                request.minReplicas(),
                after,
                values[4],
                values[5]))
        .map(rows -> {
          var row = rows.iterator().next();
          var writeId = row.getUUID(1);
          if (writeId != null) {
            cursors.put(request.cause(), new Cursor(request.sourceOriginIds(), writeId));
          }
          return row.getLong(0);
        });
  }

  /// Adds moved shards to the drain's counters, in the transaction that moved them.
  public static Future<?> recordProgress(SqlConnection tx, UUID writeId, List<UUID> oldAttemptIds) {
    return recordProgress(tx, Collections.nCopies(oldAttemptIds.size(), writeId), oldAttemptIds);
  }

  /// Counts the copies of several segments, given as two lists of the same length.
  public static Future<?> recordProgress(
      SqlConnection tx, List<UUID> writeIds, List<UUID> oldAttemptIds) {
    return oldAttemptIds.isEmpty()
        ? Future.succeededFuture()
        : Database.run(
            tx, ADD_PROGRESS, writeIds.toArray(UUID[]::new), oldAttemptIds.toArray(UUID[]::new));
  }

  /// Counts the shards of a segment that a restripe replaced as moved.
  public static Future<?> recordRestripe(SqlConnection tx, UUID oldWriteId) {
    return Database.run(tx, ADD_RESTRIPE_PROGRESS, oldWriteId);
  }
}
