package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.changelog.BucketChanges.BucketRevived;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.Map;

/// Keeps and revives the deleted buckets that have soft delete (ADR 21).
///
/// Their rows have no name, so no query for a name can find them. A new bucket inherits the period
/// of its predecessor, the bucket of its name that was deleted last. Otherwise a key could turn
/// soft delete off by creating the bucket again.
public final class DeletedBuckets {
  /// Locks the predecessor of `$1`, so that a replay sees its purges in the same order.
  static final String FROM_PREDECESSOR =
      " FROM bucket WHERE deleted_name = $1 ORDER BY deleted_seq DESC LIMIT 1 FOR UPDATE";

  private static final long MAX_PER_USER = 1_000;
  private static final long MAX_WITHOUT_OWNER = 10_000;

  private DeletedBuckets() {}

  /// Gives a deleted bucket a name again. It has no objects until they are restored.
  public static Future<?> revive(SqlConnection tx, long deletedSeq, String name) {
    if (name.startsWith(".")) {
      throw KintsugiException.invalid("Invalid bucket name: it must not start with a dot.");
    }
    BucketValidator.requireName(name);
    BucketValidator.requireNotReserved(name);
    var change = new BucketRevived(deletedSeq, name);
    var taken = "SELECT FROM bucket WHERE name = $1 UNION ALL SELECT FROM tree WHERE name = $1";
    return BucketRepository.lockName(tx, name)
        .compose(_ -> Database.run(tx, taken, name))
        .compose(rows -> {
          if (rows.size() > 0) {
            throw KintsugiException.conflict(
                "Cannot bring back the deleted bucket: the name %s is in use. Choose another with --as."
                    .formatted(name),
                FailureReason.BUCKET);
          }
          return BucketDocumentRepository.awaitNameReleased(tx, name);
        })
        .compose(_ -> Database.run(tx, "SELECT revive_bucket($1, $2, now())", deletedSeq, name))
        .compose(rows ->
            rows.iterator().next().getValue(0) == null
                ? Future.failedFuture(CatalogErrors.bucketNotFound(name))
                : ChangeSequencer.appendOne(tx, ChangeKind.BUCKET_REVIVED, change));
  }

  /// Forgets the predecessor of a new bucket, unless it retains versions.
  public static Future<?> dropEmptyPredecessor(SqlConnection tx, String name) {
    var sql = "SELECT drop_deleted_bucket(bucket_id, deleted_seq) FROM (SELECT *";
    return Database.run(tx, sql + FROM_PREDECESSOR + ") predecessor", name);
  }

  /// Bounds the rows that creating and deleting buckets with soft delete can leave behind.
  static Future<?> requireRoom(SqlConnection tx, CreateBucket request) {
    long limit = request.owner() == null ? MAX_WITHOUT_OWNER : MAX_PER_USER;
    var sql = "SELECT count(*) FROM bucket WHERE name IS NULL AND owner IS NOT DISTINCT FROM $1";
    return Database.run(tx, sql, request.owner())
        .map(rows -> {
          long count = rows.iterator().next().getLong(0);
          if (count >= limit) {
            throw new KintsugiException(
                FailureCode.QUOTA_EXCEEDED,
                "Cannot create bucket %s: soft delete retains %s deleted buckets of its owner. Wait, or ask an administrator to run 'kintsugi buckets purge'."
                    .formatted(request.name(), count),
                Map.of("quota", "buckets"));
          }
          return rows;
        });
  }
}
