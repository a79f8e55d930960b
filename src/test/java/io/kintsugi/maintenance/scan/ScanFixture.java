package io.kintsugi.maintenance.scan;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.testing.InMemoryDisk;
import io.kintsugi.testing.StoredSegment;
import java.util.stream.IntStream;

/// Creates segments for scan tests.
public final class ScanFixture {
  private ScanFixture() {}

  /// Places the shards in order on `disk-a`, `disk-b` and so on. Each 256 counters share a
  /// partition.
  public static StoredSegment segment(
      String bucket, ErasureLayout layout, int sizeBytes, long counter) {
    var origins =
        IntStream.range(0, layout.shards()).mapToObj(i -> "disk-" + (char) ('a' + i)).toList();
    return StoredSegment.create(
        new WriteId(0x1000, counter),
        bucket,
        "key-" + counter,
        layout,
        sizeBytes,
        origins,
        InMemoryDisk.INCARNATION);
  }
}
