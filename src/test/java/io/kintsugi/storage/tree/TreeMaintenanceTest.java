package io.kintsugi.storage.tree;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.maintenance.JobContract;
import io.kintsugi.contract.maintenance.JobContract.GetJob;
import io.kintsugi.contract.maintenance.JobContract.JobReport;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.origin.OriginFileSyncContract.IndexTrust;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncFile;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.ReplicaRelation;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeMaintenanceContract;
import io.kintsugi.contract.tree.TreeMaintenanceContract.CorruptReplica;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MaintenancePolicy;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorMode;
import io.kintsugi.contract.tree.TreeMaintenanceContract.ReplicaRepairKind;
import io.kintsugi.contract.tree.TreeMaintenanceContract.ReplicaRepaired;
import io.kintsugi.contract.tree.TreeMaintenanceContract.SourceProgress;
import io.kintsugi.contract.tree.TreeMaintenanceContract.Verification;
import io.kintsugi.contract.tree.TreeMaintenanceContract.VerifyTree;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests verification, healing and mirroring of trees against fakes (B2, B10).
@Timeout(60)
class TreeMaintenanceTest extends TreeMaintenanceFixture {
  private static final Instant LATER = FakeFileOrigins.AT.plusSeconds(60);

  @Test
  @DisplayName("B2: verification hashes every file and keeps its records during an outage")
  void verificationHashesAllFiles() {
    var a = addOrigin("a");
    for (int i = 0; i < 450; i++) {
      a.put("d/%03d".formatted(i), "text " + i);
    }
    addOrigin("b").put("x", "x");
    createTree(OFF, new Source("a", "d", 10), new Source("b", "", 20));
    assertThat(status().verification()).isNull();
    assertThat(status().nextVerification()).isNull();
    var result = Objects.requireNonNull(verify().verification());
    assertThat(result.sources()).extracting(SourceProgress::files).containsExactly(450L, 1L);
    assertThat(result.sources()).allMatch(source -> source.unreadable() == 0 && source.ended());
    assertThat(files.records).hasSize(451);
    a.failure = KintsugiException.of(FailureCode.UNAVAILABLE, "the disk is gone");
    request(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    awaitCondition(
        () -> Objects.requireNonNull(status().verification()).sources().getFirst().error() != null);
    var open = Objects.requireNonNull(status().verification());
    assertThat(open.ended()).isNull();
    assertThat(open.sources().getFirst().error()).isEqualTo("the disk is gone");
    assertThat(files.records).hasSize(451);
    a.failure = null;
    assertThat(Objects.requireNonNull(verify().verification()).sources().getFirst().files())
        .isEqualTo(450);
  }

  @Test
  void verificationCountsCopiesAndConflicts() {
    var a = addOrigin("a");
    var b = addOrigin("b");
    a.put("both", "same");
    b.put("both", "same");
    a.put("conflict", "left");
    b.put("conflict", "rite");
    b.put("single", "only");
    createTree(OFF, new Source("a", "", 10), new Source("b", "", 20));

    var census = Objects.requireNonNull(Objects.requireNonNull(verify().verification()).census());

    assertThat(census.filesByCopies()).containsExactly(2L, 1L);
    assertThat(census.conflicts()).isEqualTo(1);
  }

  @Test
  void cancelledVerificationIsNotCompleteAndKeepsTheLastCensus() {
    var a = addOrigin("a");
    a.put("k", "text");
    createTree(OFF, new Source("a", "", 10));
    var census = Objects.requireNonNull(verify().verification()).census();
    a.failure = KintsugiException.of(FailureCode.UNAVAILABLE, "the disk is gone");
    request(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));

    request(
        TreeMaintenanceContract.CANCEL_VERIFICATION,
        new TreeMaintenanceContract.CancelVerification("b-1"));

    var stored = Objects.requireNonNull(maintenance.verifications.get("b-1"));
    assertThat(stored.ended()).isNotNull();
    assertThat(stored.hasCompleted()).isFalse();
    assertThat(stored.census()).isNotNull().isEqualTo(census);
    a.failure = null;
    assertThat(Objects.requireNonNull(verify().verification()).hasCompleted()).isTrue();
  }

  @Test
  @DisplayName("B2: verification resumes from its checkpoint")
  void verificationResumesFromCheckpoint() {
    var a = addOrigin("a");
    for (int i = 0; i < 9; i++) {
      a.put("k" + i, "text " + i);
    }
    var checkpoint =
        new SourceProgress("a", "", "k5", false, 6, 36, 36, 0, 0, null, List.of(), List.of());
    maintenance.verifications.put(
        "b-1",
        new Verification(
            "b-1", fakes.env.join().clock().instant(), null, List.of(checkpoint), null));
    createTree(OFF, new Source("a", "", 10));
    awaitCondition(() -> {
      var current = status().verification();
      return current != null && current.ended() != null;
    });
    assertThat(files.hashed).containsExactly("a k6", "a k7", "a k8");
    var result = Objects.requireNonNull(status().verification()).sources().getFirst();
    assertThat(result.files()).isEqualTo(9);
    awaitCondition(
        () -> Objects.requireNonNull(maintenance.verifications.get("b-1")).ended() != null);
  }

  @Test
  @DisplayName("B2: corruption is reported once when healing is off")
  void reportsCorruptionOnce() {
    addOrigin("a").put("k", "right");
    addOrigin("b").put("k", "right");
    createTree(OFF, new Source("a", "", 10), new Source("b", "", 20));
    verify();
    assertThat(healthError()).isNull();
    files.origin("a").put("k", "wrong");
    assertThat(corruptionStates(verify())).containsExactly("a found");
    awaitCondition(() ->
        "a found".equals(corruptionStates(status()).getFirst())
            && status().corruptReplicas().getFirst().reason() != null);
    assertThat(status().corruptReplicas().getFirst().reason())
        .contains("Healing is disabled for b-1");
    verify();
    assertThat(maintenance.corruptionEvents).hasSize(1);
    assertThat(maintenance.syncRequests).isEmpty();
    assertThat(relation("k", "a")).isEqualTo(ReplicaRelation.CORRUPT);
    assertThat(healthError()).contains("1 corrupt", "a:k");
    files.origin("a").put("k", "right");
    verify();
    awaitCondition(() -> status().corruptReplicas().isEmpty());
    assertThat(healthError()).isNull();
  }

  @Test
  @DisplayName("B2, B10: a corrupt replica is backed up and healed from a verified donor")
  void healsCorruptReplica() {
    addOrigin("a").put("k", "right");
    addOrigin("b").put("k", "right");
    createTree(HEAL, new Source("a", "", 10), new Source("b", "", 20));
    verify();
    files.origin("a").put("k", "wrong");
    var expected = Objects.requireNonNull(files.origin("a").files.get("k")).fingerprint();
    verify();
    awaitCondition(
        () -> !maintenance.repairEvents.isEmpty() && status().corruptReplicas().isEmpty());
    assertThat(text("a", "k")).isEqualTo("right");
    assertThat(relation("k", "a")).isNotEqualTo(ReplicaRelation.CORRUPT);
    var request = maintenance.syncRequests.getFirst();
    assertThat(request.sourceSha256()).isEqualTo(Digests.sha256Hex("right"));
    assertThat(request.trust()).isEqualTo(IndexTrust.SOURCE_ONLY);
    assertThat(request.sourceFingerprint())
        .isEqualTo(Objects.requireNonNull(files.origin("b").files.get("k")).fingerprint());
    var replaced = Objects.requireNonNull(request.expectedTarget());
    assertThat(replaced.fingerprint()).isEqualTo(expected);
    assertThat(replaced.quarantine()).isTrue();
    assertThat(maintenance.repairEvents)
        .singleElement()
        .satisfies(event -> {
          assertThat(event.action()).isEqualTo(ReplicaRepairKind.HEALED);
          assertThat(event.fromOriginId()).isEqualTo("b");
          assertThat(event.quarantinePath()).isEqualTo("kept");
        });
    assertThat(Objects.requireNonNull(files.records.get(new FileName("a", "k"))).corruptSha256())
        .isNull();
  }

  @Test
  @DisplayName("B2: corruption without a donor is unrecoverable")
  void corruptionWithoutDonorIsUnrecoverable() {
    addOrigin("a").put("only", "right");
    files.origin("a").put("k", "right");
    addOrigin("b").put("k", "other");
    createTree(HEAL, new Source("a", "", 10), new Source("b", "", 20));
    verify();
    files.origin("a").put("only", "wrong");
    files.origin("a").put("k", "wrong");
    verify();
    awaitCondition(
        () -> corruptionStates(status()).equals(List.of("a unrecoverable", "a unrecoverable")));
    assertThat(maintenance.syncRequests).isEmpty();
    assertThat(healthError()).contains("2 corrupt", "unrecoverable");
    assertThat(text("a", "k")).isEqualTo("wrong");
  }

  @Test
  @DisplayName("B2: healing waits for an unreachable origin")
  void healWaitsForUnreachableOrigin() {
    addOrigin("a").put("k", "right");
    var b = addOrigin("b");
    b.put("k", "right");
    createTree(HEAL, new Source("a", "", 10), new Source("b", "", 20));
    verify();
    b.failure = KintsugiException.of(FailureCode.UNAVAILABLE, "unplugged");
    files.origin("a").put("k", "wrong");
    request(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    awaitCondition(() -> corruptionStates(status()).equals(List.of("a waiting")));
    assertThat(status().corruptReplicas().getFirst().reason()).contains("unplugged");
    b.failure = null;
    verify();
    awaitCondition(() -> text("a", "k").equals("right"));
  }

  @Test
  @DisplayName("G2: a healed replica is read back")
  void healedReplicaIsReadBack() {
    addOrigin("a").put("k", "right");
    addOrigin("b").put("k", "right");
    createTree(HEAL, new Source("a", "", 10), new Source("b", "", 20));
    verify();
    maintenance.wrongContent = "worse";
    files.origin("a").put("k", "wrong");
    verify();
    awaitCondition(() -> corruptionStates(status()).equals(List.of("a failed")));
    assertThat(maintenance.repairEvents).isEmpty();
    assertThat(relation("k", "a")).isEqualTo(ReplicaRelation.CORRUPT);
    maintenance.wrongContent = null;
    verify();
    awaitCondition(() -> text("a", "k").equals("right") && status().corruptReplicas().isEmpty());
  }

  @Test
  @DisplayName("B10: mirroring synchronizes missing and differing replicas")
  void mirrorSynchronizesReplicas() {
    var a = addOrigin("a");
    var b = addOrigin("b");
    addOrigin("c").put("p/k", "same");
    a.put("k", "same");
    a.put("new", "only on a");
    a.put("old", "the newest text".getBytes(UTF_8), LATER);
    b.put("old", "older");
    b.put("wrong", "an external change".getBytes(UTF_8), LATER);
    a.put("wrong", "preferred");
    createTree(EQUAL, new Source("a", "", 10), new Source("b", "", 20), new Source("c", "p", 30));
    awaitCondition(() -> {
      var pass = status().mirroring();
      return pass != null && pass.ended() != null && maintenance.repairEvents.size() == 7;
    });
    for (var key : List.of("k", "new", "old", "wrong")) {
      assertThat(text("b", key)).as(key).isEqualTo(text("a", key));
      assertThat(text("c", "p/" + key)).as(key).isEqualTo(text("a", key));
    }
    assertThat(maintenance.repairEvents)
        .extracting(ReplicaRepaired::action)
        .containsOnly(ReplicaRepairKind.COPIED, ReplicaRepairKind.UPDATED);
    assertThat(backedUpPaths()).containsExactlyInAnyOrder("old", "wrong");
    assertThat(maintenance.syncRequests)
        .allMatch(sync ->
            Digests.sha256Hex(text("a", Objects.requireNonNull(sync.sourcePath())))
                .equals(sync.sourceSha256()));
    var pass = Objects.requireNonNull(status().mirroring());
    assertThat(pass.failed()).isZero();
    assertThat(pass.synced()).isEqualTo(7);
    request(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    awaitCondition(() ->
        Objects.requireNonNull(status().mirroring()).keys() == 4
            && Objects.requireNonNull(status().mirroring()).synced() == 0
            && Objects.requireNonNull(status().mirroring()).ended() != null);
    assertThat(maintenance.syncRequests).hasSize(7);
  }

  @Test
  void sourceThatTurnsUpEmptyCostsNoOtherSourceItsFile() {
    var a = addOrigin("a");
    a.put("d/k", "text");
    addOrigin("b").put("d/k", "text");
    createTree(HEAL, new Source("a", "", 10), new Source("b", "", 20));
    verify();

    a.files.clear();
    verify();
    assertThat(text("b", "d/k")).isEqualTo("text");

    putTree(ConflictPolicy.PRIORITY, EQUAL, new Source("b", "", 10), new Source("a", "", 20));
    awaitCondition(() -> text("a", "d/k").equals("text"));
    assertThat(text("b", "d/k")).isEqualTo("text");
  }

  @Test
  void mirrorThatSkipsAnUnusableNameIsNotComplete() {
    var a = addOrigin("a");
    addOrigin("b");
    a.put("k", "text");
    a.put("n".repeat(256), "too long for a file name");
    createTree(EQUAL, new Source("a", "", 10), new Source("b", "", 20));
    awaitCondition(() -> status().completedMirroring() != null);

    var pass = Objects.requireNonNull(status().completedMirroring());
    assertThat(pass.keys()).isEqualTo(1);
    assertThat(pass.failed()).isEqualTo(1);
    assertThat(pass.reason()).contains("unusable name");
  }

  private JobReport job(TaskKind kind) {
    return request(JobContract.of(kind, null), new GetJob());
  }

  @Test
  void healThatKeepsFailingFailsItsJob() {
    addOrigin("a").put("k", "right");
    addOrigin("b").put("k", "right");
    createTree(HEAL, new Source("a", "", 10), new Source("b", "", 20));
    verify();
    maintenance.wrongContent = "worse";
    files.origin("a").put("k", "wrong");
    for (int attempt = 0; attempt < 2; attempt++) {
      verify();
      awaitCondition(() -> corruptionStates(status()).equals(List.of("a failed")));
    }
    awaitCondition(() -> job(TaskKind.TREE_HEAL).job().state() != TaskState.RUNNING);
    assertThat(job(TaskKind.TREE_HEAL).job().reason()).startsWith("a:k: ");
  }

  private List<String> backedUpPaths() {
    return maintenance.syncRequests.stream()
        .filter(request -> Objects.requireNonNull(request.expectedTarget()).quarantine())
        .map(SyncFile::path)
        .toList();
  }

  @Test
  @DisplayName("B10: mirroring pauses while an origin is unreachable")
  void mirrorPausesWhileOriginIsUnreachable() {
    addOrigin("a").put("k", "text");
    var b = addOrigin("b");
    b.failure = KintsugiException.of(FailureCode.UNAVAILABLE, "unplugged");
    createTree(EQUAL, new Source("a", "", 10), new Source("b", "", 20));
    awaitCondition(() ->
        status().mirroring() != null
            && Objects.requireNonNull(status().mirroring()).reason() != null);
    assertThat(Objects.requireNonNull(status().mirroring()).reason()).contains("b: unplugged");
    assertThat(maintenance.syncRequests).isEmpty();
    var mirror = job(TaskKind.TREE_MIRROR).parts().getFirst();
    assertThat(mirror.id()).isEqualTo("tree-mirror/b-1");
    assertThat(mirror.reason()).contains("b: unplugged");
    b.failure = null;
    request(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    awaitCondition(() -> text("b", "k").equals("text"));
  }

  @Test
  void validatesMaintenancePolicy() {
    addOrigin("a");
    deploy();
    assertRejected(ConflictPolicy.KEEP_BOTH, EQUAL, "keep_both");

    assertRejected(ConflictPolicy.PRIORITY, new MaintenancePolicy(MirrorMode.OFF, 1000, 0), "hour");
    assertRejected(
        ConflictPolicy.PRIORITY,
        new MaintenancePolicy(MirrorMode.OFF, MaintenancePolicy.NEVER, -1),
        "negative");
    putTree(ConflictPolicy.PRIORITY, EQUAL, new Source("a", "", 10));
    vertx.undeploy(deploymentId).await();
  }

  private void assertRejected(
      ConflictPolicy conflicts, MaintenancePolicy request, String expectedText) {
    assertThatThrownBy(() -> putTree(conflicts, request, new Source("a", "", 10)))
        .isInstanceOfSatisfying(
            KintsugiException.class,
            failure -> {
              assertThat(failure.code()).isEqualTo(FailureCode.VALIDATION_ERROR);
              assertThat(failure.text()).contains(expectedText);
            });
  }

  @Test
  void verificationStartsWhenDue() {
    addOrigin("a").put("k", "text");
    createTree(new MaintenancePolicy(MirrorMode.OFF, 3_600_000, 0), new Source("a", "", 10));
    awaitCondition(() -> {
      var current = status().verification();
      return current != null && current.ended() != null;
    });
    assertThat(files.hashed).containsExactly("a k");
    var result = status();
    assertThat(result.nextVerification())
        .isEqualTo(
            Objects.requireNonNull(Objects.requireNonNull(result.verification()).ended())
                .plusSeconds(3_600));
    assertThat(result.corruptReplicas()).extracting(CorruptReplica::path).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"t, later", ","})
  void changeThatMayBeAnEditIsLeftAloneUntilMarkedCorrupt(
      @Nullable String tag, @Nullable String newTag) {
    addOrigin("a").edit("k", "right", tag);
    addOrigin("b").put("k", "right");
    createTree(EQUAL, new Source("a", "", 10), new Source("b", "", 20));
    verify();
    var markCorrupt = new TreeMaintenanceContract.MarkCorrupt("b-1", "k");
    assertThatThrownBy(() -> request(TreeMaintenanceContract.MARK_CORRUPT, markCorrupt))
        .hasMessageContaining("Verify the tree first");

    files.origin("a").edit("k", "newer", newTag);
    verify();
    verify();
    awaitCondition(() -> corruptionStates(status()).equals(List.of("a undecided")));
    assertThat(maintenance.syncRequests).isEmpty();
    assertThat(relation("k", "b")).isNotEqualTo(ReplicaRelation.CHOSEN);

    request(TreeMaintenanceContract.MARK_CORRUPT, markCorrupt);
    awaitCondition(() -> text("a", "k").equals("right"));
  }

  @Test
  void statusNamesOnlyTheMissingDisksOfTheTree() {
    addOrigin("a").missingMounts =
        List.of("other/usb", "photos/usb", "photos/lost+found", "photos2");
    createTree(OFF, new Source("a", "photos", 10));
    assertThat(status().missingMounts()).containsExactly("a:photos/usb");
  }
}
