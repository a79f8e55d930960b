package io.kintsugi.storage.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.DrainAction;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginHealthContract.ForceHealth;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.AppendJournal;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainOrigin;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import io.vertx.junit5.VertxExtension;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests what happens to real disks: they come with files, are not mounted, get bad sectors, and
/// are unmounted and replaced.
@ExtendWith(VertxExtension.class)
class OrdinaryDiskTest {
  private static final String DISK = "disk-1";
  private static final ShardFiles LARGE = ShardFiles.of(ShardFiles.writeId(1));
  private static final ShardFiles SMALL =
      ShardFiles.of(ShardFiles.writeId(2), new ErasureGeometry(1, 1), 20_000);

  @TempDir Path directory;
  private OriginFixture fixture;
  private Path root;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory).origin(DISK);
    root = fixture.root(DISK);
  }

  @Test
  void housekeepingFilesLeaveADiskEmptyButOthersAreNamed() throws Exception {
    for (var name :
        List.of(
            "@eaDir",
            "#recycle",
            "@Recycle",
            ".@__thumb",
            ".zfs",
            ".Spotlight-V100",
            "System Volume Information",
            "$RECYCLE.BIN",
            ".recycle",
            ".Trash-1000")) {
      Files.createDirectories(root.resolve(name));
    }
    for (var name : List.of("aquota.user", ".DS_Store", "._.Trashes", "Thumbs.db")) {
      Files.createFile(root.resolve(name));
    }
    Files.createDirectories(fixture.root("used").resolve("@eaDir"));
    Files.createDirectories(fixture.root("used").resolve("photos"));

    fixture.origin("used").start();

    assertThat(fixture.state(DISK).marker()).isEqualTo(MarkerState.OURS);
    assertThat(fixture.state("used").marker()).isEqualTo(MarkerState.FOREIGN);
    assertThat(fixture.state("used").reason()).contains("\"photos\"");
  }

  @Test
  void declaredMountPointIsNotUsedUntilItsDiskIsMounted() throws Exception {
    var mounted = new AtomicBoolean();
    Files.createDirectory(root);
    fixture.start(path ->
        new ForwardingDriver(new LocalDriver(path)) {
          @Override
          public @Nullable String findMissingMount() {
            return mounted.get() ? null : path.toString();
          }
        });

    assertThat(fixture.state(DISK).reason()).contains("no disk is mounted at " + root);
    assertThatThrownBy(() -> fixture.replace(DISK)).hasMessageContaining("no disk is mounted");
    var added =
        OriginDefinition.of(
            "new", OriginKind.LOCAL, Map.of("path", fixture.root("new").toString()));
    assertThatThrownBy(() ->
            fixture.request(
                OriginRegistryContract.CREATE_ORIGIN,
                new CreateOrigin(added, OriginCredentials.NONE, null)))
        .hasMessageContaining("no disk is mounted");
    assertThat(root).isEmptyDirectory();
    assertThat(fixture.root("new")).doesNotExist();

    mounted.set(true);
    assertThat(fixture.checkUntil(DISK, HealthStatus.HEALTHY).marker()).isEqualTo(MarkerState.OURS);
  }

  @ParameterizedTest
  @ValueSource(strings = {"forced", "draining", "failed"})
  void diskOutOfServiceHasNoOpenFiles(String how) throws Exception {
    fixture.origin("disk-2").start();
    var location = fixture.writePacked(DISK, SMALL, 0);
    fixture.read(DISK, SMALL.name(0).path(), location, 0, 100);
    var log = new JournalFileName(1, 1, false).fileName();
    fixture.request(
        OriginJournalContract.APPEND_JOURNAL.at(DISK),
        new AppendJournal(log, fixture.incarnation(DISK), 0, InlineBytes.of(new byte[1]), false));
    await()
        .untilAsserted(
            () -> assertThat(openFiles()).as("lock, journal and the pack twice").hasSize(4));

    switch (how) {
      case "forced" -> force(HealthStatus.UNHEALTHY);
      case "draining" ->
          fixture.request(
              OriginRegistryContract.DRAIN_ORIGIN, new DrainOrigin(DISK, DrainAction.START));
      default -> {
        Files.delete(root.resolve(OriginMarker.FILE_NAME));
        fixture.check(DISK);
      }
    }

    await().untilAsserted(() -> assertThat(openFiles()).isEmpty());
    if (!how.equals("failed")) {
      assertThat(fixture.read(DISK, SMALL.name(0).path(), location, 0, 100)).hasSize(100);
      fixture.check(DISK);
      await().untilAsserted(() -> assertThat(openFiles()).isEmpty());
    }
    if (how.equals("forced")) {
      force(null);
      await().untilAsserted(() -> assertThat(openFiles()).containsExactly(OriginMarker.FILE_NAME));
      fixture.writePacked(DISK, SMALL, 1);
    }
  }

  private void force(@Nullable HealthStatus health) throws Exception {
    var until = Instant.now().plus(Duration.ofHours(1));
    fixture.request(
        OriginHealthContract.FORCE_HEALTH.at(DISK), new ForceHealth(DISK, health, until));
  }

  private List<String> openFiles() throws IOException {
    var realRoot = root.toRealPath();
    var open = new ArrayList<String>();
    try (var descriptors = Files.newDirectoryStream(Path.of("/proc/self/fd"))) {
      for (var descriptor : descriptors) {
        try {
          var target = Files.readSymbolicLink(descriptor);
          if (target.startsWith(realRoot)) {
            open.add(realRoot.relativize(target).toString());
          }
        } catch (NoSuchFileException _) {
          // Closed meanwhile.
        }
      }
    }
    return open;
  }

  @Test
  void replacementDoesNotInheritTheCooldown() throws Exception {
    var driver = new FaultyDriver(root);
    fixture.with("health", JsonObject.of("local", JsonObject.of("calmMillis", 300_000)));
    fixture.start(_ -> driver);
    driver.onRead = new DriverError.Io("x", "Input/output error");
    fixture.checkUntil(DISK, HealthStatus.UNHEALTHY);
    driver.onRead = null;
    fixture.checkUntil(DISK, HealthStatus.HEALTHY);
    Files.move(root, directory.resolve("old"));
    Files.createDirectory(root);
    fixture.checkUntil(DISK, HealthStatus.UNHEALTHY);

    assertThat(fixture.replace(DISK).health()).isEqualTo(HealthStatus.HEALTHY);
    fixture.write(DISK, LARGE, 0);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void readThatHitsABadSectorQueuesAHealThatFindsTheShardCorrupt(boolean packed) throws Exception {
    var driver = new FaultyDriver(root);
    fixture.start(_ -> driver);
    var shards = packed ? SMALL : LARGE;
    var location = packed ? fixture.writePacked(DISK, SMALL, 0) : null;
    if (!packed) {
      fixture.write(DISK, LARGE, 0);
    }
    driver.badSectorOffset = packed ? 9_000 : LARGE.file(0).length / 2;

    assertThatThrownBy(
            () -> fixture.read(DISK, shards.name(0).path(), location, 0, shards.file(0).length))
        .hasMessageContaining("Input/output error");

    await().until(() -> !fixture.damages.isEmpty());
    assertThat(fixture.damages.getFirst().writeId()).isEqualTo(shards.name(0).writeId().toString());
    var finding =
        fixture.request(
            OriginContract.VERIFY_SHARD.at(DISK),
            new VerifyShard(
                shards.name(0).path(), fixture.incarnation(DISK), VerifyDepth.DEEP, location));
    assertThat(finding.status()).isEqualTo(ShardStatus.CORRUPT);
    assertThat(fixture.changes).noneMatch(state -> state.health() == HealthStatus.UNHEALTHY);
    assertThat(fixture.state(DISK).flags()).containsExactly(OriginState.DEVICE_FAILING);
  }
}
