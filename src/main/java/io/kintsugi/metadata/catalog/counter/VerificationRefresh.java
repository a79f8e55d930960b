package io.kintsugi.metadata.catalog.counter;

import io.kintsugi.metadata.catalog.db.AdvisoryLocks;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Raises the lowest verification times in `counted_owner` to their true values. Data that has not
/// been verified counts from its write.
///
/// A scan verifies thousands of versions by writing one row of `coverage`, so the stored times are
/// only lower bounds. Reports need just the minimum of each bucket, which is exact as soon as the
/// lowest stored time is. The others are left alone until they become the lowest.
///
/// A time stays exact for as long as the segment that determined it still has it. The other
/// segments of a version are read only once that has changed.
public final class VerificationRefresh {
  /// Yields a row for each shard of the given segments: when it was written, and when a deep scan
  /// or a heal has last read it since, if ever. A partition scan covers shard files, but not packed
  /// shards.
  static final String SHARD_TIMES_OF =
      """
      SELECT s.write_id, s.created, greatest(s.verified, l.covered) AS verified
        FROM (%s) s LEFT JOIN LATERAL (
          SELECT CASE WHEN l.container IS NULL THEN (
                   SELECT at FROM coverage c
                    WHERE c.partition_id = s.partition_id AND c.origin_id = l.origin_id
                      AND c.depth = 'deep' AND c.at >= s.created
                 ) ELSE (
                   SELECT at FROM pack_coverage p
                    WHERE p.origin_id = l.origin_id AND p.pack = l.container
                      AND p.depth = 'deep' AND p.at >= s.created) END AS covered
            FROM location l WHERE l.write_id = s.write_id OFFSET 0) l ON true
       WHERE s.live
      """;

  /// Yields the segment that determined the time of `o`, a row of `counted_owner`.
  public static final String OLDEST_SEGMENT =
      "SELECT * FROM segment WHERE write_id = coalesce(o.oldest_segment, o.owner_id)";

  /// Skips locked rows, so that it neither waits for nor deadlocks with a heal or delete.
  private static final String COPY_TO_SEGMENTS =
      """
      UPDATE segment u SET verified = greatest(u.verified, due.verified) FROM (
        SELECT g.write_id, oldest.verified FROM segment g, LATERAL (
            SELECT min(verified) AS verified FROM (%s) shard
            HAVING count(verified) = count(*)) oldest
         WHERE g.write_id = ANY($1::uuid[]) AND oldest.verified > coalesce(g.verified, '-infinity')
           FOR NO KEY UPDATE OF g SKIP LOCKED) due
       WHERE u.write_id = due.write_id AND u.write_id = ANY($1::uuid[])
      """
          .formatted(SHARD_TIMES_OF.formatted("SELECT g.*"));

  /// The repair of a small object reads all of it, and may move a copy to a pack that the running
  /// scan never reads. Its age still counts from its write, because other copies may be unread.
  private static final String MARK_HEALED =
      """
      UPDATE segment s SET verified = created
       WHERE write_id = ANY($1::uuid[]) AND packed AND verified IS NULL AND EXISTS (
         SELECT FROM heal_task t WHERE t.write_id = s.write_id AND t.state = 'open'
            AND t.cause IN ('scan', 'read') OFFSET 0)
      """;

  /// Updates the `$2` lowest times in 500 of the buckets `$1`, as far as about 5,000 segments
  /// allow. Returns the others, and those in which all that were updated have overtaken the next
  /// one.
  private static final String SQL =
      """
      WITH wanted AS (
        SELECT bucket_id, row_number() OVER () <= 500 AS taken
          FROM unnest(coalesce($1::int[], ARRAY(SELECT bucket_id FROM bucket ORDER BY random()))) bucket_id
      ), probed AS MATERIALIZED (
        SELECT b.bucket_id, o.owner_id, o.oldest_segment, o.verified AS stored,
               (SELECT coalesce(sum(n), 0) FROM unnest(o.segments) n) AS weight,
               (SELECT min(greatest(created, verified)) FROM (%1$s) shard) AS probe
          FROM wanted b, LATERAL (
            SELECT * FROM counted_owner WHERE bucket_id = b.bucket_id ORDER BY verified LIMIT $2) o
         WHERE taken
      ), lowest AS MATERIALIZED (
        SELECT bucket_id, owner_id, stored, probe AS actual, oldest_segment, probe <> stored AS changed
          FROM probed WHERE %3$s
        UNION ALL
        SELECT bucket_id, owner_id, stored, CASE WHEN due THEN coalesce(oldest.at, 'infinity') END,
               nullif(oldest.write_id, owner_id), due
          FROM (SELECT *, sum(weight) OVER (ORDER BY stored, owner_id) - weight < 5000 AS due
                  FROM probed WHERE NOT %3$s) o
          LEFT JOIN LATERAL (
            SELECT write_id, greatest(created, verified) AS at FROM (%2$s) shard
             WHERE due ORDER BY 2 LIMIT 1) oldest ON true
      ), raised AS (
        UPDATE counted_owner c SET verified = l.actual, oldest_segment = l.oldest_segment
          FROM lowest l WHERE c.owner_id = l.owner_id AND l.changed
      )
      SELECT bucket_id FROM wanted WHERE NOT taken UNION ALL
      SELECT bucket_id FROM lowest GROUP BY bucket_id
      HAVING coalesce(min(actual), 'infinity') > coalesce(
        min(stored) FILTER (WHERE actual IS NULL), CASE WHEN count(*) = $2 THEN max(stored) END)
      """
          .formatted(
              SHARD_TIMES_OF.formatted(OLDEST_SEGMENT),
              SHARD_TIMES_OF.formatted(RecountStatement.OWNED_SEGMENTS),
              "(probe IS NOT NULL AND (probe = stored OR weight = 1))");

  private static final int VERSIONS_PER_STEP = 2_000;

  private VerificationRefresh() {}

  /// Stores with each segment when all its shards were last verified. Scans record that by pack, so
  /// a segment would lose it when compaction moves one of its shards.
  ///
  /// Calls take turns. Only the first for a segment then locks its row, and so none makes the
  /// compaction of another origin skip that segment.
  ///
  /// @param writeIds an array of UUIDs
  public static Future<?> copyToSegments(SqlConnection tx, Object writeIds) {
    AdvisoryLocks.lockExclusive(tx, "segment-verification");
    return Database.run(tx, COPY_TO_SEGMENTS, writeIds);
  }

  /// The same for a repair, which may move a shard to a pack or an origin that no scan has read.
  public static Future<?> copyToLockedSegments(SqlConnection tx, Object writeIds) {
    return Future.all(
        Database.run(tx, COPY_TO_SEGMENTS, writeIds), Database.run(tx, MARK_HEALED, writeIds));
  }

  /// Returns the buckets whose minimum may still be too low. The transaction must hold the lock on
  /// `counter_state`.
  ///
  /// @param bucketIds the result of the previous step, or null to try one version of every bucket
  static Future<List<Integer>> step(SqlConnection tx, @Nullable List<Integer> bucketIds) {
    long versionsPerBucket =
        bucketIds == null ? 1 : Math.ceilDiv(VERSIONS_PER_STEP, bucketIds.size());
    Database.preferIndexOrder(tx);
    return Database.run(
            tx,
            SQL,
            bucketIds == null ? null : bucketIds.toArray(Integer[]::new),
            versionsPerBucket)
        .map(rows -> SqlRows.map(rows, row -> row.getInteger(0)));
  }
}
