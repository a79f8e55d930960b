package io.kintsugi.metadata.catalog.retention;

import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.StorageClassQuery;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Reads what a [TransitionReview] of one policy needs.
final class TransitionReviewQuery {
  private static final String FIND_BUCKET =
      "SELECT %s FROM bucket b WHERE name = $1".formatted(BucketClasses.COLUMNS);

  /// Only administrators write the global rules, so the owners of the buckets do not matter.
  private static final String FIND_KINDS_UNDER_GLOBAL_RULES =
      """
      SELECT %s FROM (
        SELECT DISTINCT jsonb_build_object('storage_class', settings -> 'storage_class') AS settings,
               k, m, strategy, NULL::text AS owner
          FROM bucket b WHERE NOT starts_with(name, '.') AND NOT EXISTS (
            SELECT FROM policy p WHERE p.name = 'retention/' || b.name AND rules_digest IS NOT NULL)) b
      """
          .formatted(BucketClasses.COLUMNS);

  private TransitionReviewQuery() {}

  /// Loads the review of a bucket's policy, or of the global one if `bucket` is null.
  static Future<TransitionReview> load(
      RuntimeEnvironment env,
      SqlConnection tx,
      @Nullable String bucket,
      List<RetentionRule> stored) {
    var classes = StorageClassQuery.load(tx);
    var buckets =
        bucket == null
            ? Database.run(tx, FIND_KINDS_UNDER_GLOBAL_RULES)
            : Database.run(tx, FIND_BUCKET, bucket);
    var policy =
        Database.run(
            tx,
            "SELECT permitted_classes, accepted_classes FROM policy WHERE name = $1",
            RetentionPolicyRepository.rowName(bucket));
    var pool = BucketClasses.loadPool(env);
    return Future.all(classes, buckets, policy, pool)
        .map(_ ->
            new TransitionReview(
                classes.result(),
                SqlRows.map(
                    buckets.result(),
                    row -> BucketClasses.of(classes.result(), pool.result(), row)),
                stored,
                policy.result().size() == 0
                    ? ClassApprovals.NONE
                    : ClassApprovals.of(policy.result().iterator().next())));
  }
}
