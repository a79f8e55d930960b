package io.kintsugi.storage.driver.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver.Change;
import io.kintsugi.storage.driver.StorageDriver.Entry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Plays another user who changes the directories below the root. After each test, nothing outside
/// has changed and no descriptor is left open.
class LocalConfinementTest {
  private static final UserFileAttributes OPEN_TO_ALL =
      new UserFileAttributes(0777, null, null, Map.of("user.note", "eA=="));

  interface Operation {
    void run(LocalDriver driver, String name) throws Exception;
  }

  @TempDir Path directory;
  private Path root;
  private Path outside;
  private LocalDriver driver;
  private Map<Path, String> outsideBefore;

  @BeforeEach
  void createDirectories() throws IOException {
    root = directory.resolve("root");
    outside = directory.resolve("outside");
    Files.writeString(Files.createDirectories(root.resolve("d")).resolve("f"), "public");
    Files.writeString(root.resolve("top"), "public");
    Files.createDirectories(outside.resolve("empty"));
    Files.writeString(outside.resolve("f"), "secret");
    outsideBefore = describeOutside();
    driver = new LocalDriver(root);
  }

  @AfterEach
  void outsideIsUnchangedAndNothingLeaks() throws IOException {
    assertThat(describeOutside()).isEqualTo(outsideBefore);
    try (var descriptors = Files.list(Path.of("/proc/self/fd"))) {
      assertThat(descriptors.filter(this::isInTestDirectory)).isEmpty();
    }
  }

  private boolean isInTestDirectory(Path descriptor) {
    try {
      return Files.readSymbolicLink(descriptor).startsWith(directory);
    } catch (IOException _) {
      return false;
    }
  }

  private Map<Path, String> describeOutside() throws IOException {
    var description = new TreeMap<Path, String>();
    try (var paths = Files.walk(outside)) {
      for (var path : paths.toList()) {
        description.put(
            path, Files.readAttributes(path, "unix:mode,size,lastModifiedTime").toString());
      }
    }
    return description;
  }

  private void replaceWithLink(Path path, Path target) throws IOException {
    Files.move(path, directory.resolve("aside"));
    Files.createSymbolicLink(path, target);
  }

  private static void assertFails(ThrowingCallable call, Class<?>... errors) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            DriverException.class, e -> assertThat(e.error()).isInstanceOfAny(errors));
  }

  private static Named<Operation> operation(String name, Operation operation) {
    return Named.of(name, operation);
  }

  static Stream<Named<Operation>> operationsOnContent() {
    return Stream.of(
        operation("openRead", (driver, name) -> driver.openRead(name).close()),
        operation("openUncached", (driver, name) -> driver.openUncached(name).close()),
        operation("sizeOf", LocalDriver::sizeOf),
        operation("flushFile", LocalDriver::flushFile),
        operation("rewriteSmall", (driver, name) -> driver.rewriteSmall(name, new byte[1])),
        operation("readAttributes", LocalDriver::readAttributes),
        operation("writeAttributes", (driver, name) -> driver.writeAttributes(name, OPEN_TO_ALL)),
        operation("copy base", (driver, name) -> driver.createAssembling("x", name, 1).close()));
  }

  static Stream<Named<Operation>> operationsInDirectory() {
    return Stream.of(
        operation("stat", LocalDriver::stat),
        operation("remove", LocalDriver::remove),
        operation("move from", (driver, name) -> driver.move(name, "x")),
        operation("move to", (driver, _) -> driver.move("top", "d/x")),
        operation("createNew", (driver, _) -> driver.createNew("d/x", 1 << 20).close()),
        operation("create parent", (driver, _) -> driver.createNew("d/x/y").close()),
        operation("createAppending", (driver, _) -> driver.createAppending("d/x").close()),
        operation("createReplacing", (driver, name) -> driver.createReplacing(name, 1).close()),
        operation("createDirectory", (driver, _) -> driver.createDirectory("d/x")),
        operation("removeDirectory", (driver, _) -> driver.removeDirectory("d/empty")),
        operation("flushDirectory", (driver, _) -> driver.flushDirectory("d")),
        operation("list", (driver, _) -> driver.list("d")),
        operation("list page", (driver, _) -> driver.list("d", "", 10)),
        operation("readListing", (driver, _) -> driver.readListing("d", "", 10)),
        operation("watch", (driver, _) -> driver.watch("d", _ -> {})));
  }

  @ParameterizedTest
  @MethodSource({"operationsOnContent", "operationsInDirectory"})
  void linkInPlaceOfDirectoryIsNotFollowed(Operation operation) throws Exception {
    replaceWithLink(root.resolve("d"), outside);
    assertFails(() -> operation.run(driver, "d/f"), DriverError.NotFound.class);
  }

  @ParameterizedTest
  @MethodSource("operationsOnContent")
  void linkInPlaceOfFileIsNotFollowed(Operation operation) throws Exception {
    replaceWithLink(root.resolve("d/f"), outside.resolve("f"));
    assertFails(() -> operation.run(driver, "d/f"), DriverError.NotFound.class);
  }

  @ParameterizedTest
  @MethodSource("operationsOnContent")
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void fifoIsNotOpened(Operation operation) throws Exception {
    var mkfifo = new ProcessBuilder("mkfifo", root.resolve("d/fifo").toString()).start();
    assertThat(mkfifo.waitFor()).isZero();
    assertFails(() -> operation.run(driver, "d/fifo"), DriverError.NotFound.class);
  }

  @Test
  void attributesOfHardLinkedFileAreNotChanged() throws Exception {
    Files.createLink(root.resolve("hard"), outside.resolve("f"));
    driver.writeAttributes("hard", OPEN_TO_ALL);
  }

  @Test
  void fileThatTakesThePlaceOfANewDirectoryGetsNoPrivileges() throws Exception {
    var owner = driver.readAttributes("d/f");
    driver.writeAttributes(
        "d/f", new UserFileAttributes(06755, owner.uid(), owner.gid(), Map.of()));
    assertThat(driver.readAttributes("d/f").mode()).isEqualTo(0755);
  }

  @Test
  void swappedTemporaryFileIsNeitherChangedNorReadNorPublished() throws Exception {
    try (var file = driver.createAssembling("d/new", null, 1)) {
      var temp = driver.list("d").stream().filter(name -> !name.equals("f")).findAny();
      var path = root.resolve("d").resolve(temp.orElseThrow());
      Files.delete(path);
      Files.createLink(path, outside.resolve("f"));
      assertFails(() -> file.setAttributes(OPEN_TO_ALL), DriverError.NotFound.class);
      assertFails(() -> file.setModifiedTime(Instant.EPOCH), DriverError.NotFound.class);
      assertFails(file::openStaged, DriverError.NotFound.class);
      assertFails(file::publish, DriverError.NotFound.class);
    }
  }

  @Test
  void laterPageOfListingDoesNotFollowSwappedDirectory() throws Exception {
    var listing = driver.readListing("d", "", 10);
    assertThat(listing.page("", 10).entries()).extracting(Entry::name).containsExactly("f");
    replaceWithLink(root.resolve("d"), outside);
    assertFails(() -> listing.page("", 10), DriverError.NotFound.class);
  }

  @Test
  void watchDoesNotReportNamesBehindSwappedDirectory() throws Exception {
    List<Change> changes = new CopyOnWriteArrayList<>();
    try (var _ =
        Objects.requireNonNull(
            driver.watch(
                "",
                change -> {
                  // This event comes between the test for a directory and its listing.
                  if (change.equals(new Change.Updated("new", true))) {
                    try {
                      replaceWithLink(root.resolve("new"), outside);
                    } catch (IOException e) {
                      throw new AssertionError(e);
                    }
                  }
                  changes.add(change);
                }))) {
      Files.createDirectory(root.resolve("new"));
      await().until(() -> changes.contains(new Change.Updated("new", false)));
    }
    assertThat(changes).doesNotContain(new Change.Updated("new/f", false));
  }

  @Test
  void swappedRootIsNotUsedButStillIdentified() throws Exception {
    var registered = driver.identity();
    driver.expectRoot(registered);
    assertThat(driver.readSmall("top", 10)).asString().isEqualTo("public");
    replaceWithLink(root, outside);
    assertThat(driver.identity()).isNotEqualTo(registered);
    assertFails(() -> driver.readSmall("f", 10), DriverError.Disconnected.class);
    assertFails(() -> driver.remove("f"), DriverError.Disconnected.class);
  }

  @Test
  void rootCheckSeesEveryNewTargetOfTheRoot() throws Exception {
    var forbidden = outside.toRealPath();
    driver.restrict(path -> path.startsWith(forbidden) ? "forbidden" : null, 0);
    assertThat(driver.sizeOf("top")).isPositive();
    replaceWithLink(root, outside);
    assertFails(() -> driver.remove("f"), DriverError.Misconfigured.class);
    Files.delete(root);
    Files.createSymbolicLink(root, outside.resolve("missing"));
    assertFails(driver::createRoot, DriverError.Misconfigured.class);
  }

  @Test
  void rootBelowMountPointCannotLeadOutOfTheMount() throws Exception {
    var mountPoint = Path.of("/proc");
    var escaping = Path.of(mountPoint + "/self/root" + outside);
    var mounted = new MountedDriver(new MountSettings(escaping, mountPoint));
    assertFails(() -> mounted.remove("f"), DriverError.Misconfigured.class);
  }

  @Test
  void newEntriesNeverGetDeniedPermissions() throws Exception {
    var shards = new LocalDriver(directory.resolve("shards"));
    shards.restrict(_ -> null, 0007);
    shards.createRoot();
    shards.createDirectory("objects");
    shards.createSmall("objects/ab/shard", new byte[1]);
    try (var pack = shards.createAppending("packs/pack")) {
      pack.write(ByteBuffer.allocate(1), 0);
    }
    shards.move("packs/pack", "quarantine/pack");
    try (var paths = Files.walk(directory.resolve("shards"))) {
      for (var path : paths.toList()) {
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
            .as(path.toString())
            .endsWith("---");
      }
    }
  }

  @Test
  void racingSwapsNeverLeadOutside() throws Exception {
    var link = Files.createSymbolicLink(root.resolve("link"), outside);
    try (var executor = Executors.newSingleThreadExecutor()) {
      var swaps =
          executor.submit(() -> {
            for (int i = 0; i < 3_000; i++) {
              Files.move(root.resolve("d"), root.resolve("real"));
              Files.move(link, root.resolve("d"));
              Files.move(root.resolve("d"), link);
              Files.move(root.resolve("real"), root.resolve("d"));
            }
            return true;
          });
      while (!swaps.isDone()) {
        try {
          assertThat(driver.readSmall("d/f", 10)).asString().isEqualTo("public");
          driver.createDirectory("d/x");
          driver.removeDirectory("d/x");
        } catch (DriverException e) {
          assertThat(e.error()).isInstanceOf(DriverError.NotFound.class);
        }
      }
      swaps.get();
    }
  }
}
