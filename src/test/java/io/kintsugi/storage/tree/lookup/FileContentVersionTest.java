package io.kintsugi.storage.tree.lookup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.key.ConflictAliases;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObject;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.PutTree;
import io.kintsugi.contract.tree.TreeContract.ReplicaRelation;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.tree.registry.TreeDefinitionValidator;
import io.kintsugi.storage.tree.registry.TreePathMapper;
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

  private static FileReplica replica(
      String origin, int priority, long size, Instant at, @Nullable String hash) {
    return replica(origin, priority, new Fingerprint(size, at, "t"), hash, null);
  }

  private static FileReplica replica(
      String origin,
      int priority,
      Fingerprint fingerprint,
      @Nullable String hash,
      @Nullable String corruptHash) {
    var record =
        hash == null ? null : new FileRecord(origin, "k", fingerprint, hash, NEW, corruptHash);
    return new FileReplica(new Source(origin, "", priority), 0, "k", fingerprint, record);
  }

  private static List<String> relations(FileContentVersion version) {
    return version.copies().stream()
        .map(copy -> copy.replica().source().originId() + " " + copy.relation())
        .toList();
  }

  @Test
  @DisplayName("B2: replicas with equal hashes form one version")
  void equalHashesFormOneVersion() {
    var copies = List.of(replica("b", 20, 5, NEW, ONE), replica("a", 10, 5, OLD, ONE));
    for (var policy : List.of(ConflictPolicy.PRIORITY, ConflictPolicy.KEEP_BOTH)) {
      var versions = FileContentVersion.of(copies, policy);
      assertThat(versions).hasSize(1);
      assertThat(relations(versions.getFirst())).containsExactly("a chosen", "b same");
    }
    assertThat(relations(FileContentVersion.of(copies, ConflictPolicy.NEWEST).getFirst()))
        .containsExactly("b chosen", "a same");
  }

  @Test
  void unhashedReplicaIsUnverified() {
    var copies = List.of(replica("a", 10, 5, OLD, ONE), replica("b", 20, 5, OLD, null));
    var version = FileContentVersion.of(copies, ConflictPolicy.KEEP_BOTH).getFirst();
    assertThat(relations(version)).containsExactly("a chosen", "b unverified");
    assertThat(version.matchingReplicas(true)).hasSize(1);
    assertThat(version.matchingReplicas(false)).hasSize(1);
  }

  @Test
  @DisplayName("B2: the conflict policy selects among differing replicas")
  void conflictPolicySelectsPrimary() {
    var copies =
        List.of(
            replica("a", 10, 5, OLD, ONE),
            replica("b", 20, 5, NEW, OTHER),
            replica("c", 30, 5, NEW, OTHER),
            replica("d", 40, 6, OLD, null));
    assertThat(
            FileContentVersion.of(copies, ConflictPolicy.PRIORITY)
                .getFirst()
                .primary()
                .source()
                .originId())
        .isEqualTo("a");
    assertThat(
            FileContentVersion.of(copies, ConflictPolicy.NEWEST)
                .getFirst()
                .primary()
                .source()
                .originId())
        .isEqualTo("b");
    var both = FileContentVersion.of(copies, ConflictPolicy.KEEP_BOTH);
    assertThat(both)
        .extracting(v -> v.primary().source().originId())
        .containsExactly("a", "b", "d");
    assertThat(relations(both.get(1)))
        .containsExactly("b chosen", "a differs", "c same", "d differs");
  }

  @Test
  void hashAppliesOnlyToRecordedFingerprint() {
    var read = new Fingerprint(5, OLD, "t");
    var record = new FileRecord("a", "k", read, ONE, NEW, null);
    var source = new Source("a", "", 1);
    assertThat(new FileReplica(source, 0, "k", read, record).sha256()).isEqualTo(ONE);
    for (var now :
        List.of(
            new Fingerprint(6, OLD, "t"),
            new Fingerprint(5, NEW, "t"),
            new Fingerprint(5, OLD, "u"))) {
      var replica = new FileReplica(source, 0, "k", now, record);
      assertThat(replica.sha256()).as(now.toString()).isNull();
      assertThat(replica.needsHashing()).isTrue();
    }
  }

  @Test
  void corruptReplicaIsPrimaryOnlyWhenAlone() {
    var fingerprint = new Fingerprint(5, OLD, "t");
    var corrupt = replica("a", 10, fingerprint, ONE, OTHER);
    var intact = replica("b", 20, 5, OLD, ONE);
    assertThat(
            relations(
                FileContentVersion.of(List.of(corrupt, intact), ConflictPolicy.PRIORITY)
                    .getFirst()))
        .containsExactly("b chosen", "a corrupt");
    assertThat(
            relations(FileContentVersion.of(List.of(corrupt), ConflictPolicy.PRIORITY).getFirst()))
        .containsExactly("a " + ReplicaRelation.CORRUPT);
  }

  @Test
  @DisplayName("B2: a replica with a changed tag may hold an edit, so it stays the primary")
  void touchedReplicaStaysPrimary() {
    var record = new FileRecord("a", "k", new Fingerprint(5, OLD, "t"), ONE, NEW, null);
    var unconfirmed =
        new FileReplica(new Source("a", "", 10), 0, "k", new Fingerprint(5, OLD, "other"), record);
    var verified = replica("b", 20, 5, NEW, ONE);
    assertThat(
            relations(
                FileContentVersion.of(List.of(unconfirmed, verified), ConflictPolicy.PRIORITY)
                    .getFirst()))
        .containsExactly("a chosen", "b unverified");
    var other = replica("b", 20, 5, NEW, OTHER);
    assertThat(
            relations(
                FileContentVersion.of(List.of(unconfirmed, other), ConflictPolicy.PRIORITY)
                    .getFirst()))
        .containsExactly("a chosen", "b unverified");
  }

  @Test
  void etagIgnoresHashingAndDoesNotResembleMd5() {
    assertThat(etag(5, OLD, ONE)).isEqualTo(etag(5, OLD, null)).doesNotMatch("[0-9a-f]{32}");
    assertThat(etag(5, OLD, null)).isNotIn(etag(5, NEW, null), etag(6, OLD, null));
  }

  @Test
  void recordedEtagAppliesOnlyToItsContent() {
    var info = FileContentVersion.withContent(null, 5, "recorded", OLD);
    var recorded = new TreeObject("k", info, ONE, List.of(OLD), false);
    assertThat(etag(5, OLD, null, recorded)).as("hash lost in a rebuild").isEqualTo("recorded");
    assertThat(etag(5, NEW, ONE, recorded)).as("copy with another time").isEqualTo("recorded");
    assertThat(
            List.of(
                etag(5, NEW, null, recorded),
                etag(5, NEW, OTHER, recorded),
                etag(6, OLD, null, recorded)))
        .doesNotContain("recorded");
  }

  @Test
  void pendingEtagAppliesOnceTheFileIsReplaced() {
    var info = FileContentVersion.withContent(null, 5, "pending", NEW);
    var pending = new TreeObject("k", info, ONE, List.of(OLD), true);
    assertThat(etag(5, OLD, null, pending)).isNotEqualTo("pending");
    assertThat(etag(5, NEW, null, pending)).isEqualTo("pending");
  }

  private static String etag(
      long sizeBytes, Instant modified, @Nullable String sha256, TreeObject... objects) {
    return FileContentVersion.of(
            List.of(replica("a", 1, sizeBytes, modified, sha256)), ConflictPolicy.PRIORITY)
        .getFirst()
        .withObjects(List.of(objects))
        .toEntry("k", null)
        .etag();
  }

  @Test
  void conflictAliasesAreUnique() {
    assertThat(ConflictAliases.aliasFor("a.txt", "nas", _ -> false)).isEqualTo("a.txt (from nas)");
    assertThat(ConflictAliases.aliasFor("a.txt", "nas", "a.txt (from nas)"::equals))
        .isEqualTo("a.txt (from nas) (from nas)");
    assertThat(ConflictAliases.possibleOriginalKeys("a.txt (from nas) (from nas)"))
        .containsExactly("a.txt (from nas)", "a.txt");
    assertThat(ConflictAliases.possibleOriginalKeys("a.txt")).isEmpty();
    assertThat(ConflictAliases.keysWithAliasesAfter("a b.txt")).containsExactly("a b.txt", "a");
  }

  @Test
  void validationReportsAllErrors() {
    var request =
        new PutTree(
            "b",
            List.of(new Source("nas", "../etc", 1), new Source("tape", "", 1)),
            ConflictPolicy.PRIORITY,
            null,
            false,
            null,
            null,
            false,
            List.of());
    assertThatThrownBy(() -> TreeDefinitionValidator.validateAndNormalize(request, "nas"::equals))
        .isInstanceOfSatisfying(
            KintsugiException.class,
            failure ->
                assertThat(failure.details())
                    .containsOnlyKeys("sources[0].path", "sources[1].origin"));
    var twice = List.of(new Source("nas", "/a/", 1), new Source("nas", "a", 2));
    assertThatThrownBy(() ->
            TreeDefinitionValidator.validateAndNormalize(
                new PutTree(
                    "b", twice, ConflictPolicy.NEWEST, null, false, null, null, false, List.of()),
                "nas"::equals))
        .hasMessageContaining("duplicates");
  }

  @Test
  void keysCannotEscapeSourceDirectory() {
    for (var key : List.of("", "a/", "/a", "a//b", ".", "a/../b", "..", "a\0", "x".repeat(256))) {
      assertThat(TreePathMapper.isValidKey(key)).as(key).isFalse();
    }
    assertThat(TreePathMapper.isValidKey("a/..b/.c")).isTrue();
  }
}
