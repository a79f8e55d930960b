package io.kintsugi.storage.origin;

import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FindFile;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginFileReadContract.HashFile;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFiles;
import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveFile;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRole;
import io.kintsugi.core.FailureCode;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.kintsugi.storage.origin.config.DriverFactory;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.lang.foreign.Arena;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests a file origin whose disks, files or owner change behind its back.
@ExtendWith(VertxExtension.class)
class FileOriginChangesTest {
  private static final String ID = "files";

  @TempDir Path directory;
  private OriginFixture fixture;
  private Path files;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory).origin("disk-1");
    files = Files.createDirectories(fixture.root(ID));
  }

  private Fingerprint find(String path) throws Exception {
    return fixture
        .request(OriginFileReadContract.FIND_FILE.at(ID), new FindFile(path))
        .fingerprint();
  }

  private void startWithShare(Supplier<StorageDriver> driver) throws Exception {
    var drivers = DriverFactory.withLocalDriver(LocalDriver::new);
    fixture.startWith(drivers);
    drivers.register(OriginKind.NFS, (_, _) -> driver.get());
    createShare();
  }

  private void createShare() throws Exception {
    var settings = Map.of("path", files.toString(), "mount_point", "none");
    var share = OriginDefinition.of(ID, OriginKind.NFS, settings).toBuilder();
    fixture.request(
        OriginRegistryContract.CREATE_ORIGIN,
        new CreateOrigin(share.role(OriginRole.FILES).build(), OriginCredentials.NONE, null));
  }

  private boolean isListingComplete() throws Exception {
    var request = new ListFiles("", "", 100, true, "", false, null, List.of());
    return fixture
        .request(OriginFileReadContract.LIST_FILES.at(ID), request)
        .unreadable()
        .isEmpty();
  }

  @Test
  void anotherDiskAtARecordedMountPointIsUnavailableUntilItIsAccepted() throws Exception {
    var disk = new AtomicReference<>("first");
    fixture.start(root ->
        new ForwardingDriver(new LocalDriver(root)) {
          @Override
          public Map<String, String> listMountPoints(Predicate<String> filter) {
            return Map.of("usb", disk.get());
          }
        });
    Files.createDirectory(files.resolve("usb"));
    fixture.createFileOrigin(ID);
    assertThat(isListingComplete()).isTrue();

    disk.set("second");
    assertThat(isListingComplete()).isFalse();
    FileSyncTest.assertFails(FailureCode.UNAVAILABLE, () -> find("usb/a"));
    disk.set("first");
    assertThat(isListingComplete()).isTrue();

    disk.set("second");
    fixture.replace(ID);
    FileSyncTest.assertFails(FailureCode.NOT_FOUND, () -> find("usb/a"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void diskThatAServerLosesIsUnavailableButAnEmptiedOneIsNot(boolean mountPointRemoved)
      throws Exception {
    var disk = new AtomicReference<>("usb");
    var usb = Files.createDirectories(files.resolve("media/usb"));
    var file = Files.writeString(usb.resolve("a"), "text");
    startWithShare(() ->
        new ForwardingDriver(new LocalDriver(files)) {
          @Override
          public ServerFileSystem findServerFileSystem(String directory) throws DriverException {
            stat(directory);
            return new ServerFileSystem(
                directory.startsWith("media/usb") ? disk.get() : "system", "", false);
          }
        });
    assertThat(isListingComplete()).isTrue();
    await().until(() -> fixture.mountPoints(ID).contains("media/usb"));

    Files.delete(file);
    assertThat(isListingComplete()).isTrue();
    FileSyncTest.assertFails(FailureCode.NOT_FOUND, () -> find("media/usb/a"));

    for (boolean listFirst : List.of(true, false)) {
      disk.set("system");
      if (mountPointRemoved) {
        Files.delete(usb);
        Files.delete(files.resolve("media"));
      }
      if (listFirst) {
        assertThat(isListingComplete()).isFalse();
      }
      FileSyncTest.assertFails(FailureCode.UNAVAILABLE, () -> find("media/usb/a"));
      FileSyncTest.assertFails(FailureCode.NOT_FOUND, () -> find("media/other"));
      Files.createDirectories(usb);
      disk.set("usb");
      assertThat(isListingComplete()).isTrue();
    }

    disk.set("system");
    assertThat(isListingComplete()).isFalse();
    fixture.replace(ID);
    assertThat(isListingComplete()).isTrue();
  }

  @Test
  void lateRemovalFromAFullSharePutsANewerFileBack() throws Exception {
    var replaced = new AtomicBoolean();
    fixture.with("clustered", true);
    startWithShare(() ->
        new ForwardingDriver(new LocalDriver(files)) {
          @Override
          public void createPrivateDirectory(String directory) throws DriverException {
            throw new DriverException(new DriverError.NoSpace(directory));
          }

          @Override
          public void moveIntoExisting(String from, String to) throws DriverException {
            replaceOnce(from);
            move(from, to);
          }

          @Override
          public void remove(String name) throws DriverException {
            replaceOnce(name);
            super.remove(name);
          }

          private void replaceOnce(String name) throws DriverException {
            if (name.equals("k") && !replaced.getAndSet(true)) {
              rewriteSmall(name, new byte[9]);
            }
          }
        });
    Files.writeString(files.resolve("k"), "text");
    var remove = OriginFileWriteContract.REMOVE_FILE.at(ID);

    FileSyncTest.assertFails(
        FailureCode.CONFLICT,
        () -> fixture.request(remove, new RemoveFile("k", find("k"), false, 1)));
    assertThat(listNames()).containsExactly("k");
    assertThat(files.resolve("k")).hasSize(9);

    fixture.request(remove, new RemoveFile("k", find("k"), false, 1));
    assertThat(listNames()).isEmpty();
  }

  @Test
  void writeThroughAMappingAfterAHashChangesTheFingerprint() throws Exception {
    fixture.start();
    fixture.createFileOrigin(ID);
    var file = Files.write(files.resolve("db"), new byte[4096]);
    try (var arena = Arena.ofConfined();
        var channel = FileChannel.open(file, READ, WRITE)) {
      var page = channel.map(FileChannel.MapMode.READ_WRITE, 0, 4096, arena);
      // The page stays dirty, so that further writes to it cause no fault.
      page.fill((byte) 1);
      Thread.sleep(Duration.ofMillis(50));
      page.fill((byte) 2);
      var hashed = find("db");
      fixture.request(
          OriginFileReadContract.HASH_FILE.at(ID),
          new HashFile("db", "", hashed, FileRateLimit.NONE, 60_000));
      // The kernel's clock must have ticked.
      Thread.sleep(Duration.ofMillis(50));

      page.fill((byte) 3);

      // Without a tag, a mismatch is never taken for corruption.
      assertThat(hashed.tag() == null || !find("db").equals(hashed)).isTrue();
    }
  }

  @Test
  void removalThatPassedItsLeaseCheckFailsOnceAnotherNodeHasTakenOver() throws Exception {
    fixture.with("clustered", true).start();
    createShare();
    Files.writeString(files.resolve("k"), "text");
    var remove = OriginFileWriteContract.REMOVE_FILE.at(ID);
    var request = new RemoveFile("k", find("k"), false, 1);
    Promise<Void> pause = Promise.promise();
    fixture.epochCheckGate = pause.future();

    var late =
        fixture.onContext(
            () -> Future.succeededFuture(fixture.env().bus().request(remove, request)));
    await().until(() -> listNames().size() == 2);
    // This is what the next owner does first.
    Files.delete(files.resolve(listNames().getFirst()));
    FileSyncTest.assertFails(
        FailureCode.UNAVAILABLE,
        () ->
            fixture.onContext(() -> {
              pause.complete();
              return late;
            }));
    assertThat(listNames()).containsExactly("k");

    fixture.request(remove, new RemoveFile("k", find("k"), true, 1));
    assertThat(listNames()).containsExactly(".kintsugi-quarantine");
    assertThat(files.resolve(".kintsugi-quarantine")).isNotEmptyDirectory();
  }

  private List<String> listNames() throws Exception {
    try (var entries = Files.list(files)) {
      return entries.map(entry -> String.valueOf(entry.getFileName())).sorted().toList();
    }
  }
}
