package io.kintsugi.object.write;

import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.core.Pure;
import io.kintsugi.format.ErasureGeometry;

/// How a bucket's objects are kept, as its strategy and its layout come to.
@Pure
public record RedundancyPolicy(Bucket bucket) {
  private static final String REPLICATED = "Replicated";
  private static final String BY_KEY = "ConsistentHash";

  public static RedundancyPolicy of(Bucket bucket) {
    return new RedundancyPolicy(bucket);
  }

  /// Whether every origin is to have a whole copy, whatever the layout.
  boolean isEverywhere() {
    return bucket.strategy().equals(REPLICATED);
  }

  /// Whether the key says where something lies.
  public boolean isByKey() {
    return bucket.strategy().equals(BY_KEY);
  }

  /// The widest geometry that a segment of this size may get.
  public ErasureGeometry geometry(long sizeBytes) {
    return isEverywhere()
        ? new ErasureGeometry(1, ErasureGeometry.MAX_M)
        : new ErasureGeometry(bucket.layout().k(), bucket.layout().m()).forSize(sizeBytes);
  }
}
