package io.kintsugi.storage.importer.move;

import io.kintsugi.common.capacity.BucketLayout;
import io.kintsugi.common.capacity.ClassCapacities;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Where the copies of an import go: a storage class, and those into which it overflows.
///
/// @param layout of the first class
/// @param largestShards the layout among them all that puts the most on one origin
/// @param freeBytes with the parity of `layout`; `Long.MAX_VALUE` if there is no limit
@Pure
public record CopyDestination(
    List<OriginSpace> origins, ErasureLayout layout, ErasureLayout largestShards, long freeBytes) {
  /// Returns the destination for a bucket, or with null for one that the import has yet to create.
  public static CopyDestination of(ClassCapacities pool, @Nullable Bucket bucket) {
    var classes = pool.classes();
    var first = bucket == null ? classes.defaultClass() : classes.target(null, bucket);
    var layout = layoutIn(pool, first, bucket);
    var largestShards = layout;
    var origins = new ArrayList<OriginSpace>();
    double usableBytes = 0;
    for (var name : classes.overflowChain(first)) {
      var each = layoutIn(pool, name, bucket);
      var capacity = pool.of(name);
      largestShards = each.k() < largestShards.k() ? each : largestShards;
      origins.addAll(capacity.members());
      usableBytes += capacity.free(new BucketLayout(each, BucketLayout.Kind.DEGRADE)).usableBytes();
    }
    // The cast turns infinity into the largest value.
    return new CopyDestination(
        List.copyOf(origins),
        layout,
        largestShards,
        (long) (usableBytes / layout.k() * layout.shards()));
  }

  private static ErasureLayout layoutIn(
      ClassCapacities pool, String name, @Nullable Bucket bucket) {
    return bucket == null ? pool.defaultLayout(name) : pool.classes().apply(name, bucket).layout();
  }
}
