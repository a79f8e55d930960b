package io.kintsugi.storage.importer.source;

import static io.kintsugi.storage.importer.TestVersions.version;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.vertx.core.buffer.Buffer;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// Tests how a source's documents become histories.
class HistoryAssemblerTest {
  private static List<String> oldestFirst(SourceVersion... listed) {
    return HistoryAssembler.oldestFirst(List.of(listed)).stream().map(SourceVersion::id).toList();
  }

  @Test
  void orderOfTheListingWinsOverTimes() {
    assertThat(
            oldestFirst(
                version("k", "v2", 1, true),
                version("k", "m", 9, false),
                version("k", "v1", 5, false)))
        .containsExactly("v1", "m", "v2");
  }

  @Test
  void markersThatAreListedApartAreMergedByTime() {
    assertThat(
            oldestFirst(
                version("k", "v2", 3, false), version("k", "v1", 1, false),
                version("k", "m2", 3, true), version("k", "m1", 2, false)))
        .containsExactly("v1", "m1", "v2", "m2");
  }

  @Test
  void keyThatSpansPagesIsHeldBackAndEndlessListingFails() {
    var assembler = new HistoryAssembler("");
    var next = Map.of("key-marker", "b[minio_cache:v2,return:]");
    var page =
        new SourceDocuments.ListingPage(
            List.of(version("b", "v", 1, true), version("c", "v", 1, true)), next);
    assertThat(assembler.add(page)).extracting(HistoryAssembler.History::key).containsExactly("c");
    assertThatThrownBy(() -> assembler.add(page)).hasMessageContaining("does not get past");
  }

  @Test
  void historyOfALongKeyIsBoundedByItsSize() {
    var key = "k".repeat(4_000);
    var versions = IntStream.range(0, 3_000).mapToObj(i -> version(key, "m" + i, 1, false));
    var page = new SourceDocuments.ListingPage(versions.toList(), null);
    assertThat(new HistoryAssembler("").add(page).getFirst().tooLong()).isTrue();
  }

  @Test
  void longPathsOfADocumentAreNotRetained() {
    var xml = "<r><N><N><a/><b/></N></N></r>".replace("N", "n".repeat(100));
    assertThat(SourceDocuments.parse(Buffer.buffer(xml)).texts()).hasSize(1);
  }
}
