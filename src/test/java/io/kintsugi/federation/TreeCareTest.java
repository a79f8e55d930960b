package io.kintsugi.federation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.TreeContract.Copy;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeMaintenanceContract;
import io.kintsugi.contract.TreeMaintenanceContract.Care;
import io.kintsugi.contract.TreeMaintenanceContract.CopyMended;
import io.kintsugi.contract.TreeMaintenanceContract.Damage;
import io.kintsugi.contract.TreeMaintenanceContract.SourceVerified;
import io.kintsugi.contract.TreeMaintenanceContract.Verification;
import io.kintsugi.contract.TreeMaintenanceContract.VerifyTree;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileName;
import io.kintsugi.contract.origin.OriginFileSyncContract.RefreshFile;
import io.kintsugi.contract.origin.OriginFileSyncContract.Trust;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests verification, healing and mirroring of trees against fakes (B2, B10).
@Timeout(60)
class TreeCareTest extends CareBed {
  private static final Instant LATER = PlayedFiles.AT.plusSeconds(60);

  @Test
  @DisplayName("B2: verification hashes every file and keeps its records during an outage")
  void allFilesAreRead() {
    var a = origin("a");
    for (int i = 0; i < 450; i++) {
      a.put("d/%03d".formatted(i), "text " + i);
    }
    origin("b").put("x", "x");
    mount(OFF, new Source("a", "d", 10), new Source("b", "", 20));
    assertThat(care().verification()).isNull();
    assertThat(care().due()).isNull();
    var told = Objects.requireNonNull(verify().verification());
    assertThat(told.sources()).extracting(SourceVerified::files).containsExactly(450L, 1L);
    assertThat(told.sources()).allMatch(source -> source.unread() == 0 && source.ended());
    assertThat(files.records).hasSize(451);
    a.failing = KintsugiException.of(FailureCode.UNAVAILABLE, "the disk is gone");
    ask(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    until(() -> Objects.requireNonNull(care().verification()).sources().getFirst().error() != null);
    var open = Objects.requireNonNull(care().verification());
    assertThat(open.ended()).isNull();
    assertThat(open.sources().getFirst().error()).isEqualTo("the disk is gone");
    assertThat(files.records).hasSize(451);
    a.failing = null;
    assertThat(Objects.requireNonNull(verify().verification()).sources().getFirst().files())
        .isEqualTo(450);
  }

  @Test
  @DisplayName("B2: verification resumes from its checkpoint")
  void theNextLifeGoesOn() {
    var a = origin("a");
    for (int i = 0; i < 9; i++) {
      a.put("k" + i, "text " + i);
    }
    var so = new SourceVerified("a", "", "k5", false, 6, 36, 36, 0, 0, null);
    care.verifications.put(
        "b-1", new Verification("b-1", neighbours.env.join().clock().instant(), null, List.of(so)));
    mount(OFF, new Source("a", "", 10));
    until(() -> {
      var now = care().verification();
      return now != null && now.ended() != null;
    });
    assertThat(files.hashed).containsExactly("a k6", "a k7", "a k8");
    var told = Objects.requireNonNull(care().verification()).sources().getFirst();
    assertThat(told.files()).isEqualTo(9);
    until(() -> Objects.requireNonNull(care.verifications.get("b-1")).ended() != null);
  }

  @Test
  @DisplayName("B2: corruption is reported once when healing is off")
  void rotIsTold() {
    origin("a").put("k", "right");
    origin("b").put("k", "right");
    mount(OFF, new Source("a", "", 10), new Source("b", "", 20));
    verify();
    assertThat(complaint()).isNull();
    files.place("a").put("k", "wrong");
    assertThat(states(verify())).containsExactly("a found");
    until(() ->
        "a found".equals(states(care()).getFirst())
            && care().damages().getFirst().reason() != null);
    assertThat(care().damages().getFirst().reason()).contains("Healing is disabled for b-1");
    verify();
    assertThat(care.rots).hasSize(1);
    assertThat(care.refreshes).isEmpty();
    assertThat(relation("k", "a")).isEqualTo(Copy.ROTTEN);
    assertThat(complaint()).contains("1 corrupt", "a:k");
    files.place("a").put("k", "right");
    verify();
    until(() -> care().damages().isEmpty());
    assertThat(complaint()).isNull();
  }

  @Test
  @DisplayName("B2, B10: a corrupt replica is backed up and healed from a verified donor")
  void rotIsMended() {
    origin("a").put("k", "right");
    origin("b").put("k", "right");
    mount(HEAL, new Source("a", "", 10), new Source("b", "", 20));
    verify();
    files.place("a").put("k", "wrong");
    var judged = Objects.requireNonNull(files.place("a").files.get("k")).stamp();
    verify();
    until(() -> !care.mended.isEmpty() && care().damages().isEmpty());
    assertThat(text("a", "k")).isEqualTo("right");
    assertThat(relation("k", "a")).isNotEqualTo(Copy.ROTTEN);
    var order = care.refreshes.getFirst();
    assertThat(order.trust()).isEqualTo(Trust.SOURCE_ONLY);
    assertThat(order.fromStamp())
        .isEqualTo(Objects.requireNonNull(files.place("b").files.get("k")).stamp());
    var replaced = Objects.requireNonNull(order.replaced());
    assertThat(replaced.stamp()).isEqualTo(judged);
    assertThat(replaced.keep()).isTrue();
    assertThat(care.mended)
        .singleElement()
        .satisfies(event -> {
          assertThat(event.how()).isEqualTo(CopyMended.MENDED);
          assertThat(event.fromOriginId()).isEqualTo("b");
          assertThat(event.keptAs()).isEqualTo("kept");
        });
    assertThat(Objects.requireNonNull(files.records.get(new FileName("a", "k"))).rotSha256())
        .isNull();
  }

  @Test
  @DisplayName("B2: corruption without a donor is unrecoverable")
  void whatNobodyHasIsUnmendable() {
    origin("a").put("only", "right");
    files.place("a").put("k", "right");
    origin("b").put("k", "other");
    mount(HEAL, new Source("a", "", 10), new Source("b", "", 20));
    verify();
    files.place("a").put("only", "wrong");
    files.place("a").put("k", "wrong");
    verify();
    until(() -> states(care()).equals(List.of("a unmendable", "a unmendable")));
    assertThat(care.refreshes).isEmpty();
    assertThat(complaint()).contains("2 corrupt", "unmendable");
    assertThat(text("a", "k")).isEqualTo("wrong");
  }

  @Test
  @DisplayName("B2: healing waits for an unreachable origin")
  void rotWaitsForASilentOrigin() {
    origin("a").put("k", "right");
    var b = origin("b");
    b.put("k", "right");
    mount(HEAL, new Source("a", "", 10), new Source("b", "", 20));
    verify();
    b.failing = KintsugiException.of(FailureCode.UNAVAILABLE, "unplugged");
    files.place("a").put("k", "wrong");
    ask(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    until(() -> states(care()).equals(List.of("a waiting")));
    assertThat(care().damages().getFirst().reason()).contains("unplugged");
    b.failing = null;
    verify();
    until(() -> text("a", "k").equals("right"));
  }

  @Test
  @DisplayName("G2: a healed replica is read back")
  void whatWasBroughtIsRead() {
    origin("a").put("k", "right");
    origin("b").put("k", "right");
    mount(HEAL, new Source("a", "", 10), new Source("b", "", 20));
    verify();
    care.wrong = "worse";
    files.place("a").put("k", "wrong");
    verify();
    until(() -> states(care()).equals(List.of("a failed")));
    assertThat(care.mended).isEmpty();
    assertThat(relation("k", "a")).isEqualTo(Copy.ROTTEN);
    care.wrong = null;
    verify();
    until(() -> text("a", "k").equals("right") && care().damages().isEmpty());
  }

  @Test
  @DisplayName("B10: mirroring synchronizes missing and differing replicas")
  void copiesAreKeptEqual() {
    var a = origin("a");
    var b = origin("b");
    origin("c").put("p/k", "same");
    a.put("k", "same");
    a.put("new", "only on a");
    a.put("old", "the newest text".getBytes(UTF_8), LATER);
    b.put("old", "older");
    b.put("wrong", "an external change".getBytes(UTF_8), LATER);
    a.put("wrong", "preferred");
    mount(EQUAL, new Source("a", "", 10), new Source("b", "", 20), new Source("c", "p", 30));
    until(() -> {
      var pass = care().mirroring();
      return pass != null && pass.ended() != null && care.mended.size() == 7;
    });
    for (var key : List.of("k", "new", "old", "wrong")) {
      assertThat(text("b", key)).as(key).isEqualTo(text("a", key));
      assertThat(text("c", "p/" + key)).as(key).isEqualTo(text("a", key));
    }
    assertThat(care.mended).extracting(CopyMended::how).containsOnly("copied", "updated");
    assertThat(kept()).containsExactlyInAnyOrder("old", "wrong");
    var pass = Objects.requireNonNull(care().mirroring());
    assertThat(pass.left()).isZero();
    assertThat(pass.brought()).isEqualTo(7);
    ask(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    until(() ->
        Objects.requireNonNull(care().mirroring()).keys() == 4
            && Objects.requireNonNull(care().mirroring()).brought() == 0
            && Objects.requireNonNull(care().mirroring()).ended() != null);
    assertThat(care.refreshes).hasSize(7);
  }

  private List<String> kept() {
    return care.refreshes.stream()
        .filter(order -> Objects.requireNonNull(order.replaced()).keep())
        .map(RefreshFile::path)
        .toList();
  }

  @Test
  @DisplayName("B10: mirroring pauses while an origin is unreachable")
  void nothingIsMadeEqualWhileAnOriginIsSilent() {
    origin("a").put("k", "text");
    var b = origin("b");
    b.failing = KintsugiException.of(FailureCode.UNAVAILABLE, "unplugged");
    mount(EQUAL, new Source("a", "", 10), new Source("b", "", 20));
    until(() ->
        care().mirroring() != null && Objects.requireNonNull(care().mirroring()).reason() != null);
    assertThat(Objects.requireNonNull(care().mirroring()).reason()).contains("b: unplugged");
    assertThat(care.refreshes).isEmpty();
    b.failing = null;
    ask(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    until(() -> text("b", "k").equals("text"));
  }

  @Test
  void whatATreeWantsIsChecked() {
    origin("a");
    deploy();
    assertRefused("keep_both", EQUAL, "keep_both");
    assertRefused("priority", new Care("always", Care.NEVER, 0), "off, heal or equal");
    assertRefused("priority", new Care(Care.OFF, 1000, 0), "hour");
    assertRefused("priority", new Care(Care.OFF, Care.NEVER, -1), "negative");
    put("priority", EQUAL, new Source("a", "", 10));
    vertx.undeploy(deployed).await();
  }

  private void assertRefused(String conflicts, Care request, String word) {
    assertThatThrownBy(() -> put(conflicts, request, new Source("a", "", 10)))
        .isInstanceOfSatisfying(
            KintsugiException.class,
            failure -> {
              assertThat(failure.code()).isEqualTo(FailureCode.VALIDATION_ERROR);
              assertThat(failure.text()).contains(word);
            });
  }

  @Test
  void aTreeIsReadWhenItIsTime() {
    origin("a").put("k", "text");
    mount(new Care(Care.OFF, 3_600_000, 0), new Source("a", "", 10));
    until(() -> {
      var now = care().verification();
      return now != null && now.ended() != null;
    });
    assertThat(files.hashed).containsExactly("a k");
    var told = care();
    assertThat(told.due())
        .isEqualTo(
            Objects.requireNonNull(Objects.requireNonNull(told.verification()).ended())
                .plusSeconds(3_600));
    assertThat(told.damages()).extracting(Damage::path).isEmpty();
  }
}
