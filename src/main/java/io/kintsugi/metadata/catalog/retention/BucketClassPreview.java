package io.kintsugi.metadata.catalog.retention;

import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.retention.ClassMove;
import io.kintsugi.contract.retention.TransitionContract.BucketMoves;
import io.kintsugi.contract.retention.TransitionContract.PreviewBucketClass;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.object.StorageClassQuery;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.List;

/// Finds how much data would follow a bucket to another storage class.
///
/// It examines a random sample of the bucket's data and scales that to the counters' totals, so its
/// cost is fixed. The result is exact for a small bucket, and if all data moves.
final class BucketClassPreview {
  private static final int SAMPLE_SIZE = 5_000;

  private static final String FIND_BUCKET =
      """
      SELECT b.bucket_id, %s, total.* FROM bucket b, LATERAL (
        SELECT coalesce(sum(versions), 0)::bigint AS versions, coalesce(sum(size_bytes), 0)::bigint AS size_bytes
          FROM version_count WHERE bucket_id = b.bucket_id) total
       WHERE b.name = $1 AND NOT starts_with(b.name, '.')
      """
          .formatted(BucketClasses.COLUMNS);

  private static final String SAMPLE =
      """
      SELECT (SELECT storage_class FROM version WHERE version_id = s.owner_id) AS assigned,
             (holding_classes(s.owner_id))[1] AS holding, s.size_bytes <= %d AS small,
             count(*) AS versions, sum(s.size_bytes)::bigint AS size_bytes
        FROM (SELECT owner_id, size_bytes FROM counted_owner WHERE bucket_id = $1
               ORDER BY uuid_hash(owner_id) LIMIT %d) s
       GROUP BY 1, 2, 3
      """
          .formatted(ErasureGeometry.SMALL_SEGMENT_BYTES, SAMPLE_SIZE);

  private BucketClassPreview() {}

  /// Needs a transaction in which the counters are current.
  static Future<BucketMoves> run(SqlConnection tx, PreviewBucketClass request) {
    SqlIds.requireText("bucket", request.bucket());
    return StorageClassQuery.load(tx)
        .compose(classes -> {
          var target = classes.require(request.storageClass());
          return Database.run(tx, FIND_BUCKET, request.bucket())
              .compose(rows -> {
                if (rows.size() == 0) {
                  throw CatalogErrors.bucketNotFound(request.bucket());
                }
                var bucket = rows.iterator().next();
                return Database.run(tx, SAMPLE, bucket.getInteger("bucket_id"))
                    .map(sample -> project(classes, bucket, sample, target));
              });
        });
  }

  private static BucketMoves project(
      StorageClasses classes, Row total, RowSet<Row> sample, String target) {
    var bucket = BucketClasses.of(classes, List.of(), total);
    long versions = sample.stream().mapToLong(group -> group.getLong("versions")).sum();
    long bytes = sample.stream().mapToLong(group -> group.getLong("size_bytes")).sum();
    double countScale = (double) total.getLong("versions") / Math.max(1, versions);
    double byteScale = (double) total.getLong("size_bytes") / Math.max(1, bytes);
    var moves = new ArrayList<ClassMove>();
    for (var group : sample) {
      var holding = group.getString("holding");
      if (bucket.resolveAssigned(group.getString("assigned")) == null
          && holding != null
          && !holding.equals(target)) {
        moves.add(
            bucket.toMove(
                holding,
                target,
                Math.round(group.getLong("versions") * countScale),
                Math.round(group.getLong("size_bytes") * byteScale)));
      }
    }
    return new BucketMoves(ClassMove.sum(moves.stream()), versions < total.getLong("versions"));
  }
}
