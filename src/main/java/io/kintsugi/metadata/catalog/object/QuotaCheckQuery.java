package io.kintsugi.metadata.catalog.object;

import io.kintsugi.common.transfer.MetadataEntries;
import io.kintsugi.contract.catalog.CatalogContract.CheckQuota;
import io.kintsugi.contract.catalog.CatalogContract.QuotaChecked;
import io.kintsugi.contract.maintenance.GcContract;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.changelog.BucketUsageCounters;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.quota.GarbageQuota;
import io.kintsugi.metadata.catalog.quota.MetadataRateLimiter;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.sqlclient.Row;
import java.time.Duration;

/// Checks whether a write would fit into its bucket's quotas if it were committed now.
public final class QuotaCheckQuery {
  /// Outlasts the pause between two GC passes, and ends before the caller's timeout.
  private static final int MAX_GARBAGE_POLLS = 15;

  private static final Duration GARBAGE_POLL_DELAY = Duration.ofSeconds(1);

  /// Unless versioning is enabled, a write overwrites the key's null version.
  private static final String FOR_OBJECT =
      """
      SELECT %s, %s, replaced.* FROM bucket
        LEFT JOIN LATERAL (%s) replaced ON bucket.versioning IS DISTINCT FROM 'Enabled'
       WHERE name = $1 AND NOT is_replica_bucket(name)
      """
          .formatted(BucketUsageCounters.QUOTAS, GarbageQuota.IS_EXCEEDED, findNullVersion("$2"));

  private static final String FOR_PART =
      """
      SELECT %s, %s,
             (SELECT size_bytes FROM part WHERE upload_id = $2 AND number = $3) AS size_bytes,
             coalesce((SELECT %s FROM upload u WHERE upload_id = $2), 0) AS extra_entries
        FROM bucket WHERE name = $1 AND NOT is_replica_bucket(name)
      """
          .formatted(
              BucketUsageCounters.QUOTAS,
              GarbageQuota.IS_EXCEEDED,
              MetadataEntries.ofUploadRow("u"));

  private final Database db;
  private final RuntimeEnvironment env;
  private final MetadataRateLimiter metadataRate;

  public QuotaCheckQuery(Database db, RuntimeEnvironment env, MetadataRateLimiter metadataRate) {
    this.db = db;
    this.env = env;
    this.metadataRate = metadataRate;
  }

  /// Selects the null version of a key in the row of `bucket` that is in scope, unless an overwrite
  /// frees nothing: because the data stays retained, or because it makes a [covered
  /// version][CoveredVersions] count again.
  static String findNullVersion(String keyExpression) {
    return """
    SELECT version_id, size_bytes, marker, %1$s AS extra_entries FROM version v
     WHERE version_id = coalesce(
       (SELECT version_id FROM object
         WHERE bucket_id = bucket.bucket_id AND key = %2$s AND null_version),
       (SELECT version_id FROM version
         WHERE bucket_id = bucket.bucket_id AND key = %2$s AND noncurrent AND null_version))
       AND bucket.soft_delete_seconds IS NULL AND NOT undoable
       AND coalesce(retained_references + coalesce(part_references, 0) = 0 OR live_references > 1,
         (SELECT retained_references + coalesce(part_references, 0) = 0 OR live_references > 1 FROM version WHERE version_id = v.data_id), true)
       AND (v.data_id IS NULL OR NOT EXISTS (
         SELECT FROM (SELECT * FROM version WHERE version_id = v.data_id
                      UNION ALL (SELECT * FROM version WHERE bucket_id = v.bucket_id AND key = v.key
                                    AND noncurrent ORDER BY seq DESC LIMIT 100) OFFSET 0) o
          WHERE (o.key, coalesce(o.data_id, o.version_id)) = (v.key, v.data_id)
            AND o.deleted_seq IS NULL AND o.attributes ->> '%3$s' = '1' OFFSET 0))
    """
        .formatted(MetadataEntries.ofVersionRow("v"), keyExpression, VersionAttributes.COVERED);
  }

  public Future<QuotaChecked> check(CheckQuota request) {
    SqlIds.requireText("bucket", request.bucket());
    SqlIds.requireKey(request.key());
    return check(request, 0);
  }

  private Future<QuotaChecked> check(CheckQuota request, int polls) {
    var uploadId = request.uploadId();
    var query =
        uploadId == null
            ? db.query(FOR_OBJECT, request.bucket(), request.key())
            : db.query(
                FOR_PART,
                request.bucket(),
                MultipartUploadRepository.parseId(uploadId),
                request.partNumber());
    return query.compose(rows -> {
      if (rows.size() == 0) {
        return Future.succeededFuture(QuotaChecked.UNLIMITED);
      }
      var row = rows.iterator().next();
      long extraEntries = uploadId == null ? request.extraEntries() : row.getLong("extra_entries");
      var replaced = toReplaced(row, uploadId != null);
      var growth = request.usage().withExtraEntries(extraEntries).minus(replaced);
      var quotas = BucketUsageCounters.toQuotas(row);
      quotas.forEach(quota -> BucketUsageCounters.requireRoom(quota, growth));
      if (row.getBoolean("garbage_exceeded")) {
        return awaitCollection(request, polls);
      }
      if (extraEntries > 0) {
        metadataRate.acquire(quotas, extraEntries);
      }
      return Future.succeededFuture(new QuotaChecked(quotas, replaced.bytes()));
    });
  }

  private static BucketUsage toReplaced(Row row, boolean part) {
    var sizeBytes = row.getLong("size_bytes");
    if (sizeBytes == null) {
      return BucketUsage.ZERO;
    }
    var usage =
        part
            ? BucketUsage.ofPart(sizeBytes)
            : row.getBoolean("marker") ? BucketUsage.MARKER : BucketUsage.ofVersion(sizeBytes);
    return usage.withExtraEntries(row.getLong("extra_entries"));
  }

  private Future<QuotaChecked> awaitCollection(CheckQuota request, int polls) {
    if (polls == MAX_GARBAGE_POLLS) {
      throw KintsugiException.unavailable(
          ("Cannot write to bucket %s: more deleted and overwritten data than the quota allows is"
                  + " waiting for garbage collection. Retry later.")
              .formatted(request.bucket()),
          FailureReason.SLOW_DOWN);
    }
    if (polls == 0) {
      env.bus().publish(GcContract.GARBAGE_DUE, new GcContract.GarbageDue());
    }
    Promise<Void> elapsed = Promise.promise();
    env.after(GARBAGE_POLL_DELAY, elapsed::complete);
    return elapsed.future().compose(_ -> check(request, polls + 1));
  }
}
