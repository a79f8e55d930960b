package io.kintsugi.metadata.catalog.heal;

import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract.EnqueueTransitions;
import io.kintsugi.contract.catalog.CatalogRestripeContract.TransitionsEnqueued;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.healqueue.UploadTasks;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/// Turns pending transitions into restripe tasks, a few at a time.
///
/// A rule can make millions of segments due at once. They wait in `pending_transition` until they
/// are swapped, and only the first [#WINDOW] between each two classes have a task. The heal queue
/// thus stays short, and a class that is full or unreadable delays no transitions between others.
final class PendingTransitionRepository {
  static final int WINDOW = 1_000;

  /// The `redundancy` of a transition's task, which puts it behind every repair. Damage that is
  /// reported later gives it its true value.
  static final int RANK = UploadTasks.RANK - 1;

  /// Reads one index entry for each pair.
  private static final String CLASS_PAIRS =
      """
      WITH RECURSIVE pair AS (
        (SELECT target_class, source_class FROM pending_transition ORDER BY 1, 2 LIMIT 1)
        UNION ALL
        SELECT following.* FROM pair p CROSS JOIN LATERAL (
          SELECT target_class, source_class FROM pending_transition
           WHERE (target_class, source_class) > (p.target_class, p.source_class)
           ORDER BY 1, 2 LIMIT 1) following)
      SELECT * FROM pair
      """;

  /// Writes nothing while the transitions wait. A failed task of another cause becomes a restripe,
  /// because a segment has only one, and the other class may have the room that its own lacks.
  private static final String ENQUEUE =
      """
      WITH %1$s, front AS MATERIALIZED (
        SELECT p.write_id, t.task_id, t.cause, t.failures, t.unrecoverable, t.reason
          FROM (SELECT write_id FROM pending_transition WHERE target_class = $1 AND source_class = $2
                 ORDER BY number LIMIT $10) p
          LEFT JOIN LATERAL (
            SELECT * FROM heal_task WHERE write_id = p.write_id AND state = 'open' OFFSET 0) t ON true
      ), head AS MATERIALIZED (
        SELECT write_id, task_id, transition_target(write_id) AS wanted FROM front
         WHERE task_id IS NULL OR (cause <> 'restripe' AND failures > 0 AND NOT unrecoverable)
      ), obsolete AS MATERIALIZED (
        SELECT h.write_id, h.wanted FROM head h CROSS JOIN LATERAL (
          SELECT FROM pending_transition WHERE write_id = h.write_id AND target_class = $1
             FOR UPDATE SKIP LOCKED) locked
         WHERE h.wanted IS DISTINCT FROM $1
      ), dropped AS (
        DELETE FROM pending_transition
         WHERE write_id = ANY(ARRAY(SELECT write_id FROM obsolete WHERE wanted IS NULL))
      ), redirected AS (
        UPDATE pending_transition p
           SET target_class = (SELECT wanted FROM obsolete o WHERE o.write_id = p.write_id), number = DEFAULT
         WHERE write_id = ANY(ARRAY(SELECT write_id FROM obsolete WHERE wanted IS NOT NULL))
      ), checked AS MATERIALIZED (
        SELECT h.write_id, h.task_id, %2$s AS fits
          FROM head h
         CROSS JOIN LATERAL (SELECT * FROM segment WHERE write_id = h.write_id OFFSET 0) c
         CROSS JOIN LATERAL (SELECT * FROM version WHERE version_id = c.owner_id OFFSET 0) v
          JOIN bucket b USING (bucket_id) %3$s
         WHERE h.wanted = $1
      ), opened AS (
        INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)
        SELECT write_id, 'restripe', 0, 'Background', %4$d FROM checked WHERE fits AND task_id IS NULL
         ORDER BY write_id
        ON CONFLICT (write_id) WHERE state = 'open' DO NOTHING
        RETURNING task_id
      ), converted AS (
        UPDATE heal_task SET cause = 'restripe', due = now() WHERE task_id = ANY(ARRAY(
          SELECT task_id FROM heal_task
           WHERE task_id = ANY(ARRAY(SELECT task_id FROM checked WHERE fits))
             AND state <> 'done' AND owner IS NULL FOR UPDATE SKIP LOCKED))
        RETURNING task_id
      )
      SELECT (SELECT count(*) FROM opened) + (SELECT count(*) FROM converted),
             (SELECT count(*) FROM obsolete), EXISTS (SELECT FROM checked WHERE NOT fits),
             (SELECT min(reason) FROM front WHERE cause = 'restripe' AND failures >= %5$d)
      """
          .formatted(
              RestripeRepository.TARGETS,
              RestripeRepository.LAYOUT_FITS,
              RestripeRepository.JOIN_WANTED,
              RANK,
              CatalogRestripeContract.ATTEMPTS_UNTIL_FAILING);

  /// The new segment is pending in turn if the restripe had another cause and kept the class.
  private static final String RECORD_RESTRIPE =
      "WITH done AS (DELETE FROM pending_transition WHERE write_id = $1) SELECT queue_transitions(ARRAY[$2::uuid])";

  private final Database db;

  PendingTransitionRepository(Database db) {
    this.db = db;
  }

  Future<TransitionsEnqueued> enqueue(EnqueueTransitions request) {
    return db.query(CLASS_PAIRS)
        .compose(pairs -> {
          var total = Future.succeededFuture(TransitionsEnqueued.NONE);
          for (var pair : pairs) {
            total =
                total.compose(
                    sum -> enqueue(pair.getString(0), pair.getString(1), request).map(sum::plus));
          }
          return total;
        });
  }

  private Future<TransitionsEnqueued> enqueue(
      String target, String source, EnqueueTransitions request) {
    var values = RestripeRepository.toValues(target, source, request.candidates(), (long) WINDOW);
    return db.inTransaction(
            tx -> {
              Database.preferIndexOrder(tx);
              return Database.run(tx, ENQUEUE, values);
            })
        .map(rows -> {
          var row = rows.iterator().next();
          var failure = row.getString(3);
          return new TransitionsEnqueued(
              row.getLong(0),
              row.getLong(1),
              row.getBoolean(2) ? List.of(target) : List.of(),
              failure == null ? Map.of() : Map.of(target, failure));
        });
  }

  /// Adds the segments that are in the wrong class, and returns how many of them were not pending.
  static Future<Long> add(Database db, UUID[] writeIds) {
    return writeIds.length == 0
        ? Future.succeededFuture(0L)
        : db.inTransaction(
                tx -> Database.run(tx, "SELECT queue_transitions($1::uuid[])", (Object) writeIds))
            .map(rows -> rows.iterator().next().getLong(0));
  }

  static Future<?> recordRestripe(SqlConnection tx, String oldWriteId, String newWriteId) {
    return Database.run(tx, RECORD_RESTRIPE, SqlIds.uuid(oldWriteId), SqlIds.uuid(newWriteId));
  }
}
