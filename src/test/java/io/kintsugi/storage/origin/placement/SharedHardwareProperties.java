package io.kintsugi.storage.origin.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.GroupLimit;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.testing.TestPools;
import io.kintsugi.testing.TopologyFixture;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/// Checks placement on random pools whose disks hold several origins. The first letter of an id
/// names its disk.
class SharedHardwareProperties {
  private static List<String> place(
      List<OriginState> pool, PlacementStrategy strategy, ErasureLayout layout, long seed) {
    return decide(
        pool,
        new PlacementRequest(layout.shards(), List.of(), strategy, 1, seed)
            .withGroupLimit(GroupLimit.ofNewSegment(layout.m())),
        strategy);
  }

  private static List<String> place(List<OriginState> pool, int k, int m) {
    return place(pool, PlacementStrategy.ROUND_ROBIN, new ErasureLayout(k, m), 0);
  }

  private static List<String> decide(
      List<OriginState> pool, PlacementRequest request, PlacementStrategy strategy) {
    return PlacementPolicy.decide(pool, Map.of(), PoolConfig.DEFAULT, request, strategy)
        .chosen()
        .stream()
        .map(OriginRef::originId)
        .toList();
  }

  /// Counts the shards that remain after the loss of the disks that have the most.
  private static long countLeft(List<String> holders, int lostDisks) {
    return holders.stream()
        .collect(Collectors.groupingBy(id -> id.charAt(0), Collectors.counting()))
        .values()
        .stream()
        .sorted(Comparator.reverseOrder())
        .skip(lostDisks)
        .reduce(0L, Long::sum);
  }

  @Test
  void everyWriteSurvivesADiskAndAsManyAsItsLayoutPromises() {
    for (long seed = 0; seed < 2_000; seed++) {
      var random = new Random(seed);
      int disks = random.nextInt(2, 9);
      var pool = TopologyFixture.directories(random.ints(disks, 1, 5).toArray());
      var strategy =
          List.of(PlacementStrategy.values())
              .get(random.nextInt(PlacementStrategy.values().length));
      var standard = PoolTopology.defaultLayout(pool);
      var layout =
          random.nextBoolean()
              ? standard
              : new ErasureLayout(random.nextInt(1, 11), random.nextInt(1, 5));
      int promised = PoolTopology.of(pool).countSurvivedLosses(layout);

      var chosen = place(pool, strategy, layout, seed);

      assertThat(standard).as("seed %d", seed).isEqualTo(PoolTopology.defaultLayout(disks));
      assertThat(chosen.size())
          .as("seed %d", seed)
          .isGreaterThanOrEqualTo(Math.min(pool.size(), layout.m() + 1));
      int k = Math.min(layout.k(), chosen.size() - layout.m());
      if (k >= 1) {
        assertThat(countLeft(chosen, Math.max(1, promised)))
            .as("seed %d: %s", seed, chosen)
            .isGreaterThanOrEqualTo(k);
      }
      if (layout.equals(standard)) {
        assertThat(promised).as("seed %d", seed).isEqualTo(layout.m());
      }
    }
  }

  @Test
  void directoriesOfTheOnlyDiskGetParityButSurviveNothing() {
    var pool = TopologyFixture.directories(6);
    var layout = PoolTopology.defaultLayout(pool);

    assertThat(layout).isEqualTo(new ErasureLayout(4, 2));
    assertThat(place(pool, 4, 2)).hasSize(6);
    assertThat(PoolTopology.of(pool).countSurvivedLosses(layout)).isZero();
    assertThat(PoolTopology.of(pool).isSinglePointOfFailure()).isTrue();
  }

  @Test
  void onlyAPoolOfTwoDisksWritesToItsLast() {
    assertThat(place(TopologyFixture.down(TopologyFixture.directories(4, 4), "b"), 1, 1))
        .hasSize(2);
    var lastOfThree =
        TopologyFixture.down(TopologyFixture.down(TopologyFixture.directories(4, 4, 4), "b"), "c");
    assertThat(place(lastOfThree, 2, 1)).hasSize(1);
  }

  @Test
  void labelJoinsDisksButNeverSeparatesDirectories() {
    var pool =
        List.of(
            TestPools.state("a1", "x", 1, 1).withHardware("a"),
            TestPools.state("a2", "y", 1, 1).withHardware("a"),
            TestPools.state("b1", "y", 1, 1).withHardware("b"),
            TestPools.state("c1", "z", 1, 1).withHardware("c"));

    assertThat(PoolTopology.of(pool).countFailureDomains()).isEqualTo(2);
  }

  @Test
  void rebuildPrefersAnUnusedDisk() {
    var strategy = PlacementStrategy.ROUND_ROBIN;
    var holders = List.of("a1", "b1", "c1");
    for (int seed = 0; seed < 10; seed++) {
      var request =
          new PlacementRequest(
              1, holders, strategy, 1, seed, null, true, new GroupLimit(2, holders, false));
      assertThat(decide(TopologyFixture.directories(3, 3, 3, 1), request, strategy))
          .containsExactly("d1");
    }
  }

  @Test
  void serverThatCannotFlushIsUsedLastAndNotCounted() {
    var pool = new ArrayList<>(TopologyFixture.directories(1, 1));
    pool.addFirst(
        TopologyFixture.origin(
            "0", OriginKind.SMB, HealthStatus.HEALTHY, OriginState.CANNOT_FLUSH));

    assertThat(PoolTopology.defaultLayout(pool)).isEqualTo(new ErasureLayout(1, 1));
    assertThat(place(pool, 1, 1)).containsExactlyInAnyOrder("a1", "b1");
    assertThat(place(pool, 2, 1)).hasSize(3);
    assertThat(PoolTopology.of(pool).countSurvivedLosses(new ErasureLayout(1, 1))).isOne();
    assertThat(PoolTopology.of(pool).countSurvivedLosses(new ErasureLayout(2, 1))).isZero();
  }
}
