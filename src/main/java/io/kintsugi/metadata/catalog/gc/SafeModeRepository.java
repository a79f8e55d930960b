package io.kintsugi.metadata.catalog.gc;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;

import io.kintsugi.contract.catalog.CatalogGcContract.GarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.GetGarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.GetVerifyStats;
import io.kintsugi.contract.catalog.CatalogGcContract.OriginGarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordVerifyStats;
import io.kintsugi.contract.catalog.CatalogGcContract.SetSafeMode;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifySample;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifyStats;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Stores the safe-mode state of origins and the verification and garbage statistics used to decide
/// whether deleting from them is safe.
public final class SafeModeRepository {
  /// Covers the safe-mode evaluation window, since each sample has at least one shard.
  private static final int RETAINED_SAMPLES = 1000;

  /// The number of inserted samples between prunings.
  private static final int PRUNE_INTERVAL = 256;

  private static final String INSERT_SAMPLES =
      """
      INSERT INTO origin_verify_stats (origin_id, verified, damaged)
      SELECT * FROM unnest($1::text[], $2::int[], $3::int[]) RETURNING number
      """;

  private static final String PRUNE_SAMPLES =
      """
      DELETE FROM origin_verify_stats v USING (
        SELECT number, row_number() OVER (PARTITION BY origin_id ORDER BY number DESC) AS recency
          FROM origin_verify_stats) x
       WHERE v.number = x.number AND x.recency > $1
      """;

  private static final String SELECT_SAFE_MODE =
      "SELECT reason, last_sample, count_shards($1, 1000) FROM origin_safe_mode WHERE origin_id = $1";

  /// Counts referenced shards only far enough to show that orphans are a small fraction.
  private static final String GARBAGE_STATS =
      """
      WITH garbage AS (
        SELECT origin_id, sum(items)::bigint AS files, sum(bytes)::bigint AS bytes
          FROM garbage_count GROUP BY origin_id
      ), seen AS (
        SELECT origin_id, count(*) FILTER (WHERE state <> 'quarantined') AS unreferenced,
               count(*) FILTER (WHERE state <> 'quarantined'
                 AND first_seen <= now() - $1 * interval '1 ms') AS orphans,
               count(*) FILTER (WHERE state = 'quarantined') AS quarantined,
               coalesce(sum(size_bytes) FILTER (WHERE state = 'quarantined'), 0)::bigint
                 AS quarantined_bytes
          FROM orphan_candidate WHERE NOT expedited GROUP BY origin_id
      )
      SELECT o.origin_id, coalesce(d.files, 0), coalesce(d.bytes, 0), coalesce(s.unreferenced, 0),
             coalesce(s.orphans, 0), coalesce(s.quarantined, 0), coalesce(s.quarantined_bytes, 0),
             coalesce(c.files, 0), coalesce(c.bytes, 0),
             CASE WHEN s.unreferenced + s.quarantined > $2
                  THEN count_shards(o.origin_id, 5 * (s.unreferenced + s.quarantined)) ELSE 0 END,
             b.reason
        FROM origin o LEFT JOIN garbage d USING (origin_id) LEFT JOIN seen s USING (origin_id)
        LEFT JOIN gc_stats c USING (origin_id) LEFT JOIN origin_safe_mode b USING (origin_id)
       WHERE o.state <> 'removed' ORDER BY o.origin_id
      """;

  private static final String DEAD_SEGMENTS =
      "SELECT coalesce(sum(items), 0)::bigint FROM garbage_count WHERE origin_id IS NULL";

  /// Referenced shards are counted only above this number of orphans.
  private static final long MANY_ORPHANS = 1000;

  private final Database db;
  private final LongSupplier graceMillis;
  private final LongSupplier orphanGraceMillis;
  private @Nullable Future<GarbageStats> statsQuery;

  public SafeModeRepository(Database db, LongSupplier graceMillis, LongSupplier orphanGraceMillis) {
    this.db = db;
    this.graceMillis = graceMillis;
    this.orphanGraceMillis = orphanGraceMillis;
  }

  public Future<EmptyResponse> recordVerifyStats(RecordVerifyStats request) {
    var params = new UnnestParameters(TEXT, INT, INT);
    for (var sample : request.samples()) {
      if (sample.verified() > 0) {
        params.add(sample.originId(), sample.verified(), sample.damaged());
      }
    }
    if (params.isEmpty()) {
      return Future.succeededFuture(new EmptyResponse());
    }
    return db.query(INSERT_SAMPLES, params.values())
        .compose(rows -> {
          boolean prune = false;
          for (var row : rows) {
            prune |= row.getLong(0) % PRUNE_INTERVAL == 0;
          }
          return prune ? db.query(PRUNE_SAMPLES, RETAINED_SAMPLES) : Future.succeededFuture();
        })
        .map(_ -> new EmptyResponse());
  }

  public Future<VerifyStats> getVerifyStats(GetVerifyStats request) {
    var safeModeRows = db.query(SELECT_SAFE_MODE, request.originId());
    var rows =
        db.query(
            "SELECT verified, damaged, number FROM origin_verify_stats WHERE origin_id = $1"
                + " ORDER BY number DESC LIMIT $2",
            request.originId(),
            RETAINED_SAMPLES);
    return Future.all(safeModeRows, rows)
        .map(_ -> {
          var iterator = safeModeRows.result().iterator();
          var safeMode = iterator.hasNext() ? iterator.next() : null;
          var samples = new ArrayList<VerifySample>();
          int samplesSinceSafeMode = 0;
          for (var row : rows.result()) {
            samples.add(new VerifySample(request.originId(), row.getInteger(0), row.getInteger(1)));
            samplesSinceSafeMode +=
                safeMode != null && row.getLong(2) > safeMode.getLong(1) ? 1 : 0;
          }
          return safeMode == null
              ? new VerifyStats(samples, null, 0, 0)
              : new VerifyStats(
                  samples, safeMode.getString(0), samplesSinceSafeMode, safeMode.getLong(2));
        });
  }

  public Future<EmptyResponse> setSafeMode(SetSafeMode request) {
    var originId = request.originId();
    var reason = request.reason();
    return db.inTransaction(tx ->
            reason == null
                ? Database.run(tx, "DELETE FROM origin_safe_mode WHERE origin_id = $1", originId)
                    .compose(_ ->
                        Database.run(
                            tx, "DELETE FROM origin_verify_stats WHERE origin_id = $1", originId))
                : Database.run(
                    tx,
                    "INSERT INTO origin_safe_mode (origin_id, reason, last_sample) VALUES ($1, $2,"
                        + " (SELECT coalesce(max(number), 0) FROM origin_verify_stats"
                        + " WHERE origin_id = $1)) ON CONFLICT DO NOTHING",
                    originId,
                    reason))
        .map(_ -> new EmptyResponse());
  }

  /// Concurrent callers share one query.
  public Future<GarbageStats> getGarbageStats(GetGarbageStats request) {
    var running = statsQuery;
    if (running == null || running.isComplete()) {
      running = queryGarbageStats();
      statsQuery = running;
    }
    return running;
  }

  private Future<GarbageStats> queryGarbageStats() {
    var deadSegments = db.query(DEAD_SEGMENTS);
    var rows = db.query(GARBAGE_STATS, (double) orphanGraceMillis.getAsLong(), MANY_ORPHANS);
    var purgeSoon =
        db.query(
            """
            SELECT FROM bucket b LEFT JOIN bucket_usage USING (bucket_id)
             WHERE coalesce(soft_delete_seconds, 0) < 86400 AND CASE WHEN retained_versions > 0
               THEN (SELECT min(deleted_seq) FROM retained_version r
                      WHERE r.bucket_id = b.bucket_id AND NOT undoable AND NOT kept) IS NOT NULL
               ELSE name IS NULL END LIMIT 1
            """);
    return Future.all(deadSegments, rows, purgeSoon)
        .map(_ -> {
          var origins =
              SqlRows.map(
                  rows.result(),
                  row ->
                      new OriginGarbageStats(
                          row.getString(0),
                          row.getLong(1),
                          row.getLong(2),
                          row.getLong(3),
                          row.getLong(4),
                          row.getLong(5),
                          row.getLong(6),
                          row.getLong(7),
                          row.getLong(8),
                          row.getLong(9),
                          row.getString(10)));
          return new GarbageStats(
              origins,
              deadSegments.result().iterator().next().getLong(0),
              graceMillis.getAsLong(),
              purgeSoon.result().size() > 0);
        });
  }
}
