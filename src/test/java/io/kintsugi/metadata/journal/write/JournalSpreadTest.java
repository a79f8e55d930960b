package io.kintsugi.metadata.journal.write;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.testing.TopologyFixture;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class JournalSpreadTest {
  private static final List<OriginState> POOL = TopologyFixture.nodes(4, 4, 4);

  @Test
  void everyNodeGetsACopyBeforeAnyGetsTwo() {
    assertThat(JournalPlacementPolicy.choose(POOL, List.of("b2"), Set.of(), Set.of(), 3))
        .extracting(OriginState::id)
        .containsExactly("a1", "c1", "a2");
  }

  @Test
  void copiesOnOneNodeAreConcentratedOnlyWhileAnotherIsUsable() {
    var holders = List.of("a1", "a2", "a3");
    assertThat(JournalPlacementPolicy.isConcentrated(holders, POOL)).isTrue();
    assertThat(JournalPlacementPolicy.isConcentrated(List.of("a1", "a2", "b1"), POOL)).isFalse();
    assertThat(
            JournalPlacementPolicy.isConcentrated(
                holders, TopologyFixture.down(TopologyFixture.down(POOL, "b"), "c")))
        .isFalse();
  }

  @Test
  void copiesGoToEveryDiskBeforeOneGetsTwo() {
    var pool = TopologyFixture.directories(3, 1, 1);

    assertThat(JournalPlacementPolicy.choose(pool, List.of(), Set.of(), Set.of(), 3))
        .extracting(origin -> origin.hardware())
        .containsExactlyInAnyOrder("a", "b", "c");
    assertThat(JournalPlacementPolicy.isConcentrated(List.of("a1", "a2", "a3"), pool)).isTrue();
  }
}
