package io.kintsugi.storage.origin.placement;

import io.kintsugi.common.capacity.BucketLayout;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.origin.OriginContract.GroupLimit;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.origin.config.PoolConstraints;
import io.kintsugi.storage.origin.registry.PoolPreview;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Finds the writes that a change of the pool would stop, by placing a segment before and after it.
@Pure
final class WriteStopCheck {
  private static final long SHARD_BYTES = 1 << 20;

  private WriteStopCheck() {}

  /// Returns the consequence, or null if every write that succeeds before still does.
  ///
  /// @param buckets one for each layout. Without any, a new bucket stands in for them.
  static @Nullable String findStopped(PoolPreview before, PoolPreview after, List<Bucket> buckets) {
    int minHealthy = after.config().minHealthyBackends();
    if (isRejecting(after)
        && (!isRejecting(before) || minHealthy > before.config().minHealthyBackends())) {
      return "all writes would stop, because min_healthy_backends requires %d healthy origins and the pool would have %d"
          .formatted(minHealthy, after.shardStates().stream().filter(OriginState::online).count());
    }
    if (buckets.isEmpty()) {
      return findShortage(before, defaultLayout(before)) == null
          ? describe("new buckets", findShortage(after, defaultLayout(after)))
          : null;
    }
    for (var bucket : buckets) {
      var layout = BucketLayout.of(bucket);
      var shortage = findShortage(after, layout);
      if (shortage != null && findShortage(before, layout) == null) {
        return describe("bucket %s and others with its layout".formatted(bucket.name()), shortage);
      }
    }
    return null;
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
        PoolTopology.defaultLayout(pool.shardStates()),
        pool.config().strategy() == PlacementStrategy.REPLICATED
            ? BucketLayout.Kind.REPLICATED
            : BucketLayout.Kind.DEGRADE);
  }

  private static @Nullable String findShortage(PoolPreview pool, BucketLayout layout) {
    var strategy =
        layout.kind() == BucketLayout.Kind.REPLICATED
            ? PlacementStrategy.REPLICATED
            : PlacementStrategy.ROUND_ROBIN;
    var request =
        new PlacementRequest(layout.layout().shards(), List.of(), strategy, SHARD_BYTES, 0)
            .withGroupLimit(GroupLimit.ofNewSegment(layout.layout().m()));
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
