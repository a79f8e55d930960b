package io.kintsugi.common.capacity;

import io.kintsugi.common.capacity.PoolCapacity.LayoutCapacity;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.core.Pure;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// How full a storage class is. Writes and the move of old data must judge by the same measure, or
/// writes could avoid a class that nothing relieves.
///
/// @param origins those that work, so that one which is down does not make the class look full
@Pure
public record OverflowLevel(List<OriginSpace> origins, LayoutCapacity capacity) {
  /// Returns whether the class has an overflow and is above its level.
  public static boolean isExceeded(StorageClass storageClass, PoolSpace pool) {
    var overflow = storageClass.overflow();
    return overflow != null && ifAbove(overflow.percent(), storageClass, pool) != null;
  }

  /// Returns null unless the class is fuller than `percent`.
  public static @Nullable OverflowLevel ifAbove(
      double percent, StorageClass storageClass, PoolSpace pool) {
    var origins =
        pool.origins().stream()
            .filter(origin -> origin.state().storageClass().equals(storageClass.name()))
            .filter(origin -> origin.inService() && origin.state().reportsCapacity())
            .toList();
    var layout = storageClass.layout();
    if (origins.size() <= layout.m()) {
      return null;
    }
    var capacity =
        new PoolCapacity(new PoolSpace(origins, pool.minReplicas()))
            .capacityOf(new BucketLayout(layout, BucketLayout.Kind.DEGRADE), 0);
    return capacity.usedRatio() * 100 > percent ? new OverflowLevel(origins, capacity) : null;
  }
}
