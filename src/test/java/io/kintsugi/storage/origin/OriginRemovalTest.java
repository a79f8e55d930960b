package io.kintsugi.storage.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginGcContract.ListQuarantine;
import io.kintsugi.contract.origin.OriginGcContract.PathBatch;
import io.kintsugi.contract.origin.OriginGcContract.PathResult;
import io.kintsugi.contract.origin.OriginGcContract.PathResults;
import io.kintsugi.contract.origin.OriginGcContract.SetSafeMode;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.storage.driver.DriverError;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that removal, quarantine and restore are idempotent and require a verified marker (T11,
/// T12).
@ExtendWith(VertxExtension.class)
class OriginRemovalTest {
  private static final String ID = "disk-1";
  private static final ShardFiles SHARDS = ShardFiles.of(ShardFiles.writeId(1));

  @TempDir Path directory;
  private OriginFixture fixture;
  private FaultyDriver driver;
  private String name = "";

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
    driver = new FaultyDriver(fixture.root(ID));
    fixture.origin(ID).start(_ -> driver);
    fixture.write(ID, SHARDS, 0);
    name = SHARDS.name(0).path();
  }

  private PathResult apply(RpcMethod<PathBatch, PathResults> call, boolean quarantined)
      throws Exception {
    return apply(call, name, quarantined);
  }

  private PathResult apply(RpcMethod<PathBatch, PathResults> call, String path, boolean quarantined)
      throws Exception {
    var request =
        new PathBatch(fixture.incarnation(ID), List.of(path), quarantined, IoClass.CLEANUP);
    return fixture.request(call.at(ID), request).results().getFirst();
  }

  private Path file() {
    return fixture.path(SHARDS, 0, ID);
  }

  private Path quarantinedFile() {
    return fixture.root(ID).resolve("quarantine").resolve(SHARDS.name(0).fileName());
  }

  private List<String> listQuarantine() throws Exception {
    var request = new ListQuarantine(fixture.incarnation(ID), null, 10);
    return fixture.request(OriginGcContract.LIST_QUARANTINE.at(ID), request).names();
  }

  @Test
  void removalIsIdempotent() throws Exception {
    long size = Files.size(file());
    assertThat(apply(OriginGcContract.REMOVE_PATHS, false))
        .isEqualTo(new PathResult(name, true, true, size, null));
    assertThat(file()).doesNotExist();
    assertThat(apply(OriginGcContract.REMOVE_PATHS, false))
        .isEqualTo(new PathResult(name, true, false, 0, null));
  }

  @Test
  void quarantineAndRestoreAreIdempotent() throws Exception {
    long size = Files.size(file());
    var done = new PathResult(name, true, true, size, null);
    assertThat(apply(OriginGcContract.QUARANTINE_PATHS, true)).isEqualTo(done);
    assertThat(apply(OriginGcContract.QUARANTINE_PATHS, true)).isEqualTo(done);
    assertThat(file()).doesNotExist();
    assertThat(quarantinedFile()).hasSize(size);
    assertThat(listQuarantine()).containsExactly(name);
    assertThat(apply(OriginGcContract.RESTORE_PATHS, true)).isEqualTo(done);
    assertThat(apply(OriginGcContract.RESTORE_PATHS, true)).isEqualTo(done);
    assertThat(quarantinedFile()).doesNotExist();
    assertThat(fixture.read(ID, SHARDS, 0, 0, size)).isEqualTo(SHARDS.file(0));
    assertThat(fixture.verify(ID, SHARDS, 0, VerifyDepth.DEEP).detail()).isNull();
  }

  @Test
  void removalFromQuarantineKeepsOriginalPath() throws Exception {
    apply(OriginGcContract.QUARANTINE_PATHS, true);
    fixture.write(ID, SHARDS, 0);
    assertThat(apply(OriginGcContract.REMOVE_PATHS, true).found()).isTrue();
    assertThat(quarantinedFile()).doesNotExist();
    assertThat(file()).exists();
  }

  @Test
  void removalIsNotConfirmedWhenDirectorySyncFails() throws Exception {
    driver.onDirectoryFlush = new DriverError.Io("objects", "flush failed");
    var result = apply(OriginGcContract.REMOVE_PATHS, false);
    assertThat(result.done()).isFalse();
    driver.onDirectoryFlush = null;
    fixture.checkUntil(ID, HealthStatus.HEALTHY);
    assertThat(apply(OriginGcContract.REMOVE_PATHS, false).done()).isTrue();
  }

  @Test
  void removalFailsOnReplacedDisk() throws Exception {
    Files.move(fixture.root(ID), directory.resolve("elsewhere"));
    Files.createDirectories(fixture.root(ID));
    assertThat(removalFailure(false).is(FailureCode.UNAVAILABLE)).isTrue();
    assertThat(directory.resolve("elsewhere").resolve(name)).exists();
  }

  @Test
  void removalFailsForWrongIncarnation() {
    var request = new PathBatch("0".repeat(16), List.of(name), false, IoClass.CLEANUP);
    var failure =
        catchThrowable(() -> fixture.request(OriginGcContract.REMOVE_PATHS.at(ID), request));
    assertThat(KintsugiException.from(failure).is(FailureCode.UNAVAILABLE)).isTrue();
    assertThat(file()).exists();
  }

  @Test
  void safeModeBlocksWritesAndRemovals() throws Exception {
    var state = fixture.request(OriginGcContract.SET_SAFE_MODE.at(ID), new SetSafeMode("rot"));
    assertThat(state.safeModeReason()).isEqualTo("rot");
    assertThat(state.writable()).isFalse();
    assertThat(state.health()).isEqualTo(HealthStatus.DEGRADED);
    assertThat(state.reason()).contains("rot");
    assertThat(removalFailure(false).text()).contains("safe mode");
    assertThat(KintsugiException.from(catchThrowable(() -> fixture.write(ID, SHARDS, 1))).text())
        .contains("safe mode");
    assertThat(fixture.read(ID, SHARDS, 0, 0, 10)).hasSize(10);
    fixture.request(OriginGcContract.SET_SAFE_MODE.at(ID), new SetSafeMode(null));
    fixture.write(ID, SHARDS, 1);
    assertThat(apply(OriginGcContract.REMOVE_PATHS, false).done()).isTrue();
  }

  @Test
  void foreignPathsAndActivePackAreNotRemoved() throws Exception {
    var pack = fixture.writePacked(ID, SHARDS, 1).pack();
    for (var other : List.of("kintsugi-origin.json", "objects/../x", "quarantine/x")) {
      var request = new PathBatch(fixture.incarnation(ID), List.of(other), true, IoClass.CLEANUP);
      var failure =
          catchThrowable(() -> fixture.request(OriginGcContract.QUARANTINE_PATHS.at(ID), request));
      assertThat(KintsugiException.from(failure).is(FailureCode.INVALID_REQUEST))
          .as(other)
          .isTrue();
    }
    // The active pack does not fail the rest of the batch.
    var request =
        new PathBatch(fixture.incarnation(ID), List.of(pack, name), true, IoClass.CLEANUP);
    var names = fixture.request(OriginGcContract.QUARANTINE_PATHS.at(ID), request).results();
    assertThat(names).extracting(PathResult::done).containsExactly(false, true);
    assertThat(names.getFirst().failure()).isEqualTo("the pack is being written");
    assertThat(fixture.root(ID).resolve(pack)).exists();
    var removal = new PathBatch(fixture.incarnation(ID), List.of(pack), true, IoClass.CLEANUP);
    var failure =
        catchThrowable(() -> fixture.request(OriginGcContract.REMOVE_PATHS.at(ID), removal));
    assertThat(KintsugiException.from(failure).is(FailureCode.INVALID_REQUEST)).isTrue();
  }

  private KintsugiException removalFailure(boolean quarantined) {
    return KintsugiException.from(
        catchThrowable(() -> apply(OriginGcContract.REMOVE_PATHS, quarantined)));
  }

  @Test
  void duplicateInQuarantineIsResolved() throws Exception {
    long size = Files.size(file());
    var done = new PathResult(name, true, true, size, null);
    apply(OriginGcContract.QUARANTINE_PATHS, true);
    fixture.write(ID, SHARDS, 0);
    assertThat(apply(OriginGcContract.RESTORE_PATHS, true)).isEqualTo(done);
    assertThat(quarantinedFile()).doesNotExist();
    assertThat(file()).hasSize(size);
    apply(OriginGcContract.QUARANTINE_PATHS, true);
    fixture.write(ID, SHARDS, 0);
    assertThat(apply(OriginGcContract.QUARANTINE_PATHS, true)).isEqualTo(done);
    assertThat(file()).doesNotExist();
    assertThat(quarantinedFile()).hasSize(size);
  }

  @Test
  void longerDuplicateIsKept() throws Exception {
    apply(OriginGcContract.QUARANTINE_PATHS, true);
    Files.write(file(), new byte[10]);
    assertThat(apply(OriginGcContract.RESTORE_PATHS, true).done()).isTrue();
    assertThat(quarantinedFile()).hasSize(SHARDS.file(0).length);
    assertThat(file()).hasSize(10);
  }

  @Test
  void storedSafeModeAppliesFromStartup() throws Exception {
    var otherVertx = Vertx.vertx();
    var other = new OriginFixture(otherVertx, Files.createDirectory(directory.resolve("other")));
    var deployment = other.origin("disk-9").start();
    other.write("disk-9", SHARDS, 0);
    other.stop(deployment);
    other.catalogEmpty = false;
    var row = Objects.requireNonNull(other.rows.get("disk-9"));
    other.rows.put(
        "disk-9",
        new OriginRow(
            row.originId(),
            row.kind(),
            row.path(),
            row.state(),
            row.incarnation(),
            row.created(),
            "rot",
            false));
    other.start();
    assertThat(other.state("disk-9").safeModeReason()).isEqualTo("rot");
    assertThat(other.state("disk-9").writable()).isFalse();
    assertThat(
            KintsugiException.from(catchThrowable(() -> other.write("disk-9", SHARDS, 1))).text())
        .contains("safe mode");
    other.request(OriginGcContract.SET_SAFE_MODE.at("disk-9"), new SetSafeMode(null));
    assertThat(other.check("disk-9").safeModeReason())
        .as("a probe does not restore cleared safe mode")
        .isNull();
    otherVertx.close().await();
  }
}
