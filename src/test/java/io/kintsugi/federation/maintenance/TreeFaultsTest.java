package io.kintsugi.federation.maintenance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.TreeContract;
import io.kintsugi.contract.TreeContract.Copy;
import io.kintsugi.contract.TreeContract.Entry;
import io.kintsugi.contract.TreeContract.EntryPage;
import io.kintsugi.contract.TreeContract.FindEntry;
import io.kintsugi.contract.TreeContract.ListEntries;
import io.kintsugi.contract.TreeContract.Silent;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeMaintenanceContract;
import io.kintsugi.contract.TreeMaintenanceContract.CopyMended;
import io.kintsugi.contract.TreeMaintenanceContract.Damage;
import io.kintsugi.contract.TreeMaintenanceContract.Mirroring;
import io.kintsugi.contract.TreeMaintenanceContract.SourceVerified;
import io.kintsugi.contract.TreeMaintenanceContract.VerifyTree;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileName;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.origin.OriginFileReadContract.UnreadPath;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.federation.CareBed;
import io.kintsugi.federation.PlayedFiles;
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
class TreeFaultsTest extends CareBed {
  private final KintsugiException away =
      KintsugiException.of(FailureCode.UNAVAILABLE, "the catalog is away");
  private static final String DENIED = "permission denied: lost+found";

  private void mountTwo(TreeMaintenanceContract.Care request) {
    mount(request, new Source("a", "", 10), new Source("b", "", 20));
  }

  private SourceVerified verified(int source) {
    return Objects.requireNonNull(verify().verification()).sources().get(source);
  }

  private Mirroring mirrored() {
    until(() -> {
      var pass = care().mirroring();
      return pass != null && pass.ended() != null;
    });
    return Objects.requireNonNull(care().mirroring());
  }

  private long brought(String path) {
    return care.refreshes.stream().filter(order -> order.path().equals(path)).count();
  }

  @Test
  @DisplayName("B2: known corruption is remembered during a catalog outage")
  void rotIsKnownWhileTheCatalogIsAway() {
    origin("a").put("k", "right");
    origin("b").put("k", "right");
    mountTwo(OFF);
    verify();
    files.place("a").put("k", "wrong");
    assertThat(states(verify())).containsExactly("a found");
    files.noFinding = away;
    files.noSaving = away;
    assertThat(relation("k", "a")).isEqualTo(Copy.ROTTEN);
    assertThat(relation("k", "b")).isEqualTo(Copy.CHOSEN);
  }

  @Test
  @DisplayName("B2: corruption found during a catalog outage is saved later")
  void rotIsKeptOnceTheCatalogIsBack() {
    origin("a").put("k", "right");
    origin("b").put("k", "right");
    mountTwo(OFF);
    verify();
    files.place("a").put("k", "wrong");
    files.noSaving = away;
    ask(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    until(() -> care.rots.size() == 1);
    assertThat(relation("k", "a")).isEqualTo(Copy.ROTTEN);
    assertThat(record("a", "k").rotSha256()).isNull();
    files.noSaving = null;
    until(() -> record("a", "k").rotSha256() != null);
    verify();
    assertThat(care.rots).hasSize(1);
    assertThat(states(care())).containsExactly("a found");
  }

  private FileRecord record(String origin, String path) {
    return Objects.requireNonNull(files.records.get(new FileName(origin, path)));
  }

  @Test
  @DisplayName("B2: verification reports and skips unreadable paths")
  void whatCannotBeReadHoldsUpNothing() {
    var a = origin("a");
    for (var path : List.of("a", "ill", "lost+found/x", "z")) {
      a.put(path, path);
    }
    a.unread.put("lost+found/", DENIED);
    a.unread.put("ill", "I/O error: ill");
    mount(OFF, new Source("a", "", 10));
    var told = verified(0);
    assertThat(told.ended()).isTrue();
    assertThat(told.unread()).isEqualTo(2);
    assertThat(told.named())
        .containsExactlyInAnyOrder(
            new UnreadPath("ill", "I/O error: ill"), new UnreadPath("lost+found/", DENIED));
    assertThat(files.hashed).containsExactlyInAnyOrder("a a", "a z");
    a.unread.clear();
    assertThat(verified(0).unread()).isZero();
    assertThat(files.hashed).contains("a ill", "a lost+found/x");
  }

  @Test
  @DisplayName("B2: an unreadable directory makes a listing incomplete")
  void aListingOverAFolderThatCannotBeReadIsNotComplete() {
    origin("a").put("a", "a");
    files.place("a").put("lost+found/x", "x");
    files.place("a").put("z", "z");
    origin("b").put("y", "y");
    mountTwo(OFF);
    assertThat(list("").complete()).isTrue();
    files.place("a").unread.put("lost+found/", DENIED);
    var page = list("");
    assertThat(page.entries()).extracting(Entry::key).containsExactly("a", "y", "z");
    assertThat(page.complete()).isFalse();
    assertThat(page.silent())
        .singleElement()
        .satisfies(silent -> {
          assertThat(silent.originId()).isEqualTo("a");
          assertThat(silent.reason()).contains("lost+found/", DENIED);
        });
    assertThat(list("z").complete()).isTrue();
  }

  private EntryPage list(String prefix) {
    return ask(TreeContract.LIST_ENTRIES, new ListEntries("b-1", prefix, null, null, 100));
  }

  @Test
  @DisplayName("B10: mirroring does not treat unreadable files as missing")
  void whatCannotBeReadIsNotMissing() {
    origin("a").put("k", "text");
    origin("b").put("lost+found/x", "x");
    files.place("a").unread.put("lost+found/", DENIED);
    mountTwo(EQUAL);
    var pass = mirrored();
    assertThat(text("b", "k")).isEqualTo("text");
    assertThat(brought("lost+found/x")).isZero();
    assertThat(pass.left()).isEqualTo(1);
    assertThat(pass.reason()).contains("lost+found/x", DENIED);
  }

  @Test
  @DisplayName("B2: a missing source directory is unavailable, not empty")
  void aSourceWithoutItsFolderIsUnknown() {
    origin("a").put("photos/k", "text");
    var b = origin("b");
    mount(EQUAL, new Source("a", "photos", 10), new Source("b", "photos", 20));
    until(() -> mirrored().brought() == 1);
    b.gone.add("photos");
    b.files.clear();
    var page = list("");
    assertThat(page.entries()).extracting(Entry::key).containsExactly("k");
    assertThat(page.silent()).containsExactly(new Silent("b", "no folder photos"));
    assertThat(page.complete()).isFalse();
    assertFails(FailureCode.UNAVAILABLE, () -> find("other"));
    ask(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    until(() -> String.valueOf(mirrored().reason()).contains("no folder photos"));
    assertThat(b.files).isEmpty();
    // Updating a tree does not check its existing sources again.
    put("priority", OFF, new Source("a", "photos", 10), new Source("b", "photos", 20));
    files.place("a").gone.add("photos");
    assertFails(FailureCode.UNAVAILABLE, () -> list(""));
  }

  @Test
  @DisplayName("B2: a new source directory must exist")
  void noTreeIsMadeOverAFolderThatIsNotThere() {
    origin("a").gone.add("fotos");
    deploy();
    assertThatThrownBy(() -> put("priority", OFF, new Source("a", "fotos", 10)))
        .satisfies(thrown -> {
          var failure = KintsugiException.from(thrown);
          assertThat(failure.code()).isEqualTo(FailureCode.VALIDATION_ERROR);
          assertThat(failure.detail("sources[0].path")).contains("no folder fotos", "create it");
        });
    assertThat(files.trees).isEmpty();
  }

  private void find(String key) {
    ask(TreeContract.FIND_ENTRY, new FindEntry("b-1", key));
  }

  private static void assertFails(FailureCode code, ThrowingCallable asking) {
    assertThatThrownBy(asking)
        .satisfies(thrown -> assertThat(KintsugiException.from(thrown).code()).isEqualTo(code));
  }

  @Test
  @DisplayName("B10: a key that fails to mirror is retried with backoff")
  void aKeyThatCannotBeBroughtRests() {
    origin("a").put("a:b", "text");
    files.place("a").put("good", "text");
    origin("b");
    care.refused.put(
        "a:b", KintsugiException.of(FailureCode.INVALID_REQUEST, "no such name there"));
    Promise<Void> gate = Promise.promise();
    care.bringing = gate.future();
    mountTwo(EQUAL);
    until(() -> care().mirroring() != null);
    // Schedule another pass after the running one.
    ask(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    neighbours.on(() -> {
      gate.complete();
      return Future.succeededFuture();
    });
    until(() -> !files.place("b").files.isEmpty() && mirrored().brought() == 0);
    assertThat(text("b", "good")).isEqualTo("text");
    assertThat(brought("a:b")).isEqualTo(1);
    var second = mirrored();
    assertThat(second.left()).isEqualTo(1);
    assertThat(second.reason()).contains("a:b", "no such name there");
    ask(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    until(() -> brought("a:b") == 2);
  }

  @Test
  @DisplayName("B2: a hung origin does not block heals on other origins")
  void eachOriginIsMendedByItself() {
    origin("a").put("k", "right");
    origin("b").put("k", "right");
    origin("c").put("k", "right");
    mount(HEAL, new Source("a", "", 10), new Source("b", "", 20), new Source("c", "", 30));
    verify();
    Promise<Void> gate = Promise.promise();
    files.place("a").hashing = gate.future();
    rot("a", "k");
    rot("b", "k");
    // Do not wait for the verification, which is blocked on origin a.
    ask(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    until(() -> text("b", "k").equals("right") && care.mended.size() == 1);
    assertThat(text("a", "k")).isEqualTo("wrong");
    neighbours.on(() -> {
      gate.complete();
      return Future.succeededFuture();
    });
    until(() -> text("a", "k").equals("right"));
  }

  /// Corrupts a file and records that in the catalog, as another node would.
  private void rot(String origin, String path) {
    files.place(origin).put(path, "wrong");
    var known = record(origin, path);
    files.records.put(
        new FileName(origin, path),
        new FileRecord(
            origin,
            path,
            known.stamp(),
            known.sha256(),
            known.verified(),
            PlayedFiles.sha256("wrong".getBytes(java.nio.charset.StandardCharsets.UTF_8))));
  }

  @Test
  void veryMuchThatNobodyCanMendHoldsUpNothing() {
    for (var id : List.of("a", "b", "z")) {
      origin(id).put("k", "right");
    }
    mount(HEAL, new Source("a", "", 10), new Source("b", "", 20), new Source("z", "", 30));
    verify();
    rot("a", "k");
    rot("z", "k");
    Promise<Void> gate = Promise.promise();
    files.place("a").hashing = gate.future();
    var known = record("z", "k");
    for (int i = 0; i < 10_000; i++) {
      var path = "x" + i;
      files.records.put(
          new FileName("a-of-no-tree", path),
          new FileRecord(
              "a-of-no-tree",
              path,
              known.stamp(),
              known.sha256(),
              known.verified(),
              "0".repeat(64)));
    }
    ask(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    until(() -> states(care()).contains("a mending"));
    neighbours.on(() -> {
      gate.complete();
      return Future.succeededFuture();
    });
    until(() -> text("z", "k").equals("right") && care.mended.size() == 2);
    assertThat(care.mended).extracting(CopyMended::originId).containsExactlyInAnyOrder("a", "z");
  }

  @Test
  void rotOfAFileThatIsGoneIsTakenForNewOnlyOnceItIsBack() {
    var at =
        new io.kintsugi.contract.origin.OriginFileReadContract.FileStamp(5, PlayedFiles.AT, null);
    var rot = new FileRecord("a", "k", at, "1".repeat(64), PlayedFiles.AT, "2".repeat(64));
    files.records.put(new FileName("a", "k"), rot);
    var heard = new ArrayList<Damage>();
    var rots =
        neighbours.on(() -> {
          var mine = new CorruptReplicaRegistry(neighbours.env.join());
          mine.whenFound(heard::add);
          return mine.load().map(mine);
        });
    assertThat(heard).hasSize(1);
    neighbours.on(() -> {
      rots.forget(rots.all().getFirst());
      return rots.load();
    });
    assertThat(heard).hasSize(1);
    assertThat(rots.all()).isEmpty();
    assertThat(rots.known()).hasSize(1);
    neighbours.on(() -> {
      rots.proved(rot);
      return Future.succeededFuture();
    });
    assertThat(heard).hasSize(2);
    assertThat(rots.all()).hasSize(1);
  }

  @Test
  void restsGrowLongerUpToABoundAndEnd() {
    var nanos = new long[] {5};
    var rests = new PerKeyBackoff(() -> nanos[0], Duration.ofMinutes(3));
    assertThat(rests.isOver("k")).isTrue();
    for (var minutes : new int[] {1, 2, 3, 3}) {
      rests.begin("k", "why");
      assertThat(rests.left("k")).isEqualTo(Duration.ofMinutes(minutes));
      assertThat(rests.isOver("k")).isFalse();
      nanos[0] += Duration.ofMinutes(minutes).toNanos();
      assertThat(rests.isOver("k")).isTrue();
      assertThat(rests.reason("k")).isEqualTo("why");
    }
    rests.end("k");
    rests.begin("k", "again");
    assertThat(rests.left("k")).isEqualTo(Duration.ofMinutes(1));
    for (int i = 0; i < 20_000; i++) {
      rests.begin("k" + i, "very many");
    }
    assertThat(rests.reason("k")).isNull();
  }

  @Test
  void aPassThatLeftSomethingIsNotMadeEachMinuteForEver() {
    var end = PlayedFiles.AT;
    assertThat(VerificationSchedule.nextPass(end, false, null)).isEqualTo(end.plusSeconds(600));
    assertThat(VerificationSchedule.nextPass(end, true, null)).isEqualTo(end.plusSeconds(60));
    assertThat(VerificationSchedule.nextPass(end, false, Duration.ofMinutes(2)))
        .isEqualTo(end.plusSeconds(120));
    assertThat(VerificationSchedule.nextPass(end, false, Duration.ofHours(20)))
        .isEqualTo(end.plusSeconds(600));
  }
}
