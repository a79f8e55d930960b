package io.kintsugi.metadata.catalog.heal;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.BOOL;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.LONG;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;

import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.contract.catalog.CatalogRestripeContract.EnqueueRestripes;
import io.kintsugi.contract.catalog.CatalogRestripeContract.RestripesEnqueued;
import io.kintsugi.contract.catalog.CatalogRestripeContract.SegmentSwapped;
import io.kintsugi.contract.catalog.CatalogRestripeContract.SwapSegment;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ShardChanges.SegmentRestriped;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.object.CommitDecision;
import io.kintsugi.metadata.catalog.object.MissedShardEnqueuer;
import io.kintsugi.metadata.catalog.object.PackDeletionFence;
import io.kintsugi.metadata.catalog.object.SegmentRowMapper;
import io.kintsugi.metadata.catalog.object.SegmentSql;
import io.kintsugi.metadata.catalog.object.WriteSessionRepository;
import io.kintsugi.metadata.catalog.origin.DrainRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlClient;
import io.vertx.sqlclient.SqlConnection;
import java.time.OffsetDateTime;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Enqueues segments that have the wrong layout, that are not spread as well as they could be or
/// whose footers show too much, and replaces them with the rewritten segments. Those in the wrong
/// storage class go to the [PendingTransitionRepository].
///
/// In the SQL of this class, `c` is a segment, `b` its bucket, and `w` the class and layout in
/// which it belongs.
public final class RestripeRepository {
  /// Joins version `v` of bucket `b` to `w`.
  static final String JOIN_WANTED = " CROSS JOIN LATERAL target_layout(v.storage_class, b) w ";

  /// The relation `target`, from the [parameters][#toParameters] `$3` to `$9`.
  static final String TARGETS =
      """
      target AS MATERIALIZED (
        SELECT * FROM unnest($3::text[], $4::text[], $5::bool[], $6::bigint[], $7::text[], $8::text[], $9::text[])
          AS s(origin_id, domain, usable, available_bytes, group_name, failure_domain, storage_class))
      """;

  /// SQL expression: the data shards that segment `c` should have. Small segments are always
  /// replicated.
  private static final String TARGET_K =
      "(CASE WHEN c.size_bytes > "
          + ErasureGeometry.SMALL_SEGMENT_BYTES
          + " AND b.strategy <> 'Replicated' THEN w.k ELSE 1 END)";

  /// SQL condition: segment `c` is in the wrong class, or is erasure coded with the wrong layout.
  static final String LAYOUT_DIFFERS =
      "(w.storage_class <> c.storage_class OR (b.strategy <> 'Replicated' AND (c.m <> w.m OR c.k <> "
          + TARGET_K
          + ")))";

  /// SQL condition: enough failure domains in `target` have room for segment `c` in the class and
  /// layout `w`, with at most `m` per placement group.
  static final String LAYOUT_FITS =
      """
      %1$s + w.m <= (
        SELECT coalesce(sum(slots), 0) FROM (
          SELECT least(count(DISTINCT y.domain),
                       CASE WHEN y.group_name IS NOT NULL AND w.m > 0 THEN w.m END) AS slots
            FROM target y
           WHERE y.usable AND y.storage_class = w.storage_class
             AND coalesce(y.available_bytes >= c.size_bytes / %1$s, true)
           GROUP BY y.group_name) g)
      """
          .formatted(TARGET_K);

  /// SQL condition: segment `c` would not survive the loss of a placement group. Duplicated shards
  /// do not count, because a trim is cheaper than a rewrite.
  private static final String IS_CONCENTRATED =
      """
      (c.m > 0 AND EXISTS (SELECT FROM target WHERE group_name IS NOT NULL) AND EXISTS (
        SELECT FROM location x JOIN target y USING (origin_id)
         WHERE x.write_id = c.write_id AND y.storage_class = c.storage_class
           AND y.group_name IS NOT NULL AND NOT EXISTS (
           SELECT FROM location z WHERE z.write_id = x.write_id AND z.shard_index = x.shard_index
              AND z.attempt_id <> x.attempt_id)
         GROUP BY y.group_name HAVING count(*) > c.m))
      """;

  /// SQL condition: segment `c` has several shards in one failure domain, and one of them could go
  /// to an unused failure domain without adding to another placement group that has shards.
  private static final String CAN_SPREAD_WIDER =
      """
      (c.m > 0 AND (SELECT count(DISTINCT failure_domain) < count(*) FROM target) AND EXISTS (
        SELECT FROM (
          SELECT y.group_name FROM location x JOIN target y USING (origin_id)
           WHERE x.write_id = c.write_id AND y.storage_class = c.storage_class AND NOT EXISTS (
             SELECT FROM location z WHERE z.write_id = x.write_id AND z.shard_index = x.shard_index
                AND z.attempt_id <> x.attempt_id)
           GROUP BY y.failure_domain, y.group_name HAVING count(*) > 1) crowded, target s
         WHERE s.usable AND s.storage_class = c.storage_class
           AND coalesce(s.available_bytes >= c.shard_bytes, true) AND NOT EXISTS (
           SELECT FROM location x JOIN target y USING (origin_id)
            WHERE x.write_id = c.write_id AND y.storage_class = c.storage_class
              AND (y.failure_domain = s.failure_domain
                   OR (y.group_name = s.group_name AND s.group_name <> crowded.group_name)))))
      """;

  /// SQL condition: origin `s` is in the class of segment `c`, has room for a shard, and is in a
  /// failure domain that has none.
  private static final String IS_VACANT =
      """
      s.usable AND s.storage_class = c.storage_class AND coalesce(s.available_bytes >= c.shard_bytes, true)
      AND s.domain NOT IN (
        SELECT y.domain FROM location x JOIN target y USING (origin_id) WHERE x.write_id = c.write_id)
      """;

  /// SQL condition: all replicas are on writable origins, and another failure domain has capacity
  /// for one. A rewrite then increases the replica count.
  private static final String LACKS_COPIES =
      """
      c.k = 1 AND (
        SELECT count(*) < 9 AND bool_and(coalesce(y.usable AND y.storage_class = c.storage_class, false))
          FROM location x LEFT JOIN target y USING (origin_id) WHERE x.write_id = c.write_id)
      AND EXISTS (SELECT FROM target s WHERE %s)
      """
          .formatted(IS_VACANT);

  /// SQL condition: segment `c` has a shard outside its class, which can return or is a surplus
  /// replica. If the shard has another copy within the class, a trim is enough.
  private static final String CAN_RETURN_SHARD =
      """
      CASE WHEN (SELECT count(DISTINCT storage_class) > 1 FROM target) AND EXISTS (
        SELECT FROM location l JOIN target f USING (origin_id)
         WHERE l.write_id = c.write_id AND f.storage_class <> c.storage_class AND NOT EXISTS (
           SELECT FROM location x JOIN target y USING (origin_id)
            WHERE x.write_id = l.write_id AND x.shard_index = l.shard_index
              AND y.storage_class = c.storage_class AND y.usable))
      THEN EXISTS (
        SELECT FROM target s WHERE %s AND (s.group_name IS NULL OR c.m = 0 OR c.m > (
          SELECT count(*) FROM location x JOIN target y USING (origin_id)
           WHERE x.write_id = c.write_id AND y.storage_class = c.storage_class
             AND y.group_name = s.group_name)))
        OR (c.k = 1 AND %s AND 2 <= (
          SELECT count(*) FROM location x JOIN target y USING (origin_id)
           WHERE x.write_id = c.write_id AND y.storage_class = c.storage_class AND y.usable))
      END
      """
          .formatted(IS_VACANT, SegmentSql.IN_REPLICATED_BUCKET);

  /// SQL condition: the footer of segment `c` has the digests of the encrypted version `v` in the
  /// clear.
  private static final String SHOWS_DIGESTS =
      "(before_format_5(c.write_id) AND (v.headers ->> 'x-kintsugi-data-key') IS NOT NULL)";

  /// A segment has only one open task, so a task that cannot succeed must not exclude one that can.
  /// Queued moves and failed repairs therefore become restripes, which also move and repair. A
  /// failed restripe that no longer fits the pool becomes a move if a drain waits for it.
  ///
  /// A transition is pending only for the sweep that finds it, because later ones need not repeat
  /// for it.
  private static final String ENQUEUE =
      """
      WITH %s, page AS MATERIALIZED (
        SELECT write_id, owner_id, k, m, size_bytes, shard_bytes, storage_class FROM segment
         WHERE live AND write_id > $1 ORDER BY write_id LIMIT $2
      ), mismatched AS MATERIALIZED (
        SELECT c.write_id, c.m, b.strategy = 'Replicated' AS replicated,
               w.storage_class <> c.storage_class AS transition, %s AS fits
          FROM page c JOIN version v ON v.version_id = c.owner_id JOIN bucket b USING (bucket_id) %s
         WHERE %s OR %s OR CASE WHEN b.strategy = 'Replicated' THEN %s ELSE %s OR %s END
      ), strayed AS MATERIALIZED (
        SELECT write_id, m FROM page c WHERE %s AND write_id NOT IN (
          SELECT write_id FROM mismatched WHERE replicated OR fits OR transition)
      ), opened AS (
        INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)
        SELECT write_id, cause, 0, 'Background', m FROM (
          SELECT write_id, 'restripe' AS cause, m FROM mismatched WHERE (replicated OR fits) AND NOT transition
          UNION ALL SELECT write_id, 'drain', m FROM strayed) due
         WHERE NOT $10
         ORDER BY write_id
        ON CONFLICT (write_id) WHERE state = 'open' DO NOTHING
        RETURNING write_id
      ), converted AS (
        UPDATE heal_task h SET cause = CASE WHEN c.fits THEN 'restripe' ELSE 'drain' END, due = now()
          FROM mismatched c CROSS JOIN LATERAL (
            SELECT task_id FROM heal_task t
             WHERE t.write_id = c.write_id AND t.state = 'open' AND t.owner IS NULL
               AND NOT t.unrecoverable AND NOT c.replicated AND NOT c.transition AND NOT $10
               AND CASE WHEN c.fits
                        THEN t.cause IN ('drain', 'rebalance')
                          OR (t.cause <> 'restripe' AND t.failures > 0)
                        ELSE t.cause = 'restripe' AND t.failures > 0 AND EXISTS (
                          SELECT FROM location l JOIN origin_drain d USING (origin_id)
                           WHERE l.write_id = c.write_id AND d.state = 'running') END
               FOR UPDATE SKIP LOCKED) waiting
         WHERE h.task_id = waiting.task_id
        RETURNING c.fits
      )
      SELECT (SELECT count(*) FROM opened) + (SELECT count(*) FROM converted WHERE fits),
             count(*), max(write_id::text)::uuid,
             (SELECT count(*) FROM mismatched WHERE CASE WHEN transition THEN $10 ELSE fits AND NOT replicated END)
               + (SELECT count(*) FROM strayed),
             ARRAY(SELECT write_id FROM mismatched WHERE transition AND NOT $10)
        FROM page
      """
          .formatted(
              TARGETS,
              LAYOUT_FITS,
              JOIN_WANTED,
              LAYOUT_DIFFERS,
              SHOWS_DIGESTS,
              LACKS_COPIES,
              IS_CONCENTRATED,
              CAN_SPREAD_WIDER,
              CAN_RETURN_SHARD);

  /// SQL condition: task `t` is an unclaimed restripe of a segment after `$1` and up to `$2`.
  private static final String IS_QUEUED =
      "t.state = 'open' AND t.owner IS NULL AND t.cause = 'restripe' AND t.write_id > $1"
          + " AND ($2::uuid IS NULL OR t.write_id <= $2)";

  /// Waits for concurrent damage reports on these tasks, so that [#DEQUEUE] sees them.
  private static final String LOCK_QUEUED =
      "SELECT FROM heal_task t WHERE " + IS_QUEUED + " ORDER BY write_id FOR UPDATE";

  /// Keeps the tasks that also stand for a repair.
  private static final String DEQUEUE =
      "UPDATE heal_task t SET state = 'done', outcome = 'interrupted', completed = now() WHERE "
          + IS_QUEUED
          + " AND NOT t.requested AND t.failures = 0"
          + " AND NOT EXISTS (SELECT FROM heal_damage d WHERE d.task_id = t.task_id)";

  private static final String LOCK_OLD =
      """
      SELECT s.live, s.owner_id, s.ordinal, s.at_offset, s.size_bytes, s.storage_class, v.bucket_id
        FROM segment s LEFT JOIN version v ON v.version_id = s.owner_id
       WHERE s.write_id = $1 FOR UPDATE OF s
      """;

  private final Database db;

  public RestripeRepository(Database db) {
    this.db = db;
  }

  public Future<RestripesEnqueued> enqueue(EnqueueRestripes request) {
    var after = BackfillEnqueuer.parseCursor(request.after(), request.max());
    boolean paused = request.paused();
    var values = toValues(after, request.max(), request.candidates(), paused);
    return db.inTransaction(tx -> Database.run(tx, ENQUEUE, values))
        .compose(rows -> {
          var row = rows.iterator().next();
          var last = row.getLong(1) < request.max() ? null : row.getUUID(2);
          Future<Long> transitions =
              paused
                  ? dequeue(after, last).map(0L)
                  : PendingTransitionRepository.add(db, row.getArrayOfUUIDs(4));
          return transitions.map(added ->
              new RestripesEnqueued(
                  row.getLong(0), row.getLong(3) + added, last == null ? null : SqlIds.hex(last)));
        });
  }

  /// Returns the ten parameters of a statement with [#TARGETS].
  static Object[] toValues(
      Object first, Object second, List<CandidateOrigin> candidates, Object last) {
    var leading = toParameters(candidates).values(first, second);
    var values = Arrays.copyOf(leading, leading.length + 1);
    values[leading.length] = last;
    return values;
  }

  private Future<?> dequeue(UUID after, @Nullable UUID last) {
    return db.inTransaction(tx ->
        Database.run(tx, LOCK_QUEUED, after, last)
            .compose(_ -> Database.run(tx, DEQUEUE, after, last)));
  }

  /// Returns the columns of the `target` relation.
  public static UnnestParameters toParameters(List<CandidateOrigin> origins) {
    var parameters = new UnnestParameters(TEXT, TEXT, BOOL, LONG, TEXT, TEXT, TEXT);
    for (var origin : origins) {
      parameters.add(
          origin.originId(),
          origin.domain(),
          origin.writable(),
          origin.availableBytes(),
          origin.group(),
          origin.failureDomain(),
          origin.storageClass());
    }
    return parameters;
  }

  public Future<SegmentSwapped> swap(SwapSegment request) {
    var old = SqlIds.uuid(request.oldWriteId());
    CommitDecision.requireIdOfSession(request.sessionId(), request.segment().writeId());
    CommitDecision.requireShards(request.sessionId(), request.segment());
    return db.<SegmentSwapped>inTransaction(
            tx -> {
              var sessions = WriteSessionRepository.lock(tx, request.sessionId());
              var segment = Database.run(tx, LOCK_OLD, old);
              var claim =
                  Database.run(
                      tx,
                      ShardLocationUpdater.LOCK_CLAIM,
                      request.taskId(),
                      request.attempt(),
                      old);
              var existing =
                  Database.run(
                      tx,
                      "SELECT 1 FROM segment WHERE write_id = $1",
                      SqlIds.uuid(request.segment().writeId()));
              var markedForDeletion =
                  PackDeletionFence.findMarked(tx, request.segment().locations().stream());
              var refused = WriteSessionRepository.findRefused(tx, Stream.of(request.segment()));
              // Follows the lock on the segment, for which an assignment waits.
              var wanted = Database.run(tx, "SELECT transition_target($1)", old);
              return Future.all(
                      sessions, segment, claim, existing, markedForDeletion, refused, wanted)
                  .compose(_ -> {
                    if (existing.result().size() > 0) {
                      return Future.succeededFuture(new SegmentSwapped(true));
                    }
                    var row = liveRowOrNull(segment.result());
                    if (row == null) {
                      return Future.succeededFuture(new SegmentSwapped(false));
                    }
                    validateSwap(request, sessions.result(), claim.result(), row);
                    validateClass(
                        request.segment(),
                        row.getString("storage_class"),
                        wanted.result().iterator().next().getString(0));
                    if (!refused.result().isEmpty()) {
                      throw WriteSessionRepository.writeRefused();
                    }
                    if (!markedForDeletion.result().isEmpty()) {
                      throw PackDeletionFence.packMarkedForDeletion();
                    }
                    return swap(tx, request, row);
                  });
            })
        .onSuccess(_ -> CrashPoint.SWAP_COMMITTED.hit());
  }

  /// A restripe may always keep the class, even if the segment waits for a transition.
  ///
  /// @param wanted null if the old segment is in the class in which it belongs
  private static void validateClass(Segment segment, String present, @Nullable String wanted) {
    if (segment.storageClass().equals(present)) {
      return;
    }
    if (!segment.storageClass().equals(wanted)) {
      throw KintsugiException.conflict(
          "The segment no longer belongs in storage class " + segment.storageClass(),
          FailureReason.STORAGE_CLASS);
    }
    if (!segment.locations().stream().allMatch(ShardLocation::durable)) {
      throw KintsugiException.conflict(
          "Cannot move the segment to storage class %s: a shard was not written"
              .formatted(segment.storageClass()),
          FailureReason.STORAGE_CLASS);
    }
  }

  private static @Nullable Row liveRowOrNull(RowSet<Row> rows) {
    var row = rows.size() == 0 ? null : rows.iterator().next();
    return row != null && row.getBoolean("live") && row.getInteger("bucket_id") != null
        ? row
        : null;
  }

  private static void validateSwap(
      SwapSegment request, RowSet<Row> sessions, RowSet<Row> claim, Row old) {
    var lowWatermark = sessions.size() == 0 ? null : sessions.iterator().next().getLong(1);
    @Nullable KintsugiException failure =
        CommitDecision.checkSession(request.sessionId(), List.of(request.segment()), lowWatermark);
    if (failure != null) {
      throw failure;
    }
    if (claim.size() == 0) {
      throw HealClaimRepository.claimLost(request.taskId());
    }
    if (request.segment().sizeBytes() != old.getLong("size_bytes")) {
      throw KintsugiException.invalid("The replacement segment differs in size from the original");
    }
  }

  private static Future<SegmentSwapped> swap(SqlConnection tx, SwapSegment request, Row old) {
    var owner = old.getUUID("owner_id");
    var segment =
        withPosition(request.segment(), old.getInteger("ordinal"), old.getLong("at_offset"));
    var missed = new MissedShardEnqueuer();
    missed.add(old.getInteger("bucket_id"), List.of(segment));
    var sequencer = new ChangeSequencer();
    sequencer.addChange(
        ChangeKind.SEGMENT_RESTRIPED,
        new SegmentRestriped(
            request.oldWriteId(), SqlIds.hex(owner), StoredObjectMapper.toStored(segment)));
    sequencer.markDataWritten();
    return replace(tx, request.oldWriteId(), owner, segment, null)
        .compose(_ -> missed.insert(tx))
        .compose(_ -> DrainRepository.recordRestripe(tx, SqlIds.uuid(request.oldWriteId())))
        .compose(_ ->
            PendingTransitionRepository.recordRestripe(tx, request.oldWriteId(), segment.writeId()))
        .compose(_ -> sequencer.append(tx))
        .map(_ -> {
          CrashPoint.SWAP_COMMITTING.hit();
          return new SegmentSwapped(true);
        });
  }

  /// @param at the time of the replacement, or null for now
  private static Future<?> replace(
      SqlClient client,
      String oldWriteId,
      UUID owner,
      Segment segment,
      @Nullable OffsetDateTime at) {
    var rows = new SegmentRowMapper();
    rows.add(owner, List.of(segment));
    return rows.insert(client)
        .compose(_ ->
            Database.run(
                client,
                "UPDATE segment SET live = false, restriped = true,"
                    + " deleted_at = coalesce($2::timestamptz, now()) WHERE write_id = $1",
                SqlIds.uuid(oldWriteId),
                at));
  }

  public static Future<?> replay(SqlClient client, SegmentRestriped change, OffsetDateTime at) {
    return replace(
            client,
            change.oldWriteId(),
            SqlIds.uuid(change.ownerId()),
            StoredObjectMapper.fromStored(change.segment()),
            at)
        .compose(_ ->
            Database.run(
                client,
                "UPDATE segment SET created = $2 WHERE write_id = $1",
                SqlIds.uuid(change.segment().writeId()),
                at));
  }

  private static Segment withPosition(Segment segment, int ordinal, long offset) {
    return new Segment(
        ordinal,
        segment.writeId(),
        offset,
        segment.sizeBytes(),
        segment.layout(),
        segment.footerBytes(),
        segment.footerSha256(),
        segment.shardSha256(),
        segment.shardBytes(),
        segment.locations(),
        segment.storageClass());
  }
}
