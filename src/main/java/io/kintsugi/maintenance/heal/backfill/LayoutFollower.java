package io.kintsugi.maintenance.heal.backfill;

import io.kintsugi.common.capacity.ClassCapacitiesLoader;
import io.kintsugi.common.capacity.LayoutAdvisor;
import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.common.placement.FailureDomains;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets.Selection;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.LayoutContract;
import io.kintsugi.contract.catalog.LayoutContract.ChangeLayout;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.GetPoolSpace;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Gives automatic buckets the layout that [LayoutAdvisor] finds for them. The restripe sweep then
/// re-encodes their data.
///
/// It waits until the pool has settled, so that disks which are added one by one, or in order to
/// drain another, cause one change or none. It keeps no durable state: a new planner starts over.
final class LayoutFollower {
  /// How long the pool must be unchanged, and the time between later checks.
  static final Duration SETTLE_TIME = Duration.ofMinutes(5);

  /// The same for a bucket that survives no loss.
  static final Duration URGENT_SETTLE_TIME = Duration.ofSeconds(20);

  private static final Logger LOG = LoggerFactory.getLogger(LayoutFollower.class);

  private final RuntimeEnvironment env;
  private final BooleanSupplier active;
  private final Set<String> warnedBuckets = new HashSet<>();
  private Set<String> pool = Set.of();
  private boolean outage;

  /// Incremented when the pool changes, which ends the checks that were scheduled before.
  private long generation;

  /// @param active whether this node currently plans for the cluster
  LayoutFollower(RuntimeEnvironment env, BooleanSupplier active) {
    this.env = env;
    this.active = active;
  }

  /// @param currentOutage whether an origin is down or has only just returned
  void observe(List<OriginState> origins, boolean currentOutage) {
    var domains = FailureDomains.of(origins);
    var current =
        origins.stream().map(origin -> describe(origin, domains)).collect(Collectors.toSet());
    if (!current.equals(pool) || currentOutage != outage) {
      pool = current;
      outage = currentOutage;
      long scheduled = ++generation;
      env.after(URGENT_SETTLE_TIME, () -> check(scheduled, false));
    }
  }

  /// Forgets the pool, because it may change while another node plans.
  void reset() {
    pool = Set.of();
    generation++;
  }

  private static String describe(OriginState origin, FailureDomains domains) {
    return "%s %s %s %s %s %s %s %s"
        .formatted(
            origin.id(),
            origin.domain(),
            domains.nameOf(origin),
            origin.canFlush(),
            origin.attachedNode(),
            origin.zone(),
            origin.online(),
            origin.flags().contains(OriginState.DRAINING));
  }

  private void check(long scheduled, boolean settled) {
    if (scheduled != generation) {
      return;
    }
    if (!active.getAsBoolean()) {
      reset();
      return;
    }
    var space = env.bus().request(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace());
    var list = env.bus().request(CatalogContract.LIST_BUCKETS, ListBuckets.of(Selection.STORED));
    var shares = space.compose(now -> ClassCapacitiesLoader.loadShares(env.bus(), hasClasses(now)));
    Future.all(space, list, shares)
        .compose(_ -> {
          var buckets = list.result().buckets();
          var advisor =
              new LayoutAdvisor(new PoolCapacity(space.result()), buckets, shares.result(), outage);
          warnedBuckets.retainAll(buckets.stream().map(Bucket::name).collect(Collectors.toSet()));
          return SequentialFutures.forEach(
              buckets, bucket -> follow(bucket, advisor, scheduled, settled));
        })
        .onFailure(cause ->
            LOG.info("Failed to check layouts error={}", KintsugiException.from(cause).text()))
        .onComplete(_ -> env.after(SETTLE_TIME, () -> check(scheduled, true)));
  }

  private static boolean hasClasses(PoolSpace space) {
    return space.states().stream()
        .anyMatch(origin -> !origin.storageClass().equals(StorageClass.STANDARD));
  }

  private Future<Void> follow(
      Bucket bucket, LayoutAdvisor advisor, long scheduled, boolean settled) {
    if (scheduled == generation) {
      var next = bucket.layoutMode() == LayoutMode.AUTO ? advisor.findAutomatic(bucket) : null;
      if (next == null) {
        warnOnce(bucket, advisor);
      } else if (settled || advisor.isUrgent(bucket, next)) {
        advisor.assume(bucket, next);
        return change(bucket, next);
      }
    }
    return Future.succeededFuture();
  }

  private void warnOnce(Bucket bucket, LayoutAdvisor advisor) {
    if (!advisor.needsAttention(bucket)) {
      warnedBuckets.remove(bucket.name());
    } else if (warnedBuckets.add(bucket.name())) {
      LOG.warn("{}", advisor.warn(bucket));
    }
  }

  /// Never fails. The expected version keeps a concurrent choice of the operator.
  private Future<Void> change(Bucket bucket, ErasureLayout layout) {
    var request =
        new UpdateBucket(bucket.name(), null, null, null, null, null, null)
            .withAutomaticLayout(layout, bucket.version());
    // The pool may have shrunk since it was surveyed, which only a wider layout must fear.
    var changed =
        layout.k() > bucket.layout().k() || layout.shards() > bucket.layout().shards()
            ? env.bus()
                .request(
                    LayoutContract.CHANGE_LAYOUT, new ChangeLayout(request, AcceptedRisks.NONE))
            : env.bus().request(CatalogContract.UPDATE_BUCKET, request);
    return changed
        .onSuccess(_ ->
            LOG.info(
                "Layout follows the pool bucket={} from={} to={}",
                bucket.name(),
                bucket.layout(),
                layout))
        .onFailure(cause ->
            LOG.info(
                "Failed to change layout bucket={} error={}",
                bucket.name(),
                KintsugiException.from(cause).text()))
        .<Void>mapEmpty()
        .otherwiseEmpty();
  }
}
