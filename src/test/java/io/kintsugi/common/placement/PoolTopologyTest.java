package io.kintsugi.common.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.testing.TopologyFixture;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PoolTopologyTest {
  @ParameterizedTest
  @CsvSource({
    "3,4,6+3", "3,3,4+2", "3,2,4+2", "3,1,2+1", "4,4,6+2", "2,4,3+3", "2,2,2+2", "2,1,1+1"
  })
  void defaultLayoutSurvivesTheLossOfANode(int nodes, int disks, String layout) {
    var topology =
        PoolTopology.of(TopologyFixture.nodes(IntStream.range(0, nodes).map(_ -> disks).toArray()));

    assertThat(topology.fit(PoolTopology.defaultLayout(nodes * disks))).hasToString(layout);
  }

  @ParameterizedTest
  @CsvSource({"2,1,2+1", "2,3,2+2", "1,2,1+1", "1,3,1+2", "3,5,3+2", "0,3,2+1"})
  void defaultLayoutKeepsDataShardsOnLocalOrigins(int disks, int clouds, String layout) {
    var pool = TopologyFixture.nodes(disks);
    for (int i = 0; i < clouds; i++) {
      pool.add(TopologyFixture.origin("cloud" + i, OriginKind.S3, HealthStatus.HEALTHY));
    }

    assertThat(PoolTopology.defaultLayout(pool)).hasToString(layout);
  }

  @Test
  void singleNodeWithSharedOriginsHasNoGroups() {
    var pool = TopologyFixture.nodes(8);
    pool.add(
        TopologyFixture.origin("cloud", OriginKind.S3, HealthStatus.HEALTHY)
            .withHost("gateway", null));

    assertThat(PoolTopology.of(pool).hasGroups()).isFalse();
  }

  @Test
  void sharedOriginDoesNotCountTowardsTheNodeThatHostsIt() {
    var pool = TopologyFixture.nodes(2, 2);
    pool.add(
        TopologyFixture.origin("cloud", OriginKind.S3, HealthStatus.HEALTHY).withHost("a", null));
    var topology = PoolTopology.of(pool);

    assertThat(topology.isConcentrated(1, List.of("a1", "cloud"))).isFalse();
    assertThat(topology.isConcentrated(1, List.of("a1", "a2"))).isTrue();
  }

  /// Gives each of the nodes `a`, `b`, ... one origin on this hardware.
  private static List<OriginState> nodesOn(String... hardware) {
    var pool = TopologyFixture.nodes(IntStream.range(0, hardware.length).map(_ -> 1).toArray());
    return IntStream.range(0, pool.size())
        .mapToObj(i -> pool.get(i).withHardware(hardware[i]))
        .toList();
  }

  @Test
  void nodesThatShareADiskAreOneGroup() {
    var pool = nodesOn("a, shared", "b, shared", "c");

    assertThat(PoolTopology.of(pool).isConcentrated(1, List.of("a1", "b1"))).isTrue();
    assertThat(PoolTopology.defaultLayout(pool)).hasToString("1+1");
    assertThat(PoolTopology.of(TopologyFixture.down(pool, "c")).forNewWrites().hasGroups())
        .isFalse();
  }

  @Test
  void clusterOnOneDiskKeepsItsLayoutButSurvivesNoDisk() {
    var pool = nodesOn("a, shared", "b, shared", "c, shared");
    var layout = PoolTopology.defaultLayout(pool);

    assertThat(layout).hasToString("2+1");
    assertThat(PoolTopology.of(pool).countSurvivedGroupLosses(layout)).isOne();
    assertThat(PoolTopology.of(pool).countSurvivedLosses(layout)).isZero();
  }
}
