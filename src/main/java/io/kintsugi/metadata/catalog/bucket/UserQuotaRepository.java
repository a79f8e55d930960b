package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.ListUserQuotas;
import io.kintsugi.contract.catalog.CatalogContract.QuotaChange;
import io.kintsugi.contract.catalog.CatalogContract.SetUserQuota;
import io.kintsugi.contract.catalog.CatalogContract.UserQuota;
import io.kintsugi.contract.catalog.CatalogContract.UserQuotaList;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.Map;
import java.util.stream.Collectors;

/// Stores the limits on the buckets that each user has created.
final class UserQuotaRepository {
  private static final String MAX_BUCKETS =
      "CASE WHEN q.name IS NULL THEN %s ELSE max_buckets END"
          .formatted(UserQuota.DEFAULT_MAX_BUCKETS);

  private static final String LIST =
      """
      SELECT name, max_bytes, %s, coalesce(bytes, 0), coalesce(buckets, 0)
        FROM (SELECT * FROM user_quota WHERE name $filter) q FULL JOIN (
          SELECT owner AS name, sum(bytes + retained_bytes - covered_bytes)::bigint AS bytes,
                 count(*) FILTER (WHERE NOT starts_with(name, '.')) AS buckets
            FROM bucket LEFT JOIN bucket_usage USING (bucket_id)
           WHERE owner $filter GROUP BY owner) owned USING (name)
      """
          .formatted(MAX_BUCKETS);

  /// Empty buckets take space too. Without a limit of their own, each needs 16 KiB of the quota.
  private static final String COUNT_BUCKETS =
      """
      SELECT buckets, coalesce(%s, CASE WHEN max_bytes IS NOT NULL THEN greatest(%s, max_bytes / 16384) END)
        FROM (SELECT count(*) AS buckets FROM bucket WHERE owner = $1 AND NOT starts_with(name, '.')) owned
        LEFT JOIN user_quota q ON q.name = $1
      """
          .formatted(MAX_BUCKETS, UserQuota.DEFAULT_MAX_BUCKETS);

  private static final String SET =
      """
      INSERT INTO user_quota AS q
      VALUES ($1, nullif($2::bigint, $4::bigint), nullif(coalesce($3::bigint, $5::bigint), $4))
      ON CONFLICT (name) DO UPDATE SET max_bytes = nullif(coalesce($2, q.max_bytes), $4),
        max_buckets = nullif(coalesce($3, q.max_buckets), $4)
      """;

  private final Database db;

  UserQuotaRepository(Database db) {
    this.db = db;
  }

  Future<EmptyResponse> set(SetUserQuota request) {
    return db.query(
            SET,
            request.user(),
            request.maxBytes(),
            request.maxBuckets(),
            QuotaChange.NO_LIMIT,
            UserQuota.DEFAULT_MAX_BUCKETS)
        .map(new EmptyResponse());
  }

  Future<UserQuotaList> list(ListUserQuotas request) {
    var found =
        request.user() == null
            ? db.query(LIST.replace("$filter", "IS NOT NULL"))
            : db.query(LIST.replace("$filter", "= $1"), request.user());
    return found.map(rows ->
        new UserQuotaList(
            rows.stream()
                .collect(
                    Collectors.toMap(
                        row -> row.getString(0),
                        row ->
                            new UserQuota(
                                row.getLong(1), row.getLong(2), row.getLong(3), row.getLong(4))))));
  }

  /// Fails with QUOTA_EXCEEDED if the transaction has created one bucket too many. Must follow
  /// [ChangeSequencer#append], whose lock orders it with the creations on all nodes.
  static Future<?> requireWithinBucketLimit(SqlConnection tx, CreateBucket request) {
    if (request.owner() == null || request.name().startsWith(".")) {
      return Future.succeededFuture();
    }
    return Database.run(tx, COUNT_BUCKETS, request.owner())
        .map(rows -> {
          var row = rows.iterator().next();
          long others = row.getLong(0) - 1;
          var limit = row.getLong(1);
          if (limit != null && others >= limit) {
            throw new KintsugiException(
                FailureCode.QUOTA_EXCEEDED,
                ("Cannot create bucket %s: user %s has %s buckets, and the limit is %s. Delete a"
                        + " bucket, or ask an administrator to raise the limit.")
                    .formatted(request.name(), request.owner(), others, limit),
                Map.of(
                    "quota", "buckets", "limit", limit.toString(), "used", Long.toString(others)));
          }
          return rows;
        });
  }
}
