package io.kintsugi.metadata.journal.write;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.testing.TopologyFixture;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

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

  private static List<OriginState> withFastClass(List<OriginState> pool, String... ids) {
    return pool.stream()
        .map(origin -> List.of(ids).contains(origin.id()) ? origin.withStorageClass("ssd") : origin)
        .toList();
  }

  @Test
  void copiesMoveToThePreferredClassOnlyWhereTheyStayAsSafe() {
    var onEveryNode = withFastClass(POOL, "a4", "b4", "c4");
    assertThat(JournalPlacementPolicy.choose(onEveryNode, List.of(), Set.of(), Set.of(), 3, "ssd"))
        .extracting(OriginState::id)
        .containsExactly("a4", "b4", "c4");
    assertThat(
            JournalPlacementPolicy.findOutsideClass(List.of("a4", "b1", "c4"), onEveryNode, "ssd"))
        .isEqualTo("b1");

    var onOneNode = withFastClass(POOL, "a2", "a3", "a4");
    assertThat(JournalPlacementPolicy.choose(onOneNode, List.of(), Set.of(), Set.of(), 3, "ssd"))
        .extracting(OriginState::id)
        .containsExactly("a2", "b1", "c1");
    assertThat(JournalPlacementPolicy.findOutsideClass(List.of("a2", "b1", "c1"), onOneNode, "ssd"))
        .isNull();
  }

  @ParameterizedTest
  @CsvSource({"1, 9, ssd", "4, 3, ssd", "9, 1, STANDARD", "9, 3, STANDARD"})
  void preferenceSettlesOnTheFasterClass(long ssdMillis, long standardMillis, String expected) {
    var pool = withFastClass(POOL, "a4", "b4", "c4");
    var preference = new JournalClassPreference();
    var chosen = new ArrayList<@Nullable String>();
    for (int append = 0; append < 100; append++) {
      var name = preference.choose(pool, 3);
      boolean ssd = "ssd".equals(name);
      // Load slows most appends down.
      long millis = (ssd ? ssdMillis : standardMillis) + (append % 5 == 0 ? 0 : 50);
      preference.recordAppend(ssd ? "a4" : "a1", millis * 1_000_000);
      chosen.add(name);
    }

    assertThat(chosen.subList(ssdMillis == 1 ? 0 : 50, 100)).containsOnly(expected);
    assertThat(preference.choose(pool, 4)).as("with too few origins in ssd").isEqualTo("STANDARD");
    assertThat(preference.choose(POOL, 3)).isNull();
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
