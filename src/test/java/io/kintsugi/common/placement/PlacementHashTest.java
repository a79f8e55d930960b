package io.kintsugi.common.placement;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashSet;
import org.junit.jupiter.api.Test;

class PlacementHashTest {
  @Test
  void hashIsStable() {
    assertThat(PlacementHash.of("photos", "2026/a.jpg", 0))
        .isEqualTo(PlacementHash.of("photos", "2026/a.jpg", 0));
    assertThat(PlacementHash.of("photos", "2026/a.jpg", 0)).isEqualTo(0x788c4aa43b7e173aL);
  }

  @Test
  void hashDependsOnBucketKeyAndSegment() {
    var seen = new HashSet<Long>();
    for (int i = 0; i < 100_000; i++) {
      assertThat(seen.add(PlacementHash.of("photos", "key-" + i, 0))).isTrue();
    }
    assertThat(seen.add(PlacementHash.of("photos", "key-1", 1))).isTrue();
    assertThat(seen.add(PlacementHash.of("photo", "s/key-1", 0))).isTrue();
    assertThat(seen.add(PlacementHash.of("musik", "key-1", 0))).isTrue();
  }
}
