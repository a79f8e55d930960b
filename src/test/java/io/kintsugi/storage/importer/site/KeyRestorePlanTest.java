package io.kintsugi.storage.importer.site;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.CatalogImportContract.VisibleVersion;
import io.kintsugi.contract.importer.ReplicaRestoreContract.KeyOutcome;
import io.kintsugi.contract.importer.ReplicaRestoreContract.RestoreOrder;
import io.kintsugi.contract.importer.ReplicaRestoreContract.StartReplicaRestore;
import io.kintsugi.contract.importer.ReplicationContract.SiteAddress;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.storage.importer.source.SourceVersion;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// A version is named after the second of its write. The restore is to 10, and has begun at 20.
class KeyRestorePlanTest {
  private static KeyRestorePlan plan(boolean remove, List<Integer> replica, Integer... here) {
    return plan(true, remove, replica, here);
  }

  private static KeyRestorePlan plan(
      boolean versioned, boolean remove, List<Integer> replica, Integer... here) {
    var address = new SiteAddress("https://b", null);
    var request = new StartReplicaRestore("b", at(10), remove, address, AcceptedRisks.NONE);
    return KeyRestorePlan.of(
        new RestoreOrder("1", request, 1L, at(20), null),
        replica.stream().map(n -> new SourceVersion("k", "v" + n, 1, "e", at(n), false)).toList(),
        Stream.of(here).map(KeyRestorePlanTest::local).toList(),
        versioned);
  }

  private static LocalVersion local(int second) {
    var visible = new VisibleVersion("v" + second, "e", "", false);
    return new LocalVersion(
        "k", visible.id(), 1, "e", at(second), null, null, "", "", false, false, visible);
  }

  private static Instant at(int second) {
    return Instant.ofEpochSecond(second);
  }

  @Test
  void appendsOnlyWhatIsMissing() {
    assertThat(plan(false, List.of(5, 15, 21), 5, 15).copies())
        .map(SourceVersion::id)
        .containsExactly("v21");
    assertThat(plan(false, List.of(5, 21)).copies()).hasSize(2);
    assertThat(plan(false, List.of(5), 5, 15).revivedId()).isEqualTo("v5");
  }

  @Test
  void returnsToAVersionThatTheReplicaNeverHad() {
    assertThat(plan(true, List.of(5), 5, 8, 15).revivedId()).isEqualTo("v8");
    assertThat(plan(true, List.of(), 8, 15).revivedId()).isEqualTo("v8");
  }

  @Test
  void keepsAnObjectWithoutVersionsThatReachedTheReplicaLate() {
    assertThat(plan(false, true, List.of(21), 8).outcome()).isEqualTo(KeyOutcome.UNCHANGED);
    assertThat(plan(true, true, List.of(21), 8).outcome()).isEqualTo(KeyOutcome.RESTORED);
  }

  @Test
  void sparesLaterWritesAndWhatTheReplicaNeverHad() {
    assertThat(plan(true, List.of(5, 21), 5, 22).outcome()).isEqualTo(KeyOutcome.SKIPPED);
    assertThat(plan(true, List.of(), 5).outcome()).isEqualTo(KeyOutcome.UNCHANGED);
    assertThat(plan(true, List.of(5), 5, 8).outcome()).isEqualTo(KeyOutcome.UNCHANGED);
    assertThat(plan(false, List.of(), 15).outcome()).isEqualTo(KeyOutcome.NEWER);
    assertThat(plan(true, List.of(), 15).outcome()).isEqualTo(KeyOutcome.REMOVED);
  }
}
