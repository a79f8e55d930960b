package io.kintsugi.storage.origin.registry;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class DiskIdAssignmentTest {
  private static final Map<String, String> UNCHANGED = Map.of("a", "a", "b", "b");

  @Test
  void markersDecide() {
    assertThat(DiskIdAssignment.decide(UNCHANGED, Map.of("a", "b", "b", "x"), Set.of()))
        .isEqualTo(Map.of("a", "b", "b", "x"));
  }

  @Test
  void markerFoundTwiceIsIgnored() {
    assertThat(DiskIdAssignment.decide(UNCHANGED, Map.of("a", "b", "b", "b"), Set.of()))
        .isEqualTo(UNCHANGED);
  }

  @Test
  void emptyMountPointStandsForTheKnownOriginThatWasNotFound() {
    assertThat(DiskIdAssignment.decide(UNCHANGED, Map.of("b", "a"), Set.of("a", "b")))
        .isEqualTo(Map.of("b", "a", "a", "b"));
  }

  @Test
  void formerPathOfMovedDiskNeverBecomesNewOrigin() {
    assertThat(DiskIdAssignment.decide(UNCHANGED, Map.of("b", "a"), Set.of("a")))
        .isEqualTo(Map.of("b", "a"));
  }
}
