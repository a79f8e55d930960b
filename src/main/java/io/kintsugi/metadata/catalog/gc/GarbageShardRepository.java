package io.kintsugi.metadata.catalog.gc;

import static io.kintsugi.contract.catalog.CatalogLeaseContract.GC_LEASE;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;

import io.kintsugi.contract.catalog.CatalogGcContract.ConfirmDeleted;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageShard;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageShardPage;
import io.kintsugi.contract.catalog.CatalogGcContract.ListGarbageShards;
import io.kintsugi.contract.catalog.CatalogGcContract.RetireSegments;
import io.kintsugi.contract.catalog.CatalogGcContract.SegmentsRetired;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.cluster.LeaseRepository;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.object.WriteSessionRepository;
import io.kintsugi.metadata.catalog.quota.GarbageQuota;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.UUID;
import java.util.function.LongSupplier;

/// Tracks unreferenced shards until their origin confirms their deletion.
///
/// The rows of a deleted segment and its version remain as tombstones while any of its shards may
/// exist, so that data on a returning origin is recognized as deleted.
public final class GarbageShardRepository {
  private static final int MAX_PAGE_SIZE = 1000;

  /// Long enough for a read that has just looked up an object to hold its data.
  private static final long URGENT_GRACE_MILLIS = 5_000;

  /// How long removed delete markers and aborted uploads keep their rows, which no quota counts.
  private static final long MAX_TOMBSTONE_MILLIS = 600_000;

  private static final String LOCK_RETIRABLE =
      """
      SELECT write_id FROM segment
       WHERE NOT live AND NOT retired AND deleted_at <= now() - $1 * interval '1 ms' AND NOT %s
       ORDER BY deleted_at LIMIT $2 FOR UPDATE SKIP LOCKED
      """
          .formatted(ReadHoldRepository.IS_HELD);

  private static final String RETIRE =
      """
      WITH retired AS (
        UPDATE segment SET retired = true WHERE write_id = ANY($1::uuid[])
        RETURNING write_id, deleted_at
      ), removed AS (
        DELETE FROM location WHERE write_id = ANY($1::uuid[])
        RETURNING write_id, shard_index, attempt_id, origin_id, origin_incarnation, container,
                  length
      )
      INSERT INTO garbage_shard (write_id, shard_index, attempt_id, origin_id, origin_incarnation,
                           container, length, since)
      SELECT g.write_id, shard_index, attempt_id, origin_id, origin_incarnation, container, length,
             deleted_at
        FROM removed g JOIN retired r USING (write_id)
      ON CONFLICT DO NOTHING
      """;

  /// Finds garbage shards of removed or replaced origins, which can no longer be deleted. Uses a
  /// skip scan over incarnations to avoid reading every row.
  static final String FIND_ON_OBSOLETE_ORIGINS =
      """
      WITH RECURSIVE incarnations AS (
        (SELECT origin_id, origin_incarnation FROM garbage_shard
          ORDER BY origin_id, origin_incarnation LIMIT 1)
        UNION ALL
        SELECT n.origin_id, n.origin_incarnation FROM incarnations p CROSS JOIN LATERAL (
          SELECT origin_id, origin_incarnation FROM garbage_shard
           WHERE (origin_id, origin_incarnation) > (p.origin_id, p.origin_incarnation)
           ORDER BY origin_id, origin_incarnation LIMIT 1) n
      )
      SELECT r.write_id
        FROM incarnations p LEFT JOIN origin o USING (origin_id) CROSS JOIN LATERAL (
             SELECT write_id FROM garbage_shard
              WHERE origin_id = p.origin_id AND origin_incarnation = p.origin_incarnation
              LIMIT $1) r
       WHERE o.origin_id IS NULL OR o.state = 'removed' OR o.incarnation <> p.origin_incarnation
       LIMIT $1
      """;

  private static final String DELETE_ON_OBSOLETE_ORIGINS =
      """
      DELETE FROM garbage_shard r WHERE r.write_id = ANY($1::uuid[]) AND NOT EXISTS (
        SELECT FROM origin o WHERE o.origin_id = r.origin_id AND o.state <> 'removed'
           AND o.incarnation = r.origin_incarnation)
      """;

  private static final String LIST =
      """
      SELECT write_id, shard_index, attempt_id, container, length FROM garbage_shard
       WHERE origin_id = $1 AND origin_incarnation = $2 AND since <= now() - $3 * interval '1 ms'
       ORDER BY since, write_id, shard_index, attempt_id OFFSET $4 LIMIT $5
      """;

  private static final String LOCK_SEGMENTS =
      "SELECT write_id FROM segment WHERE write_id = ANY($1::uuid[]) ORDER BY write_id FOR UPDATE";

  private static final String CONFIRM =
      """
      DELETE FROM garbage_shard r
       USING unnest($3::uuid[], $4::int[], $5::uuid[]) AS u(write_id, shard_index, attempt_id)
       WHERE r.write_id = u.write_id AND r.shard_index = u.shard_index
         AND r.attempt_id = u.attempt_id AND r.origin_id = $1 AND r.origin_incarnation = $2
      RETURNING r.container
      """;

  /// Records the packs that have lost their last shard. They take the same steps as orphans,
  /// because a commit may still add a reference, but without the grace periods.
  private static final String RECORD_EMPTY_PACKS =
      """
      INSERT INTO orphan_candidate (origin_id, name, expedited)
      SELECT $1, u.name, true FROM unnest($2::text[]) AS u(name)
       WHERE NOT EXISTS (SELECT FROM location l WHERE l.origin_id = $1 AND l.container = u.name)
         AND NOT EXISTS (SELECT FROM garbage_shard r WHERE r.origin_id = $1
           AND r.container = u.name)
       GROUP BY u.name ORDER BY u.name
      ON CONFLICT (origin_id, name) DO UPDATE SET expedited = true
      """;

  static final String ADD_GC_STATS =
      """
      INSERT INTO gc_stats (origin_id, files, bytes) VALUES ($1, $2, $3)
      ON CONFLICT (origin_id) DO UPDATE
         SET files = gc_stats.files + excluded.files, bytes = gc_stats.bytes + excluded.bytes
      """;

  private final Database db;
  private final LongSupplier graceMillis;
  private final LongSupplier orphanGraceMillis;

  public GarbageShardRepository(
      Database db, LongSupplier graceMillis, LongSupplier orphanGraceMillis) {
    this.db = db;
    this.graceMillis = graceMillis;
    this.orphanGraceMillis = orphanGraceMillis;
  }

  private double effectiveGraceMillis(boolean urgent) {
    return (double)
        (urgent ? Math.min(graceMillis.getAsLong(), URGENT_GRACE_MILLIS) : graceMillis.getAsLong());
  }

  public Future<SegmentsRetired> retire(RetireSegments request, boolean moreToPurge) {
    requireMax(request.max());
    return db.inTransaction(WriteSessionRepository::closeAndLogExpired)
        .compose(_ -> ReadHoldRepository.dropExpired(db))
        .compose(_ -> db.inTransaction(tx -> purgeObsoleteOrigins(tx)))
        .compose(_ ->
            db.inTransaction(tx ->
                TombstonePurger.purgeMarkersAndUploads(
                    tx, Math.min(orphanGraceMillis.getAsLong(), MAX_TOMBSTONE_MILLIS))))
        .compose(moreTombstones ->
            db.inTransaction(TaskHistoryPurger::purge)
                .map(moreHistory -> moreToPurge || moreTombstones || moreHistory))
        .compose(more ->
            GarbageQuota.expedite(db, effectiveGraceMillis(false), effectiveGraceMillis(true))
                .map(moreGarbage -> more || moreGarbage))
        .compose(more ->
            db.inTransaction(tx ->
                    LeaseRepository.requireEpoch(tx, GC_LEASE, request.epoch())
                        .compose(_ ->
                            Database.run(
                                tx,
                                LOCK_RETIRABLE,
                                effectiveGraceMillis(request.urgent()),
                                request.max()))
                        .compose(rows -> retire(tx, TombstonePurger.ids(rows))))
                .onSuccess(count -> {
                  if (count > 0) {
                    CrashPoint.RETIRE_COMMITTED.hit();
                  }
                })
                .map(count -> new SegmentsRetired(count, more || count == request.max())));
  }

  private static Future<Long> retire(SqlConnection tx, UUID[] ids) {
    if (ids.length == 0) {
      return Future.succeededFuture(0L);
    }
    return Database.run(tx, "SELECT require_unreferenced($1::uuid[])", (Object) ids)
        .compose(_ -> Database.run(tx, RETIRE, (Object) ids))
        .onSuccess(_ -> CrashPoint.RETIRE_COMMITTING.hit())
        .map((long) ids.length);
  }

  private static Future<Void> purgeObsoleteOrigins(SqlConnection tx) {
    return Database.run(tx, FIND_ON_OBSOLETE_ORIGINS, MAX_PAGE_SIZE)
        .compose(rows -> {
          Object ids = TombstonePurger.ids(rows);
          return rows.size() == 0
              ? Future.succeededFuture()
              : Database.run(tx, LOCK_SEGMENTS, ids)
                  .compose(_ -> Database.run(tx, DELETE_ON_OBSOLETE_ORIGINS, ids))
                  .compose(_ -> TombstonePurger.purgeSegments(tx, ids));
        });
  }

  public Future<GarbageShardPage> list(ListGarbageShards request) {
    requireMax(request.max());
    return db.inTransaction(tx ->
            LeaseRepository.requireEpoch(tx, GC_LEASE, request.epoch())
                .compose(_ ->
                    Database.run(
                        tx,
                        LIST,
                        request.originId(),
                        request.incarnation(),
                        effectiveGraceMillis(request.urgent()),
                        request.skip(),
                        request.max())))
        .map(rows -> {
          var shards =
              SqlRows.map(
                  rows,
                  row ->
                      new GarbageShard(
                          SqlIds.hex(row.getUUID(0)),
                          row.getInteger(1),
                          SqlIds.hex(row.getUUID(2)),
                          row.getString(3),
                          row.getLong(4)));
          return new GarbageShardPage(shards);
        });
  }

  /// Removes the rows of deleted shards. Locks the segments first, so that the last of several
  /// concurrent confirmations sees the others and purges the tombstones.
  public Future<EmptyResponse> confirmDeleted(ConfirmDeleted request) {
    requireMax(request.shards().size());
    var params = new UnnestParameters(ID, INT, ID);
    for (var shard : request.shards()) {
      params.add(SqlIds.uuid(shard.writeId()), shard.shardIndex(), SqlIds.uuid(shard.attemptId()));
    }
    Object ids =
        request.shards().stream()
            .map(shard -> SqlIds.uuid(shard.writeId()))
            .distinct()
            .toArray(UUID[]::new);
    long fileCount = request.shards().stream().filter(shard -> !shard.packed()).count();
    return db.inTransaction(tx ->
            Database.run(tx, LOCK_SEGMENTS, ids)
                .compose(_ ->
                    Database.run(
                        tx, CONFIRM, params.values(request.originId(), request.incarnation())))
                .compose(confirmed ->
                    Future.all(
                            TombstonePurger.purgeSegments(tx, ids),
                            recordEmptyPacks(tx, request.originId(), confirmed))
                        .map(confirmed.rowCount()))
                .compose(confirmed ->
                    confirmed == 0
                        ? Future.succeededFuture()
                        : Database.run(
                            tx, ADD_GC_STATS, request.originId(), fileCount, request.freedBytes()))
                .onSuccess(_ -> CrashPoint.CONFIRM_COMMITTING.hit()))
        .onSuccess(_ -> CrashPoint.CONFIRM_COMMITTED.hit())
        .map(_ -> new EmptyResponse());
  }

  private static Future<?> recordEmptyPacks(
      SqlConnection tx, String originId, RowSet<Row> confirmed) {
    var params = new UnnestParameters(TEXT);
    for (var row : confirmed) {
      if (row.getString(0) != null) {
        params.add(row.getString(0));
      }
    }
    return params.isEmpty()
        ? Future.succeededFuture()
        : Database.run(tx, RECORD_EMPTY_PACKS, params.values(originId));
  }

  static void requireMax(int max) {
    CatalogErrors.requirePageSize(max, 1, MAX_PAGE_SIZE);
  }
}
