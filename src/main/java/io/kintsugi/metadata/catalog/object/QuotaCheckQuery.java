package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.catalog.CatalogContract.CheckQuota;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.metadata.catalog.changelog.BucketUsageCounters;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.vertx.core.Future;

/// Checks whether a write would fit into its bucket's quota if it were committed now.
public final class QuotaCheckQuery {
  /// Unless versioning is enabled, a write overwrites the key's null version.
  private static final String FOR_OBJECT =
      """
      SELECT %s, (
        SELECT size_bytes FROM (
          SELECT size_bytes, marker FROM object
           WHERE bucket_id = bucket.bucket_id AND key = $2 AND null_version
          UNION ALL
          SELECT size_bytes, marker FROM version
           WHERE bucket_id = bucket.bucket_id AND key = $2 AND noncurrent AND null_version) v
         WHERE NOT marker AND bucket.versioning IS DISTINCT FROM 'Enabled') AS overwritten_bytes
        FROM bucket WHERE name = $1
      """
          .formatted(BucketUsageCounters.COLUMNS);

  private static final String FOR_PART =
      """
      SELECT %s,
             (SELECT size_bytes FROM part WHERE upload_id = $2 AND number = $3) AS overwritten_bytes
        FROM bucket WHERE name = $1
      """
          .formatted(BucketUsageCounters.COLUMNS);

  private final Database db;

  public QuotaCheckQuery(Database db) {
    this.db = db;
  }

  public Future<EmptyResponse> check(CheckQuota request) {
    SqlIds.requireText("bucket", request.bucket());
    SqlIds.requireKey(request.key());
    var uploadId = request.uploadId();
    var query =
        uploadId == null
            ? db.query(FOR_OBJECT, request.bucket(), request.key())
            : db.query(
                FOR_PART,
                request.bucket(),
                MultipartUploadRepository.parseId(uploadId),
                request.partNumber());
    return query.map(rows -> {
      for (var row : rows) {
        var overwrittenBytes = row.getLong("overwritten_bytes");
        var growth =
            overwrittenBytes == null
                ? request.usage()
                : new BucketUsage(0, request.sizeBytes() - overwrittenBytes, 0);
        var failure =
            BucketUsageCounters.toQuota(row)
                .check(request.bucket(), BucketUsageCounters.toUsage(row), growth);
        if (failure != null) {
          throw failure;
        }
      }
      return new EmptyResponse();
    });
  }
}
