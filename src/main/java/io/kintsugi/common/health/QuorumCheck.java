package io.kintsugi.common.health;

import io.kintsugi.common.capacity.BucketLayout;
import io.kintsugi.common.capacity.ClassCapacitiesLoader;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Tells whether the pool has enough origins for the reads and writes of all buckets. A check fails
/// if a service does not respond in time.
public final class QuorumCheck {
  private static final long TIMEOUT_MILLIS = 2_000;

  private final RuntimeEnvironment env;

  public QuorumCheck(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Returns whether the shards of a small write to any bucket could be placed.
  public Future<Boolean> canWrite() {
    var list =
        env.bus()
            .request(
                CatalogContract.LIST_BUCKETS,
                ListBuckets.of(Selection.ONE_PER_LAYOUT),
                TIMEOUT_MILLIS);
    var classes =
        ClassCapacitiesLoader.loadClasses(env.bus()).timeout(TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
    return Future.all(list, classes)
        .compose(_ -> {
          var buckets = list.result().buckets();
          if (classes.result().isEmpty() || buckets.isEmpty()) {
            return canPlace(
                null, buckets.stream().mapToInt(QuorumCheck::minOrigins).max().orElse(1));
          }
          var checks =
              buckets.stream()
                  .map(bucket -> listNeeds(bucket, classes.result()))
                  .distinct()
                  .map(this::canPlaceAny)
                  .toList();
          return Future.all(checks).map(all -> !all.list().contains(false));
        });
  }

  /// How many origins of a storage class a write needs.
  public record OriginNeed(String storageClass, int origins) {}

  /// Returns what a write needs in the bucket's class and in each into which that overflows. One of
  /// them suffices.
  public static List<OriginNeed> listNeeds(Bucket bucket, StorageClasses classes) {
    return classes.overflowChain(classes.target(null, bucket)).stream()
        .map(name -> new OriginNeed(name, minOrigins(classes.apply(name, bucket))))
        .toList();
  }

  private Future<Boolean> canPlaceAny(List<OriginNeed> needs) {
    return Future.all(
            needs.stream().map(need -> canPlace(need.storageClass(), need.origins())).toList())
        .map(all -> all.list().contains(true));
  }

  /// @param storageClass null for the whole pool, which a node that only serves trees does not have
  private Future<Boolean> canPlace(@Nullable String storageClass, int needed) {
    var request = new PlacementRequest(needed, List.of(), null, 0, 0);
    return env.bus()
        .request(
            OriginContract.PLACE_SHARDS,
            storageClass == null ? request : request.withStorageClass(storageClass),
            TIMEOUT_MILLIS)
        .map(placement ->
            placement.poolSize() == 0 ? storageClass == null : suffices(placement, needed));
  }

  /// Returns how many origins a write to the bucket needs.
  private static int minOrigins(Bucket bucket) {
    var settings = BucketLayout.of(bucket);
    return switch (settings.kind()) {
      case DEGRADE -> settings.layout().m() + 1;
      case REFUSE -> settings.layout().shards();
      case REPLICATED -> 1;
    };
  }

  private static boolean suffices(Placement placement, int needed) {
    var origins = Objects.requireNonNullElse(placement.withStalled(), placement.origins());
    return origins.size() >= Objects.requireNonNullElse(placement.requiredAcks(), needed);
  }

  /// Returns false if origins are down and objects are unreadable. Damage alone does not count, or
  /// one lost object would take all nodes out of service.
  public Future<Boolean> canRead() {
    return areAllOriginsOnline()
        .compose(online ->
            online
                ? Future.succeededFuture(true)
                : env.bus()
                    .request(CatalogContract.GET_DURABILITY, new GetDurability(), TIMEOUT_MILLIS)
                    .map(report ->
                        report.buckets().stream()
                            .allMatch(
                                bucket -> bucket.objects() == 0 || bucket.survivesLosses() >= 0)));
  }

  /// Returns whether this node can stop: two others are reachable, and no origin is down already.
  public Future<Boolean> canSpareThisNode() {
    return env.bus().isClustered() && env.bus().reachablePeers().size() >= 2
        ? areAllOriginsOnline()
        : Future.succeededFuture(false);
  }

  private Future<Boolean> areAllOriginsOnline() {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins(), TIMEOUT_MILLIS)
        .map(list -> list.origins().stream().allMatch(OriginState::online));
  }
}
