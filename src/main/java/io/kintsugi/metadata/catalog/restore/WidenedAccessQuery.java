package io.kintsugi.metadata.catalog.restore;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.retention.BucketRestoreContract.ListHistory;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreEffect;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreScope;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;

/// Finds out whether access to a bucket has been widened since the time that a restore goes back
/// to. Without a time, that is the deletion of the selected data.
///
/// Only one page of a selection is examined. For the rest, any earlier deletion in the bucket
/// counts, and a bucket with versioning is assumed to have one.
final class WidenedAccessQuery {
  private static final int PAGE_KEYS = 2_000;

  private static final String FIND_EARLIER_DELETION =
      "SELECT FROM retained_version WHERE bucket_id = $1 AND deleted_at < $2"
          + " ORDER BY deleted_at LIMIT 1";

  private WidenedAccessQuery() {}

  /// @param bucket a row of [BucketHistoryQuery#BUCKETS]
  static Future<Boolean> run(SqlConnection tx, Row bucket, String name, RestoreScope scope) {
    var widened = SqlRows.instantOrNull(bucket, "widened");
    if (widened == null) {
      return Future.succeededFuture(false);
    }
    if (scope.to() != null) {
      return Future.succeededFuture(widened.isAfter(scope.to()));
    }
    var first = new ListHistory(name, null, null, "", false, false, null, PAGE_KEYS);
    return BucketHistoryQuery.readPage(tx, bucket, scope, Long.MAX_VALUE, first)
        .compose(page -> {
          boolean found = page.rows().stream().anyMatch(row -> returnsFromBefore(row, widened));
          if (found || page.next() == null) {
            return Future.succeededFuture(found);
          }
          int id = bucket.getInteger("bucket_id");
          return Database.run(tx, FIND_EARLIER_DELETION, id, bucket.getValue("widened"))
              .map(rows -> rows.size() > 0 || bucket.getValue("versioning") != null);
        });
  }

  /// A noncurrent version has no time of deletion.
  private static boolean returnsFromBefore(Row row, Instant time) {
    return RestoreEffect.valueOf(row.getString("effect")).writes()
        && requireNonNullElse(
                SqlRows.instantOrNull(row, "deleted"), BucketHistoryQuery.time(row, "created"))
            .isBefore(time);
  }
}
