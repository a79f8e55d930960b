package io.kintsugi.testing;

import io.kintsugi.common.capacity.ClassCapacities;
import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.PlacementStrategy;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/// Creates pools and buckets for capacity tests. Sizes are in GB, and origins have no reserve.
public final class TestPools {
  public static final long GB = 1_000_000_000;

  private TestPools() {}

  /// Returns the empty disks `a`, `b`, ... of one node.
  public static PoolCapacity ofSizes(long... sizes) {
    return of(
        IntStream.range(0, sizes.length)
            .mapToObj(i -> disk(Character.toString('a' + i), sizes[i], 0))
            .toArray(OriginSpace[]::new));
  }

  public static PoolCapacity of(OriginSpace... origins) {
    return new PoolCapacity(new PoolSpace(List.of(origins), 1));
  }

  public static PoolCapacity of(List<OriginState> origins) {
    return of(
        origins.stream()
            .map(origin -> new OriginSpace(origin, origin.online(), 0, 0, null))
            .toArray(OriginSpace[]::new));
  }

  public static ClassCapacities withoutClasses(PoolCapacity pool) {
    return new ClassCapacities(pool.space(), StorageClasses.NONE);
  }

  /// Returns the class `fast`, 2+1 on the disks `s0` to `s2` of 100 GB, beside the empty disks `h0`
  /// to `h5` of 1,000 GB in the built-in class.
  public static ClassCapacities withFastClass(long usedPerDisk, boolean overflows) {
    var origins = new ArrayList<OriginSpace>();
    var ids = List.of("s0", "s1", "s2");
    for (var id : ids) {
      var disk = disk(id, 100, usedPerDisk);
      origins.add(
          new OriginSpace(disk.state().withStorageClass("fast"), true, 0, disk.usedBytes(), null));
    }
    IntStream.range(0, 6).forEach(i -> origins.add(disk("h" + i, 1000, 0)));
    var fast =
        StorageClass.of("fast", ids, layout("2+1"))
            .withOverflow(overflows ? new StorageClass.Overflow(StorageClass.STANDARD, 80) : null);
    return new ClassCapacities(new PoolSpace(origins, 1), new StorageClasses(List.of(fast)));
  }

  public static OriginSpace disk(String id, long size, long used) {
    return new OriginSpace(state(id, id, size * GB, (size - used) * GB), true, 0, used * GB, null);
  }

  public static OriginState state(String id, String domain, long totalBytes, long freeBytes) {
    return new OriginState(
        id,
        OriginKind.LOCAL,
        "/" + id,
        domain,
        100,
        HealthStatus.HEALTHY,
        MarkerState.OURS,
        "0".repeat(16),
        true,
        totalBytes,
        freeBytes,
        -1,
        1,
        1,
        0,
        Instant.EPOCH,
        null,
        null,
        List.of(),
        null,
        null,
        null,
        null,
        false);
  }

  public static ErasureLayout layout(String text) {
    var parts = text.split("\\+", -1);
    return new ErasureLayout(Integer.parseInt(parts[0]), Integer.parseInt(parts[1]));
  }

  /// Returns a bucket with objects of one GB.
  public static Bucket bucket(String name, String layout, LayoutMode mode, long size) {
    return new Bucket(
        name,
        layout(layout),
        "standard",
        PlacementStrategy.ROUND_ROBIN,
        "degrade",
        null,
        Instant.EPOCH,
        1,
        null,
        BucketQuota.NONE,
        new BucketUsage(size, size * GB, 0, 0, 0, 0),
        null,
        mode,
        null,
        null,
        null);
  }
}
