package io.kintsugi.storage.origin.placement;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.capacity.BucketLayout;
import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.common.placement.ClassProtection;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.common.units.SizeFormat;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.LayoutContract.ChangeLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.Pure;
import org.jspecify.annotations.Nullable;

/// Judges a change of a bucket against the origins of the storage class that it would have.
@Pure
record BucketChangeCheck(StorageClasses classes, PoolSpace space, ChangeLayout request) {
  /// @param stored null for a new bucket
  void require(@Nullable Bucket stored) {
    var change = request.change();
    var bucket = stored == null ? null : classes.apply(null, stored);
    var wanted = change.storageClass();
    var target =
        wanted != null
            ? classes.require(wanted)
            : bucket == null ? classes.defaultClass() : bucket.storageClass();
    var pool = capacityOf(target);
    var defined = classes.find(target);
    var layout =
        defined != null
            ? defined.layout()
            : requireNonNullElse(
                change.layout(), stored == null ? pool.defaultLayout() : stored.layout());
    var next =
        BucketLayout.of(
            layout,
            requireNonNullElse(
                change.strategy(),
                stored == null ? PlacementStrategy.ROUND_ROBIN : stored.strategy()),
            requireNonNullElse(
                change.onShortage(), stored == null ? "degrade" : stored.onShortage()));
    var shortage = findShortage(bucket, target, next);
    if (shortage != null) {
      var place = target.equals(StorageClass.STANDARD) ? "" : "in storage class " + target + ", ";
      request
          .accepted()
          .require(
              Risk.WRITES_STOP,
              "Cannot configure bucket %s: every write to it would fail, because %s%s."
                  .formatted(change.name(), place, shortage));
    }
    if (bucket != null
        && !bucket.storageClass().equals(target)
        && ClassChangeCheck.holdsData(bucket)) {
      requireRoom(bucket, target, next);
      ClassProtection.requireKept(
          space.states(),
          bucket,
          bucket.inClass(target, layout),
          request.accepted(),
          "move bucket " + bucket.name());
    }
  }

  /// Origins that are only down count as writable, unless the bucket can do without them now.
  private @Nullable String findShortage(@Nullable Bucket bucket, String target, BucketLayout next) {
    if (bucket != null) {
      var current = BucketLayout.of(bucket);
      if (current.equals(next) && bucket.storageClass().equals(target)) {
        return null;
      }
      if (findPresentShortage(bucket.storageClass(), current) == null) {
        return findPresentShortage(target, next);
      }
    }
    return next.findShortage(
        ClassProtection.countSlots(space.states(), target, next.layout().m()), space.minReplicas());
  }

  private @Nullable String findPresentShortage(String name, BucketLayout layout) {
    return layout.findShortage(
        capacityOf(name).countSlots(layout.layout().m()), space.minReplicas());
  }

  /// What does not fit into a class with an overflow moves on.
  private void requireRoom(Bucket bucket, String target, BucketLayout next) {
    double freeBytes = capacityOf(target).free(next).usableBytes();
    long dataBytes = bucket.usage().storedBytes();
    if (dataBytes > freeBytes && classes.overflowChain(target).size() == 1) {
      request
          .accepted()
          .require(
              Risk.WRITES_STOP,
              "Cannot move bucket %s: its %s could fill storage class %s, which has room for %s. Add origins to that class, or give it an overflow."
                  .formatted(
                      bucket.name(),
                      SizeFormat.format(dataBytes),
                      target,
                      SizeFormat.format((long) freeBytes)));
    }
  }

  private PoolCapacity capacityOf(String name) {
    var origins =
        space.origins().stream().filter(each -> each.state().storageClass().equals(name)).toList();
    return new PoolCapacity(new PoolSpace(origins, space.minReplicas()));
  }
}
