package io.kintsugi.metadata.catalog.counter;

import io.kintsugi.contract.catalog.CatalogContract.VerificationSample;
import io.kintsugi.contract.catalog.CatalogContract.VerificationSamples;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import java.util.HashMap;

/// Finds the share of each bucket's versions that a deep scan or a heal has read in full.
///
/// No counter can follow that share, because a scan verifies thousands of versions by writing one
/// row. Large buckets are therefore sampled.
public final class VerifiedShareQuery {
  /// Whether every shard of `o.owner_id` has been verified.
  public static final String IS_VERIFIED =
      "(SELECT count(verified) = count(*) FROM (" + VerificationRefresh.SHARD_TIMES + ") shard)";

  /// Examines 400 versions of each bucket, and as few as 20 if there are many buckets.
  private static final String SQL =
      """
      SELECT name, count(*)::int, (count(*) FILTER (WHERE verified))::int FROM (
        SELECT b.name, %s AS verified
          FROM bucket b, LATERAL (
            SELECT owner_id FROM counted_owner WHERE bucket_id = b.bucket_id
             ORDER BY uuid_hash(owner_id)
             LIMIT (SELECT least(400, 20 + 2000 / greatest(1, count(*))) FROM bucket)) o) sample
       GROUP BY name
      """
          .formatted(IS_VERIFIED);

  private VerifiedShareQuery() {}

  /// Does not wait for the counters, so it omits the versions that they have yet to count.
  public static Future<VerificationSamples> run(CounterUpdater counters) {
    return counters
        .read(tx -> Database.run(tx, SQL))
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
