package io.kintsugi.storage.tree.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.kintsugi.storage.tree.maintenance.ReplicaHealPlan.HealAction;
import io.kintsugi.storage.tree.maintenance.ReplicaHealPlan.SyncAction;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the heal and mirror decisions for replicas (B2, B10).
class ReplicaHealPlanTest {
  private static final Instant OLD = Instant.parse("2026-01-01T00:00:00Z");
  private static final Instant NEW = Instant.parse("2026-02-01T00:00:00Z");
  private static final String ONE = "1".repeat(64);
  private static final String OTHER = "2".repeat(64);

  private static FileReplica replica(
      String origin, long size, Instant at, @Nullable String hash, @Nullable String corruptHash) {
    return replica(origin, new Fingerprint(size, at, "t"), "t", hash, corruptHash);
  }

  private static FileReplica replica(
      String origin,
      Fingerprint fingerprint,
      String readTag,
      @Nullable String hash,
      @Nullable String corruptHash) {
    var read = new Fingerprint(fingerprint.sizeBytes(), fingerprint.modified(), readTag);
    var record = hash == null ? null : new FileRecord(origin, "k", read, hash, NEW, corruptHash);
    return new FileReplica(new Source(origin, "", 10), 0, "k", fingerprint, record);
  }

  private static HealAction planHeal(List<FileReplica> copies, Map<String, String> unreachable) {
    return ReplicaHealPlan.planHeal(
        "a",
        "k",
        copies,
        unreachable,
        Comparator.comparing((FileReplica replica) -> replica.source().originId()).reversed());
  }

  @Test
  @DisplayName("B2: donors must be able to match, and verified ones come first")
  void prefersVerifiedDonors() {
    var corrupt = replica("a", 5, OLD, ONE, OTHER);
    var intact = replica("b", 5, OLD, ONE, null);
    var unhashed = replica("c", 5, NEW, null, null);
    var preferred = replica("d", 5, NEW, ONE, null);
    var copies =
        List.of(
            unhashed,
            corrupt,
            intact,
            replica("e", 6, OLD, null, null),
            replica("f", 5, OLD, OTHER, null),
            replica("g", 5, OLD, ONE, OTHER),
            preferred);
    assertThat(planHeal(copies, Map.of()))
        .isEqualTo(new HealAction.Heal(corrupt, ONE, List.of(preferred, intact, unhashed)));
    assertThat(planHeal(List.of(corrupt), Map.of()))
        .isEqualTo(new HealAction.Heal(corrupt, ONE, List.of()));
  }

  @Test
  @DisplayName("B2: a changed, missing or unreachable replica is not healed")
  void changedReplicaIsVerifiedAgain() {
    var written = replica("a", new Fingerprint(5, OLD, "later"), "t", ONE, OTHER);
    assertThat(planHeal(List.of(written), Map.of())).isEqualTo(new HealAction.Reverify(written));
    var another = replica("a", 5, NEW, null, null);
    assertThat(planHeal(List.of(another), Map.of())).isEqualTo(new HealAction.Reverify(another));
    assertThat(planHeal(List.of(), Map.of("a", "unplugged")))
        .isEqualTo(new HealAction.Unreachable("unplugged"));
    assertThat(planHeal(List.of(), Map.of("b", "unplugged"))).isEqualTo(new HealAction.Gone());
  }

  private static SyncAction planSync(String origin, List<FileReplica> copies, FileReplica primary) {
    return ReplicaHealPlan.planSync(new Source(origin, "", 10), copies, primary, ONE);
  }

  @Test
  @DisplayName("B10: an overwritten replica is backed up regardless of timestamps")
  void overwrittenReplicaIsBackedUp() {
    var primary = replica("a", 5, NEW, ONE, null);
    assertThat(planSync("a", List.of(primary), primary)).isEqualTo(new SyncAction.InSync());
    assertThat(planSync("b", List.of(primary), primary))
        .isEqualTo(new SyncAction.Transfer(null, false));
    var same = replica("b", 5, OLD, ONE, null);
    assertThat(planSync("b", List.of(primary, same), primary)).isEqualTo(new SyncAction.InSync());
    var older = replica("b", 6, OLD, null, null);
    assertThat(planSync("b", List.of(primary, older), primary))
        .isEqualTo(new SyncAction.Transfer(older, true));
    var asOld = replica("b", 6, NEW, null, null);
    assertThat(planSync("b", List.of(primary, asOld), primary))
        .isEqualTo(new SyncAction.Transfer(asOld, true));
    var unhashed = replica("b", 5, OLD, null, null);
    assertThat(planSync("b", List.of(primary, unhashed), primary))
        .isEqualTo(new SyncAction.HashFirst(unhashed));
    var corrupt = replica("b", 5, OLD, ONE, OTHER);
    assertThat(planSync("b", List.of(primary, corrupt), primary))
        .isEqualTo(new SyncAction.LeaveToHealer());
  }
}
