package io.kintsugi.storage.origin.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.OriginContract.GroupLimit;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.testing.TopologyFixture;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/// Checks placement on random clusters: whatever is placed survives the loss of any one node.
class ClusterPlacementProperties {
  private static List<String> place(
      List<OriginState> pool, PlacementStrategy strategy, ErasureLayout layout, long seed) {
    return ids(
        pool,
        new PlacementRequest(layout.shards(), List.of(), strategy, 1, seed)
            .withGroupLimit(GroupLimit.ofNewSegment(layout.m())),
        strategy);
  }

  private static List<String> ids(
      List<OriginState> pool, PlacementRequest request, PlacementStrategy strategy) {
    return PlacementPolicy.decide(pool, Map.of(), PoolConfig.DEFAULT, request, strategy)
        .chosen()
        .stream()
        .map(OriginRef::originId)
        .toList();
  }

  private static List<String> place(List<OriginState> pool, int k, int m, long seed) {
    return place(pool, PlacementStrategy.ROUND_ROBIN, new ErasureLayout(k, m), seed);
  }

  private static Map<Character, Long> shardsByNode(List<String> ids) {
    return ids.stream().collect(Collectors.groupingBy(id -> id.charAt(0), Collectors.counting()));
  }

  @Test
  void noNodeGetsMoreThanTheParityAndNoUsableSlotIsLeftOut() {
    for (long seed = 0; seed < 2_000; seed++) {
      var random = new Random(seed);
      var pool = TopologyFixture.nodes(random.ints(random.nextInt(3, 7), 1, 7).toArray());
      for (int i = random.nextInt(3); i > 0; i--) {
        var victim = pool.get(random.nextInt(pool.size())).id();
        pool = TopologyFixture.down(pool, random.nextBoolean() ? victim : victim.substring(0, 1));
      }
      var layout = new ErasureLayout(random.nextInt(1, 11), random.nextInt(1, 5));
      var strategy =
          List.of(PlacementStrategy.values())
              .get(random.nextInt(PlacementStrategy.values().length));
      var up = pool.stream().filter(OriginState::online).map(OriginState::id).toList();
      long slots =
          shardsByNode(up).values().stream().mapToLong(disks -> Math.min(disks, layout.m())).sum();

      var chosen = place(pool, strategy, layout, seed);

      assertThat(chosen)
          .as("seed %d", seed)
          .doesNotHaveDuplicates()
          .isSubsetOf(up)
          .hasSize(
              (int)
                  (strategy == PlacementStrategy.REPLICATED
                      ? slots
                      : Math.min(slots, layout.shards())));
      assertThat(shardsByNode(chosen).values())
          .as("seed %d", seed)
          .allMatch(shards -> shards <= layout.m());
    }
  }

  @Test
  void allDisksOfEqualNodesAreUsedEquallyOften() {
    var pool = TopologyFixture.nodes(4, 4, 4);
    var uses = new HashMap<String, Integer>();
    for (int seed = 0; seed < 12; seed++) {
      place(pool, 6, 3, seed).forEach(id -> uses.merge(id, 1, Integer::sum));
      assertThat(shardsByNode(place(pool, 1, 3, seed)).values())
          .containsExactlyInAnyOrder(2L, 1L, 1L);
    }
    assertThat(uses).hasSize(12).allSatisfy((_, count) -> assertThat(count).isEqualTo(9));
  }

  @Test
  void onlyAClusterOfTwoWritesToItsLastNode() {
    assertThat(place(TopologyFixture.down(TopologyFixture.nodes(4, 4), "b"), 2, 2, 0)).hasSize(4);
    var lastOfThree =
        TopologyFixture.down(TopologyFixture.down(TopologyFixture.nodes(4, 4, 4), "b"), "c");
    assertThat(place(lastOfThree, 2, 2, 0)).hasSize(2);
  }

  @Test
  void threeZonesLimitTheShardsPerZone() {
    var zones = Map.of("a", "x", "b", "x", "c", "y", "d", "z");
    var pool =
        TopologyFixture.nodes(3, 3, 3, 3).stream()
            .map(origin -> origin.withHost(origin.node(), zones.get(origin.node())))
            .toList();

    assertThat(shardsByNode(place(pool, 6, 2, 5)))
        .isEqualTo(Map.of('a', 1L, 'b', 1L, 'c', 2L, 'd', 2L));
  }

  @Test
  void onlyARebuildMayExceedTheLimitAndOnlyAsALastResort() {
    var holders = List.of("a1", "a2", "a3", "b1", "b2", "b3", "c2", "c3");
    var pool = TopologyFixture.down(TopologyFixture.nodes(4, 4, 4), "c1");
    var strategy = PlacementStrategy.ROUND_ROBIN;
    var request = new PlacementRequest(1, holders, strategy, 1, 0, null, true, null);
    var rebuild = request.withGroupLimit(new GroupLimit(3, holders, false));
    var move = request.withGroupLimit(new GroupLimit(3, holders, true));
    var withoutSpare = TopologyFixture.down(pool, "c4");

    assertThat(ids(pool, rebuild, strategy)).containsExactly("c4");
    assertThat(ids(withoutSpare, rebuild, strategy)).hasSize(1);
    assertThat(ids(withoutSpare, move, strategy)).isEmpty();
  }
}
