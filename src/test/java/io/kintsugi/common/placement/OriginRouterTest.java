package io.kintsugi.common.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginKind;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the order in which origins are tried (B3, B5).
class OriginRouterTest {
  private final List<OriginState> origins = new ArrayList<>();

  private void addOrigin(String id, HealthStatus health, int priority, double p50, int failures) {
    addOrigin(id, health, priority, p50, failures, List.of());
  }

  private void addOrigin(
      String id, HealthStatus health, int priority, double p50, int failures, List<String> flags) {
    origins.add(
        new OriginState(
            id,
            OriginKind.LOCAL,
            "/" + id,
            id,
            priority,
            health,
            MarkerState.OURS,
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
            flags,
            null,
            null,
            null,
            null,
            false));
  }

  private List<String> order() {
    return OriginRouter.order(origins);
  }

  @Test
  @DisplayName("test_select_by_priority")
  void priorityOutranksLatency() {
    addOrigin("low", HealthStatus.HEALTHY, 2, 10, 0);
    addOrigin("high", HealthStatus.HEALTHY, 1, 1_000, 0);
    assertThat(order()).containsExactly("high", "low");
  }

  @Test
  @DisplayName("test_route_by_priority")
  void prefersPrimaryToBackup() {
    addOrigin("backup", HealthStatus.HEALTHY, 2, 10, 0);
    addOrigin("primary", HealthStatus.HEALTHY, 1, 10, 0);
    assertThat(order()).startsWith("primary");
  }

  @Test
  @DisplayName("test_select_skips_unhealthy")
  void ranksUnhealthyOriginLast() {
    addOrigin("high", HealthStatus.UNHEALTHY, 1, 10, 5);
    addOrigin("low", HealthStatus.HEALTHY, 2, 10, 0);
    assertThat(order()).containsExactly("low", "high");
  }

  @Test
  @DisplayName("test_latency_affects_tiebreak")
  void latencyBreaksTies() {
    addOrigin("a", HealthStatus.HEALTHY, 1, 100, 0);
    addOrigin("b", HealthStatus.HEALTHY, 1, 10, 0);
    assertThat(order()).containsExactly("b", "a");
  }

  @Test
  @DisplayName("test_all_origins_unhealthy")
  void ordersUnhealthyOriginsByFailures() {
    addOrigin("a", HealthStatus.UNHEALTHY, 1, 1, 7);
    addOrigin("b", HealthStatus.UNHEALTHY, 2, 9, 3);
    addOrigin("c", HealthStatus.UNHEALTHY, 1, 9, 3);
    assertThat(order()).containsExactly("c", "b", "a");
  }

  @Test
  @DisplayName("B5: healthy origins come first, then degraded and unknown, then unhealthy")
  void ordersByHealthTier() {
    addOrigin("ill", HealthStatus.UNHEALTHY, 1, 1, 1);
    addOrigin("unknown", HealthStatus.UNKNOWN, 2, 1, 0);
    addOrigin("poor", HealthStatus.DEGRADED, 3, 1, 0);
    addOrigin("well", HealthStatus.HEALTHY, 9, 900, 0);
    assertThat(order()).containsExactly("well", "unknown", "poor", "ill");
  }

  @Test
  void writeRestrictionsDoNotAffectReadRank() {
    addOrigin("full", HealthStatus.DEGRADED, 1, 1, 0, List.of("full", "draining"));
    addOrigin("well", HealthStatus.HEALTHY, 2, 1, 0);
    addOrigin("hung", HealthStatus.DEGRADED, 1, 1, 0, List.of("full", "hung"));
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
