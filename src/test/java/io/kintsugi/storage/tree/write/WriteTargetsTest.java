package io.kintsugi.storage.tree.write;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the selection of write targets in a tree (B2, C3).
class WriteTargetsTest {
  private static final Source A = new Source("a", "", 10);
  private static final Source B = new Source("b", "", 20);
  private static final Source C = new Source("c", "", 20);
  private static final Source C_SECOND = new Source("c", "more", 5);
  private static final Tree TREE =
      new Tree(
          "t",
          List.of(C, B, A, C_SECOND),
          ConflictPolicy.PRIORITY,
          Instant.EPOCH,
          1,
          true,
          2,
          null,
          false,
          List.of());

  private final Map<String, OriginState> states = new HashMap<>();

  private void state(String id, HealthStatus health, long freeBytes, String... flags) {
    states.put(
        id,
        new OriginState(
            id,
            OriginKind.LOCAL,
            "/" + id,
            id,
            100,
            health,
            MarkerState.OURS,
            null,
            false,
            1000,
            freeBytes,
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
            false));
  }

  private WriteTargets choose(Set<Source> sourcesWithKey, Map<String, String> unreachable) {
    return WriteTargets.select(TREE, states::get, sourcesWithKey, unreachable, 100);
  }

  @Test
  @DisplayName("priority dominates, then health; each origin is taken once")
  void ordersByPriorityThenHealth() {
    state("a", HealthStatus.DEGRADED, 500);
    state("b", HealthStatus.HEALTHY, 500);
    state("c", HealthStatus.DEGRADED, 500);
    assertThat(choose(Set.of(), Map.of()).spare()).containsExactly(C_SECOND, A, B);
  }

  @Test
  @DisplayName("every source that has the key is overwritten")
  void sourcesWithKeyAreRequired() {
    state("a", HealthStatus.HEALTHY, 500);
    state("b", HealthStatus.HEALTHY, 500);
    state("c", HealthStatus.HEALTHY, 500);
    var targets = choose(Set.of(C, B), Map.of());
    assertThat(targets.required()).containsExactlyInAnyOrder(C, B);
    assertThat(targets.spare()).containsExactly(A);
  }

  @Test
  void sourceOnAUsedDiskComesLast() {
    for (var id : List.of("a", "b", "c")) {
      state(id, HealthStatus.HEALTHY, 500);
    }
    states.replaceAll(
        (id, state) -> state.withHardware(id.equals("b") ? "disk sdb of n1" : "disk sda of n1"));
    assertThat(choose(Set.of(), Map.of()).spare()).containsExactly(C_SECOND, B, A);
    assertThat(choose(Set.of(C), Map.of()).spare()).containsExactly(B, A);
    assertThat(choose(Set.of(), Map.of("c", "timed out")).spare()).containsExactly(A, B);
  }

  @Test
  void reportsRejectionReasons() {
    state("a", HealthStatus.HEALTHY, 99);
    state("b", HealthStatus.HEALTHY, 500, OriginState.READ_ONLY);
    state("c", HealthStatus.UNHEALTHY, 500);
    var targets = choose(Set.of(B), Map.of());
    assertThat(targets.required()).isEmpty();
    assertThat(targets.spare()).isEmpty();
    assertThat(targets.rejected())
        .containsEntry("a", "origin has only 99 bytes free")
        .containsEntry("b", "origin is read-only")
        .containsEntry("c", "origin is unhealthy");
    state("c", HealthStatus.HEALTHY, 500);
    assertThat(choose(Set.of(), Map.of("c", "timed out")).rejected())
        .containsEntry("c", "timed out");
  }
}
