package io.kintsugi.storage.origin;

import static io.kintsugi.core.FailureCode.CONFLICT;
import static io.kintsugi.core.FailureCode.INVALID_REQUEST;
import static io.kintsugi.core.FailureCode.NOT_FOUND;
import static io.kintsugi.core.FailureCode.STORAGE_ERROR;
import static io.kintsugi.core.FailureCode.UNAVAILABLE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests origin initialization, replacement and placement (B1, B4, B9, F13), including blank,
/// swapped and read-only disks (T11).
@ExtendWith(VertxExtension.class)
class OriginVerticleTest {
  private static final ShardFiles SHARDS = ShardFiles.of(ShardFiles.writeId(1));

  @TempDir Path directory;
  private OriginFixture fixture;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
  }

  @Test
  void newOriginIsInitializedInCrashSafeOrder() throws Exception {
    fixture.origin("disk-1").start();
    assertThat(fixture.saves).containsExactly("disk-1 new", "disk-1 ready");
    var state = state("disk-1");
    assertThat(state.health()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(state.marker()).isEqualTo(MarkerState.OURS);
    assertThat(state.writable()).isTrue();
    assertThat(state.incarnation()).isEqualTo(fixture.incarnation("disk-1"));
    assertThat(state.totalBytes()).isPositive();
    assertThat(state.latencyP50Millis()).isEqualTo(10);
    assertThat(fixture.root("disk-1").resolve(OriginMarker.FILE_NAME)).exists();
    assertThat(fixture.changes).extracting(OriginState::id).contains("disk-1");
  }

  @Test
  void restartRecognizesOriginWithoutCatalogWrites() throws Exception {
    var first = fixture.origin("disk-1").start();
    fixture.stop(first);
    fixture.saves.clear();
    fixture.start();
    assertThat(fixture.saves).isEmpty();
    assertThat(state("disk-1").marker()).isEqualTo(MarkerState.OURS);
  }

  @Test
  void initializationResumesFromRowWithoutMarker() throws Exception {
    fixture.rows.put("disk-1", row(OriginLifecycle.NEW, "1".repeat(16)));
    Files.createDirectory(fixture.root("disk-1"));
    fixture.origin("disk-1").start();
    assertThat(fixture.saves).containsExactly("disk-1 ready");
    assertThat(state("disk-1").incarnation()).isEqualTo("1".repeat(16));
  }

  @Test
  void tornMarkerIsRewrittenOnRestart() throws Exception {
    var first = fixture.origin("disk-1").start();
    fixture.stop(first);
    var marker = fixture.root("disk-1").resolve(OriginMarker.FILE_NAME);
    var complete = Files.readAllBytes(marker);
    Files.write(marker, Arrays.copyOf(complete, complete.length / 2));
    fixture.rows.put("disk-1", row(OriginLifecycle.NEW, fixture.incarnation("disk-1")));
    fixture.start();
    assertThat(state("disk-1").marker()).isEqualTo(MarkerState.OURS);
    assertThat(Files.readAllBytes(marker)).isEqualTo(complete);
  }

  /// An SFTP server that cannot rename has its marker overwritten in place.
  @Test
  void markerTornByAReplacementIsRestoredFromItsSpare() throws Exception {
    fixture.stop(fixture.origin("disk-1").start());
    var marker = fixture.root("disk-1").resolve(OriginMarker.FILE_NAME);
    var spare = fixture.root("disk-1").resolve(JournalFileName.SPARE_MARKER_PATH);
    var complete = Files.readAllBytes(marker);
    Files.createDirectories(fixture.root("disk-1").resolve(JournalFileName.DIRECTORY));
    Files.write(spare, complete);
    Files.write(marker, Arrays.copyOf(complete, complete.length / 2));

    fixture.start();

    assertThat(state("disk-1").marker()).isEqualTo(MarkerState.OURS);
    assertThat(marker).hasBinaryContent(complete);
    assertThat(spare).doesNotExist();
  }

  /// The process that wrote it may have crashed before flushing.
  @Test
  void markerIsFlushedBeforeRowBecomesReady() throws Exception {
    fixture.stop(fixture.origin("disk-1").start());
    fixture.rows.put("disk-1", row(OriginLifecycle.NEW, fixture.incarnation("disk-1")));
    fixture.saves.clear();
    var flushed = new ArrayList<String>();
    fixture.start(root ->
        new ForwardingDriver(new LocalDriver(root)) {
          @Override
          public void flushFile(String name) throws DriverException {
            assertThat(fixture.saves).isEmpty();
            flushed.add(name);
            super.flushFile(name);
          }
        });
    assertThat(fixture.saves).containsExactly("disk-1 ready");
    assertThat(flushed).containsExactly(OriginMarker.FILE_NAME);
  }

  @Test
  void missingRootIsNotRecreatedAtStartup() throws Exception {
    fixture.rows.put("disk-1", row(OriginLifecycle.READY, "1".repeat(16)));
    fixture.origin("disk-1").start();
    assertThat(fixture.root("disk-1")).doesNotExist();
    assertThat(state("disk-1").health()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(state("disk-1").marker()).isEqualTo(MarkerState.UNREADABLE);
    assertThat(state("disk-1").writable()).isFalse();
    assertFails(UNAVAILABLE, () -> fixture.write("disk-1", SHARDS, 0));
  }

  @Test
  void directoryWithUnknownDataIsForeign() throws Exception {
    Files.createDirectories(fixture.root("disk-1").resolve("holiday"));
    fixture.origin("disk-1").start();
    assertThat(state("disk-1").marker()).isEqualTo(MarkerState.FOREIGN);
    assertThat(state("disk-1").reason()).contains("data that this catalog does not know");
    assertFails(CONFLICT, () -> fixture.replace("disk-1"));
    assertThat(fixture.root("disk-1").toFile().list()).containsExactly("holiday");
  }

  @Test
  void markerOfAnotherClusterOriginOrIncarnationIsForeign() throws Exception {
    for (var marker :
        List.of(
            new OriginMarker(
                "d".repeat(32), "disk-1", "1".repeat(16), OriginFixture.CREATED, false, null),
            new OriginMarker(
                OriginFixture.CLUSTER,
                "disk-2",
                "1".repeat(16),
                OriginFixture.CREATED,
                false,
                null),
            new OriginMarker(
                OriginFixture.CLUSTER,
                "disk-1",
                "2".repeat(16),
                OriginFixture.CREATED,
                false,
                null))) {
      fixture.rows.put("disk-1", row(OriginLifecycle.READY, "1".repeat(16)));
      writeMarker(marker.encode(ShardFiles.KEY));
      var deployment = fixture.origin("disk-1").start();
      assertThat(state("disk-1").marker()).isEqualTo(MarkerState.FOREIGN);
      assertFails(CONFLICT, () -> fixture.replace("disk-1"));
      fixture.stop(deployment);
      fixture = new OriginFixture(fixture.vertx, Files.createTempDirectory(directory, "again"));
    }
  }

  @Test
  void wrongClusterKeyFailsStartup() throws Exception {
    fixture.rows.put("disk-1", row(OriginLifecycle.READY, "1".repeat(16)));
    var marker =
        new OriginMarker(
            OriginFixture.CLUSTER, "disk-1", "1".repeat(16), OriginFixture.CREATED, false, null);
    writeMarker(marker.encode(ShardFiles.OTHER_KEY));
    fixture.origin("disk-1");
    assertThatThrownBy(() -> fixture.start())
        .hasMessageContaining("key does not verify the marker");
  }

  @Test
  void corruptMarkerExcludesOnlyItsOrigin() throws Exception {
    fixture.rows.put("disk-1", row(OriginLifecycle.READY, "1".repeat(16)));
    var marker =
        new OriginMarker(
                OriginFixture.CLUSTER, "disk-1", "1".repeat(16), OriginFixture.CREATED, false, null)
            .encode(ShardFiles.KEY);
    int last = marker.length - 3;
    marker[last] = (byte) (marker[last] == '0' ? '1' : '0');
    writeMarker(marker);
    fixture.origin("disk-1").origin("disk-2").start();
    assertThat(state("disk-1").marker()).isEqualTo(MarkerState.UNREADABLE);
    assertThat(state("disk-2").marker()).isEqualTo(MarkerState.OURS);
  }

  @Test
  void missingKeyOrCatalogErrorFailsStartup() throws Exception {
    fixture.origin("disk-1").with("keyFile", directory.resolve("nothing").toString());
    assertThatThrownBy(() -> fixture.start()).hasMessageContaining("cluster key");
    fixture.with("keyFile", directory.resolve("cluster.key").toString());
    fixture.refuseSaves = true;
    assertThatThrownBy(() -> fixture.start()).hasMessageContaining("changed concurrently");
  }

  @Test
  void blankDiskIsUnavailableUntilReplaced() throws Exception {
    fixture.origin("disk-1").start();
    var before = fixture.incarnation("disk-1");
    fixture.write("disk-1", SHARDS, 0);
    wipe(fixture.root("disk-1"));
    assertThat(fixture.check("disk-1").marker()).isEqualTo(MarkerState.BLANK);
    assertFails(UNAVAILABLE, () -> fixture.write("disk-1", SHARDS, 1));
    assertFails(UNAVAILABLE, () -> fixture.read("disk-1", SHARDS, 0, 0, 10));
    assertThat(fixture.root("disk-1").toFile().list()).isEmpty();

    var replaced = fixture.replace("disk-1");
    assertThat(replaced.marker()).isEqualTo(MarkerState.OURS);
    assertThat(replaced.writable()).isTrue();
    assertThat(replaced.incarnation())
        .isNotEqualTo(before)
        .isEqualTo(fixture.incarnation("disk-1"));
    assertThat(fixture.replace("disk-1").incarnation()).isEqualTo(replaced.incarnation());
    fixture.write("disk-1", SHARDS, 1);
    assertFails(NOT_FOUND, () -> fixture.read("disk-1", SHARDS, 0, 0, 10));
    assertThat(fixture.changes).extracting(OriginState::marker).contains(MarkerState.BLANK);
  }

  @Test
  void replacementKeepsExistingShardFiles() throws Exception {
    fixture.origin("disk-1").start();
    fixture.write("disk-1", SHARDS, 0);
    Files.delete(fixture.root("disk-1").resolve(OriginMarker.FILE_NAME));
    assertThat(fixture.check("disk-1").marker()).isEqualTo(MarkerState.BLANK);
    fixture.replace("disk-1");
    assertThat(fixture.path(SHARDS, 0, "disk-1")).hasBinaryContent(SHARDS.file(0));
  }

  @Test
  void interruptedReplacementCanBeRetried() throws Exception {
    var first = fixture.origin("disk-1").start();
    fixture.write("disk-1", SHARDS, 0);
    fixture.stop(first);
    Files.delete(fixture.root("disk-1").resolve(OriginMarker.FILE_NAME));
    fixture.rows.put("disk-1", row(OriginLifecycle.NEW, "5".repeat(16)));
    fixture.start();
    assertThat(state("disk-1").marker()).isEqualTo(MarkerState.FOREIGN);
    var replaced = fixture.replace("disk-1");
    assertThat(replaced.marker()).isEqualTo(MarkerState.OURS);
    assertThat(replaced.incarnation()).isEqualTo("5".repeat(16));
  }

  @Test
  void unwritableReplacementKeepsIncarnation() throws Exception {
    var driver = new FaultyDriver(fixture.root("disk-1"));
    fixture.origin("disk-1").start(_ -> driver);
    fixture.write("disk-1", SHARDS, 0);
    var disk = directory.resolve("not-mounted");
    Files.move(fixture.root("disk-1"), disk);
    Files.createDirectory(fixture.root("disk-1"));
    driver.readOnly = true;
    assertThat(fixture.check("disk-1").marker()).isEqualTo(MarkerState.BLANK);
    assertFails(CONFLICT, () -> fixture.replace("disk-1"));
    assertThat(fixture.root("disk-1").toFile().list()).isEmpty();

    Files.delete(fixture.root("disk-1"));
    Files.move(disk, fixture.root("disk-1"));
    driver.readOnly = false;
    assertThat(fixture.checkUntil("disk-1", HealthStatus.HEALTHY).marker())
        .isEqualTo(MarkerState.OURS);
    assertThat(fixture.read("disk-1", SHARDS, 0, 0, 3)).hasSize(3);
  }

  @Test
  void diskWithForeignFilesCannotBeReplaced() throws Exception {
    fixture.origin("disk-1").start();
    Files.delete(fixture.root("disk-1").resolve(OriginMarker.FILE_NAME));
    Files.createFile(fixture.root("disk-1").resolve("holiday.jpg"));
    assertThatThrownBy(() -> fixture.replace("disk-1"))
        .isInstanceOfSatisfying(
            KintsugiException.class,
            failure -> {
              assertThat(failure.code()).isEqualTo(CONFLICT);
              assertThat(failure.detail("hint")).contains("empty directory");
            });
  }

  @Test
  void missingRootIsNotRecreatedAndRecoversWhenRemounted() throws Exception {
    fixture.origin("disk-1").start();
    fixture.write("disk-1", SHARDS, 0);
    var aside = directory.resolve("aside");
    Files.move(fixture.root("disk-1"), aside);
    assertFails(UNAVAILABLE, () -> fixture.write("disk-1", SHARDS, 1));
    Files.createDirectory(fixture.root("disk-1"));
    assertFails(UNAVAILABLE, () -> fixture.write("disk-1", SHARDS, 1));
    assertFails(UNAVAILABLE, () -> fixture.read("disk-1", SHARDS, 0, 0, 10));
    assertThat(fixture.root("disk-1").toFile().list()).isEmpty();
    assertThat(fixture.check("disk-1").health()).isEqualTo(HealthStatus.UNHEALTHY);

    Files.delete(fixture.root("disk-1"));
    Files.move(aside, fixture.root("disk-1"));
    assertThat(fixture.checkUntil("disk-1", HealthStatus.HEALTHY).health())
        .isEqualTo(HealthStatus.HEALTHY);
    fixture.write("disk-1", SHARDS, 1);
    assertThat(fixture.read("disk-1", SHARDS, 0, 0, 3)).hasSize(3);
  }

  @Test
  void fullOriginRejectsWritesUntilSpaceIsFreed() throws Exception {
    var driver = new FaultyDriver(fixture.root("disk-1"));
    fixture.origin("disk-1").start(_ -> driver);
    driver.onWrite = new DriverError.NoSpace("x");
    assertFails(STORAGE_ERROR, () -> fixture.write("disk-1", SHARDS, 0));
    assertThat(state("disk-1").writable()).isFalse();
    driver.onWrite = null;
    assertFails(STORAGE_ERROR, () -> fixture.write("disk-1", SHARDS, 1));
    driver.freeBytes = 1000;
    assertThat(fixture.check("disk-1").writable()).isFalse();
    assertThat(state("disk-1").health()).isEqualTo(HealthStatus.DEGRADED);
    driver.freeBytes = -1;
    assertThat(fixture.check("disk-1").writable()).isTrue();
    fixture.write("disk-1", SHARDS, 1);
  }

  @Test
  void originThatOverstatesItsFreeSpaceStaysFullUntilEnoughIsDeleted() throws Exception {
    var driver = new FaultyDriver(fixture.root("disk-1"));
    fixture.origin("disk-1", "reserveBytes", 1000).start(_ -> driver);
    fixture.write("disk-1", SHARDS, 0);
    long shardBytes = Files.size(fixture.path(SHARDS, 0, "disk-1"));
    driver.onWrite = new DriverError.NoSpace("x");
    assertFails(STORAGE_ERROR, () -> fixture.write("disk-1", SHARDS, 1));
    driver.onWrite = null;

    // Each removal measures the free space again.
    remove(2);
    assertThat(state("disk-1").flags()).contains(OriginState.FULL);
    remove(0);
    assertThat(state("disk-1").writable()).isTrue();
    assertThat(state("disk-1").freeBytes()).isEqualTo(shardBytes);

    assertThat(fixture.check("disk-1").freeBytes()).isGreaterThan(shardBytes);
  }

  private void remove(int index) throws Exception {
    var names = List.of(SHARDS.name(index).path());
    fixture.request(
        OriginGcContract.REMOVE_PATHS.at("disk-1"),
        new OriginGcContract.PathBatch(
            fixture.incarnation("disk-1"), names, false, IoClass.CLEANUP));
  }

  @Test
  void readOnlyOriginServesOnlyReads() throws Exception {
    var driver = new FaultyDriver(fixture.root("disk-1"));
    fixture.origin("disk-1").start(_ -> driver);
    fixture.write("disk-1", SHARDS, 0);
    driver.onWrite = new DriverError.ReadOnly("x");
    driver.readOnly = true;
    assertFails(UNAVAILABLE, () -> fixture.write("disk-1", SHARDS, 1));
    assertThat(fixture.check("disk-1").writable()).isFalse();
    assertThat(state("disk-1").health()).isEqualTo(HealthStatus.DEGRADED);
    assertThat(fixture.read("disk-1", SHARDS, 0, 0, 3)).hasSize(3);
    driver.readOnly = false;
    assertThat(fixture.check("disk-1").writable()).isTrue();
  }

  @Test
  void diskErrorMakesOriginUnhealthyUntilProbeSucceeds() throws Exception {
    var driver = new FaultyDriver(fixture.root("disk-1"));
    fixture.origin("disk-1").start(_ -> driver);
    fixture.write("disk-1", SHARDS, 0);
    driver.onRead = new DriverError.Io("x", "Input/output error");
    assertFails(UNAVAILABLE, () -> fixture.read("disk-1", SHARDS, 0, 0, 10));
    assertThat(fixture.check("disk-1").health()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(place(1, List.of()).origins()).isEmpty();
    driver.onRead = null;
    assertThat(fixture.checkUntil("disk-1", HealthStatus.HEALTHY).health())
        .isEqualTo(HealthStatus.HEALTHY);
    assertThat(fixture.check("disk-1").consecutiveFailures()).isZero();
  }

  @Test
  void placementUsesDistinctWritableDomains() throws Exception {
    fixture
        .origin("disk-1", "domain", "shelf")
        .origin("disk-2", "domain", "shelf")
        .origin("disk-3")
        .origin("disk-4", "writeEnabled", false)
        .start();
    var placement = place(4, List.of());
    assertThat(placement.poolSize()).isEqualTo(4);
    assertThat(placement.origins()).hasSize(2).extracting(OriginRef::originId).contains("disk-3");
    assertThat(placement.origins())
        .allSatisfy(
            ref -> assertThat(ref.incarnation()).isEqualTo(fixture.incarnation(ref.originId())));
    assertThat(place(4, List.of("disk-1")).origins())
        .extracting(OriginRef::originId)
        .containsExactly("disk-3");
    assertFails(
        INVALID_REQUEST,
        () ->
            fixture.request(
                OriginContract.PLACE_SHARDS, new PlacementRequest(-1, List.of(), null, 1, 0)));
  }

  @Test
  void unknownOriginIsNotFound() throws Exception {
    fixture.origin("disk-1").start();
    assertFails(NOT_FOUND, () -> fixture.check("disk-9"));
    assertFails(NOT_FOUND, () -> fixture.replace("disk-9"));
  }

  private OriginContract.Placement place(int count, List<String> avoid) throws Exception {
    return fixture.request(
        OriginContract.PLACE_SHARDS,
        new PlacementRequest(count, avoid, PlacementStrategy.ROUND_ROBIN, 1000, 0));
  }

  private OriginState state(String id) throws Exception {
    return fixture.request(OriginContract.LIST_ORIGINS, new ListOrigins()).origins().stream()
        .filter(state -> state.id().equals(id))
        .findFirst()
        .orElseThrow();
  }

  private OriginRow row(OriginLifecycle state, String incarnation) {
    return new OriginRow(
        "disk-1",
        OriginKind.LOCAL,
        fixture.root("disk-1").toString(),
        state,
        incarnation,
        OriginFixture.CREATED,
        null,
        false);
  }

  private void writeMarker(byte[] marker) throws Exception {
    Files.createDirectory(fixture.root("disk-1"));
    Files.write(fixture.root("disk-1").resolve(OriginMarker.FILE_NAME), marker);
  }

  private static void wipe(Path root) throws Exception {
    try (var paths = Files.walk(root)) {
      for (var path : paths.sorted(Comparator.reverseOrder()).toList()) {
        if (!path.equals(root)) {
          Files.delete(path);
        }
      }
    }
  }

  static void assertFails(FailureCode code, ThrowingCallable task) {
    assertThatThrownBy(task)
        .isInstanceOfSatisfying(
            KintsugiException.class, failure -> assertThat(failure.code()).isEqualTo(code));
  }
}
