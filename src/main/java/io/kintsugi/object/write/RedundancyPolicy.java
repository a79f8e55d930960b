package io.kintsugi.object.write;

import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.core.Pure;
import io.kintsugi.format.ErasureGeometry;

/// Derives the erasure geometry of a segment from its bucket's placement strategy and layout.
@Pure
public record RedundancyPolicy(Bucket bucket) {
  private static final String REPLICATED = "Replicated";
  private static final String CONSISTENT_HASH = "ConsistentHash";

  public static RedundancyPolicy of(Bucket bucket) {
    return new RedundancyPolicy(bucket);
  }

  /// Returns whether every origin stores a full replica, regardless of the layout.
  boolean isReplicated() {
    return bucket.strategy().equals(REPLICATED);
  }

  public boolean isPlacedByKey() {
    return bucket.strategy().equals(CONSISTENT_HASH);
  }

  /// Returns the widest geometry for a segment of this size.
  public ErasureGeometry geometry(long sizeBytes) {
    return isReplicated()
        ? new ErasureGeometry(1, ErasureGeometry.MAX_M)
        : new ErasureGeometry(bucket.layout().k(), bucket.layout().m()).forSize(sizeBytes);
  }
}
