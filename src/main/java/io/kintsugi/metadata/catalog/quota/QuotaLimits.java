package io.kintsugi.metadata.catalog.quota;

import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.bucket.QuotaUsage;
import io.vertx.sqlclient.Row;

/// Finds the limits on bytes that apply to a bucket, without the cost of summing up their usage.
final class QuotaLimits {
  /// Selects the limits of bucket `$1` and of its owner, or of user `$2`. `owner` is null in the
  /// row of the bucket's own limit.
  static final String FIND =
      """
      SELECT 'bucket ' || name AS holder, quota_bytes, quota_objects, NULL AS owner FROM bucket
       WHERE name = $1 AND quota_bytes IS NOT NULL AND NOT is_replica_bucket(name)
      UNION ALL
      SELECT 'user ' || name, max_bytes, NULL, name FROM user_quota
       WHERE name = coalesce($2, (SELECT owner FROM bucket WHERE name = $1)) AND max_bytes IS NOT NULL
         AND NOT is_replica_bucket($1)
      """;

  private QuotaLimits() {}

  static QuotaUsage toQuota(Row row) {
    var quota = new BucketQuota(row.getLong("quota_bytes"), row.getLong("quota_objects"));
    return new QuotaUsage(row.getString("holder"), quota, BucketUsage.ZERO);
  }
}
