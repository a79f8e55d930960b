package io.kintsugi.maintenance.heal.backfill;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.SpaceUsage;
import io.kintsugi.maintenance.heal.repair.ShardObservation;
import io.kintsugi.testing.TopologyFixture;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests the selection of rebalancing moves (C6).
class PoolImbalanceTest {
  private static final long MB = 1_000_000;

  private static OriginState origin(String id, String domain, long free) {
    return new OriginState(
        id,
        OriginKind.LOCAL,
        "/" + id,
        domain,
        100,
        HealthStatus.HEALTHY,
        MarkerState.OURS,
        "1".repeat(16),
        true,
        100 * MB,
        free,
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

  @Test
  void doesNotMoveAShardToANodeThatHasItsShare() {
    var origins = TopologyFixture.nodes(2, 2);
    var imbalance = new PoolImbalance(Map.of("a1", 10 * MB), Map.of("b2", 10 * MB));
    var shards = List.of(shard(0, "a1"), shard(1, "b1"));

    assertThat(imbalance.chooseMove(shards, origins, MB, 1)).isNull();
    assertThat(imbalance.chooseMove(shards, origins, MB, 2)).isNotNull();
  }

  @Test
  void movesOnlyParityToARemoteOriginAndKeepsALocalSpare() {
    var origins = new ArrayList<>(TopologyFixture.nodes(4));
    origins.add(TopologyFixture.origin("cloud", OriginKind.S3, HealthStatus.HEALTHY));
    var shards = List.of(shard(0, "a1"), shard(1, "a2"), shard(2, "a3"), shard(3, "a4"));
    var fromData = new PoolImbalance(Map.of("a1", 10 * MB), Map.of("cloud", 10 * MB));
    var fromParity = new PoolImbalance(Map.of("a4", 10 * MB), Map.of("cloud", 10 * MB));

    assertThat(fromData.chooseMove(shards, origins, MB, 2)).isNull();
    assertThat(fromParity.chooseMove(shards, origins, MB, 1)).isNull();
    assertThat(fromParity.chooseMove(shards, origins, MB, 2)).isNotNull();
  }

  private static ShardObservation shard(int index, String origin) {
    var location = new ShardLocation(index, "a" + index, origin, "1".repeat(16), true);
    return ShardObservation.of(location, ShardStatus.HEALTHY, true, "");
  }

  private static final List<OriginState> ORIGINS =
      List.of(origin("a", "a", 20 * MB), origin("b", "b", 70 * MB), origin("c", "c", 100 * MB));
  private static final Map<String, SpaceUsage> USAGE =
      Map.of("a", new SpaceUsage(80 * MB, 0, 8), "b", new SpaceUsage(30 * MB, 0, 3));

  @Test
  void excessEqualsDeficit() {
    var imbalance = PoolImbalance.compute(ORIGINS, USAGE, null);
    assertThat(imbalance.excess()).containsOnlyKeys("a");
    assertThat(imbalance.deficit()).containsOnlyKeys("b", "c");
    long fairShare = 110 * MB / 3;
    assertThat(imbalance.excess().get("a"))
        .isBetween(80 * MB - fairShare - 2, 80 * MB - fairShare + 2);
    assertThat(imbalance.deficit().values().stream().mapToLong(l -> l).sum())
        .isBetween(80 * MB - fairShare - 4, 80 * MB - fairShare + 4);
  }

  @Test
  void equalUtilizationIsBalanced() {
    var usage = Map.of("a", new SpaceUsage(20 * MB, 0, 2), "b", new SpaceUsage(20 * MB, 0, 2));
    var origins = List.of(origin("a", "a", 80 * MB), origin("b", "b", 80 * MB));
    assertThat(PoolImbalance.compute(origins, usage, null).isBalanced()).isTrue();
    assertThat(PoolImbalance.compute(List.of(), Map.of(), null).isBalanced()).isTrue();
  }

  @Test
  void targetOriginRestrictsRebalance() {
    var imbalance = PoolImbalance.compute(ORIGINS, USAGE, "c");
    assertThat(imbalance.deficit()).containsOnlyKeys("c");
    assertThat(PoolImbalance.compute(ORIGINS, USAGE, "b").deficit()).containsOnlyKeys("b");
    assertThat(PoolImbalance.compute(ORIGINS, USAGE, "a").excess()).containsOnlyKeys("a");
  }

  @Test
  void choosesBestMoveAcrossDistinctDomains() {
    var imbalance = PoolImbalance.compute(ORIGINS, USAGE, null);
    var move = imbalance.chooseMove(List.of(shard(0, "a"), shard(1, "b")), ORIGINS, MB, 1);
    assertThat(move).isNotNull();
    assertThat(move.index()).isZero();
    assertThat(move.to().id()).isEqualTo("c");
    assertThat(
            imbalance.chooseMove(
                List.of(shard(0, "a"), shard(1, "b"), shard(2, "c")), ORIGINS, MB, 1))
        .isNull();
    assertThat(imbalance.chooseMove(List.of(shard(0, "b")), ORIGINS, MB, 1)).isNull();
    assertThat(imbalance.chooseMove(List.of(shard(0, "a")), ORIGINS, 500 * MB, 1)).isNull();
  }

  @Test
  void fallsBackToNextFullestOrigin() {
    var origins =
        List.of(origin("a", "x", 20 * MB), origin("b", "b", 10 * MB), origin("c", "x", 100 * MB));
    var used = Map.of("a", new SpaceUsage(80 * MB, 0, 8), "b", new SpaceUsage(90 * MB, 0, 9));
    var imbalance = PoolImbalance.compute(origins, used, null);
    var move = imbalance.chooseMove(List.of(shard(0, "a"), shard(1, "b")), origins, MB, 1);
    assertThat(move).isNotNull();
    assertThat(move.index()).isZero();
  }

  @Test
  void moveReducesImbalanceImmediately() {
    var imbalance = PoolImbalance.compute(ORIGINS, USAGE, null).afterMove("a", "c", 40 * MB);
    assertThat(imbalance.excess().get("a")).isLessThan(4 * MB);
    assertThat(imbalance.chooseMove(List.of(shard(0, "a")), ORIGINS, 20 * MB, 1)).isNull();
  }

  @Test
  void eachStorageClassIsLevelledByItself() {
    var origins =
        List.of(
            origin("a", "a", 20 * MB),
            origin("b", "b", 40 * MB),
            origin("c", "c", 80 * MB).withStorageClass("fast"),
            origin("d", "d", 100 * MB).withStorageClass("fast"));
    var usage =
        Map.of(
            "a",
            new SpaceUsage(80 * MB, 0, 8),
            "b",
            new SpaceUsage(60 * MB, 0, 6),
            "c",
            new SpaceUsage(20 * MB, 0, 2));

    var imbalance = PoolImbalance.compute(origins, usage, null);

    assertThat(imbalance.excess()).containsOnlyKeys("a", "c");
    assertThat(imbalance.deficit()).containsOnlyKeys("b", "d");
    assertThat(imbalance.chooseMove(List.of(shard(0, "a"), shard(1, "b")), origins, MB, 1))
        .isNull();
    assertThat(PoolImbalance.compute(origins, usage, "d").excess()).containsOnlyKeys("c");
  }
}
