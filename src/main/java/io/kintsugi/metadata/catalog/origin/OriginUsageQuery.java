package io.kintsugi.metadata.catalog.origin;

import io.kintsugi.contract.origin.CatalogRegistryContract.OriginUsage;
import io.kintsugi.contract.origin.CatalogRegistryContract.UsageList;
import io.kintsugi.contract.origin.SpaceUsage;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.counter.CounterUpdater;
import io.kintsugi.metadata.catalog.counter.SegmentPlacement;
import io.kintsugi.metadata.catalog.counter.SegmentPlacement.Copy;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.RequestBatcher;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// Computes what each origin holds from the counts of segments by placement. Every method fails
/// with UNAVAILABLE while the counters are far behind.
final class OriginUsageQuery {
  private static final long PAGE_SIZE = 2_000;

  private static final String PAGE =
      "SELECT placement_id, placement, segments, shard_bytes FROM placement_count"
          + " WHERE placement_id > $1 ORDER BY placement_id LIMIT $2";

  private static final String READY_ORIGINS =
      "SELECT origin_id, incarnation, a.is_out FROM origin LEFT JOIN origin_outage a"
          + " USING (origin_id) WHERE state = 'ready'";

  /// The live shards on an origin that have no usable copy elsewhere.
  record SoleCopies(long shards, long bytes) {
    static final SoleCopies NONE = new SoleCopies(0, 0);
    static final SoleCopies UNKNOWN = new SoleCopies(-1, -1);

    SoleCopies plus(SoleCopies other) {
      return new SoleCopies(shards + other.shards, bytes + other.bytes);
    }
  }

  /// @param leavingIds the origins whose sole copies are counted
  /// @param ignoresDown whether copies on origins that are down, but not yet out, are unusable
  private record Request(List<String> leavingIds, boolean ignoresDown) {}

  private final CounterUpdater counters;

  /// Concurrent callers share one pass over the placements.
  private final RequestBatcher<Request, Totals> passes =
      new RequestBatcher<>((_, requests) -> runPass(requests));

  OriginUsageQuery(CounterUpdater counters) {
    this.counters = counters;
  }

  Future<UsageList> countUsage() {
    return passes
        .submit("", new Request(List.of(), false))
        .map(totals ->
            new UsageList(
                totals.usage.entrySet().stream()
                    .map(entry -> new OriginUsage(entry.getKey(), entry.getValue()))
                    .toList()));
  }

  /// Returns what is left to move from origins that are drained together, like
  /// [DrainRepository#COUNT_REMAINING].
  Future<Map<String, SoleCopies>> countRemaining(List<String> originIds) {
    return passes.submit("", new Request(originIds, true)).map(totals -> totals.soleCopies);
  }

  /// Tells whether any location on the origin meets [DrainRepository#IS_SOLE_COPY].
  Future<Boolean> hasSoleCopy(String originId) {
    return passes
        .submit("", new Request(List.of(originId), false))
        .map(totals -> !totals.soleCopies.isEmpty());
  }

  private Future<List<Totals>> runPass(List<Request> requests) {
    return counters.catchUp().compose(_ -> counters.read(tx -> readTotals(tx, requests)));
  }

  private static Future<List<Totals>> readTotals(SqlConnection tx, List<Request> requests) {
    return Database.run(tx, READY_ORIGINS)
        .compose(rows -> {
          var origins = new HashMap<String, Row>();
          rows.forEach(row -> origins.put(row.getString("origin_id"), row));
          var totals = new HashMap<Request, Totals>();
          var responses =
              requests.stream()
                  .map(
                      request -> totals.computeIfAbsent(request, _ -> new Totals(request, origins)))
                  .toList();
          return forEachPlacement(
                  tx,
                  (placement, segments, bytes) ->
                      totals.values().forEach(sum -> sum.add(placement, segments, bytes)))
              .map(responses);
        });
  }

  interface PlacementConsumer {
    /// Receives the segments that have the same placement.
    ///
    /// @param bytes the size of one shard, summed over the segments
    void accept(SegmentPlacement placement, long segments, long bytes);
  }

  static Future<Void> forEachPlacement(SqlConnection tx, PlacementConsumer consumer) {
    var after = new AtomicReference<>(new UUID(0, 0));
    return SequentialFutures.repeat(() ->
        Database.run(tx, PAGE, after.get(), PAGE_SIZE)
            .map(page -> {
              for (var row : page) {
                after.set(row.getUUID(0));
                consumer.accept(
                    SegmentPlacement.parse(row.getString(1)), row.getLong(2), row.getLong(3));
              }
              return page.size() == PAGE_SIZE;
            }));
  }

  private static final class Totals {
    final Map<String, SpaceUsage> usage = new TreeMap<>();
    final Map<String, SoleCopies> soleCopies = new HashMap<>();
    private final Request request;
    private final Map<String, Row> readyOrigins;

    Totals(Request request, Map<String, Row> readyOrigins) {
      this.request = request;
      this.readyOrigins = readyOrigins;
    }

    /// @param bytes the size of one shard, summed over the segments
    void add(SegmentPlacement placement, long segments, long bytes) {
      var space =
          placement.isLive() ? new SpaceUsage(bytes, 0, segments) : new SpaceUsage(0, bytes, 0);
      for (var copies : placement.shards()) {
        for (var copy : copies) {
          usage.merge(copy.originId(), space, Totals::sum);
          if (placement.isLive()
              && isLeaving(copy)
              && findOrigin(copy) != null
              && copies.stream().noneMatch(this::isSubstitute)) {
            soleCopies.merge(copy.originId(), new SoleCopies(segments, bytes), SoleCopies::plus);
          }
        }
      }
    }

    private boolean isLeaving(Copy copy) {
      return request.leavingIds().contains(copy.originId());
    }

    private boolean isSubstitute(Copy copy) {
      var origin = findOrigin(copy);
      if (origin == null || copy.damaged() || isLeaving(copy)) {
        return false;
      }
      var isOut = origin.getBoolean("is_out");
      return isOut == null || (!isOut && !request.ignoresDown());
    }

    /// Returns null unless the copy's origin is ready and has not been replaced since.
    private @Nullable Row findOrigin(Copy copy) {
      var origin = readyOrigins.get(copy.originId());
      return origin != null && origin.getString("incarnation").equals(copy.incarnation())
          ? origin
          : null;
    }

    private static SpaceUsage sum(SpaceUsage a, SpaceUsage b) {
      return new SpaceUsage(
          a.liveBytes() + b.liveBytes(),
          a.garbageBytes() + b.garbageBytes(),
          a.segments() + b.segments());
    }
  }
}
