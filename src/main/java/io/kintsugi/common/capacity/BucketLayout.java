package io.kintsugi.common.capacity;

import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.PlacementStrategy;

/// The settings of a bucket that determine how much the pool can store for it.
///
/// @param layout ignored if the bucket is replicated
public record BucketLayout(ErasureLayout layout, Kind kind) {
  /// What a write does when too few origins have room.
  public enum Kind {
    /// It uses fewer data shards.
    DEGRADE,
    /// It fails.
    REFUSE,
    /// It stores fewer copies.
    REPLICATED
  }

  public static BucketLayout of(Bucket bucket) {
    return of(bucket, bucket.layout());
  }

  /// Returns what the bucket would have with another layout.
  public static BucketLayout of(Bucket bucket, ErasureLayout layout) {
    if (bucket.strategy() == PlacementStrategy.REPLICATED) {
      return new BucketLayout(new ErasureLayout(1, 0), Kind.REPLICATED);
    }
    return new BucketLayout(
        layout, bucket.onShortage().equals("refuse") ? Kind.REFUSE : Kind.DEGRADE);
  }

  /// Returns the name in reports and metrics: `4+2`, `4+2/refuse` or `replicated`.
  public String label() {
    return switch (kind) {
      case DEGRADE -> layout.toString();
      case REFUSE -> layout + "/refuse";
      case REPLICATED -> "replicated";
    };
  }
}
