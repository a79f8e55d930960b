package io.kintsugi.storage.origin.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.placement.PlacementHash;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.storage.origin.placement.PlacementPolicy.Candidate;
import io.kintsugi.storage.origin.placement.PlacementPolicy.Reason;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Tests the ranking criterion of each placement strategy (C1, C2).
class PlacementRankingTest {
  private static final long TOTAL = 1000L << 30;
  private static final int KEYS = Boolean.getBoolean("kintsugi.long") ? 1_000_000 : 100_000;

  private final List<OriginState> origins = new ArrayList<>();
  private final Map<String, OriginDefinition> definitions = new HashMap<>();
  private PoolConfig pool = PoolConfig.DEFAULT;

  private PlacementRankingTest add(
      String id, OriginDefinition definition, HealthStatus health, long free) {
    definitions.put(id, definition);
    origins.add(
        new OriginState(
            id,
            OriginKind.LOCAL,
            "/" + id,
            id,
            definition.priority(),
            health,
            MarkerState.OURS,
            "1".repeat(16),
            health != HealthStatus.UNHEALTHY,
            TOTAL,
            free,
            -1,
            10,
            10,
            0,
            Instant.EPOCH,
            null,
            null,
            List.of(),
            null,
            null,
            null,
            null,
            false));
    return this;
  }

  private PlacementRankingTest add(String id) {
    return add(id, with(id, 0, null, 1), HealthStatus.HEALTHY, TOTAL);
  }

  private static OriginDefinition with(
      String id, double cost, @Nullable Long threshold, double weight) {
    return plain(id).toBuilder()
        .costPerGb(cost)
        .sizeThresholdBytes(threshold)
        .weight(weight)
        .build();
  }

  private static OriginDefinition plain(String id) {
    return OriginDefinition.of(id, OriginKind.LOCAL, Map.of()).toBuilder().reserveBytes(0L).build();
  }

  private PlacementPolicy.Decision decide(
      PlacementStrategy strategy, int count, long size, long seed) {
    return PlacementPolicy.decide(
        origins,
        definitions,
        pool,
        new PlacementRequest(count, List.of(), null, size, seed),
        strategy);
  }

  private List<String> chosen(PlacementStrategy strategy, int count, long size, long seed) {
    return decide(strategy, count, size, seed).chosen().stream().map(OriginRef::originId).toList();
  }

  private void addWithThreshold(String id, @Nullable Long threshold) {
    add(id, with(id, 0, threshold, 1), HealthStatus.HEALTHY, TOTAL);
  }

  @Test
  @DisplayName("C1: SizeBased selects by threshold and overflows to the next tier")
  void sizeBasedSelectsByTier() {
    addWithThreshold("small", null);
    addWithThreshold("medium", 1_000L);
    addWithThreshold("large", 1_000_000L);
    for (long seed = 0; seed < 9; seed++) {
      assertThat(chosen(PlacementStrategy.SIZE_BASED, 1, 999, seed)).containsExactly("small");
      assertThat(chosen(PlacementStrategy.SIZE_BASED, 1, 1_000, seed)).containsExactly("medium");
      assertThat(chosen(PlacementStrategy.SIZE_BASED, 1, 2_000_000, seed)).containsExactly("large");
      assertThat(chosen(PlacementStrategy.SIZE_BASED, 3, 2_000_000, seed))
          .containsExactly("large", "medium", "small");
      assertThat(chosen(PlacementStrategy.SIZE_BASED, 2, 5, seed))
          .containsExactly("small", "medium");
    }
  }

  @Test
  @DisplayName("C1: CostAware takes the cheapest first")
  void costAwarePrefersCheapest() {
    add("expensive", with("expensive", 0.2, null, 1), HealthStatus.HEALTHY, TOTAL);
    add("cheap", with("cheap", 0.01, null, 1), HealthStatus.HEALTHY, TOTAL);
    add("fair", with("fair", 0.05, null, 1), HealthStatus.HEALTHY, TOTAL);
    assertThat(chosen(PlacementStrategy.COST_AWARE, 3, 10, 4))
        .containsExactly("cheap", "fair", "expensive");
  }

  @Test
  @DisplayName("test_pool_replicated")
  void replicatedUsesAllWritableOrigins() {
    add("a").add("b").add("c");
    add("failed", with("failed", 0, null, 1), HealthStatus.UNHEALTHY, TOTAL);
    assertThat(chosen(PlacementStrategy.REPLICATED, 1, 10, 0))
        .containsExactlyInAnyOrder("a", "b", "c");
  }

  @Test
  @DisplayName("C1: LeastLoaded counts reserved space as used")
  void leastLoadedPrefersEmptiest() {
    add("full", with("full", 0, null, 1), HealthStatus.HEALTHY, TOTAL / 10);
    add("empty", with("empty", 0, null, 1), HealthStatus.HEALTHY, TOTAL);
    assertThat(chosen(PlacementStrategy.LEAST_LOADED, 1, 10, 3)).containsExactly("empty");
  }

  @Test
  @DisplayName("C1: LatencyAware occasionally samples slower origins")
  void latencyAwareSamplesOtherOrigins() {
    for (int i = 0; i < 3; i++) {
      var id = "disk-" + i;
      definitions.put(id, with(id, 0, null, 1));
      origins.add(
          new OriginState(
              id,
              OriginKind.LOCAL,
              "/" + id,
              id,
              100,
              HealthStatus.HEALTHY,
              MarkerState.OURS,
              "1".repeat(16),
              true,
              TOTAL,
              TOTAL,
              -1,
              1 + i,
              10,
              0,
              Instant.EPOCH,
              null,
              null,
              List.of(),
              null,
              null,
              null,
              null,
              false));
    }
    int others = 0;
    for (long seed = 0; seed < 10_000; seed++) {
      others += chosen(PlacementStrategy.LATENCY_AWARE, 1, 10, seed).contains("disk-0") ? 0 : 1;
    }
    assertThat(others).isBetween(50, 200);
  }

  @Test
  @DisplayName("C1: removing 1 of 5 moves 20 % +- 1 % of the keys, and only its own")
  @Tag("slow")
  void removingOneOfFiveOriginsMovesOneFifthOfKeys() {
    for (int i = 1; i <= 5; i++) {
      add("disk-" + i);
    }
    var five = ranking(0);
    var all = List.copyOf(origins);
    var four = all.stream().filter(origin -> !origin.id().equals("disk-3")).toList();
    int moved = 0;
    for (long key = 0; key < KEYS; key++) {
      var ranking =
          new PlacementRanking(
              five.definitions(), request(key), PlacementStrategy.CONSISTENT_HASH, true);
      var before = ranking.order(all).getFirst().id();
      var after = ranking.order(four).getFirst().id();
      if (!before.equals(after)) {
        moved++;
        assertThat(before).isEqualTo("disk-3");
      }
    }
    assertThat(moved / (double) KEYS).isBetween(0.19, 0.21);
  }

  private PlacementRanking ranking(long key) {
    return new PlacementRanking(definitions, request(key), PlacementStrategy.CONSISTENT_HASH, true);
  }

  private static PlacementRequest request(long key) {
    return new PlacementRequest(
        1, List.of(), null, 10, PlacementHash.of("photos", "2026/" + key + ".jpg", 0));
  }

  @Test
  @DisplayName("C1: ConsistentHash respects weights and skips unhealthy origins")
  void consistentHashRespectsWeightsAndHealth() {
    add("light", with("light", 0, null, 1), HealthStatus.HEALTHY, TOTAL);
    add("heavy", with("heavy", 0, null, 3), HealthStatus.HEALTHY, TOTAL);
    int heavy = 0;
    int keys = 20_000;
    for (long key = 0; key < keys; key++) {
      heavy += ranking(key).order(origins).getFirst().id().equals("heavy") ? 1 : 0;
    }
    assertThat(heavy / (double) keys).isBetween(0.73, 0.77);
    add("failed", with("failed", 0, null, 1), HealthStatus.UNHEALTHY, TOTAL);
    for (long key = 0; key < 50; key++) {
      var order = ranking(key).order(origins).stream().map(OriginState::id).toList();
      var first = order.stream().filter(id -> !id.equals("failed")).findFirst().orElseThrow();
      assertThat(chosen(PlacementStrategy.CONSISTENT_HASH, 1, 10, request(key).seed()))
          .containsExactly(first);
    }
  }

  @Test
  @DisplayName("C3: without failover, the slot of an unhealthy origin stays empty")
  void slotStaysEmptyWithoutFailover() {
    add("a").add("b");
    add("failed", with("failed", 0, null, 1), HealthStatus.UNHEALTHY, TOTAL);
    assertThat(chosen(PlacementStrategy.ROUND_ROBIN, 2, 10, 0)).containsExactlyInAnyOrder("a", "b");
    pool = new PoolConfig(PlacementStrategy.ROUND_ROBIN, 1, 30_000, false, 1);
    int emptySlots = 0;
    for (long seed = 0; seed < 3; seed++) {
      var decision = decide(PlacementStrategy.ROUND_ROBIN, 2, 10, seed);
      if (decision.candidates().contains(new Candidate("failed", Reason.PLACE_KEPT))) {
        emptySlots++;
        assertThat(decision.chosen()).hasSize(1);
      } else {
        assertThat(decision.chosen()).hasSize(2);
      }
    }
    assertThat(emptySlots).isEqualTo(2);
  }

  @Test
  @DisplayName("test_select_by_priority")
  void priorityRanksBeforeStrategy() {
    add("second", definition("second", 2), HealthStatus.HEALTHY, TOTAL);
    add("first", definition("first", 1), HealthStatus.HEALTHY, TOTAL);
    for (var strategy :
        List.of(
            PlacementStrategy.ROUND_ROBIN,
            PlacementStrategy.LEAST_LOADED,
            PlacementStrategy.COST_AWARE,
            PlacementStrategy.LATENCY_AWARE)) {
      assertThat(chosen(strategy, 1, 10, 1)).containsExactly("first");
    }
  }

  private static OriginDefinition definition(String id, int priority) {
    return plain(id).toBuilder().priority(priority).build();
  }
}
