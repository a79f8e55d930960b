package io.kintsugi.catalog.heal;

import io.kintsugi.catalog.changelog.ChangeSequencer;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.db.UnnestParameters;
import io.kintsugi.catalog.gc.PackDeletionFence;
import io.kintsugi.catalog.object.CommitDecision;
import io.kintsugi.catalog.object.WriteSessionRepository;
import io.kintsugi.contract.catalog.CatalogHealContract.ManyMended;
import io.kintsugi.contract.catalog.CatalogHealContract.MendMany;
import io.kintsugi.contract.catalog.CatalogHealContract.Mended;
import io.kintsugi.contract.catalog.CatalogHealContract.Move;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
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
  private static final int MAX = 1024;

  private static final String LOCK_SEGMENTS =
      "SELECT write_id FROM segment WHERE write_id = ANY($1::uuid[]) AND live"
          + " ORDER BY write_id FOR NO KEY UPDATE";

  /// Selects the claims that are still valid, and those that an earlier delivery of this request
  /// completed.
  private static final String LOCK_CLAIMS =
      """
      SELECT t.task_id, t.settled = u.attempt AND t.outcome = 'healed' AS ended,
             t.attempt = u.attempt AND t.state = 'open' AND t.owner = $4 AS held
        FROM unnest($1::bigint[], $2::int[], $3::uuid[]) AS u(task_id, attempt, write_id)
        JOIN heal_task t ON t.task_id = u.task_id AND t.write_id = u.write_id
       ORDER BY t.write_id FOR UPDATE OF t
      """;

  private static final String MOVE =
      """
      WITH wish AS (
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
          FROM wish w JOIN location b ON b.write_id = w.write_id AND b.shard_index = w.shard_index
                                     AND b.attempt_id = w.old_attempt
         WHERE l.write_id = w.write_id AND l.shard_index = w.shard_index
           AND l.attempt_id = w.old_attempt AND (l.container IS NULL) = (w.container IS NULL)
        RETURNING l.write_id, l.shard_index, w.old_attempt, b.origin_id, b.origin_incarnation,
                  b.container, b.length
      ), left_behind AS (
        INSERT INTO remnant (write_id, shard_index, attempt_id, origin_id, origin_incarnation,
                             container, length, since)
        SELECT m.*, now() FROM moved m
        ON CONFLICT DO NOTHING
      )
      SELECT write_id, shard_index FROM moved
      """;

  private static final String DROP_MENDED =
      """
      DELETE FROM heal_damage d USING heal_task t
       WHERE d.task_id = ANY($1::bigint[]) AND t.task_id = d.task_id
         AND NOT (d.during = t.attempt AND EXISTS (
               SELECT FROM location l WHERE l.write_id = t.write_id
                  AND l.shard_index = d.shard_index AND l.attempt_id = d.attempt_id))
      """;

  private static final String CLOSE =
      """
      UPDATE heal_task t
         SET settled = attempt, owner = NULL, lease_until = NULL, unrecoverable = false,
             state = CASE WHEN left_over THEN 'open' ELSE 'done' END,
             due = CASE WHEN left_over THEN now() ELSE due END, failures = 0,
             asked = asked AND left_over,
             completed = CASE WHEN left_over THEN NULL ELSE now() END,
             outcome = 'healed', result = d.result, reason = NULL
        FROM (SELECT u.task_id, u.result,
                     EXISTS (SELECT FROM heal_damage h WHERE h.task_id = u.task_id) AS left_over
                FROM unnest($1::bigint[], $2::text[]) AS u(task_id, result)) d
       WHERE t.task_id = d.task_id
      RETURNING t.task_id, left_over
      """;

  private final Database db;

  public HealBatchTransaction(Database db) {
    this.db = db;
  }

  public Future<ManyMended> mend(MendMany request) {
    if (request.mended().size() > MAX) {
      throw SqlIds.invalid("at most " + MAX + " claims at once");
    }
    for (var mended : request.mended()) {
      for (var move : mended.moves()) {
        CommitDecision.requireSession(request.sessionId(), move.location().attemptId());
        CommitDecision.requirePlace(move.location());
        if (move.oldAttemptId() == null || !move.location().landed()) {
          throw SqlIds.invalid("Each move in a batch must replace an existing copy with a durable one");
        }
      }
    }
    return db.tx(tx -> mend(tx, request))
        .onSuccess(_ -> {
          CrashPoint.MOVE_MADE.pass();
          CrashPoint.SETTLE_MADE.pass();
        });
  }

  private static Future<ManyMended> mend(SqlConnection tx, MendMany request) {
    var all = request.mended();
    var writeIds = all.stream().map(m -> SqlIds.uuid(m.writeId())).toArray(UUID[]::new);
    var sessions = WriteSessionRepository.lock(tx, request.sessionId());
    var segments = Database.run(tx, LOCK_SEGMENTS, (Object) writeIds);
    var claims =
        Database.run(
            tx,
            LOCK_CLAIMS,
            all.stream().map(Mended::taskId).toArray(Long[]::new),
            all.stream().map(Mended::attempt).toArray(Integer[]::new),
            writeIds,
            request.sessionId());
    var condemned =
        PackDeletionFence.among(
            tx, all.stream().flatMap(m -> m.moves().stream()).map(Move::location));
    return Future.all(sessions, segments, claims, condemned)
        .compose(_ -> {
          requireSession(request, sessions.result());
          if (!condemned.result().isEmpty()) {
            throw PackDeletionFence.refusal();
          }
          var live = new HashSet<UUID>();
          segments.result().forEach(row -> live.add(row.getUUID(0)));
          var held = new HashSet<Long>();
          var ended = new ArrayList<Long>();
          for (var row : claims.result()) {
            if (row.getBoolean("ended")) {
              ended.add(row.getLong("task_id"));
            } else if (row.getBoolean("held")) {
              held.add(row.getLong("task_id"));
            }
          }
          var sound =
              all.stream()
                  .filter(m -> held.contains(m.taskId()) && live.contains(SqlIds.uuid(m.writeId())))
                  .toList();
          return apply(tx, request.sessionId(), sound)
              .map(done -> {
                ended.addAll(done);
                return new ManyMended(ended);
              });
        });
  }

  private static void requireSession(MendMany request, RowSet<Row> sessions) {
    if (sessions.size() == 0) {
      throw WriteSessionRepository.gone(request.sessionId());
    }
    long lowWater = sessions.iterator().next().getLong(1);
    for (var mended : request.mended()) {
      for (var move : mended.moves()) {
        if (CommitDecision.isBelow(move.location().attemptId(), lowWater)) {
          throw SqlIds.conflict("session", "the move is below the low water of its session");
        }
      }
    }
  }

  private static Future<List<Long>> apply(SqlConnection tx, String sessionId, List<Mended> mended) {
    if (mended.isEmpty()) {
      return Future.succeededFuture(List.of());
    }
    return Database.run(tx, MOVE, grid(mended).values())
        .compose(rows -> {
          var moved = new HashMap<UUID, Set<Integer>>();
          for (var row : rows) {
            moved.computeIfAbsent(row.getUUID(0), _ -> new HashSet<>()).add(row.getInteger(1));
          }
          var whole = new ArrayList<Mended>();
          var tick = new ChangeSequencer();
          for (var one : mended) {
            var changed = changed(sessionId, one, moved);
            if (!changed.moves().isEmpty()) {
              tick.change("shards-moved", changed);
            }
            if (changed.moves().size() == one.moves().size()) {
              whole.add(one);
            }
          }
          var closed = close(tx, whole);
          return tick.isEmpty() ? closed : closed.compose(ids -> tick.take(tx).map(_ -> ids));
        });
  }

  /// Builds the change log payload from the moves that were applied.
  private static MoveShards changed(
      String sessionId, Mended mended, Map<UUID, Set<Integer>> moved) {
    var indexes = moved.getOrDefault(SqlIds.uuid(mended.writeId()), Set.of());
    return new MoveShards(
        sessionId,
        mended.taskId(),
        mended.attempt(),
        mended.writeId(),
        mended.moves().stream().filter(move -> indexes.contains(move.location().index())).toList());
  }

  private static UnnestParameters grid(List<Mended> all) {
    var grid =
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
    for (var mended : all) {
      for (var move : mended.moves()) {
        var to = move.location();
        var packed = to.packed();
        grid.add(
            SqlIds.uuid(mended.writeId()),
            to.index(),
            SqlIds.uuid(Objects.requireNonNull(move.oldAttemptId())),
            SqlIds.uuid(to.attemptId()),
            to.originId(),
            to.incarnation(),
            packed == null ? null : packed.pack(),
            packed == null ? 0 : packed.offset(),
            packed == null ? null : (Long) packed.sizeBytes());
      }
    }
    return grid;
  }

  private static Future<List<Long>> close(SqlConnection tx, List<Mended> whole) {
    if (whole.isEmpty()) {
      return Future.succeededFuture(List.of());
    }
    var ids = whole.stream().map(Mended::taskId).toList();
    var array = ids.toArray(Long[]::new);
    var results = whole.stream().map(one -> JsonCodec.text(one.result())).toArray(String[]::new);
    CrashPoint.MOVE_OPEN.pass();
    return Database.run(tx, DROP_MENDED, (Object) array)
        .compose(_ -> Database.run(tx, CLOSE, array, results))
        .compose(rows -> {
          var open = new ArrayList<Long>();
          for (var row : rows) {
            if (row.getBoolean("left_over")) {
              open.add(row.getLong("task_id"));
            }
          }
          return open.isEmpty()
              ? Future.succeededFuture()
              : DamageReportRepository.refresh(tx, open);
        })
        .compose(_ -> HealRequestCompleter.finish(tx, ids))
        .compose(_ ->
            Database.run(tx, "UPDATE heal_count SET completed = completed + $1", (long) ids.size()))
        .map(_ -> {
          CrashPoint.SETTLE_OPEN.pass();
          return ids;
        });
  }
}
