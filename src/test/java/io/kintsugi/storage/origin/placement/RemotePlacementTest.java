package io.kintsugi.storage.origin.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.GroupLimit;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.testing.TopologyFixture;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests that remote origins hold parity.
class RemotePlacementTest {
  private static List<OriginState> withClouds(int count, List<OriginState> disks) {
    var pool = new ArrayList<>(disks);
    for (int i = 1; i <= count; i++) {
      pool.add(TopologyFixture.origin("cloud" + i, OriginKind.S3, HealthStatus.HEALTHY));
    }
    return pool;
  }

  /// Returns the placements of many segments, with `L` for a local and `R` for a remote shard.
  private static List<String> place(
      List<OriginState> pool, PlacementStrategy strategy, int count, int m, boolean repair) {
    return LongStream.range(0, 64)
        .mapToObj(seed ->
            new PlacementRequest(
                count, List.of(), strategy, 1, seed, null, repair, GroupLimit.ofNewSegment(m)))
        .map(request ->
            PlacementPolicy.decide(pool, Map.of(), PoolConfig.DEFAULT, request, strategy))
        .map(decision ->
            String.join("", decision.chosen().stream().map(RemotePlacementTest::letter).toList()))
        .toList();
  }

  private static String letter(OriginRef origin) {
    return origin.originId().startsWith("cloud") ? "R" : "L";
  }

  @ParameterizedTest
  @EnumSource(PlacementStrategy.class)
  void remoteOriginComesLast(PlacementStrategy strategy) {
    assertThat(place(withClouds(1, TopologyFixture.nodes(2)), strategy, 3, 1, false))
        .containsOnly("LLR");
  }

  @Test
  void localOriginsHoldASpareShardIfTheyCan() {
    var pool = withClouds(3, TopologyFixture.nodes(4));
    assertThat(place(pool, PlacementStrategy.ROUND_ROBIN, 3, 1, false)).containsOnly("LLL");
    assertThat(place(pool, PlacementStrategy.ROUND_ROBIN, 4, 2, false))
        .isSubsetOf("LLLR", "LLLL")
        .contains("LLLR");
  }

  @Test
  void evenSpreadOverAClusterDoesNotAddRemoteShards() {
    var pool = withClouds(3, TopologyFixture.nodes(2, 2, 2));
    assertThat(place(pool, PlacementStrategy.ROUND_ROBIN, 6, 2, false))
        .isSubsetOf("LLLLLR", "LLLLLL");
  }

  @Test
  void groupLimitOutweighsThePreferenceForLocalOrigins() {
    var pool = withClouds(1, TopologyFixture.nodes(3, 3));
    assertThat(place(pool, PlacementStrategy.ROUND_ROBIN, 3, 1, false)).containsOnly("LLR");
  }

  @Test
  void repairPrefersLocalOrigins() {
    var pool = withClouds(2, TopologyFixture.nodes(1));
    assertThat(place(pool, PlacementStrategy.ROUND_ROBIN, 1, 2, true)).containsOnly("L");
  }
}
