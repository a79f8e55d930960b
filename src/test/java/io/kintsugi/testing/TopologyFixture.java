package io.kintsugi.testing;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginKind;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/// Creates the origin states of clusters.
public final class TopologyFixture {
  private TopologyFixture() {}

  /// Returns a healthy, empty local disk.
  public static OriginState disk(String id, String node) {
    return origin(id, OriginKind.LOCAL, HealthStatus.HEALTHY).withHost(node, null);
  }

  public static OriginState origin(
      String id, OriginKind kind, HealthStatus health, String... flags) {
    return new OriginState(
        id,
        kind,
        "/" + id,
        id,
        100,
        health,
        MarkerState.OURS,
        "0".repeat(16),
        health.isUp(),
        1L << 40,
        1L << 40,
        -1,
        1,
        1,
        0,
        Instant.EPOCH,
        null,
        null,
        List.of(flags),
        null,
        null,
        null,
        null,
        false);
  }

  /// Returns the disks `a1`, `a2`, ... `b1`, ... of the nodes `a`, `b`, ...
  public static List<OriginState> nodes(int... disksPerNode) {
    var origins = new ArrayList<OriginState>();
    for (int i = 0; i < disksPerNode.length; i++) {
      var node = Character.toString('a' + i);
      for (int disk = 1; disk <= disksPerNode[i]; disk++) {
        origins.add(disk(node + disk, node));
      }
    }
    return origins;
  }

  /// Returns the directories `a1`, `a2`, ... `b1`, ... on the disks `a`, `b`, ... of one node.
  public static List<OriginState> directories(int... directoriesPerDisk) {
    return nodes(directoriesPerDisk).stream()
        .map(origin -> origin.withHost("n", null).withHardware(origin.node()))
        .toList();
  }

  /// Marks the origins whose id starts with the prefix as unhealthy.
  public static List<OriginState> down(List<OriginState> origins, String idPrefix) {
    return origins.stream()
        .map(origin ->
            origin.id().startsWith(idPrefix)
                ? origin(origin.id(), origin.kind(), HealthStatus.UNHEALTHY)
                    .withHost(origin.node(), origin.zone())
                    .withHardware(origin.hardware())
                : origin)
        .toList();
  }
}
