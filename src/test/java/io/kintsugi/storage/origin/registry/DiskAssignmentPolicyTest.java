package io.kintsugi.storage.origin.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogDirectoryContract.DiskMove;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.MoveStamp;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginOwner;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginReport;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.storage.origin.registry.DiskAssignmentPolicy.Accepted;
import io.kintsugi.storage.origin.registry.DiskAssignmentPolicy.Refused;
import io.kintsugi.storage.origin.registry.DiskAssignmentPolicy.Slot;
import io.vertx.core.Vertx;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the cases that `HardwareReplacementIT` cannot set up with plain directories.
class DiskAssignmentPolicyTest {
  private final Map<String, OriginRow> rows = new HashMap<>();
  private final Map<String, OriginOwner> owners = new HashMap<>();
  private final Map<String, DiskMove> moves = new HashMap<>();

  private List<String> assign(Slot... slots) {
    return new DiskAssignmentPolicy("n1", null, rows, owners, moves, Set.of())
        .assign(List.of(slots)).stream()
            .map(verdict ->
                switch (verdict) {
                  case Accepted disk -> disk.originId();
                  case Refused disk -> disk.obstacle().name();
                })
            .toList();
  }

  private static Slot slot(String id, @Nullable String markerId, boolean mounted) {
    return new Slot(id, "/" + id, markerId, MoveStamp.NONE, mounted);
  }

  private void own(String id, @Nullable String configuredId) {
    var disk = OriginDefinition.of(id, OriginKind.LOCAL, Map.of("path", "/" + id));
    var report = new OriginReport(disk, 0, configuredId, null, null, null, false, null);
    owners.put(id, new OriginOwner("n1", report, 0));
  }

  @Test
  void blankVolumeSucceedsDiskThatWasRemovedOrHasMovedButEmptyMountPointDoesNot() {
    rows.put(
        "n1-a",
        new OriginRow(
            "n1-a",
            OriginKind.LOCAL,
            "/a",
            OriginLifecycle.REMOVED,
            "0",
            Instant.EPOCH,
            null,
            false));
    moves.put("n1-b", new DiskMove("n1-b", "n2", new MoveStamp(1, 1)));

    assertThat(assign(slot("a", null, true), slot("b", null, true)))
        .containsExactly("n1-a-2", "n1-b-2");
    assertThat(assign(slot("a", null, false), slot("b", null, false))).containsOnly("NO_DISK");
  }

  @Test
  void volumeIsDistinguishedFromPlainDirectory(@TempDir Path directory) {
    var vertx = Vertx.vertx();
    try {
      var files = new NodeIdentityFiles(vertx, null);
      assertThat(files.readDisk("/proc").await().mountPoint()).isTrue();
      assertThat(files.readDisk(directory.toString()).await().mountPoint()).isFalse();
    } finally {
      vertx.close().await();
    }
  }

  @Test
  void pathThatItsDiskHasLeftStandsForTheDiskThatIsMissing() {
    own("n1-a", "a");
    own("n1-b", "b");

    assertThat(assign(slot("a", null, true), slot("b", "n1-a", true)))
        .containsExactly("n1-b", "n1-a");
  }

  @Test
  void secondCopyInOneNodeIsRefused() {
    own("n1-a", "a");

    assertThat(assign(slot("x", "n1-a", true), slot("a", "n1-a", true)))
        .containsExactly("COPY", "n1-a");
  }

  @Test
  void swapWithAddedDiskIsLeftToTheRelocator() {
    own("n1-a", "a");
    own("added", null);

    assertThat(assign(slot("a", "added", true))).containsExactly("n1-a");
  }

  @Test
  void copyThatLostTheRaceForAnEpochIsRefused() {
    moves.put("disk", new DiskMove("disk", "n2", new MoveStamp(1, 7)));

    assertThat(assign(new Slot("a", "/a", "disk", new MoveStamp(1, 8), true))).containsOnly("COPY");
    assertThat(assign(new Slot("a", "/a", "disk", new MoveStamp(1, 7), true))).containsOnly("disk");
  }
}
