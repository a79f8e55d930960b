package io.kintsugi.metadata.catalog.retention;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.retention.ExpiryKind;
import io.kintsugi.contract.retention.RetentionContract.ExpirePage;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.metadata.catalog.cluster.ClockLags;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;

/// Reads one page of the rows that a phase of a sweep examines, in index order.
final class ExpiryPageQuery {
  static final int PAGE_SIZE = 500;

  /// SQL expression: version `v` of bucket `$1` became noncurrent when its successor was created.
  /// If that has been deleted, the next one counts, which can only delay the expiry.
  static final String NONCURRENT_SINCE =
      """
      coalesce((SELECT n.created FROM version n WHERE n.bucket_id = $1 AND n.key = v.key
                   AND n.noncurrent AND n.seq > v.seq ORDER BY n.seq LIMIT 1),
               (SELECT o.created FROM object o WHERE o.bucket_id = $1 AND o.key = v.key),
               now())
      """;

  static final String NEWER_NONCURRENT =
      """
      (SELECT count(*) FROM (SELECT FROM version n WHERE n.bucket_id = $1 AND n.key = v.key
                                AND n.noncurrent AND n.seq > v.seq LIMIT %d) newer)
      """
          .formatted(RetentionRule.MAX_KEEP_NONCURRENT);

  // Parameters: bucket id, lowest key, upper bound or '', cursor key, cursor position or null,
  // limit.

  /// The cursor's key has a search of its own, which does not read past its earlier versions.
  private static final String NONCURRENT =
      """
      SELECT 'NONCURRENT_VERSIONS', v.key, v.version_id, v.seq::text, v.size_bytes, %s, %s,
             v.attributes - 'acl'
        FROM (SELECT * FROM (
          (SELECT * FROM version WHERE bucket_id = $1 AND noncurrent AND key = $4
              AND seq < $5::text::bigint ORDER BY seq DESC LIMIT $6)
          UNION ALL
          (SELECT * FROM version WHERE bucket_id = $1 AND noncurrent AND key > $4
              AND key >= $2 AND (key < $3 OR $3 = '') ORDER BY key, seq DESC LIMIT $6)
        ) found ORDER BY key, seq DESC LIMIT $6) v
       ORDER BY v.key, v.seq DESC
      """
          .formatted(NONCURRENT_SINCE, NEWER_NONCURRENT);

  private static final String CURRENT =
      """
      SELECT CASE WHEN o.marker THEN 'DELETE_MARKERS' ELSE 'OBJECTS' END, o.key, o.version_id,
             coalesce($5::text, ''), o.size_bytes, o.created,
             (o.marker AND EXISTS (SELECT FROM version n WHERE n.bucket_id = $1 AND n.key = o.key
                                      AND n.noncurrent OFFSET 0))::int::bigint,
             '{}'::jsonb
        FROM object o
       WHERE o.bucket_id = $1 AND o.key >= $2 AND (o.key < $3 OR $3 = '') AND o.key > $4
       ORDER BY o.key LIMIT $6
      """;

  /// Costs one more index lookup per row.
  private static final String CURRENT_WITH_ATTRIBUTES =
      CURRENT.replace(
          "'{}'::jsonb",
          "(SELECT attributes - 'acl' FROM version WHERE version_id = o.version_id)");

  private static final String UPLOADS =
      """
      SELECT 'UPLOADS', u.key, u.upload_id, u.upload_id::text,
             (SELECT coalesce(sum(size_bytes), 0) FROM part WHERE upload_id = u.upload_id)::bigint,
             u.created, 0::bigint, '{}'::jsonb
        FROM upload u
       WHERE u.bucket_id = $1 AND u.state = 'open' AND u.key >= $2 AND (u.key < $3 OR $3 = '')
         AND u.key >= $4 AND (u.key > $4 OR u.upload_id > $5::text::uuid)
       ORDER BY u.key, u.upload_id LIMIT $6
      """;

  private ExpiryPageQuery() {}

  /// Reads only the key range that spans the prefixes of `rules`, which must not be empty.
  static Future<List<ExpiryCandidate>> read(
      SqlConnection tx, int bucketId, ExpirePage request, List<RetentionRule> rules) {
    var sql =
        switch (request.phase()) {
          case NONCURRENT -> NONCURRENT;
          case CURRENT ->
              rules.stream().anyMatch(rule -> rule.filter() != null)
                  ? CURRENT_WITH_ATTRIBUTES
                  : CURRENT;
          case UPLOADS -> UPLOADS;
        };
    var lowest = rules.stream().map(RetentionRule::prefix).min(Utf8Order.COMPARATOR).orElseThrow();
    var after = request.after();
    return Database.run(
            tx,
            sql,
            bucketId,
            lowest,
            upperBound(rules),
            after == null ? "" : after.key(),
            after == null ? null : after.position(),
            (long) PAGE_SIZE)
        .compose(rows ->
            ClockLags.load(tx).map(lags -> SqlRows.map(rows, row -> toCandidate(row, lags))));
  }

  private static String upperBound(List<RetentionRule> rules) {
    var highest = "";
    for (var rule : rules) {
      var bound = Utf8Order.prefixUpperBound(rule.prefix());
      if (bound == null) {
        return "";
      }
      highest = Utf8Order.COMPARATOR.compare(bound, highest) > 0 ? bound : highest;
    }
    return highest;
  }

  static ExpiryCandidate toCandidate(Row row, ClockLags lags) {
    return new ExpiryCandidate(
        ExpiryKind.valueOf(row.getString(0)),
        row.getString(1),
        row.getUUID(2),
        row.getString(3),
        row.getLong(4),
        lags.latestMomentOf(row.getOffsetDateTime(5).toInstant()),
        row.getLong(6),
        ObjectRowMapper.toStringMap(row.getJsonObject(7)));
  }
}
