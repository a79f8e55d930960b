package io.kintsugi.storage.importer.copy;

import static io.kintsugi.storage.importer.TestVersions.importedCopyOf;
import static io.kintsugi.storage.importer.TestVersions.originalOf;
import static io.kintsugi.storage.importer.TestVersions.version;
import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.buffer.Buffer;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// Tests the comparison of two histories, and of their content.
class KeyComparisonTest {
  @Test
  void importSharesHistoryWithOriginalsButNeverLosesThem() {
    var shared = version("k", "null", 1, false);
    var local = List.of(originalOf(shared));
    var back = KeyComparison.of(List.of(shared, version("k", "v2", 2, true)), local, "s");
    assertThat(back.foreign()).isEmpty();
    assertThat(back.appendFrom()).isOne();

    var rewritten = KeyComparison.of(List.of(version("k", "null", 2, true)), local, "s");
    assertThat(rewritten.foreign()).isEqualTo(local);
    assertThat(rewritten.losses()).isEmpty();
  }

  @Test
  void comparisonFindsMisplacedObsoleteAndForeignVersions() {
    var source =
        List.of(
            version("k", "a", 1, false), version("k", "b", 2, false), version("k", "c", 3, true));
    var gone = importedCopyOf(version("k", "gone", 0, false), "ours");
    var other = importedCopyOf(version("k", "other", 0, false), "theirs");
    var local =
        List.of(
            gone,
            other,
            importedCopyOf(source.get(0), "ours"),
            importedCopyOf(source.get(2), "ours"),
            importedCopyOf(source.get(1), "ours"));

    var comparison = KeyComparison.of(source, local, "ours");

    assertThat(comparison.obsolete()).containsExactly(gone);
    assertThat(comparison.foreign()).containsExactly(other);
    assertThat(comparison.firstMisplaced()).isEqualTo(1);
    assertThat(comparison.isComplete()).isFalse();
  }

  @Test
  void etagDoesNotDependOnHowTheDataArrives() {
    var whole = new EtagCalculator(List.of(2L, 2L, 1L)).update(Buffer.buffer("abcde")).finish();
    var pieces = new EtagCalculator(List.of(2L, 2L, 1L));
    Stream.of("ab", "c", "de").map(Buffer::buffer).forEach(pieces::update);
    assertThat(pieces.finish()).isEqualTo(whole).endsWith("-3");
    assertThat(new EtagCalculator(List.of(1L, 3L, 1L)).update(Buffer.buffer("abcde")).finish())
        .isNotEqualTo(whole);
  }
}
