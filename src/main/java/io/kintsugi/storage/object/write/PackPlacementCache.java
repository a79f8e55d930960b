package io.kintsugi.storage.object.write;

import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.GroupLimit;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.RequestWaits;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Sends the small segments of each time window to the same origins, so that they share flushes.
/// Windows follow the wall clock, so all instances switch origins together.
public final class PackPlacementCache {
  private static final long WINDOW_MILLIS = 250;

  /// The bytes that this instance sends to one placement before it requests another.
  private static final long MAX_WINDOW_BYTES = 4 << 20;

  private static final int MAX_ENTRIES = 100;

  /// How long an origin is avoided after a failed write.
  private static final long AVOID_NANOS = 2_000_000_000;

  private final RuntimeEnvironment env;
  private final Map<PlacementKey, CachedPlacement> entries = new HashMap<>();
  private final Map<PlacementKey, Future<Placement>> pendingRequests = new HashMap<>();
  private final Map<String, Long> avoidedUntilNanos = new HashMap<>();

  private record PlacementKey(String storageClass, PlacementStrategy strategy, int count) {}

  private static final class CachedPlacement {
    private final Placement placement;
    private final long window;
    private long remainingBytes = MAX_WINDOW_BYTES;

    CachedPlacement(Placement placement, long window) {
      this.placement = placement;
      this.window = window;
    }
  }

  public PackPlacementCache(RuntimeEnvironment env) {
    this.env = env;
    env.bus().subscribe(OriginContract.ORIGIN_CHANGED, _ -> entries.clear());
  }

  /// Returns `count` origins of the bucket's storage class, or fewer if not enough are writable.
  Future<Placement> select(Bucket bucket, int count, long shardBytes) {
    var key = new PlacementKey(bucket.storageClass(), bucket.strategy(), count);
    long window = env.clock().instant().toEpochMilli() / WINDOW_MILLIS;
    var entry = entries.get(key);
    if (entry == null || entry.window != window) {
      return requestPlacement(key, window, 0);
    }
    if (entry.remainingBytes < shardBytes) {
      return requestPlacement(key, window, 1);
    }
    entry.remainingBytes -= shardBytes;
    return Future.succeededFuture(entry.placement);
  }

  /// Bypasses the cache, because the placement depends on the object key.
  Future<Placement> selectByKey(Bucket bucket, int count, long placementHash) {
    return requestPlacement(
        new PlacementKey(bucket.storageClass(), bucket.strategy(), count), placementHash);
  }

  public void avoid(String originId) {
    if (avoidedUntilNanos.put(originId, env.nanos() + AVOID_NANOS) == null) {
      // Their responses may include the origin.
      pendingRequests.clear();
    }
    entries
        .values()
        .removeIf(entry ->
            entry.placement.origins().stream().anyMatch(ref -> ref.originId().equals(originId)));
  }

  private Future<Placement> requestPlacement(PlacementKey key, long window, int windowOffset) {
    var pending = pendingRequests.get(key);
    if (pending != null) {
      return RequestWaits.atOrigin(null).join(pending);
    }
    var response =
        requestPlacement(key, window + windowOffset)
            .onSuccess(placement -> store(key, placement, window));
    if (!response.isComplete()) {
      pendingRequests.put(key, response);
      response.onComplete(_ -> pendingRequests.remove(key, response));
    }
    return response;
  }

  private Future<Placement> requestPlacement(PlacementKey key, long spread) {
    long nowNanos = env.nanos();
    avoidedUntilNanos.values().removeIf(until -> until - nowNanos < 0);
    var avoid = List.copyOf(avoidedUntilNanos.keySet());
    return requestPlacement(key, avoid, spread)
        .compose(placement ->
            placement.origins().size() < key.count() && !avoid.isEmpty()
                ? requestPlacement(key, List.of(), spread)
                : Future.succeededFuture(placement));
  }

  private Future<Placement> requestPlacement(PlacementKey key, List<String> avoid, long spread) {
    return env.bus()
        .request(
            OriginContract.PLACE_SHARDS,
            // Request capacity for the entire window, but classify the object as minimal in size.
            new PlacementRequest(
                key.count(),
                avoid,
                key.strategy(),
                MAX_WINDOW_BYTES,
                spread,
                0L,
                null,
                GroupLimit.ofNewSegment(key.count() - 1),
                key.storageClass()));
  }

  private void store(PlacementKey key, Placement placement, long window) {
    if (placement.origins().size() < key.count()) {
      entries.remove(key);
      return;
    }
    if (entries.size() >= MAX_ENTRIES) {
      entries.clear();
    }
    entries.put(key, new CachedPlacement(placement, window));
  }
}
