package io.kintsugi.storage.origin.placement;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.capacity.BucketLayout;
import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.LayoutContract;
import io.kintsugi.contract.catalog.LayoutContract.ChangeLayout;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.storage.origin.registry.PoolChangeGuard;
import io.vertx.core.Future;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Changes the layout, strategy or shortage policy of a bucket, unless it could then not be
/// written.
///
/// @param space supplies the present state of the pool
record LayoutChangeHandler(MessageBus bus, PoolChangeGuard guard, Supplier<PoolSpace> space) {
  void registerHandlers() {
    bus.handle(
        LayoutContract.CHANGE_LAYOUT,
        request ->
            run(request, () -> bus.request(CatalogContract.UPDATE_BUCKET, request.change())));
    bus.handle(
        LayoutContract.CREATE_WITH_LAYOUT,
        request -> {
          var change = request.change();
          var create = new CreateBucket(change.name(), change.layout(), change.bucketClass(), null);
          return run(request, () -> bus.request(CatalogContract.CREATE_BUCKET, create));
        });
  }

  /// A change with an accepted risk takes the lock too, so that the next one is judged with it.
  private Future<Bucket> run(ChangeLayout request, Supplier<Future<Bucket>> action) {
    return guard.runLocked(() ->
        request.accepted().contains(Risk.WRITES_STOP)
            ? action.get()
            : requireWritable(request.change()).compose(_ -> action.get()));
  }

  private Future<?> requireWritable(UpdateBucket change) {
    var bucket =
        bus.request(CatalogContract.GET_BUCKET, new GetBucket(change.name()))
            .recover(cause ->
                KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                    ? Future.succeededFuture()
                    : Future.failedFuture(cause));
    return bucket.map(found -> {
      var shortage = findShortage(new PoolCapacity(space.get()), found, change);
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
