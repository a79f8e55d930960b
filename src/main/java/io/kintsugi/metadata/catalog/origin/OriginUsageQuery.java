package io.kintsugi.metadata.catalog.origin;

import io.kintsugi.contract.origin.CatalogRegistryContract.OriginUsage;
import io.kintsugi.contract.origin.CatalogRegistryContract.UsageList;
import io.kintsugi.contract.origin.SpaceUsage;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.counter.CounterUpdater;
import io.kintsugi.metadata.catalog.counter.SegmentPlacement;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.RequestBatcher;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;

/// Computes what each origin holds from the counts of segments by placement. Counting fails with
/// UNAVAILABLE while the counters are far behind.
final class OriginUsageQuery {
  private static final long PAGE_SIZE = 2_000;

  private static final String PAGE =
      "SELECT placement_id, placement, segments, shard_bytes FROM placement_count"
          + " WHERE placement_id > $1 ORDER BY placement_id LIMIT $2";

  /// Counts the copies on the origins `$1` that have no usable copy on another. With `$2`, an
  /// origin that is down is unusable even before it is out. `LIKE` skips most shards early.
  private static final String SOLE_COPIES =
      """
      SELECT origin_id, sum(segments)::bigint, sum(shard_bytes)::bigint FROM (
        SELECT *, bool_or(origin_id <> ALL($1::text[]) AND NOT damaged
                          AND (is_out IS NULL OR NOT (is_out OR $2)))
                  OVER (PARTITION BY placement_id, shard) AS has_substitute
          FROM counted_copy LEFT JOIN origin_outage USING (origin_id)
         WHERE copies LIKE ANY(ARRAY(SELECT '%' || unnest($1::text[]) || '/%'))) c
       WHERE origin_id = ANY($1) AND NOT has_substitute GROUP BY origin_id
      """;

  /// The live shards on an origin that have no usable copy elsewhere.
  record SoleCopies(long shards, long bytes) {
    static final SoleCopies NONE = new SoleCopies(0, 0);
    static final SoleCopies UNKNOWN = new SoleCopies(-1, -1);
  }

  private final RuntimeEnvironment env;
  private final CounterUpdater counters;

  /// Concurrent callers share one pass over the placements.
  private final RequestBatcher<String, UsageList> passes =
      new RequestBatcher<>((_, all) -> runPass().map(sum -> Collections.nCopies(all.size(), sum)));

  OriginUsageQuery(RuntimeEnvironment env, CounterUpdater counters) {
    this.env = env;
    this.counters = counters;
  }

  Future<UsageList> countUsage() {
    return passes.submit("", "");
  }

  /// Returns what is left to move from origins that are drained together, like
  /// [DrainRepository#COUNT_REMAINING].
  Future<Map<String, SoleCopies>> countRemaining(List<String> originIds) {
    return countSoleCopies(originIds, true);
  }

  /// Tells whether any location on the origins meets [DrainRepository#IS_SOLE_COPY], or may.
  Future<Boolean> mayHaveSoleCopy(List<String> originIds) {
    return countSoleCopies(originIds, false).map(found -> !found.isEmpty()).otherwise(true);
  }

  private Future<Map<String, SoleCopies>> countSoleCopies(List<String> ids, boolean ignoresDown) {
    return counters
        .readCurrent(tx -> Database.run(tx, SOLE_COPIES, ids.toArray(String[]::new), ignoresDown))
        .map(rows -> {
          var found = new HashMap<String, SoleCopies>();
          for (var row : rows) {
            found.put(row.getString(0), new SoleCopies(row.getLong(1), row.getLong(2)));
          }
          return found;
        });
  }

  private Future<UsageList> runPass() {
    return counters.readCurrent(tx -> {
      var usage = new TreeMap<String, SpaceUsage>();
      return forEachPlacement(
              env, tx, (placement, count, bytes) -> add(usage, placement, count, bytes))
          .map(_ -> usage.entrySet().stream().map(e -> new OriginUsage(e.getKey(), e.getValue())))
          .map(origins -> new UsageList(origins.toList()));
    });
  }

  interface PlacementConsumer {
    /// Receives the segments that have the same placement.
    ///
    /// @param bytes the size of one shard, summed over the segments
    void accept(SegmentPlacement placement, long segments, long bytes);
  }

  /// Calls the consumer off the event loop, for one placement at a time.
  static Future<Void> forEachPlacement(
      RuntimeEnvironment env, SqlConnection tx, PlacementConsumer consumer) {
    var after = new AtomicReference<>(new UUID(0, 0));
    return SequentialFutures.repeat(() ->
        Database.run(tx, PAGE, after.get(), PAGE_SIZE)
            .compose(page ->
                env.compute(() -> {
                  for (var row : page) {
                    after.set(row.getUUID(0));
                    consumer.accept(
                        SegmentPlacement.parse(row.getString(1)), row.getLong(2), row.getLong(3));
                  }
                  return page.size() == PAGE_SIZE;
                })));
  }

  private static void add(
      Map<String, SpaceUsage> usage, SegmentPlacement placement, long segments, long bytes) {
    var space =
        placement.isLive() ? new SpaceUsage(bytes, 0, segments) : new SpaceUsage(0, bytes, 0);
    for (var copies : placement.shards()) {
      copies.forEach(copy -> usage.merge(copy.originId(), space, OriginUsageQuery::sum));
    }
  }

  private static SpaceUsage sum(SpaceUsage a, SpaceUsage b) {
    return new SpaceUsage(
        a.liveBytes() + b.liveBytes(),
        a.garbageBytes() + b.garbageBytes(),
        a.segments() + b.segments());
  }
}
