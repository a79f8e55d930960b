package io.kintsugi.federation.lookup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.TreeContract.Copy;
import io.kintsugi.contract.TreeContract.PutTree;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.federation.registry.TreeDefinitionValidator;
import io.kintsugi.federation.registry.TreePathMapper;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests replica comparison and conflict resolution (B2).
class FileContentVersionTest {
  private static final Instant OLD = Instant.parse("2026-01-01T00:00:00Z");
  private static final Instant NEW = Instant.parse("2026-02-01T00:00:00Z");
  private static final String ONE = "1".repeat(64);
  private static final String OTHER = "2".repeat(64);

  private static FileReplica seen(
      String origin, int priority, long size, Instant at, @Nullable String hash) {
    return seen(origin, priority, new FileStamp(size, at, "t"), hash, null);
  }

  private static FileReplica seen(
      String origin, int priority, FileStamp stamp, @Nullable String hash, @Nullable String rot) {
    var record = hash == null ? null : new FileRecord(origin, "k", stamp, hash, NEW, rot);
    return new FileReplica(new Source(origin, "", priority), 0, "k", stamp, record);
  }

  private static List<String> relations(FileContentVersion version) {
    return version.copies().stream()
        .map(copy -> copy.seen().source().originId() + " " + copy.relation())
        .toList();
  }

  @Test
  @DisplayName("B2: replicas with equal hashes form one version")
  void copiesOfOneHashAreTheSame() {
    var copies = List.of(seen("b", 20, 5, NEW, ONE), seen("a", 10, 5, OLD, ONE));
    for (var policy : List.of("priority", "keep_both")) {
      var versions = FileContentVersion.of(copies, policy);
      assertThat(versions).hasSize(1);
      assertThat(relations(versions.getFirst())).containsExactly("a chosen", "b same");
    }
    assertThat(relations(FileContentVersion.of(copies, "newest").getFirst()))
        .containsExactly("b chosen", "a same");
  }

  @Test
  void whatWasNotReadYetIsSaidToBeUnverified() {
    var copies = List.of(seen("a", 10, 5, OLD, ONE), seen("b", 20, 5, OLD, null));
    var version = FileContentVersion.of(copies, "keep_both").getFirst();
    assertThat(relations(version)).containsExactly("a chosen", "b unverified");
    assertThat(version.copies(true)).hasSize(1);
    assertThat(version.copies(false)).hasSize(1);
  }

  @Test
  @DisplayName("B2: the conflict policy selects among differing replicas")
  void thePolicyDecidesBetweenCopiesThatDiffer() {
    var copies =
        List.of(
            seen("a", 10, 5, OLD, ONE),
            seen("b", 20, 5, NEW, OTHER),
            seen("c", 30, 5, NEW, OTHER),
            seen("d", 40, 6, OLD, null));
    assertThat(FileContentVersion.of(copies, "priority").getFirst().lead().source().originId())
        .isEqualTo("a");
    assertThat(FileContentVersion.of(copies, "newest").getFirst().lead().source().originId())
        .isEqualTo("b");
    var both = FileContentVersion.of(copies, "keep_both");
    assertThat(both).extracting(v -> v.lead().source().originId()).containsExactly("a", "b", "d");
    assertThat(relations(both.get(1)))
        .containsExactly("b chosen", "a differs", "c same", "d differs");
  }

  @Test
  void aHashHoldsOnlyForTheVeryStateThatWasRead() {
    var read = new FileStamp(5, OLD, "t");
    var record = new FileRecord("a", "k", read, ONE, NEW, null);
    var source = new Source("a", "", 1);
    assertThat(new FileReplica(source, 0, "k", read, record).sha256()).isEqualTo(ONE);
    for (var now :
        List.of(
            new FileStamp(6, OLD, "t"), new FileStamp(5, NEW, "t"), new FileStamp(5, OLD, "u"))) {
      var seen = new FileReplica(source, 0, "k", now, record);
      assertThat(seen.sha256()).as(now.toString()).isNull();
      assertThat(seen.wantsReading()).isTrue();
    }
  }

  @Test
  void aRottenCopyStandsForNobodyWhileThereIsAnother() {
    var stamp = new FileStamp(5, OLD, "t");
    var rotten = seen("a", 10, stamp, ONE, OTHER);
    var sound = seen("b", 20, 5, OLD, ONE);
    assertThat(relations(FileContentVersion.of(List.of(rotten, sound), "priority").getFirst()))
        .containsExactly("b chosen", "a rotten");
    assertThat(relations(FileContentVersion.of(List.of(rotten), "priority").getFirst()))
        .containsExactly("a " + Copy.ROTTEN);
  }

  @Test
  @DisplayName("B2: a replica with a changed tag loses to a verified one")
  void aDoubtfulCopyGivesWay() {
    var record = new FileRecord("a", "k", new FileStamp(5, OLD, "t"), ONE, NEW, null);
    var doubtful =
        new FileReplica(new Source("a", "", 10), 0, "k", new FileStamp(5, OLD, "other"), record);
    var sure = seen("b", 20, 5, NEW, ONE);
    assertThat(relations(FileContentVersion.of(List.of(doubtful, sure), "priority").getFirst()))
        .containsExactly("b chosen", "a unverified");
    var other = seen("b", 20, 5, NEW, OTHER);
    assertThat(relations(FileContentVersion.of(List.of(doubtful, other), "priority").getFirst()))
        .containsExactly("a chosen", "b unverified");
  }

  @Test
  void theTagOfAContentIsNotTakenForAnMd5AndChangesWithIt() {
    var hashed = FileContentVersion.of(List.of(seen("a", 1, 5, OLD, ONE)), "priority").getFirst();
    var copied = FileContentVersion.of(List.of(seen("b", 1, 5, NEW, ONE)), "priority").getFirst();
    var other = FileContentVersion.of(List.of(seen("a", 1, 5, OLD, null)), "priority").getFirst();
    var later = FileContentVersion.of(List.of(seen("a", 1, 5, NEW, null)), "priority").getFirst();
    assertThat(hashed.entry("k", null).etag()).isEqualTo(copied.entry("k", null).etag());
    assertThat(other.entry("k", null).etag()).isNotEqualTo(later.entry("k", null).etag());
    assertThat(hashed.entry("k", null).etag()).doesNotMatch("[0-9a-f]{32}");
  }

  @Test
  void aNameForACopyThatDiffersIsOneThatNobodyBears() {
    assertThat(ConflictAliases.of("a.txt", "nas", _ -> false)).isEqualTo("a.txt (from nas)");
    assertThat(ConflictAliases.of("a.txt", "nas", "a.txt (from nas)"::equals))
        .isEqualTo("a.txt (from nas) (from nas)");
    assertThat(ConflictAliases.stems("a.txt (from nas) (from nas)"))
        .containsExactly("a.txt (from nas)", "a.txt");
    assertThat(ConflictAliases.stems("a.txt")).isEmpty();
    assertThat(ConflictAliases.before("a b.txt")).containsExactly("a b.txt", "a");
  }

  @Test
  void everythingThatIsWrongWithATreeIsSaid() {
    var request =
        new PutTree(
            "b",
            List.of(new Source("nas", "../etc", 1), new Source("tape", "", 1)),
            "loudest",
            null);
    assertThatThrownBy(() -> TreeDefinitionValidator.normal(request, "nas"::equals))
        .isInstanceOfSatisfying(
            KintsugiException.class,
            failure ->
                assertThat(failure.details())
                    .containsOnlyKeys("conflicts", "sources[0].path", "sources[1].origin"));
    var twice = List.of(new Source("nas", "/a/", 1), new Source("nas", "a", 2));
    assertThatThrownBy(() ->
            TreeDefinitionValidator.normal(new PutTree("b", twice, "newest", null), "nas"::equals))
        .hasMessageContaining("twice");
  }

  @Test
  void noKeyLeadsOutOfASource() {
    for (var key : List.of("", "a/", "/a", "a//b", ".", "a/../b", "..", "a\0", "x".repeat(256))) {
      assertThat(TreePathMapper.isPossible(key)).as(key).isFalse();
    }
    assertThat(TreePathMapper.isPossible("a/..b/.c")).isTrue();
  }
}
