package io.kintsugi.gateway.rest.resource.bucket;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.capacity.BucketLayout;
import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.GetPoolSpace;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import org.jspecify.annotations.Nullable;

/// Refuses a layout, strategy or shortage policy with which a bucket could not be written.
final class LayoutChangeCheck {
  private LayoutChangeCheck() {}

  /// Completes with the change, unless it is refused.
  static Future<UpdateBucket> requireWritable(
      MessageBus bus, UpdateBucket change, AcceptedRisks accepted) {
    boolean unaffected =
        change.layout() == null && change.strategy() == null && change.onShortage() == null;
    if (unaffected || accepted.contains(Risk.WRITES_STOP)) {
      return Future.succeededFuture(change);
    }
    var space = bus.request(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace());
    var bucket =
        bus.request(CatalogContract.GET_BUCKET, new GetBucket(change.name()))
            .recover(cause ->
                KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                    ? Future.succeededFuture()
                    : Future.failedFuture(cause));
    return Future.all(space, bucket)
        .map(_ -> {
          var shortage = findShortage(new PoolCapacity(space.result()), bucket.result(), change);
          if (shortage != null) {
            throw Risk.WRITES_STOP.refusal(
                "Cannot configure bucket %s: every write to it would fail, because %s."
                    .formatted(change.name(), shortage));
          }
          return change;
        });
  }

  /// Origins that are only down count as writable, unless the bucket can do without them now.
  private static @Nullable String findShortage(
      PoolCapacity pool, @Nullable Bucket bucket, UpdateBucket change) {
    var next = apply(pool, bucket, change);
    int minReplicas = pool.space().minReplicas();
    if (bucket != null) {
      var current = BucketLayout.of(bucket);
      if (current.equals(next)) {
        return null;
      }
      if (current.findShortage(pool.countSlots(current.layout().m()), minReplicas) == null) {
        return next.findShortage(pool.countSlots(next.layout().m()), minReplicas);
      }
    }
    var candidates =
        pool.members().stream()
            .map(member -> member.state())
            .filter(state -> !state.flags().contains(OriginState.DISABLED))
            .map(state -> pool.topology().toCandidate(state, true, null))
            .toList();
    return next.findShortage(PoolTopology.countSlots(candidates, next.layout().m()), minReplicas);
  }

  private static BucketLayout apply(
      PoolCapacity pool, @Nullable Bucket bucket, UpdateBucket change) {
    return bucket == null
        ? BucketLayout.of(
            requireNonNullElse(change.layout(), pool.defaultLayout()),
            requireNonNullElse(change.strategy(), PlacementStrategy.ROUND_ROBIN),
            requireNonNullElse(change.onShortage(), "degrade"))
        : BucketLayout.of(
            requireNonNullElse(change.layout(), bucket.layout()),
            requireNonNullElse(change.strategy(), bucket.strategy()),
            requireNonNullElse(change.onShortage(), bucket.onShortage()));
  }
}
