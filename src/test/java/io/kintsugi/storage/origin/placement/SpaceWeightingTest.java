package io.kintsugi.storage.origin.placement;

import static io.kintsugi.testing.TestPools.GB;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.capacity.BucketLayout;
import io.kintsugi.contract.origin.OriginContract.GroupLimit;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.testing.TestPools;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Fills unequal disks and compares the result with the capacity that was reported.
class SpaceWeightingTest {
  private static final long SHARD_BYTES = GB / 2;

  /// @param nodes the disk sizes in GB, with a slash between nodes
  @ParameterizedTest
  @CsvSource({
    "100 100 200 400, 1+1",
    "100 100 200 400, 2+1",
    "100 100 200 400, 2+2",
    "50 100 100 100 200 300 400, 4+2",
    "100 300/100 100/50 150/400, 2+1",
    "50 100 250/100 100 200/50 50 300, 4+2"
  })
  void placementReachesTheReportedCapacity(String nodes, String text) {
    var layout = TestPools.layout(text);
    var disks = new TreeMap<String, OriginState>();
    for (var node : nodes.split("/", -1)) {
      for (var size : node.split(" ", -1)) {
        var id = "disk-" + disks.size();
        long bytes = Long.parseLong(size) * GB;
        disks.put(id, TestPools.state(id, id, bytes, bytes).withHost(node, null));
      }
    }
    double reported =
        TestPools.of(List.copyOf(disks.values()))
            .free(new BucketLayout(layout, BucketLayout.Kind.REFUSE))
            .usableBytes();
    long segments = 0;
    while (true) {
      var request =
          new PlacementRequest(layout.shards(), List.of(), null, SHARD_BYTES, segments)
              .withGroupLimit(GroupLimit.ofNewSegment(layout.m()));
      var chosen =
          PlacementPolicy.decide(
                  List.copyOf(disks.values()),
                  Map.of(),
                  PoolConfig.DEFAULT,
                  request,
                  PlacementStrategy.ROUND_ROBIN)
              .chosen();
      if (chosen.size() < layout.shards()) {
        break;
      }
      for (var origin : chosen) {
        disks.computeIfPresent(
            origin.originId(),
            (id, disk) ->
                TestPools.state(id, id, disk.totalBytes(), disk.freeBytes() - SHARD_BYTES)
                    .withHost(disk.node(), null));
      }
      segments++;
    }
    assertThat(segments * SHARD_BYTES * layout.k() / reported).isBetween(0.96, 1.0);
  }
}
