package io.kintsugi.metadata.catalog.quota;

import static io.kintsugi.contract.model.bucket.BucketQuota.METADATA_BYTES_PER_ENTRY;

import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/// Limits the total size of the documents, lifecycle rules and notification rules under a quota.
///
/// They do not compete with objects, so that a full bucket can still get an expiry rule. They
/// change rarely, and are therefore summed up instead of counted.
public final class DocumentQuota {
  public static final String LIFECYCLE = "lifecycle";
  public static final String NOTIFICATION = "notification";

  /// A document of this size always fits. The number of buckets limits those.
  private static final int MAX_UNCOUNTED_BYTES = 2048;

  private static final String LOCK =
      "SELECT pg_advisory_xact_lock(hashtextextended(holder, 17)) FROM (%s) q"
          .formatted(QuotaLimits.FIND);

  private static final String SUM =
      """
      SELECT q.*, total.* FROM (%s) q, LATERAL (
        SELECT coalesce(sum(size), 0)::bigint AS used,
               coalesce(sum(size) FILTER (WHERE b.name = $1 AND kind = $3), 0)::bigint AS replaced
          FROM bucket b, LATERAL (
            SELECT kind, octet_length(content) AS size FROM bucket_document WHERE bucket = b.name
            UNION ALL
            SELECT 'lifecycle', octet_length(json) FROM policy
             WHERE name = ('retention/' || b.name) COLLATE "default"
            UNION ALL
            SELECT 'notification',
                   sum(octet_length(rule_id || arn || array_to_string(events, '') || prefix || suffix))
              FROM notification_rule WHERE bucket = b.name) d
         WHERE (b.name = $1 OR b.owner = q.owner) AND size > %s) total
      """
          .formatted(QuotaLimits.FIND, MAX_UNCOUNTED_BYTES);

  private DocumentQuota() {}

  /// Fails with QUOTA_EXCEEDED if a document would grow beyond the limit. Must follow the locking
  /// of the bucket and precede the write.
  public static Future<?> requireRoom(
      SqlConnection tx, String bucket, String kind, @Nullable String content) {
    long sizeBytes = content == null ? 0 : content.getBytes(StandardCharsets.UTF_8).length;
    if (sizeBytes <= MAX_UNCOUNTED_BYTES) {
      return Future.succeededFuture();
    }
    return Database.run(tx, LOCK, bucket, null)
        .compose(locked ->
            locked.size() == 0
                ? Future.succeededFuture(locked)
                : Database.run(tx, SUM, bucket, null, kind))
        .map(rows -> {
          for (var row : rows) {
            var quota = QuotaLimits.toQuota(row);
            long maxBytes =
                Math.min(quota.quota().maxEntries(), Integer.MAX_VALUE) * METADATA_BYTES_PER_ENTRY;
            long usedBytes = row.getLong("used");
            if (sizeBytes - row.getLong("replaced") > Math.max(0, maxBytes - usedBytes)) {
              throw quota.exceeded(
                  "document bytes", maxBytes, usedBytes, "Use shorter policies or fewer rules");
            }
          }
          return rows;
        });
  }
}
