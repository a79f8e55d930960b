package io.kintsugi.catalog.heal;

import io.kintsugi.catalog.changelog.ChangeSequencer;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.db.UnnestParameters;
import io.kintsugi.catalog.gc.PackDeletionFence;
import io.kintsugi.catalog.object.CommitDecision;
import io.kintsugi.catalog.object.WriteSessionRepository;
import io.kintsugi.catalog.origin.DrainRepository;
import io.kintsugi.catalog.origin.OriginOutageRepository;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardsMoved;
import io.kintsugi.contract.catalog.ChangeKind;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Updates shard locations to reconstructed copies by compare-and-set, under a heal claim.
public final class ShardLocationUpdater {
  /// Takes an update lock because [#REFRESH_PACKED] may change the row. Must precede the lock on
  /// the claim.
  static final String LOCK_SEGMENT =
      "SELECT live FROM segment WHERE write_id = $1 FOR NO KEY UPDATE";

  static final String LOCK_CLAIM =
      "SELECT 1 FROM heal_task WHERE task_id = $1 AND attempt = $2 AND write_id = $3"
          + " AND state = 'open' AND owner IS NOT NULL FOR SHARE";

  /// Turns each replaced location into a garbage shard. Locations that already refer to the new
  /// copy count as moved, which makes retries idempotent.
  private static final String MOVE =
      """
      WITH input AS (
        SELECT * FROM unnest($2::int[], $3::uuid[], $4::uuid[], $5::text[], $6::text[], $7::bool[],
                             $8::text[], $9::bigint[], $10::bigint[])
               AS w(shard_index, old_attempt, attempt_id, origin_id, incarnation, landed,
                    container, at_offset, length)
      ), before AS (
        SELECT w.shard_index FROM input w JOIN location l ON l.write_id = $1
           AND l.shard_index = w.shard_index AND l.attempt_id = w.attempt_id
      ), moved AS (
        UPDATE location l
           SET attempt_id = w.attempt_id, origin_id = w.origin_id,
               origin_incarnation = w.incarnation, container = w.container,
               at_offset = w.at_offset, length = coalesce(w.length, s.shard_bytes),
               state = CASE WHEN w.landed THEN 'landed' ELSE 'missed' END
          FROM input w, segment s
         WHERE s.write_id = $1 AND l.write_id = $1 AND l.shard_index = w.shard_index
           AND l.attempt_id = w.old_attempt
        RETURNING l.shard_index
      ), garbage AS (
        INSERT INTO garbage_shard (write_id, shard_index, attempt_id, origin_id, origin_incarnation,
                             container, length, since)
        SELECT l.write_id, l.shard_index, l.attempt_id, l.origin_id, l.origin_incarnation,
               l.container, l.length, now()
          FROM moved m JOIN input w USING (shard_index)
          JOIN location l ON l.write_id = $1 AND l.shard_index = w.shard_index
                         AND l.attempt_id = w.old_attempt
        ON CONFLICT DO NOTHING
      )
      SELECT shard_index, false AS now FROM before UNION ALL SELECT shard_index, true FROM moved
      ORDER BY 1
      """;

  /// Adds a copy next to those on origins that are out, unless a usable one exists. `$2` skips that
  /// check.
  private static final String ADD =
      """
      WITH input AS (
        SELECT * FROM unnest($3::int[], $4::uuid[], $5::text[], $6::text[], $7::bool[],
                             $8::text[], $9::bigint[], $10::bigint[])
               AS w(shard_index, attempt_id, origin_id, incarnation, landed, container, at_offset,
                    length)
      ), before AS (
        SELECT w.shard_index FROM input w JOIN location l ON l.write_id = $1
           AND l.shard_index = w.shard_index AND l.attempt_id = w.attempt_id
      ), added AS (
        INSERT INTO location (write_id, shard_index, attempt_id, origin_id, origin_incarnation,
                              container, at_offset, length, state)
        SELECT s.write_id, w.shard_index, w.attempt_id, w.origin_id, w.incarnation, w.container,
               w.at_offset, coalesce(w.length, s.shard_bytes),
               CASE WHEN w.landed THEN 'landed' ELSE 'missed' END
          FROM input w JOIN segment s ON s.write_id = $1
         WHERE $2 OR NOT EXISTS (
           SELECT FROM location l JOIN origin o USING (origin_id)
            WHERE l.write_id = $1 AND l.shard_index = w.shard_index
              AND NOT EXISTS (SELECT FROM origin_outage a
                               WHERE a.origin_id = l.origin_id AND a.is_out)
              AND NOT EXISTS (SELECT FROM heal_task t JOIN heal_damage d USING (task_id)
                               WHERE t.write_id = $1 AND t.state = 'open'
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
          SELECT shard_index, false AS now FROM before UNION ALL SELECT shard_index, true FROM added
          ORDER BY 1
          """;

  /// Recomputes whether all shards of the segment are in packs.
  static final String REFRESH_PACKED =
      """
      UPDATE segment s SET packed = n.packed
        FROM (SELECT bool_and(container IS NOT NULL) AS packed FROM location
               WHERE write_id = $1) n
       WHERE s.write_id = $1 AND s.packed <> n.packed
      """;

  private final Database db;

  public ShardLocationUpdater(Database db) {
    this.db = db;
  }

  public Future<ShardsMoved> move(MoveShards request) {
    var writeId = SqlIds.uuid(request.writeId());
    for (var move : request.moves()) {
      CommitDecision.requireIdOfSession(request.sessionId(), move.location().attemptId());
      CommitDecision.requirePackLocation(move.location());
    }
    return db.<ShardsMoved>inTransaction(
            tx -> {
              var sessions = WriteSessionRepository.lock(tx, request.sessionId());
              var segment = Database.run(tx, LOCK_SEGMENT, writeId);
              var claim =
                  Database.run(tx, LOCK_CLAIM, request.taskId(), request.attempt(), writeId);
              var markedForDeletion =
                  PackDeletionFence.findMarked(
                      tx, request.moves().stream().map(CatalogHealContract.ShardMove::location));
              return Future.all(sessions, segment, claim, markedForDeletion)
                  .compose(_ -> {
                    requireSession(request, sessions.result());
                    if (!markedForDeletion.result().isEmpty()) {
                      throw PackDeletionFence.packMarkedForDeletion();
                    }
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

  private static void requireSession(MoveShards request, RowSet<Row> sessions) {
    if (sessions.size() == 0) {
      throw WriteSessionRepository.sessionClosed(request.sessionId());
    }
    long lowWatermark = sessions.iterator().next().getLong(1);
    for (var move : request.moves()) {
      if (CommitDecision.isBelowWatermark(move.location().attemptId(), lowWatermark)) {
        throw SqlIds.conflict(
            FailureReason.SESSION, "the move is below the low water of its session");
      }
    }
  }

  static boolean isLive(RowSet<Row> rows) {
    return rows.size() > 0 && rows.iterator().next().getBoolean(0);
  }

  /// The shard indexes that have the requested location, and whether any row changed.
  private record MoveResult(List<Integer> indexes, boolean changed) {}

  /// Applies a journaled move without checking the session, the claim or other copies.
  public static Future<?> replay(SqlConnection tx, MoveShards moved) {
    var writeId = SqlIds.uuid(moved.writeId());
    return applyMoves(tx, writeId, moved.moves(), true)
        .compose(_ -> Database.run(tx, REFRESH_PACKED, writeId));
  }

  private static Future<MoveResult> applyMoves(
      SqlConnection tx, UUID writeId, List<ShardMove> moves, boolean force) {
    var moved =
        toParameters(
            UnnestParameters.Type.INT,
            UnnestParameters.Type.ID,
            UnnestParameters.Type.ID,
            UnnestParameters.Type.TEXT,
            UnnestParameters.Type.TEXT,
            UnnestParameters.Type.BOOL,
            UnnestParameters.Type.TEXT,
            UnnestParameters.Type.LONG,
            UnnestParameters.Type.LONG);
    var added =
        toParameters(
            UnnestParameters.Type.INT,
            UnnestParameters.Type.ID,
            UnnestParameters.Type.TEXT,
            UnnestParameters.Type.TEXT,
            UnnestParameters.Type.BOOL,
            UnnestParameters.Type.TEXT,
            UnnestParameters.Type.LONG,
            UnnestParameters.Type.LONG);
    for (var move : moves) {
      add(move, moved, added);
    }
    var movedRows = moved.isEmpty() ? noRows() : Database.run(tx, MOVE, moved.values(writeId));
    return movedRows.compose(first ->
        (added.isEmpty() ? noRows() : Database.run(tx, ADD, added.values(writeId, force)))
            .map(second -> toResult(first, second)));
  }

  private static UnnestParameters toParameters(UnnestParameters.Type... types) {
    return new UnnestParameters(types);
  }

  private static Future<@Nullable RowSet<Row>> noRows() {
    return Future.succeededFuture();
  }

  private static void add(ShardMove move, UnnestParameters moved, UnnestParameters added) {
    var location = move.location();
    var packed = location.packed();
    var old = move.oldAttemptId();
    var index = location.index();
    var attempt = SqlIds.uuid(location.attemptId());
    var pack = packed == null ? null : packed.pack();
    long offset = packed == null ? 0 : packed.offset();
    var length = packed == null ? null : (Long) packed.sizeBytes();
    var origin = location.originId();
    var incarnation = location.incarnation();
    if (old == null) {
      added.add(index, attempt, origin, incarnation, location.durable(), pack, offset, length);
    } else {
      moved.add(
          index,
          SqlIds.uuid(old),
          attempt,
          origin,
          incarnation,
          location.durable(),
          pack,
          offset,
          length);
    }
  }

  @SafeVarargs
  private static MoveResult toResult(@Nullable RowSet<Row>... responses) {
    var indexes = new ArrayList<Integer>();
    boolean changed = false;
    for (var rows : responses) {
      if (rows != null) {
        for (var row : rows) {
          indexes.add(row.getInteger(0));
          changed |= row.getBoolean(1);
        }
      }
    }
    return new MoveResult(indexes, changed);
  }

  private static Future<ShardsMoved> moveLive(SqlConnection tx, MoveShards request, UUID writeId) {
    return applyMoves(tx, writeId, request.moves(), false)
        .compose(result -> {
          var response = new ShardsMoved(result.indexes());
          if (!result.changed()) {
            return Future.succeededFuture(response);
          }
          var sequencer = new ChangeSequencer();
          sequencer.addChange(ChangeKind.SHARDS_MOVED, toChange(request, result.indexes()));
          return Database.run(tx, REFRESH_PACKED, writeId)
              .compose(_ ->
                  DrainRepository.recordProgress(
                      tx, request.taskId(), writeId, replacedAttemptIds(request)))
              .compose(_ -> sequencer.append(tx))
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
