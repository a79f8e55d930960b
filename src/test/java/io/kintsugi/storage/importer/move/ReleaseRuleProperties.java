package io.kintsugi.storage.importer.move;

import static io.kintsugi.storage.importer.TestVersions.importedCopyOf;
import static io.kintsugi.storage.importer.TestVersions.originalOf;
import static io.kintsugi.storage.importer.TestVersions.version;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.storage.importer.copy.KeyComparison;
import io.kintsugi.storage.importer.move.ReleaseRule.Copy;
import io.kintsugi.storage.importer.move.ReleaseRule.Original;
import io.kintsugi.storage.importer.move.ReleaseRule.Verdict;
import io.kintsugi.storage.importer.source.SourceVersion;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.IntPredicate;
import org.junit.jupiter.api.Test;

class ReleaseRuleProperties {
  private static final String SOURCE = "s";
  private static final String MOVED = SOURCE + ImportAttributes.MOVED_SUFFIX;

  @Test
  void deletesExactlyIfNothingSpeaksAgainstIt() {
    int deletions = 0;
    for (int facts = 0; facts < 1 << 12; facts++) {
      var bits = BitSet.valueOf(new long[] {facts});
      var original =
          new Original(
              bits.get(0), bits.get(1), bits.get(2), bits.get(3), bits.get(4), bits.get(5));
      var copy = new Copy(bits.get(6), bits.get(7), bits.get(8), bits.get(9), bits.get(10));
      boolean finishing = bits.get(11);

      if (ReleaseRule.decide(original, copy, finishing) == Verdict.DELETE) {
        deletions++;
        assertThat(copy).isEqualTo(new Copy(true, true, true, true, true));
        assertThat(original.locked() || original.replaceable() || original.belowUncopiedMarker())
            .isFalse();
        assertThat(original.current() && original.olderRemain()).isFalse();
        assertThat(original.current() && !original.marker() && !finishing).isFalse();
      }
    }
    // Eight states of an old version, two of a current marker, and one of a current version.
    assertThat(deletions).isEqualTo(8 + 2 + 1);
  }

  /// Passes are cut short, deletes fail and applications write, at random.
  @Test
  void everyVersionArrivesInOrderWhileApplicationsSeeNoChange() {
    for (long seed = 0; seed < 3_000; seed++) {
      var random = new Random(seed);
      var written = new ArrayList<SourceVersion>();
      var locked = new HashSet<SourceVersion>();
      var source = new ArrayList<SourceVersion>();
      var local = new ArrayList<LocalVersion>();
      for (int pass = 0; pass < 8; pass++) {
        for (int writes = random.nextInt(3); writes > 0; writes--) {
          var next =
              version(
                  "k",
                  (random.nextInt(3) == 0 ? "m" : "v") + written.size(),
                  written.size(),
                  false);
          written.add(next);
          source.add(next);
          if (!next.isMarker() && random.nextInt(10) == 0) {
            locked.add(next);
          }
        }
        move(source, local, locked, false, () -> random.nextInt(6) > 0);

        assertThat(visible(source)).as("seed %d", seed).isEqualTo(visible(written));
        assertThat(written)
            .as("seed %d", seed)
            .allMatch(each -> source.contains(each) || local.stream().anyMatch(each::matches));
      }
      move(source, local, locked, true, () -> true);

      assertThat(local)
          .as("seed %d", seed)
          .isEqualTo(written.stream().map(each -> importedCopyOf(each, MOVED)).toList());
      assertThat(source)
          .as("seed %d", seed)
          .isEqualTo(
              written.stream()
                  .filter(each ->
                      locked.contains(each)
                          || (!locked.isEmpty() && each.equals(written.getLast())))
                  .toList());
      assertThat(KeyComparison.of(source, local, SOURCE).obsolete())
          .as("what a later import would delete, seed %d", seed)
          .isEmpty();
    }
  }

  private static Optional<SourceVersion> visible(List<SourceVersion> history) {
    return history.reversed().stream().findFirst().filter(each -> !each.isMarker());
  }

  private static void move(
      List<SourceVersion> source,
      List<LocalVersion> local,
      Set<SourceVersion> locked,
      boolean finishing,
      BooleanSupplier works) {
    var listed = List.copyOf(source);
    var alignment = new KeyAlignment(listed, local, SOURCE);
    for (int i = 0; i < listed.size() && works.getAsBoolean(); i++) {
      if (alignment.copyOf(i) == null) {
        assertThat(alignment.findConflict(i)).isNull();
        local.add(importedCopyOf(listed.get(i), MOVED));
      }
    }
    IntPredicate copied = i -> local.stream().anyMatch(listed.get(i)::matches);
    for (int i = 0; i < listed.size(); i++) {
      var version = listed.get(i);
      boolean current = i == listed.size() - 1;
      var original =
          new Original(
              version.isMarker(),
              current,
              source.indexOf(version) > 0,
              !current && listed.get(i + 1).isMarker() && !copied.test(i + 1),
              false,
              locked.contains(version));
      var copy = new Copy(works.getAsBoolean(), copied.test(i), works.getAsBoolean(), true, true);
      if (ReleaseRule.decide(original, copy, finishing) == Verdict.DELETE && works.getAsBoolean()) {
        source.remove(version);
      }
    }
  }

  @Test
  void nothingIsAppendedOutOfOrderOrToAKeyOfAClient() {
    var first = version("k", "v1", 1, false);
    var second = version("k", "v2", 2, false);
    var moved = List.of(importedCopyOf(second, MOVED));

    assertThat(new KeyAlignment(List.of(first), moved, SOURCE).findConflict(0))
        .contains("belongs before");
    assertThat(new KeyAlignment(List.of(first, second), moved, SOURCE).findConflict(0))
        .contains("belongs before");
    assertThat(
            new KeyAlignment(List.of(version("k", "v2", 3, false)), moved, SOURCE).findConflict(0))
        .contains("changed at the source");
    var itself = new KeyAlignment(List.of(first), List.of(originalOf(first)), SOURCE);
    assertThat(itself.copyOf(0)).isNull();
    assertThat(itself.findConflict(0)).contains("written here");
  }

  @Test
  void laterImportKeepsADeleteMarkerThatAMoveHasTakenOver() {
    var local =
        List.of(
            importedCopyOf(version("k", "v1", 1, false), MOVED),
            importedCopyOf(version("k", "m2", 2, false), SOURCE));

    assertThat(KeyComparison.of(List.of(), local, SOURCE).obsolete()).isEmpty();
  }
}
