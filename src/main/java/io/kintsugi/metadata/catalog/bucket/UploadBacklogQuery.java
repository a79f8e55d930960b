package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.contract.catalog.CatalogHealContract.GetUploadBacklog;
import io.kintsugi.contract.catalog.CatalogHealContract.UploadBacklog;
import io.kintsugi.metadata.catalog.counter.CounterUpdater;
import io.kintsugi.metadata.catalog.counter.SegmentPlacement;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;

/// Sums up the deferred shards from the counts of segments by placement.
record UploadBacklogQuery(CounterUpdater counters) {
  private static final String SQL =
      """
      SELECT coalesce(sum(deferred * segments), 0)::bigint,
             coalesce(sum(deferred * shard_bytes), 0)::bigint
        FROM placement_count,
             LATERAL (SELECT cardinality(string_to_array(placement, $1)) - 1 AS deferred) d
      """;

  Future<UploadBacklog> get(GetUploadBacklog request) {
    return counters
        .readCurrent(tx -> Database.run(tx, SQL, SegmentPlacement.DEFERRED_SUFFIX))
        .map(rows -> {
          var row = rows.iterator().next();
          return new UploadBacklog(row.getLong(0), row.getLong(1));
        });
  }
}
