package io.kintsugi.catalog.heal;

import io.kintsugi.catalog.changelog.ChangeSequencer;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.db.UnnestParameters;
import io.kintsugi.catalog.gc.PackDeletionFence;
import io.kintsugi.catalog.object.CommitDecision;
import io.kintsugi.catalog.object.WriteSessionRepository;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.HealedSegment;
import io.kintsugi.contract.catalog.CatalogHealContract.HealsCompleted;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.catalog.ChangeKind;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;

/// Updates the shard locations of many healed segments and completes their tasks in one
/// transaction.
public final class HealBatchTransaction {
  private static final int MAX_BATCH_SIZE = 1024;

  private static final String LOCK_SEGMENTS =
      "SELECT write_id FROM segment WHERE write_id = ANY($1::uuid[]) AND live"
          + " ORDER BY write_id FOR NO KEY UPDATE";

  /// Selects the claims that are still valid, and those that an earlier delivery of this request
  /// completed.
  private static final String LOCK_CLAIMS =
      """
      SELECT t.task_id, t.completed_attempt = u.attempt AND t.outcome = 'healed' AS ended,
             t.attempt = u.attempt AND t.state = 'open' AND t.owner = $4 AS held
        FROM unnest($1::bigint[], $2::int[], $3::uuid[]) AS u(task_id, attempt, write_id)
        JOIN heal_task t ON t.task_id = u.task_id AND t.write_id = u.write_id
       ORDER BY t.write_id FOR UPDATE OF t
      """;

  private static final String MOVE =
      """
      WITH input AS (
        SELECT * FROM unnest($1::uuid[], $2::int[], $3::uuid[], $4::uuid[], $5::text[], $6::text[],
                             $7::text[], $8::bigint[], $9::bigint[])
               AS w(write_id, shard_index, old_attempt, attempt_id, origin_id, incarnation,
                    container, at_offset, length)
      ), moved AS (
        UPDATE location l
           SET attempt_id = w.attempt_id, origin_id = w.origin_id,
               origin_incarnation = w.incarnation, container = w.container,
               at_offset = w.at_offset, length = coalesce(w.length, l.length),
               state = 'landed'
          FROM input w JOIN location b ON b.write_id = w.write_id AND b.shard_index = w.shard_index
                                     AND b.attempt_id = w.old_attempt
         WHERE l.write_id = w.write_id AND l.shard_index = w.shard_index
           AND l.attempt_id = w.old_attempt AND (l.container IS NULL) = (w.container IS NULL)
        RETURNING l.write_id, l.shard_index, w.old_attempt, b.origin_id, b.origin_incarnation,
                  b.container, b.length
      ), garbage AS (
        INSERT INTO garbage_shard (write_id, shard_index, attempt_id, origin_id, origin_incarnation,
                             container, length, since)
        SELECT m.*, now() FROM moved m
        ON CONFLICT DO NOTHING
      )
      SELECT write_id, shard_index FROM moved
      """;

  private static final String DELETE_HEALED_DAMAGE =
      """
      DELETE FROM heal_damage d USING heal_task t
       WHERE d.task_id = ANY($1::bigint[]) AND t.task_id = d.task_id
         AND NOT (d.reported_in_attempt = t.attempt AND EXISTS (
               SELECT FROM location l WHERE l.write_id = t.write_id
                  AND l.shard_index = d.shard_index AND l.attempt_id = d.attempt_id))
      """;

  private static final String CLOSE =
      """
      UPDATE heal_task t
         SET completed_attempt = attempt, owner = NULL, lease_until = NULL, unrecoverable = false,
             state = CASE WHEN has_damage THEN 'open' ELSE 'done' END,
             due = CASE WHEN has_damage THEN now() ELSE due END, failures = 0,
             requested = requested AND has_damage,
             completed = CASE WHEN has_damage THEN NULL ELSE now() END,
             outcome = 'healed', result = d.result, reason = NULL
        FROM (SELECT u.task_id, u.result,
                     EXISTS (SELECT FROM heal_damage h WHERE h.task_id = u.task_id) AS has_damage
                FROM unnest($1::bigint[], $2::text[]) AS u(task_id, result)) d
       WHERE t.task_id = d.task_id
      RETURNING t.task_id, has_damage
      """;

  private final Database db;

  public HealBatchTransaction(Database db) {
    this.db = db;
  }

  public Future<HealsCompleted> complete(CompleteHeals request) {
    if (request.segments().size() > MAX_BATCH_SIZE) {
      throw SqlIds.invalid("at most " + MAX_BATCH_SIZE + " claims at once");
    }
    for (var healed : request.segments()) {
      for (var move : healed.moves()) {
        CommitDecision.requireIdOfSession(request.sessionId(), move.location().attemptId());
        CommitDecision.requirePackLocation(move.location());
        if (move.oldAttemptId() == null || !move.location().durable()) {
          throw SqlIds.invalid(
              "Each move in a batch must replace an existing copy with a durable one");
        }
      }
    }
    return db.inTransaction(tx -> complete(tx, request))
        .onSuccess(_ -> {
          CrashPoint.MOVE_COMMITTED.hit();
          CrashPoint.HEAL_COMMITTED.hit();
        });
  }

  private static Future<HealsCompleted> complete(SqlConnection tx, CompleteHeals request) {
    var batch = request.segments();
    var writeIds = batch.stream().map(m -> SqlIds.uuid(m.writeId())).toArray(UUID[]::new);
    var sessions = WriteSessionRepository.lock(tx, request.sessionId());
    var segments = Database.run(tx, LOCK_SEGMENTS, (Object) writeIds);
    var claims =
        Database.run(
            tx,
            LOCK_CLAIMS,
            batch.stream().map(HealedSegment::taskId).toArray(Long[]::new),
            batch.stream().map(HealedSegment::attempt).toArray(Integer[]::new),
            writeIds,
            request.sessionId());
    var markedForDeletion =
        PackDeletionFence.findMarked(
            tx, batch.stream().flatMap(m -> m.moves().stream()).map(ShardMove::location));
    return Future.all(sessions, segments, claims, markedForDeletion)
        .compose(_ -> {
          requireSession(request, sessions.result());
          if (!markedForDeletion.result().isEmpty()) {
            throw PackDeletionFence.packMarkedForDeletion();
          }
          var live = new HashSet<UUID>();
          segments.result().forEach(row -> live.add(row.getUUID(0)));
          var claimed = new HashSet<Long>();
          var completed = new ArrayList<Long>();
          for (var row : claims.result()) {
            if (row.getBoolean("ended")) {
              completed.add(row.getLong("task_id"));
            } else if (row.getBoolean("held")) {
              claimed.add(row.getLong("task_id"));
            }
          }
          var eligible =
              batch.stream()
                  .filter(
                      m -> claimed.contains(m.taskId()) && live.contains(SqlIds.uuid(m.writeId())))
                  .toList();
          return apply(tx, request.sessionId(), eligible)
              .map(taskIds -> {
                completed.addAll(taskIds);
                return new HealsCompleted(completed);
              });
        });
  }

  private static void requireSession(CompleteHeals request, RowSet<Row> sessions) {
    if (sessions.size() == 0) {
      throw WriteSessionRepository.sessionClosed(request.sessionId());
    }
    long lowWatermark = sessions.iterator().next().getLong(1);
    for (var healed : request.segments()) {
      for (var move : healed.moves()) {
        if (CommitDecision.isBelowWatermark(move.location().attemptId(), lowWatermark)) {
          throw SqlIds.conflict(
              FailureReason.SESSION, "the move is below the low water of its session");
        }
      }
    }
  }

  private static Future<List<Long>> apply(
      SqlConnection tx, String sessionId, List<HealedSegment> healed) {
    if (healed.isEmpty()) {
      return Future.succeededFuture(List.of());
    }
    return Database.run(tx, MOVE, toParameters(healed).values())
        .compose(rows -> {
          var moved = new HashMap<UUID, Set<Integer>>();
          for (var row : rows) {
            moved.computeIfAbsent(row.getUUID(0), _ -> new HashSet<>()).add(row.getInteger(1));
          }
          var fullyMoved = new ArrayList<HealedSegment>();
          var sequencer = new ChangeSequencer();
          for (var segment : healed) {
            var change = toChange(sessionId, segment, moved);
            if (!change.moves().isEmpty()) {
              sequencer.addChange(ChangeKind.SHARDS_MOVED, change);
            }
            if (change.moves().size() == segment.moves().size()) {
              fullyMoved.add(segment);
            }
          }
          var closed = close(tx, fullyMoved);
          return sequencer.isEmpty()
              ? closed
              : closed.compose(ids -> sequencer.append(tx).map(_ -> ids));
        });
  }

  /// Builds the change log payload from the moves that were applied.
  private static MoveShards toChange(
      String sessionId, HealedSegment healed, Map<UUID, Set<Integer>> moved) {
    var indexes = moved.getOrDefault(SqlIds.uuid(healed.writeId()), Set.of());
    return new MoveShards(
        sessionId,
        healed.taskId(),
        healed.attempt(),
        healed.writeId(),
        healed.moves().stream().filter(move -> indexes.contains(move.location().index())).toList());
  }

  private static UnnestParameters toParameters(List<HealedSegment> batch) {
    var params =
        new UnnestParameters(
            UnnestParameters.Type.ID,
            UnnestParameters.Type.INT,
            UnnestParameters.Type.ID,
            UnnestParameters.Type.ID,
            UnnestParameters.Type.TEXT,
            UnnestParameters.Type.TEXT,
            UnnestParameters.Type.TEXT,
            UnnestParameters.Type.LONG,
            UnnestParameters.Type.LONG);
    for (var healed : batch) {
      for (var move : healed.moves()) {
        var location = move.location();
        var packed = location.packed();
        params.add(
            SqlIds.uuid(healed.writeId()),
            location.index(),
            SqlIds.uuid(Objects.requireNonNull(move.oldAttemptId())),
            SqlIds.uuid(location.attemptId()),
            location.originId(),
            location.incarnation(),
            packed == null ? null : packed.pack(),
            packed == null ? 0 : packed.offset(),
            packed == null ? null : (Long) packed.sizeBytes());
      }
    }
    return params;
  }

  private static Future<List<Long>> close(SqlConnection tx, List<HealedSegment> fullyMoved) {
    if (fullyMoved.isEmpty()) {
      return Future.succeededFuture(List.of());
    }
    var ids = fullyMoved.stream().map(HealedSegment::taskId).toList();
    var array = ids.toArray(Long[]::new);
    var results =
        fullyMoved.stream()
            .map(segment -> JsonCodec.encodeToString(segment.result()))
            .toArray(String[]::new);
    CrashPoint.MOVE_COMMITTING.hit();
    return Database.run(tx, DELETE_HEALED_DAMAGE, (Object) array)
        .compose(_ -> Database.run(tx, CLOSE, array, results))
        .compose(rows -> {
          var reopened = new ArrayList<Long>();
          for (var row : rows) {
            if (row.getBoolean("has_damage")) {
              reopened.add(row.getLong("task_id"));
            }
          }
          return reopened.isEmpty()
              ? Future.succeededFuture()
              : DamageReportRepository.refreshRedundancy(tx, reopened);
        })
        .compose(_ -> HealRequestCompleter.completeRequests(tx, ids))
        .compose(_ ->
            Database.run(tx, "UPDATE heal_count SET completed = completed + $1", (long) ids.size()))
        .map(_ -> {
          CrashPoint.HEAL_COMMITTING.hit();
          return ids;
        });
  }
}
