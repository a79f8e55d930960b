package io.kintsugi.storage.origin;

import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FindFile;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginFileReadContract.HashFile;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFiles;
import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.BeginFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.CreateDirectory;
import io.kintsugi.contract.origin.OriginFileWriteContract.PublishFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveDirectory;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.SealFile;
import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginHealthContract.GetOriginHealth;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRole;
import io.kintsugi.contract.tree.CatalogUnfencedRemovalContract.UnfencedRemoval;
import io.kintsugi.core.FailureCode;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.FakeS3;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.kintsugi.storage.driver.s3.S3Driver;
import io.kintsugi.storage.driver.support.FoldedNames;
import io.kintsugi.storage.origin.config.DriverFactory;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.junit5.VertxExtension;
import java.lang.foreign.Arena;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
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
    var begin = new BeginFile("usb/new/a", 1, null, "", PathAttributes.NONE);
    FileSyncTest.assertFails(
        FailureCode.UNAVAILABLE,
        () -> fixture.request(OriginFileWriteContract.BEGIN_FILE.at(ID), begin));
    assertThat(files.resolve("usb")).isEmptyDirectory();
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

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void removalFromAFullShareIsRecordedWhileItCanHappen(boolean roomForDirectory) throws Exception {
    var recorded = new CopyOnWriteArrayList<String>();
    fixture.with("clustered", true);
    startWithShare(() ->
        new ForwardingDriver(new LocalDriver(files)) {
          @Override
          public void createPrivateDirectory(String directory) throws DriverException {
            if (!roomForDirectory) {
              throw new DriverException(new DriverError.NoSpace(directory));
            }
            createDirectory(directory);
          }

          @Override
          public void moveIntoExisting(String from, String to) throws DriverException {
            throw new DriverException(new DriverError.NoSpace(to));
          }

          @Override
          public void remove(String name) throws DriverException {
            fixture.unfencedRemovals.forEach(removal -> recorded.add(removal.path()));
            if (name.equals("slow")) {
              throw new DriverException(new DriverError.Timeout(name));
            }
            super.remove(name);
          }
        });
    Files.writeString(files.resolve("k"), "text");
    var remove = OriginFileWriteContract.REMOVE_FILE.at(ID);

    FileSyncTest.assertFails(
        FailureCode.CONFLICT,
        () -> fixture.request(remove, new RemoveFile("k", find("k"), false, 0)));
    await().until(fixture.unfencedRemovals::isEmpty);

    fixture.request(remove, new RemoveFile("k", find("k"), false, 1));
    assertThat(listNames()).isEmpty();
    assertThat(recorded).containsExactly(FoldedNames.fold("k"));
    await().until(fixture.unfencedRemovals::isEmpty);

    Files.writeString(files.resolve("slow"), "text");
    var unanswered = new RemoveFile("slow", find("slow"), false, 1);
    assertThatThrownBy(() -> fixture.request(remove, unanswered));
    assertThat(fixture.unfencedRemovals).hasSize(1);
  }

  @Test
  void removalOfASharedDirectoryIsRecordedAndBlocksItsCreationElsewhere() throws Exception {
    var recorded = new CopyOnWriteArrayList<String>();
    fixture.unfencedRemovals.add(new UnfencedRemoval("1", ID, FoldedNames.fold("late/"), "paused"));
    fixture.with("clustered", true);
    startWithShare(() ->
        new ForwardingDriver(new LocalDriver(files)) {
          @Override
          public void removeDirectory(String directory) throws DriverException {
            fixture.unfencedRemovals.forEach(removal -> recorded.add(removal.path()));
            super.removeDirectory(directory);
          }
        });
    Files.createDirectory(files.resolve("empty"));

    fixture.request(
        OriginFileWriteContract.REMOVE_DIRECTORY.at(ID), new RemoveDirectory("empty", false, 1));

    assertThat(files.resolve("empty")).doesNotExist();
    assertThat(recorded).contains(FoldedNames.fold("empty/"));
    await().until(() -> fixture.unfencedRemovals.size() == 1);
    var creation = new CreateDirectory("late", "", PathAttributes.NONE, 1);
    FileSyncTest.assertFails(
        FailureCode.UNAVAILABLE,
        () -> fixture.request(OriginFileWriteContract.CREATE_DIRECTORY.at(ID), creation));
  }

  @Test
  void formerOwnerCannotPublishWhatItStagedAfterTheTakeover() throws Exception {
    fixture.with("clustered", true).start();
    createShare();
    fixture.takenOver = true;

    FileSyncTest.assertFails(FailureCode.CONFLICT, () -> publish(stage("k")));

    assertThat(files.resolve("k")).doesNotExist();
  }

  @Test
  void pathIsNotWrittenWhileAFormerOwnerMayRemoveIt() throws Exception {
    fixture.unfencedRemovals.add(new UnfencedRemoval("1", ID, FoldedNames.fold("k"), "paused"));
    fixture.with("clustered", true).start();
    createShare();
    Files.writeString(files.resolve("k"), "text");

    fixture.request(
        OriginFileWriteContract.REMOVE_FILE.at(ID), new RemoveFile("k", find("k"), false, 1));
    publish(stage("other"));
    FileSyncTest.assertFails(FailureCode.UNAVAILABLE, () -> publish(stage("k")));
    assertThat(files.resolve("k")).doesNotExist();

    fixture.unfencedRemovals.clear();
    publish(stage("k"));
    assertThat(files.resolve("k")).hasContent("new");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void uploadToASharedBucketIsRevocableAndRevokesOlderOnes(boolean clustered, Vertx vertx)
      throws Exception {
    try (var server = new FakeS3(vertx)) {
      server.interceptor =
          request -> {
            boolean listing =
                request.method().name().equals("GET") && request.getParam("uploads") != null;
            if (listing) {
              FakeS3.respond(
                  request,
                  200,
                  "<ListMultipartUploadsResult><Upload><Key>p/k</Key><UploadId>late</UploadId>"
                      + "<Initiated>2020-01-01T00:00:00Z</Initiated></Upload>"
                      + "</ListMultipartUploadsResult>");
            }
            return listing;
          };
      var drivers = DriverFactory.withLocalDriver(LocalDriver::new);
      fixture.with("clustered", clustered).startWith(drivers);
      addBucket(vertx, server, drivers);

      fixture.request(
          OriginFileWriteContract.CREATE_DIRECTORY.at(ID),
          new CreateDirectory("folder", "", PathAttributes.NONE, 1));
      fixture.request(
          OriginFileWriteContract.REMOVE_DIRECTORY.at(ID), new RemoveDirectory("folder", false, 1));

      var stagingId = stage("k");
      var beforeLeaseCheck = changesOfK(server);
      publish(stagingId);

      if (clustered) {
        assertThat(beforeLeaseCheck).containsExactly("POST /b/p/k?uploads=");
        assertThat(changesOfK(server))
            .endsWith(
                "DELETE /b/p/k?uploadId=late",
                "PUT /b/p/k?partNumber=1&uploadId=u1",
                "POST /b/p/k?uploadId=u1");
      } else {
        assertThat(changesOfK(server)).containsExactly("PUT /b/p/k");
      }
    }
  }

  @Test
  void uploadThatSucceedsEndsASeriesOfFailures(Vertx vertx) throws Exception {
    try (var server = new FakeS3(vertx)) {
      server.interceptor =
          request -> {
            boolean refused =
                request.uri().equals("/b/p/bad") && request.method().name().equals("PUT");
            if (refused) {
              FakeS3.error(request, 503, "SlowDown");
            }
            return refused;
          };
      var drivers = DriverFactory.withLocalDriver(LocalDriver::new);
      fixture.startWith(drivers);
      addBucket(vertx, server, drivers);

      for (int i = 0; i < 4; i++) {
        FileSyncTest.assertFails(FailureCode.UNAVAILABLE, () -> publish(stage("bad")));
        publish(stage("good" + i));
        var health =
            fixture.request(OriginHealthContract.GET_ORIGIN_HEALTH, new GetOriginHealth(ID));
        assertThat(health.consecutiveFailures()).isZero();
      }
    }
  }

  private void addBucket(Vertx vertx, FakeS3 server, DriverFactory drivers) throws Exception {
    drivers.register(OriginKind.S3, (_, _) -> new S3Driver(vertx, server.settings()));
    var settings = Map.of("endpoint", server.endpoint().toString(), "bucket", "b");
    var bucket = OriginDefinition.of(ID, OriginKind.S3, settings).toBuilder();
    fixture.request(
        OriginRegistryContract.CREATE_ORIGIN,
        new CreateOrigin(
            bucket.role(OriginRole.FILES).build(),
            new OriginCredentials(Map.of("access_key", "a", "secret_key", "s")),
            null));
  }

  private static List<String> changesOfK(FakeS3 server) {
    return server.requests.stream().filter(r -> r.matches("(PUT|POST|DELETE) /b/p/k.*")).toList();
  }

  private String stage(String path) throws Exception {
    var staged =
        fixture.request(
            OriginFileWriteContract.BEGIN_FILE.at(ID),
            new BeginFile(path, 3, null, "", PathAttributes.NONE));
    fixture.onContext(() -> {
      var sink = fixture.env().streams().connect(staged.ticket());
      sink.write(Buffer.buffer("new"));
      sink.end();
      return Future.succeededFuture(true);
    });
    fixture.request(OriginFileWriteContract.SEAL_FILE.at(ID), new SealFile(staged.stagingId()));
    return staged.stagingId();
  }

  private void publish(String stagingId) throws Exception {
    fixture.request(
        OriginFileWriteContract.PUBLISH_FILE.at(ID), new PublishFile(stagingId, null, 1));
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

  @Test
  void rootOfAnEarlierReleaseSurvivesRenumberingButAnotherPoolIsRefused() throws Exception {
    var device = new AtomicReference<>("dev=1");
    var pool = new AtomicReference<List<String>>(List.of());
    fixture.start(root ->
        new ForwardingDriver(new LocalDriver(root)) {
          @Override
          public Identity identity() {
            return new Identity(device.get());
          }

          @Override
          public List<String> lastingKeys() {
            return pool.get();
          }

          @Override
          public void expectRoot(Identity identity) {}
        });
    Files.writeString(files.resolve("a"), "text");
    fixture.createFileOrigin(ID);
    assertThat(fixture.roots).containsEntry(ID, "dev=1");
    pool.set(List.of("pool"));
    fixture.check(ID);
    assertThat(fixture.roots).containsEntry(ID, "pool");

    device.set("dev=2");
    fixture.check(ID);
    assertThat(find("a").sizeBytes()).isEqualTo(4);

    pool.set(List.of("another pool"));
    FileSyncTest.assertFails(FailureCode.UNAVAILABLE, () -> find("a"));
    fixture.check(ID);
    assertThat(fixture.roots).containsEntry(ID, "pool");
  }

  @Test
  void nestedDiskOfAnEarlierReleaseSurvivesRenumbering() throws Exception {
    var disk = new AtomicReference<>("sdb");
    fixture.start(root ->
        new ForwardingDriver(new LocalDriver(root)) {
          @Override
          public Map<String, String> listMountPoints(Predicate<String> filter) {
            return Map.of("usb", disk.get());
          }
        });
    Files.createDirectory(files.resolve("usb"));
    fixture.createFileOrigin(ID);
    for (var same : List.of("sdb", "ours\nsdb", "ours\nsdc")) {
      disk.set(same);
      assertThat(isListingComplete()).as(same).isTrue();
    }
    disk.set("another\nsdb");
    assertThat(isListingComplete()).isFalse();
  }

  @Test
  void nestedPoolMayDriftInCapacityButNotLoseADisk() throws Exception {
    var pool = new AtomicReference<>("pool");
    fixture.start(root ->
        new ForwardingDriver(new LocalDriver(root)) {
          @Override
          public Map<String, String> listMountPoints(Predicate<String> filter) {
            return Map.of("usb", pool.get());
          }
        });
    Files.createDirectory(files.resolve("usb"));
    fixture.createFileOrigin(ID);
    assertThat(isListingComplete()).isTrue();
    for (int capacity : List.of(1000, 992, 984, 900, 984)) {
      pool.set("capacity=" + capacity + "\npool");
      assertThat(isListingComplete()).as(pool.get()).isEqualTo(capacity != 900);
    }
  }
}
