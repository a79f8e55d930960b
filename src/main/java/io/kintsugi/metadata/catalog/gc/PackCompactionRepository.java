package io.kintsugi.metadata.catalog.gc;

import static io.kintsugi.contract.catalog.CatalogLeaseContract.GC_LEASE;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.LONG;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;

import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.contract.catalog.CatalogGcContract.FindSparsePacks;
import io.kintsugi.contract.catalog.CatalogGcContract.MoveRecords;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordMove;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordsMoved;
import io.kintsugi.contract.catalog.CatalogGcContract.SealedPack;
import io.kintsugi.contract.catalog.CatalogGcContract.SparsePack;
import io.kintsugi.contract.catalog.CatalogGcContract.SparsePacks;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.cluster.LeaseRepository;
import io.kintsugi.metadata.catalog.counter.VerificationRefresh;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.object.CommitDecision;
import io.kintsugi.metadata.catalog.object.PackDeletionFence;
import io.kintsugi.metadata.catalog.object.WriteSessionRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.LongSupplier;

/// Finds packs that are mostly garbage, and updates the locations of their live shards after
/// compaction has copied them.
public final class PackCompactionRepository {
  private static final int MAX_PACKS = 64;
  private static final int MAX_MOVES = 1000;

  /// MATERIALIZED ensures a single evaluation even without table statistics.
  ///
  /// The catalog forgets what a dead record was, so any garbage makes a pack from before format 5
  /// exposed. Such a pack waits for the restripes of its records, to be compacted only once.
  private static final String FIND =
      """
      WITH live AS MATERIALIZED (
        SELECT l.container, sum(l.length)::bigint AS bytes, count(*) AS records,
               sum((l.length + 63) & -64) AS padded_bytes,
               bool_or(before_format_5(l.attempt_id)) AS old
          FROM location l JOIN segment s USING (write_id)
         WHERE l.origin_id = $1 AND l.origin_incarnation = $2 AND l.container = ANY($3::text[])
           AND l.state = 'durable' AND s.live
         GROUP BY l.container
      ), exposed AS MATERIALIZED (
        SELECT u.name FROM unnest($3::text[], $4::bigint[]) AS u(name, size)
          JOIN live v ON v.container = u.name
         WHERE CASE WHEN $6 AND v.padded_bytes < u.size AND (v.old OR EXISTS (
                      SELECT FROM exposed_pack p WHERE p.origin_id = $1 AND p.name = u.name))
                    THEN NOT EXISTS (
                      SELECT FROM location l JOIN heal_task t USING (write_id)
                       WHERE l.origin_id = $1 AND l.container = u.name AND t.state = 'open'
                         AND t.cause = 'restripe' AND t.failures = 0) END
      )
      SELECT u.name, u.size, coalesce(v.bytes, 0), coalesce(v.records, 0), e.name IS NOT NULL
        FROM unnest($3::text[], $4::bigint[]) AS u(name, size)
        LEFT JOIN live v ON v.container = u.name
        LEFT JOIN exposed e ON e.name = u.name
       WHERE (coalesce(v.bytes, 0) * 100 < u.size * $5 OR e.name IS NOT NULL)
         AND NOT EXISTS (SELECT FROM orphan_candidate r WHERE r.origin_id = $1 AND r.name = u.name
                            AND r.state <> 'seen')
       ORDER BY v.bytes NULLS FIRST, u.name
      """;

  /// Blocks deletion of the segments, and skips those being deleted or healed.
  private static final String LOCK_LIVE =
      "SELECT write_id FROM segment WHERE write_id = ANY($1::uuid[]) AND live"
          + " ORDER BY write_id FOR SHARE SKIP LOCKED";

  /// Turns each replaced location into a garbage shard. Locations that already refer to the copy
  /// count as moved, which makes retries idempotent.
  private static final String MOVE =
      """
      WITH input AS (
        SELECT * FROM unnest($4::uuid[], $5::int[], $6::uuid[], $7::uuid[], $8::text[],
                             $9::bigint[], $10::bigint[])
               AS w(write_id, shard_index, old_attempt, attempt_id, container, at_offset, length)
      ), before AS (
        SELECT w.write_id FROM input w JOIN location l USING (write_id, shard_index, attempt_id)
      ), moved AS (
        UPDATE location l
           SET attempt_id = w.attempt_id, container = w.container, at_offset = w.at_offset
          FROM input w
         WHERE l.write_id = w.write_id AND l.shard_index = w.shard_index
           AND l.attempt_id = w.old_attempt AND l.origin_id = $1 AND l.origin_incarnation = $2
           AND l.container = $3 AND l.length = w.length AND l.state = 'durable'
        RETURNING l.write_id, l.shard_index, w.old_attempt
      ), garbage AS (
        INSERT INTO garbage_shard (write_id, shard_index, attempt_id, origin_id, origin_incarnation,
                             container, length, since)
        SELECT l.write_id, l.shard_index, l.attempt_id, l.origin_id, l.origin_incarnation,
               l.container, l.length, now() - $11 * interval '1 ms'
          FROM moved m JOIN location l ON l.write_id = m.write_id
               AND l.shard_index = m.shard_index AND l.attempt_id = m.old_attempt
        ON CONFLICT DO NOTHING
      )
      SELECT write_id, shard_index, true AS now FROM moved
      UNION ALL SELECT write_id, 0, false FROM before
      """;

  /// The grace period of a moved record. It can be short, because a read that misses the record
  /// looks up its new location.
  private static final long MOVED_GRACE_MILLIS = 15_000;

  private final Database db;
  private final LongSupplier graceMillis;

  public PackCompactionRepository(Database db, LongSupplier graceMillis) {
    this.db = db;
    this.graceMillis = graceMillis;
  }

  public Future<SparsePacks> findSparse(FindSparsePacks request) {
    CatalogErrors.requireAtMost(MAX_PACKS, request.packs(), "packs");
    if (request.livePercent() < 0 || request.livePercent() > 100) {
      throw KintsugiException.invalid("livePercent must be between 0 and 100");
    }
    return db.query(
            FIND,
            request.originId(),
            request.incarnation(),
            request.packs().stream().map(SealedPack::name).toArray(String[]::new),
            request.packs().stream().map(SealedPack::sizeBytes).toArray(Long[]::new),
            request.livePercent(),
            request.withExposed())
        .map(rows -> new SparsePacks(SqlRows.map(rows, PackCompactionRepository::toPack)));
  }

  private static SparsePack toPack(Row row) {
    return new SparsePack(
        row.getString(0), row.getLong(1), row.getLong(2), row.getLong(3), row.getBoolean(4));
  }

  /// Updates the locations. Follows the global lock order: GC lease, session, segments.
  public Future<RecordsMoved> move(MoveRecords request) {
    CatalogErrors.requireAtMost(MAX_MOVES, request.moves(), "moves");
    var locations = request.moves().stream().map(move -> newLocation(request, move)).toList();
    CommitDecision.requireValidLocations(request.sessionId(), locations);
    Object ids =
        request.moves().stream()
            .map(move -> SqlIds.uuid(move.writeId()))
            .distinct()
            .toArray(UUID[]::new);
    return db.inTransaction(tx -> VerificationRefresh.copyToSegments(tx, ids))
        .compose(_ ->
            db.inTransaction(tx ->
                LeaseRepository.requireEpoch(tx, GC_LEASE, request.epoch())
                    .compose(_ -> {
                      var sessions = WriteSessionRepository.lock(tx, request.sessionId());
                      var live = Database.run(tx, LOCK_LIVE, ids);
                      return Future.all(
                              sessions, live, PackDeletionFence.requireUnmarked(tx, locations))
                          .compose(_ -> {
                            WriteSessionRepository.requireCanCommit(
                                request.sessionId(), sessions.result(), locations);
                            return move(tx, request, Set.copyOf(SqlRows.uuids(live.result())));
                          });
                    })
                    .onSuccess(_ -> CrashPoint.RECORDS_COMMITTING.hit())))
        .onSuccess(_ -> CrashPoint.RECORDS_COMMITTED.hit());
  }

  private static ShardLocation newLocation(MoveRecords request, RecordMove move) {
    return new ShardLocation(
        move.shardIndex(),
        move.attemptId(),
        request.originId(),
        request.incarnation(),
        true,
        move.packed());
  }

  private Future<RecordsMoved> move(SqlConnection tx, MoveRecords request, Set<UUID> live) {
    var moves =
        request.moves().stream()
            .filter(move -> live.contains(SqlIds.uuid(move.writeId())))
            .toList();
    if (moves.isEmpty()) {
      return Future.succeededFuture(new RecordsMoved(0));
    }
    var leading = toParameters(request, moves);
    var values = Arrays.copyOf(leading, leading.length + 1);
    values[leading.length] = (double) Math.max(0, graceMillis.getAsLong() - MOVED_GRACE_MILLIS);
    return Database.run(tx, MOVE, values)
        .compose(rows -> {
          var sequencer = collectChanges(request, moves, rows);
          var response = new RecordsMoved(rows.size());
          return sequencer.isEmpty()
              ? Future.succeededFuture(response)
              : sequencer.append(tx).map(_ -> response);
        });
  }

  private static Object[] toParameters(MoveRecords request, List<RecordMove> moves) {
    var params = new UnnestParameters(ID, INT, ID, ID, TEXT, LONG, LONG);
    for (var move : moves) {
      params.add(
          SqlIds.uuid(move.writeId()),
          move.shardIndex(),
          SqlIds.uuid(move.oldAttemptId()),
          SqlIds.uuid(move.attemptId()),
          move.packed().pack(),
          move.packed().offset(),
          move.packed().sizeBytes());
    }
    return params.values(request.originId(), request.incarnation(), request.pack());
  }

  /// Compaction is journaled in the same form as a heal.
  private static ChangeSequencer collectChanges(
      MoveRecords request, List<RecordMove> moves, RowSet<Row> rows) {
    var moved = new HashSet<String>();
    for (var row : rows) {
      if (row.getBoolean(2)) {
        moved.add(SqlIds.hex(row.getUUID(0)) + "." + row.getInteger(1));
      }
    }
    Map<String, List<ShardMove>> bySegment = new HashMap<>();
    for (var move : moves) {
      if (moved.contains(move.writeId() + "." + move.shardIndex())) {
        bySegment
            .computeIfAbsent(move.writeId(), _ -> new ArrayList<>())
            .add(new ShardMove(move.oldAttemptId(), newLocation(request, move)));
      }
    }
    var sequencer = new ChangeSequencer();
    bySegment.forEach((writeId, segmentMoves) ->
        sequencer.addChange(
            ChangeKind.SHARDS_MOVED,
            StoredObjectMapper.toStored(
                new MoveShards(request.sessionId(), 0, 0, writeId, segmentMoves))));
    return sequencer;
  }
}
