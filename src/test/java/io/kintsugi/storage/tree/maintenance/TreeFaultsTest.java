package io.kintsugi.storage.tree.maintenance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.origin.OriginFileReadContract.UnreadablePath;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.EntryPage;
import io.kintsugi.contract.tree.TreeContract.FindEntry;
import io.kintsugi.contract.tree.TreeContract.ListEntries;
import io.kintsugi.contract.tree.TreeContract.ReplicaRelation;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.UnreachableOrigin;
import io.kintsugi.contract.tree.TreeMaintenanceContract;
import io.kintsugi.contract.tree.TreeMaintenanceContract.CorruptReplica;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorProgress;
import io.kintsugi.contract.tree.TreeMaintenanceContract.ReplicaRepaired;
import io.kintsugi.contract.tree.TreeMaintenanceContract.SourceProgress;
import io.kintsugi.contract.tree.TreeMaintenanceContract.VerifyTree;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.tree.FakeFileOrigins;
import io.kintsugi.storage.tree.TreeMaintenanceFixture;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests that faults during tree maintenance do not block unrelated work (B2, B10).
@Timeout(60)
class TreeFaultsTest extends TreeMaintenanceFixture {
  private final KintsugiException outage =
      KintsugiException.of(FailureCode.UNAVAILABLE, "the catalog is down");
  private static final String DENIED = "permission denied: locked";

  private void createTreeWithTwoSources(TreeMaintenanceContract.MaintenancePolicy request) {
    createTree(request, new Source("a", "", 10), new Source("b", "", 20));
  }

  private SourceProgress verified(int source) {
    return Objects.requireNonNull(verify().verification()).sources().get(source);
  }

  private MirrorProgress awaitMirrorPass() {
    awaitCondition(() -> {
      var pass = status().mirroring();
      return pass != null && pass.ended() != null;
    });
    return Objects.requireNonNull(status().mirroring());
  }

  private long syncCount(String path) {
    return maintenance.syncRequests.stream().filter(request -> request.path().equals(path)).count();
  }

  @Test
  @DisplayName("B2: no file is served without its hash during a catalog outage")
  void lookupFailsDuringCatalogOutage() {
    addOrigin("a").put("k", "right");
    addOrigin("b").put("k", "right");
    createTreeWithTwoSources(OFF);
    verify();
    files.origin("a").put("k", "wrong");
    assertThat(corruptionStates(verify())).containsExactly("a found");
    files.catalogReadFailure = outage;
    assertFails(outage.code(), () -> find("k"));
  }

  @Test
  @DisplayName("B2: corruption found during a catalog outage is saved later")
  void savesCorruptionAfterCatalogRecovers() {
    addOrigin("a").put("k", "right");
    addOrigin("b").put("k", "right");
    createTreeWithTwoSources(OFF);
    verify();
    files.origin("a").put("k", "wrong");
    files.catalogWriteFailure = outage;
    request(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    awaitCondition(() -> maintenance.corruptionEvents.size() == 1);
    assertThat(relation("k", "a")).isEqualTo(ReplicaRelation.CORRUPT);
    assertThat(record("a", "k").corruptSha256()).isNull();
    files.catalogWriteFailure = null;
    awaitCondition(() -> record("a", "k").corruptSha256() != null);
    verify();
    assertThat(maintenance.corruptionEvents).hasSize(1);
    assertThat(corruptionStates(status())).containsExactly("a found");
  }

  private FileRecord record(String origin, String path) {
    return Objects.requireNonNull(files.records.get(new FileName(origin, path)));
  }

  @Test
  @DisplayName("B2: verification reports and skips unreadable paths")
  void verificationSkipsUnreadablePaths() {
    var a = addOrigin("a");
    for (var path : List.of("a", "ill", "locked/x", "z")) {
      a.put(path, path);
    }
    a.unreadable.put("locked/", DENIED);
    a.unreadable.put("ill", "I/O error: ill");
    createTree(OFF, new Source("a", "", 10));
    var result = verified(0);
    assertThat(result.ended()).isTrue();
    assertThat(result.unreadable()).isEqualTo(2);
    assertThat(result.unreadablePaths())
        .containsExactlyInAnyOrder(
            new UnreadablePath("ill", "I/O error: ill"), new UnreadablePath("locked/", DENIED));
    assertThat(files.hashed).containsExactlyInAnyOrder("a a", "a z");
    a.unreadable.clear();
    assertThat(verified(0).unreadable()).isZero();
    assertThat(files.hashed).contains("a ill", "a locked/x");
  }

  @Test
  void fileWithAnIoErrorIsReportedUntilItIsReadOrGone() {
    var a = addOrigin("a");
    for (var path : List.of("a", "deleted", "ill", "private", "z")) {
      a.put(path, path);
    }
    a.unreadable.put("private", DENIED);
    List.of("deleted", "ill", "z").forEach(path -> a.unreadable.put(path, "I/O error: " + path));
    createTree(OFF, new Source("a", "", 10));
    verify();
    assertThat(healthError()).isEqualTo("files with I/O errors: a:deleted, a:ill, a:z");

    // A run that has not reached the files does not clear them.
    a.files.keySet().removeAll(List.of("deleted", "z"));
    Promise<Void> gate = Promise.promise();
    a.hashGate = gate.future();
    request(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    assertThat(healthError()).contains("a:ill");

    gate.complete();
    verify();
    assertThat(healthError()).isEqualTo("files with I/O errors: a:ill");
    a.unreadable.remove("ill");
    verify();
    assertThat(healthError()).isNull();
  }

  @Test
  @DisplayName("B2: an unreadable directory makes a listing incomplete")
  void unreadableDirectoryMakesListingIncomplete() {
    addOrigin("a").put("a", "a");
    files.origin("a").put("locked/x", "x");
    files.origin("a").put("z", "z");
    addOrigin("b").put("y", "y");
    createTreeWithTwoSources(OFF);
    assertThat(list("").complete()).isTrue();
    files.origin("a").unreadable.put("locked/", DENIED);
    var page = list("");
    assertThat(page.entries()).extracting(Entry::key).containsExactly("a", "y", "z");
    assertThat(page.complete()).isFalse();
    assertThat(page.unreachable())
        .singleElement()
        .satisfies(unreachable -> {
          assertThat(unreachable.originId()).isEqualTo("a");
          assertThat(unreachable.reason()).contains("locked/", DENIED);
        });
    assertThat(list("z").complete()).isTrue();
  }

  private EntryPage list(String prefix) {
    return request(TreeContract.LIST_ENTRIES, new ListEntries("b-1", prefix, null, null, 100));
  }

  @Test
  @DisplayName("B10: mirroring does not treat unreadable files as missing")
  void unreadableFileIsNotTreatedAsMissing() {
    addOrigin("a").put("k", "text");
    addOrigin("b").put("locked/x", "x");
    files.origin("a").unreadable.put("locked/", DENIED);
    createTreeWithTwoSources(EQUAL);
    var pass = awaitMirrorPass();
    assertThat(text("b", "k")).isEqualTo("text");
    assertThat(syncCount("locked/x")).isZero();
    assertThat(pass.failed()).as("the directory, and the file that belongs in it").isEqualTo(2);
    assertThat(pass.reason()).contains("locked/x", DENIED);
  }

  @Test
  @DisplayName("B2: a missing source directory is unavailable, not empty")
  void missingSourceDirectoryIsUnavailable() {
    addOrigin("a").put("photos/k", "text");
    var b = addOrigin("b");
    createTree(EQUAL, new Source("a", "photos", 10), new Source("b", "photos", 20));
    awaitCondition(() -> awaitMirrorPass().synced() == 1);
    b.missingDirectories.add("photos");
    b.files.clear();
    var page = list("");
    assertThat(page.entries()).extracting(Entry::key).containsExactly("k");
    assertThat(page.unreachable())
        .containsExactly(new UnreachableOrigin("b", "no directory photos"));
    assertThat(page.complete()).isFalse();
    assertFails(FailureCode.UNAVAILABLE, () -> find("other"));
    request(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    awaitCondition(
        () -> String.valueOf(awaitMirrorPass().reason()).contains("no directory photos"));
    assertThat(b.files).isEmpty();
    // Updating a tree does not check its existing sources again.
    putTree(
        ConflictPolicy.PRIORITY, OFF, new Source("a", "photos", 10), new Source("b", "photos", 20));
    files.origin("a").missingDirectories.add("photos");
    assertFails(FailureCode.UNAVAILABLE, () -> list(""));
  }

  @Test
  @DisplayName("B2: a new source directory must exist")
  void rejectsTreeWithMissingDirectory() {
    addOrigin("a").missingDirectories.add("fotos");
    deploy();
    assertThatThrownBy(() -> putTree(ConflictPolicy.PRIORITY, OFF, new Source("a", "fotos", 10)))
        .satisfies(thrown -> {
          var failure = KintsugiException.from(thrown);
          assertThat(failure.code()).isEqualTo(FailureCode.VALIDATION_ERROR);
          assertThat(failure.detail("sources[0].path")).contains("no directory fotos", "create it");
        });
    assertThat(files.trees).isEmpty();
  }

  private void find(String key) {
    request(TreeContract.FIND_ENTRY, new FindEntry("b-1", key));
  }

  private static void assertFails(FailureCode code, ThrowingCallable action) {
    assertThatThrownBy(action)
        .satisfies(thrown -> assertThat(KintsugiException.from(thrown).code()).isEqualTo(code));
  }

  @Test
  @DisplayName("B10: a key that fails to mirror is retried with backoff")
  void failedKeyBacksOff() {
    addOrigin("a").put("a:b", "text");
    files.origin("a").put("good", "text");
    addOrigin("b");
    maintenance.failuresByPath.put(
        "a:b", KintsugiException.of(FailureCode.INVALID_REQUEST, "no such name there"));
    Promise<Void> gate = Promise.promise();
    maintenance.syncGate = gate.future();
    createTreeWithTwoSources(EQUAL);
    awaitCondition(() -> status().mirroring() != null);
    // Schedule another pass after the running one.
    request(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    fakes.runOnContext(() -> {
      gate.complete();
      return Future.succeededFuture();
    });
    awaitCondition(() -> !files.origin("b").files.isEmpty() && awaitMirrorPass().synced() == 0);
    assertThat(text("b", "good")).isEqualTo("text");
    assertThat(syncCount("a:b")).isEqualTo(1);
    var second = awaitMirrorPass();
    assertThat(second.failed()).isEqualTo(1);
    assertThat(second.reason()).contains("a:b", "no such name there");
    request(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    awaitCondition(() -> syncCount("a:b") == 2);
  }

  @Test
  @DisplayName("B2: a hung origin does not block heals on other origins")
  void originsHealIndependently() {
    addOrigin("a").put("k", "right");
    addOrigin("b").put("k", "right");
    addOrigin("c").put("k", "right");
    createTree(HEAL, new Source("a", "", 10), new Source("b", "", 20), new Source("c", "", 30));
    verify();
    Promise<Void> gate = Promise.promise();
    files.origin("a").hashGate = gate.future();
    corrupt("a", "k");
    corrupt("b", "k");
    // Do not wait for the verification, which is blocked on origin a.
    request(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    awaitCondition(() -> text("b", "k").equals("right") && maintenance.repairEvents.size() == 1);
    assertThat(text("a", "k")).isEqualTo("wrong");
    fakes.runOnContext(() -> {
      gate.complete();
      return Future.succeededFuture();
    });
    awaitCondition(() -> text("a", "k").equals("right"));
  }

  /// Corrupts a file and records that in the catalog, as another node would.
  private void corrupt(String origin, String path) {
    files.origin(origin).put(path, "wrong");
    var known = record(origin, path);
    files.records.put(
        new FileName(origin, path),
        new FileRecord(
            origin,
            path,
            known.fingerprint(),
            known.sha256(),
            known.verified(),
            FakeFileOrigins.sha256("wrong".getBytes(java.nio.charset.StandardCharsets.UTF_8))));
  }

  @Test
  void unhealableBacklogDoesNotBlockHealing() {
    for (var id : List.of("a", "b", "z")) {
      addOrigin(id).put("k", "right");
    }
    createTree(HEAL, new Source("a", "", 10), new Source("b", "", 20), new Source("z", "", 30));
    verify();
    corrupt("a", "k");
    corrupt("z", "k");
    Promise<Void> gate = Promise.promise();
    files.origin("a").hashGate = gate.future();
    var known = record("z", "k");
    for (int i = 0; i < 10_000; i++) {
      var path = "x" + i;
      files.records.put(
          new FileName("a-of-no-tree", path),
          new FileRecord(
              "a-of-no-tree",
              path,
              known.fingerprint(),
              known.sha256(),
              known.verified(),
              "0".repeat(64)));
    }
    request(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    awaitCondition(() -> corruptionStates(status()).contains("a healing"));
    fakes.runOnContext(() -> {
      gate.complete();
      return Future.succeededFuture();
    });
    awaitCondition(() -> text("z", "k").equals("right") && maintenance.repairEvents.size() == 2);
    assertThat(maintenance.repairEvents)
        .extracting(ReplicaRepaired::originId)
        .containsExactlyInAnyOrder("a", "z");
  }

  @Test
  void missingCorruptFileIsReportedAgainWhenItReturns() {
    var fingerprint =
        new io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint(
            5, FakeFileOrigins.AT, null);
    var corruptRecord =
        new FileRecord("a", "k", fingerprint, "1".repeat(64), FakeFileOrigins.AT, "2".repeat(64));
    files.records.put(new FileName("a", "k"), corruptRecord);
    var reported = new ArrayList<CorruptReplica>();
    var registry =
        fakes.runOnContext(() -> {
          var created = new CorruptReplicaRegistry(fakes.env.join());
          created.onCorruptionFound(reported::add);
          return created.load().map(created);
        });
    assertThat(reported).hasSize(1);
    fakes.runOnContext(() -> {
      registry.markGone(registry.listPresent().getFirst());
      return registry.load();
    });
    assertThat(reported).hasSize(1);
    assertThat(registry.listPresent()).isEmpty();
    assertThat(registry.listIncludingGone()).hasSize(1);
    fakes.runOnContext(() -> {
      registry.onVerified(corruptRecord);
      return Future.succeededFuture();
    });
    assertThat(reported).hasSize(2);
    assertThat(registry.listPresent()).hasSize(1);
  }

  @Test
  void backoffDoublesUpToLimitAndResets() {
    var nanos = new long[] {5};
    var backoff = new PerKeyBackoff(() -> nanos[0], Duration.ofMinutes(3));
    assertThat(backoff.isExpired("k")).isTrue();
    for (var minutes : new int[] {1, 2, 3, 3}) {
      backoff.recordAttempt("k", "why");
      assertThat(backoff.remaining("k")).isEqualTo(Duration.ofMinutes(minutes));
      assertThat(backoff.isExpired("k")).isFalse();
      nanos[0] += Duration.ofMinutes(minutes).toNanos();
      assertThat(backoff.isExpired("k")).isTrue();
      assertThat(backoff.reason("k")).isEqualTo("why");
    }
    backoff.reset("k");
    backoff.recordAttempt("k", "again");
    assertThat(backoff.remaining("k")).isEqualTo(Duration.ofMinutes(1));
    for (int i = 0; i < 20_000; i++) {
      backoff.recordAttempt("k" + i, "very many");
    }
    assertThat(backoff.reason("k")).isNull();
  }

  @Test
  void nextMirrorPassFollowsBackoff() {
    assertThat(VerificationSchedule.mirrorPause(false, null)).hasMinutes(10);
    assertThat(VerificationSchedule.mirrorPause(true, null)).hasMinutes(1);
    assertThat(VerificationSchedule.mirrorPause(false, Duration.ofMinutes(2))).hasMinutes(2);
    assertThat(VerificationSchedule.mirrorPause(false, Duration.ofHours(20))).hasMinutes(10);
  }
}
