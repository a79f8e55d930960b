package io.kintsugi.metadata.catalog.quota;

import io.kintsugi.contract.catalog.CatalogContract.ChargeGarbage;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import org.jspecify.annotations.Nullable;

/// Bounds the garbage of a quota's holder to about the size of the quota.
///
/// Deletions, overwrites and failed writes add to `quota_garbage`. While a holder has too much
/// there, its writes wait. The next GC pass ends the grace period of that holder's dead segments,
/// and of no others, and removes the rows. Passes run one at a time, so a holder makes garbage only
/// as fast as it is collected. Garbage that running reads keep is charged again if it exceeds the
/// limit by itself.
public final class GarbageQuota {
  /// Is allowed on top of each quota, so that emptying a full bucket delays nothing.
  private static final long MARGIN_BYTES = 8 << 20;

  private static final long BYTES_PER_ENTRY = 1024;
  private static final int SEGMENTS_PER_PAGE = 20_000;

  /// Selects whether writes to the row of `bucket` that is in scope have to wait. Old rows do not
  /// count, so that a collector that is stopped or busy for hours only slows the writes down.
  public static final String IS_EXCEEDED =
      """
      ((SELECT sum(bytes) - %1$s > quota_bytes FROM quota_garbage g
         WHERE g.bucket_id = bucket.bucket_id AND %2$s)
       OR (SELECT sum(bytes) - %1$s FROM quota_garbage g WHERE g.owner = bucket.owner AND %2$s)
          > (SELECT max_bytes FROM user_quota q WHERE q.name = bucket.owner)) IS TRUE AS garbage_exceeded
      """
          .formatted(MARGIN_BYTES, "minute BETWEEN now() - interval '6 minutes' AND now()");

  private static final String ADD =
      "INSERT INTO quota_garbage AS g (bucket_id, owner, bytes) %s"
          + " ON CONFLICT (bucket_id, minute) DO UPDATE SET bytes = g.bytes + excluded.bytes";

  private static final String FIND_EXCEEDED =
      """
      SELECT DISTINCT bucket_id FROM (
        SELECT bucket_id, owner, sum(bytes) OVER (PARTITION BY bucket_id) - %1$s AS of_bucket,
               sum(bytes) OVER (PARTITION BY owner) - %1$s AS of_owner FROM quota_garbage) g
       WHERE of_bucket > (SELECT quota_bytes FROM bucket b WHERE b.bucket_id = g.bucket_id)
          OR of_owner > (SELECT max_bytes FROM user_quota q WHERE q.name = g.owner)
      """
          .formatted(MARGIN_BYTES);

  /// Moves the deletions in buckets `$1` back by `$2` milliseconds, unless they are that old.
  private static final String EXPEDITE =
      """
      UPDATE segment SET deleted_at = deleted_at - $2 * interval '1 ms' WHERE write_id = ANY (ARRAY(
        SELECT write_id FROM segment s
         WHERE NOT live AND NOT retired AND deleted_at > now() - $2 * interval '1 ms'
           AND (SELECT bucket_id FROM version WHERE version_id = s.owner_id) = ANY ($1::int[])
         LIMIT %s FOR UPDATE SKIP LOCKED))
      """
          .formatted(SEGMENTS_PER_PAGE);

  private static final String RELEASE =
      """
      DELETE FROM quota_garbage WHERE (bucket_id, minute) IN (
        SELECT bucket_id, minute FROM quota_garbage
         WHERE bucket_id = ANY ($1::int[])
            OR minute NOT BETWEEN now() - interval '1 minute' - $2 * interval '1 ms' AND clock_timestamp()
           FOR UPDATE SKIP LOCKED)
      """;

  private static final String CHARGE_HELD =
      ADD.formatted(
          """
          SELECT bucket_id, owner, bytes FROM (
            SELECT bucket_id, owner, quota_bytes, sum(size_bytes) AS bytes,
                   sum(sum(size_bytes)) OVER (PARTITION BY owner) AS of_owner
              FROM version v JOIN bucket USING (bucket_id)
             WHERE version_id = ANY (ARRAY(SELECT owner_id FROM read_hold)) AND NOT holds_data(v)
             GROUP BY bucket_id, owner, quota_bytes) held
           WHERE (bytes - %1$s > quota_bytes
                  OR of_owner - %1$s > (SELECT max_bytes FROM user_quota q WHERE q.name = held.owner))
             AND bucket_id NOT IN (SELECT bucket_id FROM quota_garbage)
          """
              .formatted(MARGIN_BYTES));

  private GarbageQuota() {}

  /// Records what a transaction has discarded. It must hold the lock on `change_sequence`.
  public static Future<?> add(
      SqlConnection tx, int bucketId, @Nullable String owner, BucketUsage discarded) {
    long bytes = discarded.countedBytes() + discarded.entries() * BYTES_PER_ENTRY;
    return bytes <= 0
        ? Future.succeededFuture()
        : Database.run(tx, ADD.formatted("VALUES ($1, $2, $3)"), bucketId, owner, bytes);
  }

  public static Future<EmptyResponse> addFailedWrite(Database db, ChargeGarbage request) {
    var sql =
        ADD.formatted("SELECT bucket_id, owner, $2 FROM bucket WHERE name = $1")
            + " RETURNING "
            + Database.asyncCommitIf("true");
    return db.query(sql, request.bucket(), request.sizeBytes()).map(new EmptyResponse());
  }

  /// Shortens the grace period of the holders with too much garbage, and forgets what is due.
  /// Returns whether more remains to be done.
  public static Future<Boolean> expedite(Database db, double graceMillis, double shortGraceMillis) {
    return db.query(FIND_EXCEEDED)
        .compose(rows -> {
          var buckets = SqlRows.map(rows, row -> row.getInteger(0)).toArray(Integer[]::new);
          Future<Boolean> expedited =
              buckets.length == 0
                  ? Future.succeededFuture(false)
                  : db.inTransaction(
                          tx -> Database.run(tx, EXPEDITE, buckets, graceMillis - shortGraceMillis))
                      .map(segments -> segments.rowCount() == SEGMENTS_PER_PAGE);
          return expedited.compose(
              more -> more ? expedited : release(db, buckets, graceMillis).map(false));
        });
  }

  private static Future<?> release(Database db, Integer[] buckets, double graceMillis) {
    return db.inTransaction(tx ->
        Database.run(tx, RELEASE, buckets, graceMillis)
            .compose(_ -> Database.run(tx, CHARGE_HELD)));
  }
}
