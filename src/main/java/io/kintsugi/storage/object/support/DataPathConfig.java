package io.kintsugi.storage.object.support;

import io.kintsugi.core.format.ErasureGeometry;

/// Size limits and timeouts of the object data path.
///
/// @param maxSegmentBytes the size at which objects are split into segments. It is also the most
///   that can be written a second time while the gateway and the client wait
/// @param stallMillis how long a shard stream may lack credit before it can be dropped
/// @param stallFailMillis how long a required shard stream may stall before the write fails
/// @param stragglerMillis the minimum wait for the remaining shards once the quorum is durable
/// @param slowReadMillis how long to wait for a block before reading another shard
/// @param maxPackedBytes the largest segment that is stored in packs; negative disables packs
/// @param commitMillis how long a commit with an unknown outcome is retried
public record DataPathConfig(
    long maxSegmentBytes,
    long stallMillis,
    long stallFailMillis,
    long stragglerMillis,
    long slowReadMillis,
    long maxPackedBytes,
    long commitMillis) {
  public static final DataPathConfig DEFAULT =
      new DataPathConfig(
          1L << 30, 2_000, 30_000, 200, 1_000, ErasureGeometry.SMALL_SEGMENT_BYTES, 30_000);
}
