package io.kintsugi.metadata.catalog.changelog;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.LONG;

import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/// Collects what one transaction adds to and removes from buckets, applies it to `bucket_usage` and
/// enforces the quotas.
///
/// The counters are written only while the transaction holds the lock on `change_sequence`, which
/// every commit takes anyway. They therefore add no lock to wait for, and the quota is checked
/// against the effects of all earlier commits on all nodes.
public final class BucketUsageCounters {
  /// Selects the quota and usage of the row of `bucket` that is in scope.
  public static final String COLUMNS =
      "quota_bytes, quota_objects, (SELECT ARRAY[c.objects, c.bytes, c.part_bytes]"
          + " FROM bucket_usage c WHERE c.bucket_id = bucket.bucket_id) AS usage";

  /// Subtracts the versions `$1` and adds `$2` to `$5`. Returns the buckets with a quota that
  /// changed. The subquery of [#COLUMNS] does not see the update, so it yields the previous usage.
  private static final String APPLY =
      """
      WITH delta AS (
        SELECT bucket_id, sum(objects)::bigint AS objects, sum(bytes)::bigint AS bytes,
               sum(part_bytes)::bigint AS part_bytes
          FROM (SELECT * FROM unnest($2::int[], $3::bigint[], $4::bigint[], $5::bigint[])
                UNION ALL
                SELECT v.bucket_id, -1, -v.size_bytes, 0 FROM unnest($1::uuid[]) AS u(id), LATERAL (
                  SELECT * FROM version WHERE version_id = u.id AND NOT marker OFFSET 0) v)
               AS item(bucket_id, objects, bytes, part_bytes)
         GROUP BY bucket_id
      ), updated AS (
        INSERT INTO bucket_usage AS c (bucket_id, objects, bytes, part_bytes)
        SELECT * FROM delta WHERE (objects, bytes, part_bytes) <> (0, 0, 0)
        ON CONFLICT (bucket_id) DO UPDATE SET objects = c.objects + excluded.objects,
          bytes = c.bytes + excluded.bytes, part_bytes = c.part_bytes + excluded.part_bytes
      )
      SELECT d.objects, d.bytes, d.part_bytes, b.* FROM delta d, LATERAL (
        SELECT name, %s FROM bucket
         WHERE bucket_id = d.bucket_id AND coalesce(quota_bytes, quota_objects) IS NOT NULL
        OFFSET 0) b
      """
          .formatted(COLUMNS);

  private static final String RECOUNT =
      """
      INSERT INTO bucket_usage (bucket_id, objects, bytes, part_bytes)
      SELECT * FROM (
        SELECT bucket_id, sum(objects), sum(bytes), sum(part_bytes)
          FROM (SELECT bucket_id, 1, size_bytes, 0 FROM version
                 WHERE deleted_seq IS NULL AND NOT marker
                UNION ALL
                SELECT bucket_id, 0, size_bytes, size_bytes FROM part JOIN upload USING (upload_id))
               AS item(bucket_id, objects, bytes, part_bytes)
         GROUP BY bucket_id OFFSET 0) total
       WHERE bucket_id IN (SELECT bucket_id FROM bucket)
      """;

  private final Map<Integer, BucketUsage> deltas = new HashMap<>();
  private final List<UUID> deletedVersions = new ArrayList<>();

  BucketUsageCounters() {}

  void add(int bucketId, BucketUsage delta) {
    deltas.merge(bucketId, delta, BucketUsage::plus);
  }

  void subtractVersion(UUID versionId) {
    deletedVersions.add(versionId);
  }

  /// Fails with QUOTA_EXCEEDED if a counter grows beyond its limit. This is a statement of its own,
  /// so that it reads what was committed while the previous one waited for `change_sequence`.
  Future<Void> apply(SqlConnection tx) {
    if (deltas.isEmpty() && deletedVersions.isEmpty()) {
      return Future.succeededFuture();
    }
    var params = new UnnestParameters(INT, LONG, LONG, LONG);
    deltas.forEach(
        (id, delta) -> params.add(id, delta.objects(), delta.bytes(), delta.partBytes()));
    return Database.run(tx, APPLY, params.values((Object) deletedVersions.toArray(UUID[]::new)))
        .compose(rows -> {
          for (var row : rows) {
            var growth = new BucketUsage(row.getLong(0), row.getLong(1), row.getLong(2));
            var failure = toQuota(row).check(row.getString("name"), toUsage(row), growth);
            if (failure != null) {
              throw failure;
            }
          }
          return Future.succeededFuture();
        });
  }

  /// Removes the counters of a deleted bucket. Must follow [ChangeSequencer#append].
  public static Future<?> delete(SqlConnection tx, int bucketId) {
    return Database.run(tx, "DELETE FROM bucket_usage WHERE bucket_id = $1", bucketId);
  }

  /// Computes all counters from the versions and parts, which a rebuild restores without them.
  public static Future<?> recount(SqlConnection tx) {
    return Future.all(
        Database.run(tx, "SELECT FROM change_sequence FOR UPDATE"),
        Database.run(tx, "DELETE FROM bucket_usage"),
        Database.run(tx, RECOUNT));
  }

  /// Reads a row with [#COLUMNS].
  public static BucketQuota toQuota(Row row) {
    return new BucketQuota(row.getLong("quota_bytes"), row.getLong("quota_objects"));
  }

  /// Reads a row with [#COLUMNS].
  public static BucketUsage toUsage(Row row) {
    var usage = row.getArrayOfLongs("usage");
    return usage == null ? BucketUsage.ZERO : new BucketUsage(usage[0], usage[1], usage[2]);
  }
}
