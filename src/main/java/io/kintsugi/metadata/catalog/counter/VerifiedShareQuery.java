package io.kintsugi.metadata.catalog.counter;

import io.kintsugi.contract.catalog.CatalogContract.SampleVerification;
import io.kintsugi.contract.catalog.CatalogContract.VerificationSample;
import io.kintsugi.contract.catalog.CatalogContract.VerificationSamples;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import java.util.HashMap;

/// Finds the share of each bucket's versions that a deep scan or a heal has read in full.
///
/// No counter can follow that share, because a scan verifies thousands of versions by writing one
/// row. Large buckets and large versions are therefore sampled.
public record VerifiedShareQuery(CounterUpdater counters) {
  /// Four evenly spaced segments of `o.owner_id`, and the one that was last found to be the oldest.
  private static final String SEGMENTS =
      """
      SELECT * FROM segment WHERE write_id = ANY(ARRAY[o.owner_id, o.oldest_segment])
      UNION ALL
      SELECT * FROM segment WHERE owner_id = o.owner_id AND owner_id <> write_id
         AND ordinal = ANY(ARRAY[0, o.last / 3, o.last * 2 / 3, o.last])
      """;

  /// Examines 400 versions of each bucket, and as few as one if thousands of buckets have any.
  private static final String SQL =
      """
      SELECT name, count(*)::int, (count(*) FILTER (WHERE verified))::int FROM (
        SELECT bucket_label(b) AS name, NOT EXISTS (SELECT FROM (%s) shard WHERE verified IS NULL) AS verified
          FROM bucket b, LATERAL (
            SELECT owner_id, oldest_segment, %s AS last
              FROM counted_owner o WHERE bucket_id = b.bucket_id ORDER BY uuid_hash(owner_id)
             LIMIT (SELECT least(400, 20 + 2000 / n, 1 + 5000 / n) FROM (
               SELECT greatest(1, count(*)) AS n FROM bucket_usage WHERE objects + retained_versions > 0) used)) o
         WHERE $1::text[] IS NULL OR bucket_label(b) = ANY($1)) sample
       GROUP BY name
      """
          .formatted(
              VerificationRefresh.SHARD_TIMES_OF.formatted(SEGMENTS),
              RecountStatement.LAST_ORDINAL);

  /// Does not wait for the counters, so it omits the versions that they have yet to count.
  public Future<VerificationSamples> run(SampleVerification request) {
    Object names = request.buckets() == null ? null : request.buckets().toArray(String[]::new);
    return counters
        .read(tx -> Database.run(tx, SQL, names))
        .map(rows -> {
          var byBucket = new HashMap<String, VerificationSample>();
          for (var row : rows) {
            byBucket.put(
                row.getString(0), new VerificationSample(row.getInteger(1), row.getInteger(2)));
          }
          return new VerificationSamples(byBucket);
        });
  }
}
