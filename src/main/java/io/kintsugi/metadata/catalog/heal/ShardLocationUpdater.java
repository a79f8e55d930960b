package io.kintsugi.metadata.catalog.heal;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.BOOL;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.LONG;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;

import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardsMoved;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ShardChanges.LocationsMoved;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.counter.VerificationRefresh;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.healqueue.UploadTasks;
import io.kintsugi.metadata.catalog.object.CommitDecision;
import io.kintsugi.metadata.catalog.object.PackDeletionFence;
import io.kintsugi.metadata.catalog.object.WriteSessionRepository;
import io.kintsugi.metadata.catalog.origin.DrainRepository;
import io.kintsugi.metadata.catalog.origin.OriginOutageRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;

/// Updates shard locations to reconstructed copies by compare-and-set, under a heal claim.
public final class ShardLocationUpdater {
  /// Takes an update lock because [#REFRESH_PACKED] may change the row. Must precede the lock on
  /// the claim.
  static final String LOCK_SEGMENT =
      "SELECT live FROM segment WHERE write_id = $1 FOR NO KEY UPDATE";

  static final String LOCK_CLAIM =
      "SELECT 1 FROM heal_task WHERE task_id = $1 AND attempt = $2 AND write_id = $3"
          + " AND state = 'open' AND owner IS NOT NULL FOR SHARE";

  /// The requested moves (`$1` to `$10`). The statements of this class also take the write id as
  /// `$11`, so that their cached plans always look up rows by key.
  static final String WITH_MOVES =
      """
      WITH input AS (
        SELECT * FROM unnest($1::uuid[], $2::int[], $3::uuid[], $4::uuid[], $5::text[], $6::text[],
                             $7::bool[], $8::text[], $9::bigint[], $10::bigint[])
               AS w(write_id, shard_index, old_attempt, attempt_id, origin_id, incarnation, durable,
                    container, at_offset, length)
      ),
      """;

  /// Turns each replaced location into a garbage shard. Locations that already refer to the new
  /// copy count as moved, which makes retries idempotent.
  private static final String MOVE =
      WITH_MOVES
          + """
          before AS (
            SELECT w.shard_index FROM input w JOIN location l ON l.write_id = $11
               AND l.shard_index = w.shard_index AND l.attempt_id = w.attempt_id
          ), moved AS (
            UPDATE location l
               SET attempt_id = w.attempt_id, origin_id = w.origin_id,
                   origin_incarnation = w.incarnation, container = w.container,
                   at_offset = w.at_offset, length = coalesce(w.length, s.shard_bytes),
                   state = CASE WHEN w.durable THEN 'durable' ELSE 'missed' END
              FROM input w, segment s
             WHERE s.write_id = $11 AND l.write_id = $11 AND l.shard_index = w.shard_index
               AND l.attempt_id = w.old_attempt
            RETURNING l.shard_index
          ), garbage AS (
            INSERT INTO garbage_shard (write_id, shard_index, attempt_id, origin_id,
              origin_incarnation,
                                 container, length, since)
            SELECT l.write_id, l.shard_index, l.attempt_id, l.origin_id, l.origin_incarnation,
                   l.container, l.length, now()
              FROM moved m JOIN input w USING (shard_index)
              JOIN location l ON l.write_id = $11 AND l.shard_index = w.shard_index
                             AND l.attempt_id = w.old_attempt
             WHERE NOT %s
            ON CONFLICT DO NOTHING
          )
          SELECT shard_index, false AS changed FROM before UNION ALL SELECT shard_index, true
            FROM moved
          ORDER BY 1
          """
              .formatted(UploadTasks.IS_DEFERRED);

  /// Adds a copy next to those on origins that are out, unless a usable one exists. `$12` skips
  /// that check.
  private static final String ADD =
      WITH_MOVES
          + """
          before AS (
            SELECT w.shard_index FROM input w JOIN location l ON l.write_id = $11
               AND l.shard_index = w.shard_index AND l.attempt_id = w.attempt_id
          ), added AS (
            INSERT INTO location (write_id, shard_index, attempt_id, origin_id, origin_incarnation,
                                  container, at_offset, length, state)
            SELECT s.write_id, w.shard_index, w.attempt_id, w.origin_id, w.incarnation, w.container,
                   w.at_offset, coalesce(w.length, s.shard_bytes),
                   CASE WHEN w.durable THEN 'durable' ELSE 'missed' END
              FROM input w JOIN segment s ON s.write_id = $11
             WHERE $12 OR NOT EXISTS (
               SELECT FROM location l JOIN origin o USING (origin_id)
                WHERE l.write_id = $11 AND l.shard_index = w.shard_index
                  AND NOT EXISTS (SELECT FROM origin_outage a
                                   WHERE a.origin_id = l.origin_id AND a.is_out)
                  AND NOT EXISTS (SELECT FROM heal_task t JOIN heal_damage d USING (task_id)
                                   WHERE t.write_id = $11 AND t.state = 'open'
                                     AND d.attempt_id = l.attempt_id AND d.evidence <> 'ABSENT')
                  AND\
          """
          + " "
          + OriginOutageRepository.IS_VALID_LOCATION
          + """
              )
            ON CONFLICT DO NOTHING
            RETURNING shard_index
          )
          SELECT shard_index, false AS changed FROM before UNION ALL SELECT shard_index, true
            FROM added
          ORDER BY 1
          """;

  /// Recomputes whether all shards of the segment are in packs.
  static final String REFRESH_PACKED =
      """
      UPDATE segment s SET packed = n.packed
        FROM (SELECT bool_and(container IS NOT NULL OR %s) AS packed FROM location l
               WHERE write_id = $1) n
       WHERE s.write_id = $1 AND s.packed <> n.packed
      """
          .formatted(UploadTasks.IS_DEFERRED);

  private final Database db;

  public ShardLocationUpdater(Database db) {
    this.db = db;
  }

  public Future<ShardsMoved> move(MoveShards request) {
    var writeId = SqlIds.uuid(request.writeId());
    var locations = request.moves().stream().map(ShardMove::location).toList();
    CommitDecision.requireValidLocations(request.sessionId(), locations);
    return db.<ShardsMoved>inTransaction(
            tx -> {
              var sessions = WriteSessionRepository.lock(tx, request.sessionId());
              var segment = Database.run(tx, LOCK_SEGMENT, writeId);
              var claim =
                  Database.run(tx, LOCK_CLAIM, request.taskId(), request.attempt(), writeId);

              var ages = VerificationRefresh.copyToLockedSegments(tx, new UUID[] {writeId});
              return Future.all(
                      sessions,
                      segment,
                      claim,
                      ages,
                      PackDeletionFence.requireUnmarked(tx, locations))
                  .compose(_ -> {
                    WriteSessionRepository.requireCanCommit(
                        request.sessionId(), sessions.result(), locations);
                    boolean live = isLive(segment.result());
                    if (live && claim.result().size() == 0) {
                      throw HealClaimRepository.claimLost(request.taskId());
                    }
                    return live
                        ? moveLive(tx, request, writeId)
                        : Future.succeededFuture(new ShardsMoved(List.of()));
                  });
            })
        .onSuccess(_ -> CrashPoint.MOVE_COMMITTED.hit());
  }

  static boolean isLive(RowSet<Row> rows) {
    return rows.size() > 0 && rows.iterator().next().getBoolean(0);
  }

  /// The shard indexes that have the requested location, and whether any row changed.
  private record MoveResult(List<Integer> indexes, boolean changed) {}

  /// Applies a journaled move without checking the session, the claim or other copies.
  public static Future<?> replay(SqlConnection tx, LocationsMoved moved) {
    var writeId = SqlIds.uuid(moved.writeId());
    Database.useGenericPlans(tx);
    return applyMoves(
            tx, writeId, moved.moves().stream().map(StoredObjectMapper::fromStored).toList(), true)
        .compose(_ -> Database.run(tx, REFRESH_PACKED, writeId))
        .andThen(_ -> Database.useCustomPlans(tx));
  }

  /// Applies moves that replace no copy, and returns the indexes that have their new location.
  static Future<List<Integer>> addCopies(SqlConnection tx, UUID writeId, List<ShardMove> moves) {
    return applyMoves(tx, writeId, moves, false)
        .compose(result -> Database.run(tx, REFRESH_PACKED, writeId).map(result.indexes()));
  }

  private static Future<MoveResult> applyMoves(
      SqlConnection tx, UUID writeId, List<ShardMove> moves, boolean force) {
    var replacements = newMoveParameters();
    var additions = newMoveParameters();
    for (var move : moves) {
      addMove(move.oldAttemptId() == null ? additions : replacements, writeId, move);
    }
    var rows = new ArrayList<Row>();
    Future<?> applied = Future.succeededFuture();
    if (!replacements.isEmpty()) {
      applied =
          Database.run(tx, MOVE, replacements.valuesFollowedBy(writeId))
              .map(moved -> rows.addAll(moved.stream().toList()));
    }
    if (!additions.isEmpty()) {
      applied =
          applied
              .compose(_ -> Database.run(tx, ADD, additions.valuesFollowedBy(writeId, force)))
              .map(added -> rows.addAll(added.stream().toList()));
    }
    return applied.map(_ ->
        new MoveResult(
            rows.stream().map(row -> row.getInteger("shard_index")).toList(),
            rows.stream().anyMatch(row -> row.getBoolean("changed"))));
  }

  /// Returns empty parameters for [#WITH_MOVES].
  static UnnestParameters newMoveParameters() {
    return new UnnestParameters(ID, INT, ID, ID, TEXT, TEXT, BOOL, TEXT, LONG, LONG);
  }

  static void addMove(UnnestParameters params, UUID writeId, ShardMove move) {
    var oldAttemptId = move.oldAttemptId();
    var location = move.location();
    var packed = location.packed();
    params.add(
        writeId,
        location.index(),
        oldAttemptId == null ? null : SqlIds.uuid(oldAttemptId),
        SqlIds.uuid(location.attemptId()),
        location.originId(),
        location.incarnation(),
        location.durable(),
        packed == null ? null : packed.pack(),
        packed == null ? 0 : packed.offset(),
        packed == null ? null : (Long) packed.sizeBytes());
  }

  private static Future<ShardsMoved> moveLive(SqlConnection tx, MoveShards request, UUID writeId) {
    return applyMoves(tx, writeId, request.moves(), false)
        .compose(result -> {
          var response = new ShardsMoved(result.indexes());
          if (!result.changed()) {
            return Future.succeededFuture(response);
          }
          return Database.run(tx, REFRESH_PACKED, writeId)
              .compose(
                  _ -> DrainRepository.recordProgress(tx, writeId, replacedAttemptIds(request)))
              .compose(_ ->
                  ChangeSequencer.appendOne(
                      tx,
                      ChangeKind.SHARDS_MOVED,
                      StoredObjectMapper.toStored(toChange(request, result.indexes()))))
              .map(_ -> {
                CrashPoint.MOVE_COMMITTING.hit();
                return response;
              });
        });
  }

  private static List<UUID> replacedAttemptIds(MoveShards request) {
    return request.moves().stream()
        .map(ShardMove::oldAttemptId)
        .filter(Objects::nonNull)
        .map(SqlIds::uuid)
        .toList();
  }

  private static MoveShards toChange(MoveShards request, List<Integer> indexes) {
    return new MoveShards(
        request.sessionId(),
        request.taskId(),
        request.attempt(),
        request.writeId(),
        request.moves().stream().filter(m -> indexes.contains(m.location().index())).toList());
  }
}
