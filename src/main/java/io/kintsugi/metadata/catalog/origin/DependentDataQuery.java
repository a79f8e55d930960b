package io.kintsugi.metadata.catalog.origin;

import io.kintsugi.contract.origin.CatalogRegistryContract.CountDependentData;
import io.kintsugi.contract.origin.CatalogRegistryContract.DependentData;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureReason;
import io.kintsugi.metadata.catalog.counter.CounterUpdater;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.Map;

/// Finds the live segments that cannot do without some origins. That includes those without parity,
/// those in packs and those of retained versions.
final class DependentDataQuery {
  /// Counts what has `k` shards with the origins `$1`, but not on the origins `$2` alone. With
  /// `$3`, the shards on all other origins count for the former. Readability is evaluated twice:
  /// with all shards, and without the damaged ones.
  private static final String COUNT_BY_PLACEMENT =
      """
      WITH dependent AS MATERIALIZED (
        SELECT placement_id, segments
          FROM (SELECT *, origin_id = ANY($2::text[]) AS stays FROM counted_copy
                 WHERE $3 OR origin_id = ANY($1::text[] || $2::text[])) c
         GROUP BY placement_id, k, segments
        HAVING bool_or(origin_id = ANY($1::text[]))
           AND ((count(DISTINCT shard) >= k AND count(DISTINCT shard) FILTER (WHERE stays) < k)
             OR (count(DISTINCT shard) FILTER (WHERE NOT damaged) >= k
                 AND bool_or(origin_id = ANY($1::text[]) AND NOT damaged)
                 AND count(DISTINCT shard) FILTER (WHERE stays AND NOT damaged) < k))
      )
      SELECT (SELECT coalesce(sum(versions), 0)::bigint FROM object_count WHERE group_id IN (
                SELECT group_id FROM version_count, unnest(placement_ids) AS placement_id
                  JOIN dependent USING (placement_id))),
             (SELECT coalesce(sum(segments), 0)::bigint FROM dependent)
      """;

  /// Counts live segments that are readable now but would not be without origin `$1`. Readability
  /// is evaluated twice: with all shards, and without those that are damaged or marked lost.
  /// Origins that are only down count as available. It reads only the segments that the counters do
  /// not show to be safe.
  private static final String COUNT_DEPENDENT_SEGMENTS =
      """
      WITH risk AS (
        SELECT count(DISTINCT shard) FILTER (WHERE stays) < k AS without_damage
          FROM (SELECT *, origin_id <> $1 AND marked_lost IS NOT TRUE AS stays
                  FROM counted_copy LEFT JOIN origin_outage USING (origin_id)) c
         GROUP BY placement_id, k HAVING bool_or(origin_id = $1) AND count(DISTINCT shard) >= k
           AND count(DISTINCT shard) FILTER (WHERE stays AND NOT damaged) < k
      ), suspect AS (
        TABLE uncounted_segment
        UNION SELECT write_id FROM segment WHERE EXISTS (SELECT FROM risk WHERE without_damage)
        UNION SELECT (SELECT write_id FROM heal_task WHERE task_id = d.task_id) FROM heal_damage d
               WHERE origin_id <> $1 AND evidence <> 'ABSENT' AND EXISTS (TABLE risk)
      ), shard AS (
        SELECT l.write_id, l.shard_index, s.k, l.origin_id <> $1 AS other,
               NOT EXISTS (SELECT FROM origin_outage a
                            WHERE a.origin_id = l.origin_id AND a.origin_id <> $1 AND a.marked_lost)
           AND NOT EXISTS (SELECT FROM heal_task t JOIN heal_damage d USING (task_id)
                            WHERE t.write_id = l.write_id AND t.state = 'open'
                              AND d.shard_index = l.shard_index AND d.attempt_id = l.attempt_id
                              AND d.evidence IN ('MISSING', 'CORRUPT', 'STALE')
                              AND NOT d.manifest_only) AS intact
          FROM suspect x, LATERAL (SELECT * FROM segment WHERE write_id = x.write_id OFFSET 0) s,
               LATERAL (SELECT * FROM location WHERE write_id = s.write_id OFFSET 0) l
               JOIN origin o USING (origin_id)
         WHERE s.live AND %s OFFSET 0
      )
      SELECT count(*) FROM (
        SELECT FROM shard GROUP BY write_id, k
        HAVING (count(DISTINCT shard_index) >= k
                AND count(DISTINCT shard_index) FILTER (WHERE other) < k)
            OR (count(DISTINCT shard_index) FILTER (WHERE intact) >= k
                AND count(DISTINCT shard_index) FILTER (WHERE intact AND other) < k)) x
      """
          .formatted(OriginOutageRepository.IS_VALID_LOCATION);

  private DependentDataQuery() {}

  static Future<DependentData> count(CounterUpdater counters, CountDependentData request) {
    Object leavingIds = request.leavingIds().toArray(String[]::new);
    Object remainingIds = request.remainingIds().toArray(String[]::new);
    return counters
        .readCurrent(tx ->
            Database.run(tx, COUNT_BY_PLACEMENT, leavingIds, remainingIds, request.permanent()))
        .map(rows -> rows.iterator().next())
        .map(row -> new DependentData(row.getLong(0), row.getLong(1)));
  }

  /// Until the transaction ends, no other origin can be replaced or removed, so two cannot each
  /// rely on the other's shards. It precedes all row locks.
  static Future<?> lockOrigins(SqlConnection tx) {
    return Database.run(tx, "SELECT pg_advisory_xact_lock(hashtext('origin.incarnations'))");
  }

  /// Fails if giving up the shards on an origin would lose data, unless that is accepted. Requires
  /// [#lockOrigins].
  ///
  /// @param verb what is done to the origin
  static Future<?> requireNoLoss(
      SqlConnection tx, String verb, String originId, AcceptedRisks accepted) {
    if (accepted.contains(Risk.DATA_LOSS)) {
      return Future.succeededFuture();
    }
    return Database.run(tx, COUNT_DEPENDENT_SEGMENTS, originId)
        .map(rows -> {
          long segments = rows.iterator().next().getLong(0);
          if (segments > 0) {
            throw Risk.DATA_LOSS
                .refusal(
                    "Cannot %s origin %s: %d segments would be lost for good. Check that the right disks are mounted."
                        .formatted(verb, originId, segments))
                .withDetails(
                    Map.of(
                        "segments",
                        Long.toString(segments),
                        FailureReason.DETAIL_NAME,
                        FailureReason.ORIGIN.toString()));
          }
          return segments;
        });
  }
}
