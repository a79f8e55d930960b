package io.kintsugi.storage.object.write;

import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ErasureGeometry;

/// Derives the erasure geometry of a segment from its bucket's placement strategy and layout.
@Pure
public record RedundancyPolicy(Bucket bucket) {

  public static RedundancyPolicy of(Bucket bucket) {
    return new RedundancyPolicy(bucket);
  }

  /// Returns whether every origin stores a full replica, regardless of the layout.
  boolean isReplicated() {
    return bucket.strategy() == PlacementStrategy.REPLICATED;
  }

  public boolean isPlacedByKey() {
    return bucket.strategy() == PlacementStrategy.CONSISTENT_HASH;
  }

  /// Returns the widest geometry for a segment of this size.
  public ErasureGeometry geometry(long sizeBytes) {
    return isReplicated()
        ? new ErasureGeometry(1, ErasureGeometry.MAX_M)
        : new ErasureGeometry(bucket.layout().k(), bucket.layout().m()).forSize(sizeBytes);
  }
}
