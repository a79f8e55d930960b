package io.kintsugi.contract.origin;

/// The space that shards occupy on an origin.
///
/// @param garbageBytes dead shards that await garbage collection
/// @param segments live segments with a shard on the origin
public record SpaceUsage(long liveBytes, long garbageBytes, long segments) {
  public static final SpaceUsage NONE = new SpaceUsage(0, 0, 0);

  public long usedBytes() {
    return liveBytes + garbageBytes;
  }
}
