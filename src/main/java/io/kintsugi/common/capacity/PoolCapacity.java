package io.kintsugi.common.capacity;

import io.kintsugi.common.capacity.CapacityModel.Estimate;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ErasureGeometry;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/// The capacity of the pool at one moment, by layout. Not thread-safe, because it caches results.
@Pure
public final class PoolCapacity {
  /// Roughly what the headers and footers of an object's shards add to its size.
  private static final long OBJECT_OVERHEAD_BYTES = 1024;

  /// The room for one layout. All layouts draw on the same space, so the amounts do not add up.
  ///
  /// @param storedBytes the data of the buckets that have the layout
  /// @param capacityBytes what would fit on empty origins
  public record LayoutCapacity(
      BucketLayout layout, long storedBytes, double capacityBytes, Estimate free) {

    /// Returns NaN if too few origins are in service for any write.
    public double usedRatio() {
      return Double.isInfinite(capacityBytes)
          ? 0
          : Math.max(0, 1 - free.usableBytes() / capacityBytes);
    }
  }

  /// The space of the reachable origins before parity, with every volume counted once.
  ///
  /// @param unknownOrigins the origins that are down or report no capacity
  public record RawSpace(long totalBytes, long freeBytes, List<String> unknownOrigins) {}

  private final PoolSpace space;
  private final PoolTopology topology;
  private final CapacityModel free;
  private final CapacityModel withoutData;
  private final Map<BucketLayout, Estimate> freeEstimates = new HashMap<>();
  private final Map<BucketLayout, Estimate> estimatesWithoutData = new HashMap<>();

  public PoolCapacity(PoolSpace space) {
    this.space = space;
    topology = PoolTopology.of(space.states());
    free = CapacityModel.ofFreeSpace(space.origins(), writeTopology(), 0);
    withoutData = CapacityModel.ofFreeSpace(space.origins(), topology, 1);
  }

  /// A single node with two failure domains has room while one of them is away.
  private PoolTopology writeTopology() {
    return topology.spansNodes() ? topology : topology.forNewWrites();
  }

  public PoolSpace space() {
    return space;
  }

  public PoolTopology topology() {
    return topology;
  }

  /// Returns the origins that are meant to stay in the pool, whether or not they work.
  public List<OriginSpace> members() {
    return space.origins().stream()
        .filter(origin -> !origin.state().flags().contains(OriginState.DRAINING))
        .toList();
  }

  /// Returns the layout of a new bucket.
  public ErasureLayout defaultLayout() {
    return PoolTopology.defaultLayout(space.states());
  }

  /// Returns how many shards of a segment with parity `m` the origins in service can take.
  public int countSlots(int m) {
    return PoolTopology.countSlots(
        space.origins().stream()
            .map(origin -> topology.toCandidate(origin.state(), origin.inService(), null))
            .toList(),
        m);
  }

  /// Returns how much more fits now.
  public Estimate free(BucketLayout layout) {
    return freeEstimates.computeIfAbsent(layout, _ -> free.estimate(layout, space.minReplicas()));
  }

  /// Returns how much would fit if this fraction of the shards was deleted from every origin.
  Estimate freeAfterDeleting(double fraction, BucketLayout layout) {
    return CapacityModel.ofFreeSpace(space.origins(), topology, fraction)
        .estimate(layout, space.minReplicas());
  }

  /// Returns how much would fit if all shards were deleted. Files of others stay.
  public Estimate withoutData(BucketLayout layout) {
    return estimatesWithoutData.computeIfAbsent(
        layout, _ -> withoutData.estimate(layout, space.minReplicas()));
  }

  /// Returns the fraction of the pool that the bucket takes if its data is redistributed. Infinite
  /// if the origins cannot hold the layout.
  ///
  /// @param fullWidth whether no data may be stored with fewer data shards
  public double load(Bucket bucket, ErasureLayout layout, boolean fullWidth) {
    double bytes = dataBytes(bucket);
    var estimate = withoutData(storedLayout(bucket, layout));
    return bytes == 0
        ? 0
        : bytes / (fullWidth ? estimate.fullWidthBytes() : estimate.usableBytes());
  }

  static double dataBytes(Bucket bucket) {
    var usage = bucket.usage();
    return usage.storedBytes() + (double) usage.storedVersions() * OBJECT_OVERHEAD_BYTES;
  }

  /// Small objects are stored as `m + 1` copies. The average size stands for all of a bucket.
  static BucketLayout storedLayout(Bucket bucket, ErasureLayout layout) {
    var usage = bucket.usage();
    boolean small =
        usage.storedVersions() > 0
            && (usage.bytes() + usage.retainedBytes()) / usage.storedVersions()
                <= ErasureGeometry.SMALL_SEGMENT_BYTES;
    return BucketLayout.of(bucket, small ? new ErasureLayout(1, layout.m()) : layout);
  }

  public LayoutCapacity capacityOf(BucketLayout layout, long storedBytes) {
    var total = CapacityModel.ofTotalSpace(space.origins(), writeTopology());
    return new LayoutCapacity(
        layout,
        storedBytes,
        total.estimate(layout, space.minReplicas()).usableBytes(),
        free(layout));
  }

  public RawSpace rawSpace() {
    var known =
        space.origins().stream()
            .collect(
                Collectors.partitioningBy(
                    origin -> origin.state().online() && origin.state().reportsCapacity()));
    var byVolume =
        known.getOrDefault(true, List.of()).stream()
            .collect(
                Collectors.groupingBy(origin ->
                    origin.volume() == null ? origin.state().id() : origin.volume().id()));
    long totalBytes = 0;
    long freeBytes = 0;
    for (var members : byVolume.values()) {
      var volume = members.getFirst().volume();
      long total = members.stream().mapToLong(origin -> origin.state().totalBytes()).sum();
      long unused = members.stream().mapToLong(origin -> origin.state().freeBytes()).sum();
      totalBytes += volume == null ? total : Math.min(total, volume.totalBytes());
      freeBytes += volume == null ? unused : Math.min(unused, volume.freeBytes());
    }
    return new RawSpace(
        totalBytes,
        freeBytes,
        known.getOrDefault(false, List.of()).stream().map(origin -> origin.state().id()).toList());
  }
}
