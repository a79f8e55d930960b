package io.kintsugi.storage.origin.placement;

import static io.kintsugi.contract.model.shard.StorageClass.STANDARD;

import io.kintsugi.common.capacity.BucketLayout;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginContract.GroupLimit;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.origin.config.PoolConstraints;
import io.kintsugi.storage.origin.registry.PoolPreview;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Finds the writes that a change of the pool would stop, by placing a segment before and after it.
@Pure
final class WriteStopCheck {
  private static final long SHARD_BYTES = 1 << 20;

  private WriteStopCheck() {}

  /// Returns the consequence, or null if every write that succeeds before still does.
  ///
  /// @param buckets one for each layout. Without any, a new bucket stands in for them.
  static @Nullable String findStopped(
      PoolPreview before, PoolPreview after, List<Bucket> buckets, StorageClasses classes) {
    int minHealthy = after.config().minHealthyBackends();
    if (isRejecting(after)
        && (!isRejecting(before) || minHealthy > before.config().minHealthyBackends())) {
      return "all writes would stop, because min_healthy_backends requires %d healthy origins and the pool would have %d"
          .formatted(minHealthy, after.shardStates().stream().filter(OriginState::online).count());
    }
    if (buckets.isEmpty()
        && classes.defaultClass().equals(STANDARD)
        && findShortage(before, STANDARD, defaultLayout(before)) == null) {
      var stopped = describe("new buckets", findShortage(after, STANDARD, defaultLayout(after)));
      if (stopped != null) {
        return stopped;
      }
    }
    for (var bucket : buckets) {
      var shortage =
          findNewShortage(
              before,
              after,
              classes,
              classes.target(null, bucket),
              name -> BucketLayout.of(classes.apply(name, bucket)));
      if (shortage != null) {
        return describe("bucket %s and others with its layout".formatted(bucket.name()), shortage);
      }
    }
    // Any write can ask for a class.
    for (var defined : classes.defined()) {
      var shortage =
          findNewShortage(
              before, after, classes, defined.name(), name -> layoutOf(classes.find(name), before));
      if (shortage != null) {
        return describe("storage class " + defined.name(), shortage);
      }
    }
    return null;
  }

  /// Writes continue as long as the class, or one into which it overflows, takes them.
  private static @Nullable String findNewShortage(
      PoolPreview before,
      PoolPreview after,
      StorageClasses classes,
      String storageClass,
      Function<String, BucketLayout> layoutIn) {
    var chain = classes.overflowChain(storageClass);
    return chain.stream().allMatch(name -> findShortage(after, name, layoutIn.apply(name)) != null)
            && chain.stream()
                .anyMatch(name -> findShortage(before, name, layoutIn.apply(name)) == null)
        ? findShortage(after, storageClass, layoutIn.apply(storageClass))
        : null;
  }

  private static BucketLayout layoutOf(@Nullable StorageClass defined, PoolPreview pool) {
    return defined == null
        ? defaultLayout(pool)
        : new BucketLayout(defined.layout(), BucketLayout.Kind.DEGRADE);
  }

  private static boolean isRejecting(PoolPreview pool) {
    return PoolConstraints.rejectionReason(pool.config(), pool.shardStates()) != null;
  }

  private static @Nullable String describe(String buckets, @Nullable String shortage) {
    return shortage == null
        ? null
        : "writes to %s would stop, because %s".formatted(buckets, shortage);
  }

  private static BucketLayout defaultLayout(PoolPreview pool) {
    return new BucketLayout(
        PoolTopology.defaultLayout(StorageClasses.originsOf(STANDARD, pool.shardStates())),
        pool.config().strategy() == PlacementStrategy.REPLICATED
            ? BucketLayout.Kind.REPLICATED
            : BucketLayout.Kind.DEGRADE);
  }

  private static @Nullable String findShortage(
      PoolPreview pool, String storageClass, BucketLayout layout) {
    var strategy =
        layout.kind() == BucketLayout.Kind.REPLICATED
            ? PlacementStrategy.REPLICATED
            : PlacementStrategy.ROUND_ROBIN;
    var request =
        new PlacementRequest(layout.layout().shards(), List.of(), strategy, SHARD_BYTES, 0)
            .withGroupLimit(GroupLimit.ofNewSegment(layout.layout().m()))
            .withStorageClass(storageClass);
    var decision =
        PlacementPolicy.decide(
            pool.shardStates(),
            pool.definitions(),
            pool.config(),
            request,
            strategy,
            /* useStalled= */ true);
    return layout.findShortage(
        decision.chosen().size(), PoolConstraints.requiredAcks(pool.config()));
  }
}
