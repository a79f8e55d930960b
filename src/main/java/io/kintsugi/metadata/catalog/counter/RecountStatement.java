package io.kintsugi.metadata.catalog.counter;

import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.healqueue.UploadTasks;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;
import java.util.UUID;

/// Counts some owners of segments again and applies the difference to the counters.
///
/// `counted_owner` remembers what each version or part has added to `placement_count` and
/// `version_count`. The statement subtracts that and adds what the tables hold now, so counting an
/// owner twice does no harm and it need not know what has changed. Garbage is counted under the id
/// of its segment.
///
/// One owner can have 10,000 segments, so `counted_segment` remembers the share of each if there
/// are more than 16. Such an owner is counted whole only if its own id is given. The owners beyond
/// about 10,000 further segments go back to the head of the queue, where reports still find them.
final class RecountStatement {
  /// Yields the segments of `o.owner_id`, in two parts so that each can use an index.
  static final String OWNED_SEGMENTS =
      """
      SELECT * FROM segment WHERE write_id = o.owner_id AND owner_id = o.owner_id
      UNION ALL
      SELECT * FROM segment WHERE owner_id = o.owner_id AND owner_id <> write_id\
      """;

  /// Yields the highest ordinal among the segments of `o.owner_id`.
  static final String LAST_ORDINAL =
      """
      coalesce((SELECT ordinal FROM segment WHERE owner_id = o.owner_id AND owner_id <> write_id
                 ORDER BY ordinal DESC LIMIT 1), 0)\
      """;

  /// Joins only by index lookups, because the planner cannot estimate the intermediate results.
  /// [SegmentPlacement] describes the text of a placement. `saved_segments` counts `replaced` only
  /// to run after it.
  private static final String SQL =
      """
      WITH weighed AS MATERIALIZED (
        SELECT *, CASE WHEN only_ids IS NULL THEN %3$s ELSE 0 END AS weight FROM (
          SELECT owner_id, CASE WHEN bool_and(id <> owner_id) AND EXISTS (
                   SELECT FROM counted_segment WHERE owner_id = found.owner_id OFFSET 0)
                 THEN array_agg(id) END AS only_ids
            FROM (SELECT DISTINCT unnest($1::uuid[])) changed(id), LATERAL (
            SELECT id UNION ALL SELECT owner_id FROM segment WHERE write_id = id AND owner_id <> id
               AND NOT ($2 AND EXISTS (SELECT FROM version WHERE version_id = owner_id OFFSET 0))
          ) found(owner_id) GROUP BY owner_id) o
      ), ranked AS MATERIALIZED (
        SELECT *, sum(weight) OVER (ORDER BY weight, owner_id) - weight < 10000 AS due FROM weighed
      ), owner AS MATERIALIZED (
        SELECT *, (SELECT storage_class FROM version WHERE version_id = owner_id) AS assigned
          FROM ranked WHERE due
      ), previous AS MATERIALIZED (
        SELECT c.*, only_ids FROM owner o,
          LATERAL (SELECT * FROM counted_owner WHERE owner_id = o.owner_id OFFSET 0) c
      ), placed AS MATERIALIZED (
        SELECT o.owner_id, s.created, coalesce(l.length, 0) AS shard_bytes,
               CASE WHEN weight >= 16 OR only_ids IS NOT NULL THEN s.write_id END AS write_id,
               concat_ws(' ', CASE WHEN NOT s.live THEN 'dead'
                                   WHEN s.storage_class = 'STANDARD' AND o.assigned IS NULL THEN s.k::text
                                   ELSE concat_ws(':', s.k, s.storage_class, o.assigned) END, l.shards,
                 (SELECT string_agg(origin_id || '/' || origin_incarnation, ' '
                                    ORDER BY origin_id COLLATE "C")
                    FROM location l WHERE s.live AND l.write_id = s.write_id AND %s)) AS placement
          FROM owner o, LATERAL (SELECT * FROM (%s) s WHERE only_ids IS NULL
            UNION ALL SELECT * FROM segment WHERE write_id = ANY(only_ids) OFFSET 0) s, LATERAL (
            SELECT string_agg(copies, ' ' ORDER BY copies) AS shards, max(length) AS length FROM (
              SELECT max(length) AS length, string_agg(origin_id || '/' || origin_incarnation ||
                       CASE WHEN (shard_index, attempt_id) IN (
                         SELECT d.shard_index, d.attempt_id FROM heal_damage d WHERE d.task_id = (
                           SELECT task_id FROM heal_task WHERE write_id = s.write_id AND state = 'open'))
                       THEN '/damaged' ELSE '' END, ',') COLLATE "C" AS copies
                FROM location WHERE write_id = s.write_id AND state = 'durable'
               GROUP BY shard_index) shard) l
         WHERE s.live OR l.shards IS NOT NULL
        UNION ALL
        SELECT o.owner_id, NULL, length, NULL, 'dead ' || origin_id || '/' || origin_incarnation
          FROM owner o, LATERAL (
            SELECT * FROM garbage_shard l WHERE write_id = o.owner_id AND NOT %1$s
             ORDER BY shard_index) g
         WHERE only_ids IS NULL
      ), replaced AS (
        DELETE FROM counted_segment WHERE ctid = ANY(ARRAY(SELECT c.ctid FROM previous o, LATERAL (
          SELECT ctid FROM counted_segment WHERE owner_id = o.owner_id AND only_ids IS NULL
          UNION ALL SELECT (SELECT ctid FROM counted_segment WHERE owner_id = o.owner_id AND write_id = id)
            FROM unnest(only_ids) id OFFSET 0) c))
        RETURNING *
      ), saved_segments AS (
        INSERT INTO counted_segment SELECT owner_id, write_id, md5(placement)::uuid, shard_bytes
          FROM placed WHERE write_id IS NOT NULL AND (SELECT count(*) FROM replaced) >= 0
      ), kept AS (
        SELECT owner_id, unnest(placement_ids) AS id, verified, unnest(segments) AS n,
               unnest(shard_bytes) AS bytes FROM previous WHERE only_ids IS NOT NULL
        UNION ALL SELECT owner_id, placement_id, NULL, -1, -shard_bytes FROM replaced
         WHERE owner_id NOT IN (SELECT owner_id FROM owner WHERE only_ids IS NULL)
      ), held AS MATERIALIZED (
        SELECT owner_id, md5(placement)::uuid AS placement_id, placement, placement NOT LIKE 'dead%%' AS live,
               min(created) AS created, sum(n)::int AS segments, sum(shard_bytes)::bigint AS shard_bytes
          FROM (SELECT owner_id, placement, created, 1 AS n, shard_bytes FROM placed
                UNION ALL SELECT owner_id, (SELECT placement FROM placement_count WHERE placement_id = id),
                                 verified, n, bytes FROM kept) share
         GROUP BY owner_id, placement HAVING sum(n) > 0
      ), current AS MATERIALIZED (
        SELECT h.*, v.bucket_id, coalesce(v.size_bytes, 0) AS size_bytes,
               coalesce(v.names - 1, 0) AS extra_names,
               md5(int4send(v.bucket_id) || array_send(live_ids))::uuid AS group_id
          FROM (SELECT owner_id,
                       coalesce(array_agg(placement_id) FILTER (WHERE live), '{}') AS live_ids,
                       coalesce(min(created) FILTER (WHERE live), 'infinity') AS written,
                       array_remove(array_agg(placement_id), NULL) AS placement_ids,
                       array_remove(array_agg(segments), NULL) AS segments,
                       array_remove(array_agg(shard_bytes), NULL) AS shard_bytes
                  FROM (SELECT owner_id, placement_id, live, created, segments, shard_bytes
                          FROM held
                        UNION ALL SELECT owner_id, NULL, false, NULL, NULL, NULL FROM owner
                        ORDER BY owner_id, placement_id) sorted
                 GROUP BY owner_id) h
          LEFT JOIN LATERAL (
            SELECT bucket_id, size_bytes, count_names(d) AS names FROM version d
             WHERE version_id = h.owner_id AND holds_data(d) OFFSET 0) v ON true
      ), removed_owners AS (
        DELETE FROM counted_owner WHERE owner_id = ANY (ARRAY(
          SELECT owner_id FROM current WHERE bucket_id IS NULL AND placement_ids = '{}'))
      ), saved_owners AS (
        INSERT INTO counted_owner (owner_id, size_bytes, verified, group_id, bucket_id,
                                   placement_ids, segments, shard_bytes, extra_names)
        SELECT owner_id, size_bytes, written, group_id, bucket_id,
               placement_ids, segments, shard_bytes, extra_names
          FROM current WHERE bucket_id IS NOT NULL OR placement_ids <> '{}'
        ON CONFLICT (owner_id) DO UPDATE SET verified = excluded.verified,
          size_bytes = excluded.size_bytes, group_id = excluded.group_id,
          bucket_id = excluded.bucket_id, placement_ids = excluded.placement_ids,
          segments = excluded.segments, shard_bytes = excluded.shard_bytes,
          extra_names = excluded.extra_names
      ), placement_total AS MATERIALIZED (
        SELECT d.placement_id, coalesce(c.placement, d.placement) AS placement,
               d.segments + coalesce(c.segments, 0) AS segments,
               d.shard_bytes + coalesce(c.shard_bytes, 0) AS shard_bytes
          FROM (SELECT placement_id, max(placement) AS placement, sum(segments) AS segments,
                       sum(shard_bytes) AS shard_bytes
                  FROM (SELECT placement_id, placement, segments, shard_bytes FROM held
                        UNION ALL
                        SELECT unnest(placement_ids), NULL, -unnest(segments), -unnest(shard_bytes)
                          FROM previous) change
                 GROUP BY placement_id) d
          LEFT JOIN LATERAL (
            SELECT * FROM placement_count WHERE placement_id = d.placement_id OFFSET 0) c ON true
      ), removed_placements AS (
        DELETE FROM placement_count WHERE placement_id = ANY (ARRAY(
          SELECT placement_id FROM placement_total WHERE segments = 0))
      ), saved_placements AS (
        INSERT INTO placement_count (placement_id, placement, segments, shard_bytes)
        SELECT * FROM placement_total WHERE segments <> 0
        ON CONFLICT (placement_id) DO UPDATE
          SET segments = excluded.segments, shard_bytes = excluded.shard_bytes
      ), version_total AS MATERIALIZED (
        SELECT d.group_id, d.bucket_id, coalesce(c.placement_ids, d.live_ids) AS placement_ids,
               d.versions + coalesce(c.versions, 0) AS versions,
               d.size_bytes + coalesce(c.size_bytes, 0) AS size_bytes
          FROM (SELECT group_id, bucket_id, max(live_ids) AS live_ids, sum(n) AS versions,
                       sum(n * size_bytes) AS size_bytes
                  FROM (SELECT 1 AS n, group_id, bucket_id, live_ids, size_bytes FROM current
                        UNION ALL
                        SELECT -1, group_id, bucket_id, NULL, size_bytes
                          FROM previous) change
                 WHERE group_id IS NOT NULL GROUP BY group_id, bucket_id) d
          LEFT JOIN LATERAL (
            SELECT * FROM version_count WHERE group_id = d.group_id OFFSET 0) c ON true
      ), removed_groups AS (
        DELETE FROM version_count WHERE group_id = ANY (ARRAY(
          SELECT group_id FROM version_total WHERE versions = 0))
      ), saved_groups AS (
        INSERT INTO version_count (group_id, bucket_id, placement_ids, versions, size_bytes)
        SELECT * FROM version_total WHERE versions <> 0
        ON CONFLICT (group_id) DO UPDATE SET versions = excluded.versions,
          size_bytes = excluded.size_bytes
      )
      INSERT INTO recount_queue (number, ids) OVERRIDING SYSTEM VALUE
      SELECT (SELECT least(min(number), 0) - 1 FROM recount_queue), array_agg(owner_id)
        FROM ranked WHERE NOT due HAVING count(*) > 0
      """
          .formatted(UploadTasks.IS_DEFERRED, OWNED_SEGMENTS, LAST_ORDINAL);

  private RecountStatement() {}

  /// Returns whether owners were put back. The transaction must hold the lock on `counter_state`.
  ///
  /// @param ids of versions, parts or segments; they may repeat and need not exist
  /// @param firstPass whether each version gets its own turn, so that its segments need not count
  ///   it
  static Future<Boolean> run(SqlConnection tx, List<UUID> ids, boolean firstPass) {
    tx.query("SET LOCAL kintsugi.counts_segments = on").execute();
    return ids.isEmpty()
        ? Future.succeededFuture(false)
        : Database.run(tx, SQL, ids.toArray(UUID[]::new), firstPass)
            .map(rows -> rows.rowCount() > 0);
  }
}
