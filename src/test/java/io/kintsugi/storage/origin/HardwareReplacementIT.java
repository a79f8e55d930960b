package io.kintsugi.storage.origin;

import static io.kintsugi.contract.catalog.CatalogDirectoryContract.CLAIM_ORIGINS;
import static io.kintsugi.contract.catalog.CatalogDirectoryContract.LIST_ORIGIN_OWNERS;
import static io.kintsugi.contract.catalog.CatalogDirectoryContract.MOVE_DISK;
import static io.kintsugi.contract.catalog.CatalogDirectoryContract.REINSTATE_DISK;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ListOriginOwners;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.MoveDisk;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.MoveStamp;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginOwner;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogLeaseContract.ReleaseLease;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDrain;
import io.kintsugi.contract.origin.DrainAction;
import io.kintsugi.contract.origin.DrainState;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ReplaceOrigin;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.AppendJournal;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangeOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginChange;
import io.kintsugi.contract.origin.OriginRegistryContract.RemoveOrigin;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.metadata.catalog.CatalogFixture;
import io.kintsugi.storage.origin.OriginClusterFixture.Node;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the tables in `docs/how-to/replace-hardware.md` (F3). Node n1 starts with two disks.
class HardwareReplacementIT {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  @TempDir private Path root;
  private OriginClusterFixture cluster;
  private Node n1;

  @BeforeEach
  void start() throws IOException {
    cluster = new OriginClusterFixture(root);
    n1 = cluster.start("n1", "a", "b");
    cluster.recordNodes();
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  @Test
  void changeOfThePoolWaitsForThatOfAnotherNodeAndSeesIt() {
    var lease = new AcquireLease("pool-change", "n2/1");
    cluster.catalog.call(CatalogLeaseContract.ACQUIRE_LEASE, lease);
    var drain =
        n1.send(OriginRegistryContract.DRAIN_ORIGIN, new DrainOrigin("n1-a", DrainAction.START));
    await().during(Duration.ofMillis(300)).until(() -> !drain.isComplete());

    cluster.catalog.call(
        CatalogRegistryContract.SAVE_DRAIN, new SaveDrain("n1-b", DrainState.RUNNING, null));
    cluster.catalog.call(
        CatalogLeaseContract.RELEASE_LEASE, new ReleaseLease(lease.name(), lease.holder()));

    await().atMost(TIMEOUT).until(drain::isComplete);
    assertThat(drain.cause()).extracting(Risk::refusedBy).isEqualTo(Risk.WRITES_STOP);
  }

  /// @param disks origin ids and directories in turn
  private static void assertUses(Node node, String... disks) {
    await()
        .atMost(TIMEOUT)
        .pollDelay(Duration.ZERO)
        .untilAsserted(() -> {
          var used = node.disks();
          assertThat(used).hasSize(disks.length / 2);
          for (int i = 0; i < disks.length; i += 2) {
            assertThat(used).containsEntry(disks[i], disks[i + 1]);
          }
          assertThat(node.problem).isNull();
        });
  }

  private void assertRefused(String node, List<String> disks, String... messageParts) {
    assertThatThrownBy(() -> cluster.start(node, disks.toArray(String[]::new)))
        .hasMessageContainingAll(messageParts);
  }

  private List<String> owners() {
    return cluster.catalog.call(LIST_ORIGIN_OWNERS, new ListOriginOwners()).owners().stream()
        .map((OriginOwner owner) -> owner.originId() + "@" + owner.node())
        .toList();
  }

  private static void change(Node node, String id, String json) {
    node.call(
        OriginRegistryContract.CHANGE_ORIGIN,
        new ChangeOrigin(
            id, JsonCodec.decode(json, OriginChange.class), OriginFixture.STOPPED_WRITES));
  }

  private void wipe(String... directories) throws IOException {
    for (var directory : directories) {
      OwnerOnlyFiles.deleteRecursively(cluster.path(directory));
      Files.createDirectories(cluster.path(directory));
    }
  }

  @Test
  void disksOfDeadNodeWorkInNewNodeAtOtherPathsWithTheirSettings() throws IOException {
    var incarnation = n1.origin("n1-a").incarnation();
    change(n1, "n1-b", "{\"priority\":7}");
    n1.add("extra", "extra");
    n1.call(OriginRegistryContract.DRAIN_ORIGIN, new DrainOrigin("extra", DrainAction.START));
    n1.stop();
    cluster.move("n1/a", "n2/b");
    cluster.move("n1/b", "n2/x");
    cluster.move("n1/extra", "n2/y");

    var n2 = cluster.start("n2", "a", "b", "x", "y");

    assertUses(n2, "n2-a", "a", "n1-a", "b", "n1-b", "x", "extra", "y");
    assertThat(n2.origin("n1-a").incarnation()).isEqualTo(incarnation);
    assertThat(n2.origin("n1-b").priority()).isEqualTo(7);
    assertThat(n2.origin("extra").flags()).contains(OriginState.DRAINING);
    n2.stop();
    assertUses(cluster.start("n2", "a", "b"), "n2-a", "a", "n1-a", "b", "n1-b", "x", "extra", "y");
  }

  @Test
  void runningNodeTakesDisksByReloadAndByCommand() throws IOException {
    var n2 = cluster.start("n2", "a");
    n1.stop();
    cluster.move("n1/a", "n2/x");
    cluster.move("n1/b", "n2/y");

    n2.reload("a", "x");
    assertThat(owners()).containsExactly("n1-a@n2", "n1-b@n1", "n2-a@n2");
    assertThat(n2.add("any-id", "y")).isEqualTo("n1-b");

    assertThat(n2.disks()).isEqualTo(Map.of("n2-a", "a", "n1-a", "x", "n1-b", "y"));
    assertThatThrownBy(() -> n2.add("n1-b", "y")).hasMessageContaining("already exists");
    n2.stop();
    assertUses(cluster.start("n2", "a", "x"), "n2-a", "a", "n1-a", "x", "n1-b", "y");
  }

  @Test
  void disksReturnAfterTheirNodeWasRemoved() throws IOException {
    n1.stop();
    cluster.removeNode("n1", "n1-a", "n1-b");
    cluster.move("n1/b", "n2/b");
    cluster.setFence(FenceCode.CHECKING);

    n1 = cluster.start("n1", "a");
    await().atMost(TIMEOUT).until(() -> n1.problem != null);
    cluster.setFence(FenceCode.READY);

    assertUses(n1, "n1-a", "a");
    assertUses(cluster.start("n2", "b"), "n1-b", "b");
  }

  @Test
  void removedDiskReturnsOnlyOnRequest() throws IOException {
    n1.call(
        OriginRegistryContract.REMOVE_ORIGIN,
        new RemoveOrigin("n1-b", AcceptedRisks.FORCED_REMOVAL));
    cluster.setFence(FenceCode.READY);
    assertUses(n1, "n1-a", "a");
    n1.stop();

    assertRefused("n1", List.of("a", "b"), "was removed", "kintsugi origins add n1-b local path=");
    n1 = cluster.start("n1", "a");
    n1.add("n1-b", "b");

    assertUses(n1, "n1-a", "a", "n1-b", "b");
  }

  @Test
  void reinstalledNodeKeepsItsOldDisksAndReplacesBlankOnes() throws IOException {
    n1.stop();
    cluster.move("n1/b", "shelf");
    wipe("n1/data", "n1/b");

    n1 = cluster.start("n1", "a", "b");

    assertUses(n1, "n1-a", "a");
    assertThat(n1.origin("n1-b").marker()).isEqualTo(MarkerState.BLANK);
    assertThat(n1.origin("n1-b").reason()).contains("kintsugi origins replace n1-b");
    n1.call(OriginContract.REPLACE_ORIGIN, new ReplaceOrigin("n1-b"));
    assertUses(n1, "n1-a", "a", "n1-b", "b");

    cluster.move("shelf", "n2/b");
    assertThat(cluster.start("n2", "b").origin("n2-b").marker()).isEqualTo(MarkerState.FOREIGN);
  }

  @Test
  void reinstalledNodeWithOtherBlankDisksMustBeRemovedFirst() throws IOException {
    n1.stop();
    wipe("n1/data");
    cluster.catalog.sql("UPDATE change_sequence SET written = true");

    assertRefused("n1", List.of("x"), "'kintsugi nodes remove n1'");
    cluster.removeNode("n1", "n1-a", "n1-b");

    assertUses(cluster.start("n1", "x"), "n1-x", "x");
  }

  @Test
  void nameOfRemovedNodeIsReusedWithBlankDisks() throws IOException {
    n1.stop();
    cluster.removeNode("n1", "n1-a", "n1-b");
    wipe("n1/a", "n1/b");

    n1 = cluster.start("n1", "a", "b");

    assertUses(n1, "n1-a-2", "a", "n1-b-2", "b");
    cluster.loseDatabase();
    n1 = cluster.start("n1", "a", "b");
    cluster.rebuild();
    assertUses(n1, "n1-a-2", "a", "n1-b-2", "b");
  }

  @Test
  void oldOwnerGetsItsDisksBackOnlyIfItHasThem() throws IOException {
    n1.stop();
    cluster.copy("n1/a", "clone");
    cluster.move("n1/a", "n2/a");
    cluster.start("n2", "a").stop();

    assertRefused("n1", List.of("a", "b"), "n1-a has moved to node n2", "a-new=");
    assertThat(cluster.path("n1/a")).doesNotExist();
    cluster.move("clone", "n1/a");
    assertRefused("n1", List.of("a", "b"), "is a copy of disk n1-a", "node n2");
    assertThat(owners()).containsExactly("n1-a@n2", "n1-b@n1");

    cluster.swap("n1/a", "n2/a");
    n1 = cluster.start("n1", "a", "b");
    assertUses(n1, "n1-a", "a", "n1-b", "b");
    assertRefused("n2", List.of("a"), "is a copy of disk n1-a", "node n1");
    wipe("n2/a");
    assertUses(cluster.start("n2", "a"), "n2-a", "a");
  }

  @Test
  void diskOfRunningNodeMovesOnlyOnceItIsDisabled() throws IOException {
    cluster.copy("n1/a", "n2/a");
    // As after a failover of the database.
    cluster.catalog.sql("UPDATE origin_owner SET expires_at = now()");

    assertRefused(
        "n2", List.of("a"), "node n1, which is running", "origins set n1-a enabled=false");
    var n2 = cluster.start("n2");
    assertThatThrownBy(() -> n2.add("n1-a", "a")).hasMessageContaining("which is running");
    assertThat(cluster.path("n2/a/journal/move")).doesNotExist();
    var move = new MoveDisk("n1-b", "n2", new MoveStamp(1, 1));
    cluster.catalog.sql("UPDATE origin_owner SET expires_at = now() + interval '1 hour'");
    assertThat(cluster.catalog.expectFailure(MOVE_DISK, move)).hasMessageContaining("is running");

    change(n1, "n1-a", "{\"enabled\":false}");
    wipe("n1/a");
    await().atMost(TIMEOUT).ignoreExceptions().until(() -> n2.add("n1-a", "a").equals("n1-a"));
    assertUses(n2, "n1-a", "a");
    assertUses(n1, "n1-b", "b");
  }

  @Test
  void disksAreSwappedBetweenNodesAndPaths() throws IOException {
    cluster.start("n2", "a", "b");
    change(n1, "n1-a", "{\"priority\":7}");
    change(n1, "n1-b", "{\"priority\":8}");
    cluster.stopNodes();
    cluster.swap("n1/a", "n2/a");
    cluster.swap("n1/a", "n1/b");
    cluster.setFence(FenceCode.CHECKING);

    n1 = cluster.start("n1", "a", "b");
    var n2 = cluster.start("n2", "a", "b");

    assertUses(n1, "n1-b", "a", "n2-a", "b");
    assertUses(n2, "n1-a", "a", "n2-b", "b");
    cluster.setFence(FenceCode.READY);
    await()
        .atMost(TIMEOUT)
        .until(() -> cluster.catalog.sql("SELECT min(version) FROM origin_definition") == 2);
    assertUses(n1, "n1-b", "a", "n2-a", "b");
    assertUses(n2, "n1-a", "a", "n2-b", "b");
  }

  @Test
  void disksTakeThePlacesOfConfiguredAndAddedOnesThatFailed() throws IOException {
    var n2 = cluster.start("n2", "a");
    n2.add("added", "x");
    n1.stop();
    cluster.swap("n1/a", "n2/a");
    cluster.swap("n1/b", "n2/x");

    n2.add("n1-b", "x");
    cluster.setFence(FenceCode.READY);

    assertUses(n2, "n1-a", "a", "n1-b", "x");
    assertThat(n2.origin("added").reason()).isEqualTo("no node hosts the origin");
    n2.stop();
    assertUses(cluster.start("n2", "a"), "n1-a", "a", "n1-b", "x");
  }

  @Test
  void renamedNodeKeepsMovedDisks() throws IOException {
    n1.stop();
    wipe("n1/data");
    cluster.move("n1", "n2");
    cluster.start("n2", "a", "b").stop();
    cluster.move("n2", "n3");

    assertUses(cluster.start("n3", "a", "b"), "n1-a", "a", "n1-b", "b");
    assertThat(cluster.catalog.sql("SELECT count(*) FROM disk_move WHERE node = 'n3'"))
        .isEqualTo(2);
  }

  @Test
  void moveThatIsInterruptedAtAnyStepIsRepeatedByAnotherNode() throws IOException {
    n1.stop();
    cluster.removeNode("n1", "n1-a", "n1-b");
    var holder = "n1";
    for (var step : List.of(REINSTATE_DISK, MOVE_DISK, CLAIM_ORIGINS)) {
      var next = holder + "x";
      cluster.move(holder + "/a", next + "/a");
      cluster.fail(next, step);
      assertRefused(next, List.of("a"), "cut off");
      holder = next;
    }
    cluster.move(holder + "/a", "n2/a");

    assertUses(cluster.start("n2", "a"), "n1-a", "a");
  }

  @Test
  void moveOutlastsRebuildInWhichOnlyTheOldOwnerRunsWithCopy() throws IOException {
    n1.stop();
    cluster.copy("n1/a", "n2/a");
    cluster.start("n2", "a");
    cluster.loseDatabase();

    n1 = cluster.start("n1", "a", "b");
    cluster.rebuild();

    await().atMost(TIMEOUT).until(() -> n1.problem != null);
    assertThat(n1.problem).contains("is a copy of disk n1-a");
    assertThat(owners()).doesNotContain("n1-a@n1");
    assertUses(cluster.start("n2", "a"), "n1-a", "a");
    n1.reload("b");
    assertUses(n1, "n1-b", "b");
  }

  @Test
  void rebuildListsMovedDiskUnderItsNewNodeAndJournalsMovesMadeMeanwhile() throws IOException {
    n1.stop();
    cluster.move("n1/a", "n2/a");
    cluster.start("n2", "a");
    cluster.loseDatabase();
    cluster.move("n1/b", "n3/b");

    var n3 = cluster.start("n3", "b");
    cluster.rebuild();

    assertUses(n3, "n1-b", "b");
    assertThat(owners()).containsExactly("n1-a@n2", "n1-b@n3");
    await()
        .atMost(TIMEOUT)
        .until(() -> cluster.catalog.sql("SELECT count(*) FROM disk_move WHERE node = 'n3'") == 1);
  }

  /// Waits for the real expiry of the paused node's reports.
  @Test
  @Tag("long")
  void pausedOwnerAcknowledgesNoWriteToDiskThatHasMoved() throws IOException {
    var name = new JournalFileName(1, 1, false).fileName();
    var incarnation = requireNonNull(n1.origin("n1-a").incarnation());
    var write = new AppendJournal(name, incarnation, 0, InlineBytes.of(new byte[10]), true);
    cluster.fail("n1", CLAIM_ORIGINS);
    cluster.copy("n1/a", "n2/a");
    assertUses(cluster.start("n2", "a"), "n1-a", "a");

    var written = n1.send(OriginJournalContract.APPEND_JOURNAL.at("n1-a"), write);
    await().atMost(TIMEOUT).until(() -> Files.exists(cluster.path("n1/a/journal/" + name)));
    cluster.stopFailing();

    assertThatThrownBy(() -> CatalogFixture.await(written)).hasMessageContaining("cannot confirm");
    await().atMost(TIMEOUT).until(() -> n1.problem != null);
    assertThat(n1.disks()).containsOnlyKeys("n1-b");
  }
}
