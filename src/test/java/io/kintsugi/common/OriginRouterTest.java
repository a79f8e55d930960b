package io.kintsugi.common;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the order in which origins are tried (B3, B5).
class OriginRouterTest {
  private final List<OriginState> origins = new ArrayList<>();

  private void addOrigin(String id, String health, int priority, double p50, int failures) {
    addOrigin(id, health, priority, p50, failures, List.of());
  }

  private void addOrigin(
      String id, String health, int priority, double p50, int failures, List<String> flags) {
    origins.add(
        new OriginState(
            id,
            "local",
            "/" + id,
            id,
            priority,
            health,
            "ours",
            "1".repeat(16),
            true,
            1,
            1,
            1,
            p50,
            p50,
            failures,
            Instant.EPOCH,
            null,
            null,
            flags));
  }

  private List<String> order() {
    return OriginRouter.order(origins);
  }

  @Test
  @DisplayName("test_select_by_priority")
  void priorityOutranksLatency() {
    addOrigin("low", "healthy", 2, 10, 0);
    addOrigin("high", "healthy", 1, 1_000, 0);
    assertThat(order()).containsExactly("high", "low");
  }

  @Test
  @DisplayName("test_route_by_priority")
  void prefersPrimaryToBackup() {
    addOrigin("backup", "healthy", 2, 10, 0);
    addOrigin("primary", "healthy", 1, 10, 0);
    assertThat(order()).startsWith("primary");
  }

  @Test
  @DisplayName("test_select_skips_unhealthy")
  void ranksUnhealthyOriginLast() {
    addOrigin("high", "unhealthy", 1, 10, 5);
    addOrigin("low", "healthy", 2, 10, 0);
    assertThat(order()).containsExactly("low", "high");
  }

  @Test
  @DisplayName("test_latency_affects_tiebreak")
  void latencyBreaksTies() {
    addOrigin("a", "healthy", 1, 100, 0);
    addOrigin("b", "healthy", 1, 10, 0);
    assertThat(order()).containsExactly("b", "a");
  }

  @Test
  @DisplayName("test_all_origins_unhealthy")
  void ordersUnhealthyOriginsByFailures() {
    addOrigin("a", "unhealthy", 1, 1, 7);
    addOrigin("b", "unhealthy", 2, 9, 3);
    addOrigin("c", "unhealthy", 1, 9, 3);
    assertThat(order()).containsExactly("c", "b", "a");
  }

  @Test
  @DisplayName("B5: healthy origins come first, then degraded and unknown, then unhealthy")
  void ordersByHealthTier() {
    addOrigin("ill", "unhealthy", 1, 1, 1);
    addOrigin("unknown", "unknown", 2, 1, 0);
    addOrigin("poor", "degraded", 3, 1, 0);
    addOrigin("well", "healthy", 9, 900, 0);
    assertThat(order()).containsExactly("well", "unknown", "poor", "ill");
  }

  @Test
  void writeRestrictionsDoNotAffectReadRank() {
    addOrigin("full", "degraded", 1, 1, 0, List.of("full", "draining"));
    addOrigin("well", "healthy", 2, 1, 0);
    addOrigin("hung", "degraded", 1, 1, 0, List.of("full", "hung"));
    assertThat(order()).containsExactly("full", "well", "hung");
  }

  @Test
  void exploresOnlyEquallyRankedOrigin() {
    var best = new OriginRank(OriginRank.Tier.HEALTHY, 0, 1, 1);
    assertThat(
            OriginRouter.mayExplore(
                List.of(best, new OriginRank(OriginRank.Tier.HEALTHY, 0, 1, 9))))
        .isTrue();
    assertThat(
            OriginRouter.mayExplore(
                List.of(best, new OriginRank(OriginRank.Tier.HEALTHY, 0, 2, 1))))
        .isFalse();
    assertThat(OriginRouter.mayExplore(List.of(best, best.demoted()))).isFalse();
    assertThat(OriginRouter.mayExplore(List.of(best))).isFalse();
  }

  @Test
  void unknownAndSlowOriginsRankAsDegraded() {
    assertThat(OriginRank.of(null).tier()).isEqualTo(OriginRank.Tier.DEGRADED);
    assertThat(new OriginRank(OriginRank.Tier.HEALTHY, 0, 1, 1).demoted().tier())
        .isEqualTo(OriginRank.Tier.DEGRADED);
    assertThat(new OriginRank(OriginRank.Tier.UNHEALTHY, 0, 1, 1).demoted().tier())
        .isEqualTo(OriginRank.Tier.UNHEALTHY);
  }
}
