package io.kintsugi.common.capacity;

import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.format.ErasureGeometry;
import org.jspecify.annotations.Nullable;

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
    return of(layout, bucket.strategy(), bucket.onShortage());
  }

  public static BucketLayout of(
      ErasureLayout layout, PlacementStrategy strategy, String onShortage) {
    if (strategy == PlacementStrategy.REPLICATED) {
      return new BucketLayout(new ErasureLayout(1, 0), Kind.REPLICATED);
    }
    return new BucketLayout(layout, onShortage.equals("refuse") ? Kind.REFUSE : Kind.DEGRADE);
  }

  /// Explains why a write fails if this many origins can take a shard of it, or returns null.
  ///
  /// @param minReplicas the copies that a write to a replicated bucket needs
  public @Nullable String findShortage(int origins, int minReplicas) {
    int needed =
        switch (kind) {
          case DEGRADE -> layout.m() + 1;
          case REFUSE -> layout.shards();
          case REPLICATED -> minReplicas;
        };
    int usable = kind == Kind.REPLICATED ? Math.min(origins, 1 + ErasureGeometry.MAX_M) : origins;
    return usable >= needed
        ? null
        : "layout %s needs %s, and the pool would offer %d%s"
            .formatted(
                label(),
                needed == 1 ? "a writable origin" : needed + " writable origins",
                usable,
                kind == Kind.REPLICATED || layout.m() == 0
                    ? ""
                    : " (at most %d count per node, zone, disk or server)".formatted(layout.m()));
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
