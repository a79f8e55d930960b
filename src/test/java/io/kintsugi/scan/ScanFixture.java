package io.kintsugi.scan;

import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.format.WriteId;
import io.kintsugi.testing.Disk;
import io.kintsugi.testing.StoredSegment;
import java.util.stream.IntStream;

/// Segments to look at.
public final class ScanFixture {
  private ScanFixture() {}

  /// Shard i lies on the i-th of the disks `disk-a`, `disk-b`, ...; every 256 counters share a
  /// leaf.
  public static StoredSegment segment(
      String bucket, ErasureLayout layout, int sizeBytes, long counter) {
    var origins =
        IntStream.range(0, layout.shards()).mapToObj(i -> "disk-" + (char) ('a' + i)).toList();
    return StoredSegment.make(
        new WriteId(0x1000, counter),
        bucket,
        "key-" + counter,
        layout,
        sizeBytes,
        origins,
        Disk.INCARNATION);
  }
}
