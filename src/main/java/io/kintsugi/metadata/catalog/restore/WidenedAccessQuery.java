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
import java.util.Optional;

/// Finds out whether access to a bucket has been widened since the time that a restore goes back
/// to. Without a time, that is the deletion of the selected data. Giving a bucket's name to another
/// counts too, where 1.0.0-rc.3 has mixed the two.
///
/// Only one page of a selection is examined. For the rest, any earlier deletion in the bucket
/// counts, and a bucket with versioning is assumed to have one.
final class WidenedAccessQuery {
  private static final int PAGE_KEYS = 2_000;

  private static final String WIDENED =
      "Access to bucket %s was widened at %s, so the restored objects may become readable to users who could not read them before, or to everyone. Check the bucket's policy, ACL and public access block first.";

  private static final String FORMER_BUCKET =
      "The history of bucket %s before %s may have objects of a former bucket of that name, which its present users could then read. Restore to a later time, or select only the present bucket's objects.";

  private static final String FIND_EARLIER_DELETION =
      "SELECT FROM retained_version WHERE bucket_id = $1 AND deleted_at < $2"
          + " ORDER BY deleted_at LIMIT 1";

  /// Finds the time after which the bucket has no version of a former one. It reads the retained
  /// versions only of a bucket that 1.0.0-rc.3 has reused.
  private static final String FIND_END_OF_FORMER =
      """
      SELECT max(r.deleted_at) + interval '1 microsecond'
        FROM retained_version r JOIN version v USING (version_id)
       WHERE r.bucket_id = $1 AND NOT v.marker AND is_of_former_bucket($1, v.created, v.committed)
         AND EXISTS (SELECT FROM site_bucket WHERE name = $2 AND reused_at IS NOT NULL)
      """;

  private WidenedAccessQuery() {}

  /// Returns the consequence that a caller must accept, if there is one.
  ///
  /// @param bucket a row of [BucketHistoryQuery#BUCKETS]
  static Future<Optional<String>> run(
      SqlConnection tx, Row bucket, String name, RestoreScope scope) {
    return Database.run(tx, FIND_END_OF_FORMER, bucket.getInteger("bucket_id"), name)
        .map(rows -> Optional.ofNullable(rows.iterator().next().getOffsetDateTime(0)))
        .compose(end ->
            end.isEmpty()
                ? Future.succeededFuture(Optional.<String>empty())
                : check(tx, bucket, name, scope, end.get().toInstant(), FORMER_BUCKET))
        .compose(found -> {
          var widened = SqlRows.instantOrNull(bucket, "widened");
          return found.isPresent() || widened == null
              ? Future.succeededFuture(found)
              : check(tx, bucket, name, scope, widened, WIDENED);
        });
  }

  private static Future<Optional<String>> check(
      SqlConnection tx, Row bucket, String name, RestoreScope scope, Instant time, String text) {
    return reachesBefore(tx, bucket, name, scope, time)
        .map(found -> found ? Optional.of(text.formatted(name, time)) : Optional.empty());
  }

  private static Future<Boolean> reachesBefore(
      SqlConnection tx, Row bucket, String name, RestoreScope scope, Instant widened) {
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
          return Database.run(tx, FIND_EARLIER_DELETION, id, BucketHistoryQuery.toSql(widened))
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
