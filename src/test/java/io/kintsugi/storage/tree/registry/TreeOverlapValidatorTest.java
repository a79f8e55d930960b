package io.kintsugi.storage.tree.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the detection of overlapping trees (B2).
class TreeOverlapValidatorTest {
  private static Tree tree(String name, String origin, String path) {
    var sources = List.of(new Source(origin, path, 1), new Source(name + "-own", "", 2));
    return new Tree(
        name, sources, ConflictPolicy.PRIORITY, Instant.EPOCH, 1, true, 2, null, false, List.of());
  }

  private static List<String> overlaps(String path, String otherOrigin, String otherPath) {
    return TreeOverlapValidator.describeOverlaps(
        List.of(tree("a", "nas", path), tree("b", otherOrigin, otherPath)));
  }

  @Test
  @DisplayName("a directory overlaps itself and its descendants only")
  void detectsNestedDirectories() {
    assertThat(overlaps("photos", "nas", "photos")).hasSize(1);
    assertThat(overlaps("photos", "nas", "photos/2026")).hasSize(1);
    assertThat(overlaps("photos/2026/a", "nas", "photos")).hasSize(1);
    assertThat(overlaps("", "nas", "photos")).hasSize(1);
    assertThat(overlaps("photos", "nas", "")).hasSize(1);
    assertThat(overlaps("photos", "nas", "photos2")).isEmpty();
    assertThat(overlaps("photos/1", "nas", "photos/2")).isEmpty();
    assertThat(overlaps("photos", "box", "photos")).isEmpty();
  }

  @Test
  @DisplayName("the warning names the overlap and a remedy")
  void warningNamesOverlapAndRemedy() {
    assertThat(overlaps("", "nas", "photos").getFirst())
        .contains("Trees a and b", "nas:photos", "turn off writes and mirror on one tree");
  }
}
