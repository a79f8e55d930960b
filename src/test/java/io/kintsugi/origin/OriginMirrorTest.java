package io.kintsugi.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.origin.OriginFileSyncContract.Outcome;
import io.kintsugi.contract.origin.OriginFileSyncContract.Trust;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.TempFileCleanup;
import io.kintsugi.driver.local.LocalDriver;
import io.kintsugi.driver.local.MountSettings;
import io.kintsugi.driver.local.MountedDriver;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests delta sync between local file origins (B10).
@ExtendWith(VertxExtension.class)
class OriginMirrorTest {
  private static final int BYTES = 4 << 20;
  private static final String NAME = "films/one";

  @TempDir Path directory;
  private House house;
  private Mirrors mirrors;
  private Vertx vertx;

  @BeforeEach
  void build(Vertx vertx) throws Exception {
    this.vertx = vertx;
    house = new House(vertx, directory).origin("disk-1");
    mirrors = new Mirrors(house);
  }

  private void start() throws Exception {
    start(LocalDriver::new);
  }

  private void start(Function<Path, StorageDriver> drivers) throws Exception {
    house.start(drivers);
    for (var id : new String[] {"right", "old"}) {
      house.createFiles(id);
      Files.createDirectories(house.root(id).resolve("films"));
    }
  }

  private Path path(String id) {
    return house.root(id).resolve(NAME);
  }

  static byte[] random(long seed, int length) {
    var bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  /// Inserts 100 bytes at a random position in the first half.
  private static byte[] inserted(byte[] bytes, long seed) {
    int at = new Random(seed).nextInt(bytes.length / 2);
    var more = random(seed, 100);
    var made = ByteBuffer.allocate(bytes.length + more.length);
    return made.put(bytes, 0, at).put(more).put(bytes, at, bytes.length - at).array();
  }

  private void assertEqualNow() throws Exception {
    assertThat(Files.mismatch(path("right"), path("old"))).isEqualTo(-1);
    try (var names = Files.list(path("old").getParent())) {
      assertThat(names.map(name -> name.getFileName().toString())).containsExactly("one");
    }
  }

  static void assertFails(FailureCode code, ThrowingCallable asking) {
    assertThatThrownBy(asking)
        .isInstanceOfSatisfying(
            KintsugiException.class, failure -> assertThat(failure.code()).isEqualTo(code));
  }

  @Test
  @DisplayName("B10: the target gets the requested modification time and a valid cached index")
  void aCopyBearsTheTimeThatItIsToldTo() throws Exception {
    start();
    var bytes = random(1, BYTES);
    var time = Instant.parse("2020-02-03T04:05:06.789Z");
    Files.write(path("right"), bytes);
    Files.write(path("old"), random(2, BYTES));
    mirrors.modified = time;
    for (int i = 0; i < 2; i++) {
      var told = mirrors.refresh("old", "right", NAME);
      assertEqualNow();
      assertThat(told.outcome()).isNotEqualTo(Outcome.SAME);
      assertThat(Objects.requireNonNull(told.stamp()).modified()).isEqualTo(time);
      assertThat(Files.getLastModifiedTime(path("old")).toInstant()).isEqualTo(time);
      var again = mirrors.refresh("old", "right", NAME);
      assertThat(again.outcome()).isEqualTo(Outcome.SAME);
      assertThat(again.targetKnown()).isTrue();
      // The next version gets the same size and modification time.
      Files.write(path("right"), random(3, BYTES));
    }
  }

  @Test
  @DisplayName("B10: an insertion transfers few chunks and caches both indexes")
  void anInsertionMovesAFewChunks() throws Exception {
    start();
    var bytes = random(1, BYTES);
    Files.write(path("old"), bytes);
    Files.write(path("right"), inserted(bytes, 2));
    var first = mirrors.refresh("old", "right", NAME);
    assertEqualNow();
    assertThat(first.outcome()).isEqualTo(Outcome.PIECED);
    assertThat(first.sourceKnown()).isFalse();
    assertThat(first.targetKnown()).isFalse();
    assertThat(first.targetReadBytes()).isEqualTo(BYTES);
    assertThat(first.sentBytes()).isBetween(100L, BYTES / 4L);
    assertThat(first.sentBytes() + first.copiedBytes()).isEqualTo(first.sizeBytes());
    assertThat(first.checkedBytes()).isPositive();
    assertThat(mirrors.phases).contains("reading the source", "reading the old copy", "writing");

    Files.write(path("right"), inserted(Files.readAllBytes(path("right")), 3));
    var second = mirrors.refresh("old", "right", NAME);
    assertEqualNow();
    assertThat(second.outcome()).isEqualTo(Outcome.PIECED);
    assertThat(second.targetKnown()).isTrue();
    assertThat(second.targetReadBytes()).isZero();
    assertThat(second.sentBytes()).isLessThan(BYTES / 4L);

    var third = mirrors.refresh("old", "right", NAME);
    assertThat(third.outcome()).isEqualTo(Outcome.SAME);
    assertThat(third.sourceKnown()).isTrue();
    assertThat(third.targetKnown()).isTrue();
    assertThat(third.movedBytes()).isEqualTo(third.recipeBytes()).isLessThan(BYTES / 100);
  }

  @Test
  @DisplayName("B10: equal files are not rewritten")
  void equalCopiesAreLeftAsTheyAre() throws Exception {
    start();
    Files.write(path("old"), random(1, BYTES));
    Files.write(path("right"), random(1, BYTES));
    var before = Files.readAttributes(path("old"), "unix:ino,ctime");
    for (var trust : Trust.values()) {
      assertThat(mirrors.refresh("old", "right", NAME, trust).outcome()).isEqualTo(Outcome.SAME);
    }
    assertThat(Files.readAttributes(path("old"), "unix:ino,ctime")).isEqualTo(before);
  }

  @Test
  @DisplayName(
      "B10: missing, small, empty and unrelated files are copied in full")
  void whatHasNothingInCommonIsBroughtWhole() throws Exception {
    start();
    Files.write(path("right"), random(1, BYTES));
    var missing = mirrors.refresh("old", "right", NAME);
    assertThat(missing.outcome()).isEqualTo(Outcome.WHOLE);
    assertThat(missing.reason()).isEqualTo("nothing-there");
    assertEqualNow();
    Files.write(path("right"), random(2, BYTES));
    assertThat(mirrors.refresh("old", "right", NAME).reason()).isEqualTo("little-in-common");
    assertEqualNow();
    Files.write(path("right"), random(3, 1000));
    var small = mirrors.refresh("old", "right", NAME);
    assertThat(small.reason()).isEqualTo("short");
    assertThat(small.checkedWhole()).isTrue();
    assertThat(small.checkedBytes()).isEqualTo(1000);
    assertEqualNow();
    Files.write(path("right"), new byte[0]);
    assertThat(mirrors.refresh("old", "right", NAME).outcome()).isEqualTo(Outcome.WHOLE);
    assertEqualNow();
    Files.delete(path("right"));
    assertFails(FailureCode.NOT_FOUND, () -> mirrors.refresh("old", "right", NAME));
    assertThat(path("old")).isEmptyFile();
  }

  @Test
  @DisplayName("B10: an external change invalidates the target's cached index")
  void aCopyThatWasChangedFromOutsideIsReadAnew() throws Exception {
    start();
    var bytes = random(1, BYTES);
    Files.write(path("right"), bytes);
    mirrors.refresh("old", "right", NAME);
    var time = Files.getLastModifiedTime(path("old"));
    var damaged = bytes.clone();
    damaged[BYTES / 3] ^= 1;
    Files.write(path("old"), damaged);
    Files.setLastModifiedTime(path("old"), time);
    var healed = mirrors.refresh("old", "right", NAME);
    assertThat(healed.outcome()).isEqualTo(Outcome.PIECED);
    assertThat(healed.targetKnown()).isFalse();
    assertThat(healed.sentBytes()).isLessThan(BYTES / 4L);
    assertEqualNow();
  }

  /// Without tags, a test can corrupt a file and keep its fingerprint.
  static StorageDriver tagless(Path path) {
    return new MountedDriver(new MountSettings(path, null));
  }

  @Test
  @DisplayName("B10: source corruption is detected and not propagated")
  void aSourceThatRotsIsFoundOut() throws Exception {
    start(path -> path.endsWith("right") ? tagless(path) : new LocalDriver(path));
    var bytes = random(1, BYTES);
    Files.write(path("right"), bytes);
    mirrors.refresh("old", "right", NAME);
    Files.delete(path("old"));
    var time = Files.getLastModifiedTime(path("right"));
    var rotten = bytes.clone();
    rotten[BYTES / 2] ^= 1;
    Files.write(path("right"), rotten);
    Files.setLastModifiedTime(path("right"), time);
    assertFails(FailureCode.CORRUPT, () -> mirrors.refresh("old", "right", NAME));
    assertThat(path("old")).doesNotExist();
    // Ignoring the cached index accepts the source's current content.
    mirrors.refresh("old", "right", NAME, Trust.NOTHING);
    assertEqualNow();
  }

  @Test
  @DisplayName("B10: silent corruption is found by reading the target, and healed")
  void rotThatLeavesNoTraceIsFoundWhereTheCopyIsRead() throws Exception {
    start(OriginMirrorTest::tagless);
    var bytes = random(1, BYTES);
    Files.write(path("right"), bytes);
    mirrors.refresh("old", "right", NAME);
    var time = Files.getLastModifiedTime(path("old"));
    var rotten = bytes.clone();
    rotten[BYTES / 2] ^= 1;
    Files.write(path("old"), rotten);
    Files.setLastModifiedTime(path("old"), time);
    assertThat(mirrors.refresh("old", "right", NAME).outcome()).isEqualTo(Outcome.SAME);
    var healed = mirrors.refresh("old", "right", NAME, Trust.SOURCE_ONLY);
    assertThat(healed.outcome()).isEqualTo(Outcome.WHOLE);
    assertThat(healed.reason()).isEqualTo("no-copying");
    assertThat(healed.targetReadBytes()).isEqualTo(BYTES);
    assertEqualNow();
  }

  @Test
  @DisplayName("B10: a cancelled sync leaves the old file and no temporary files")
  void whatIsCalledOffLeavesTheOldCopyWhole() throws Exception {
    start();
    var bytes = random(1, 4 * BYTES);
    Files.write(path("old"), bytes);
    Files.write(path("right"), random(2, 4 * BYTES));
    for (var phase : new String[] {"looking", "reading the source", "writing"}) {
      mirrors.stopAt = phase;
      // Slow enough for the cancellation to arrive first.
      mirrors.bytesPerSecond = 8L * BYTES;
      assertFails(FailureCode.CANCELLED, this::refreshOnceFree);
      awaitAlone();
      assertThat(Arrays.equals(Files.readAllBytes(path("old")), bytes)).isTrue();
    }
    mirrors.stopAt = "";
    mirrors.bytesPerSecond = 0;
    refreshOnceFree();
    assertEqualNow();
  }

  /// Retries while a cancelled sync still holds the path.
  private void refreshOnceFree() throws Exception {
    for (int i = 0; i < 6000; i++) {
      try {
        mirrors.refresh("old", "right", NAME);
        return;
      } catch (KintsugiException e) {
        if (!e.is(FailureCode.CONFLICT)) {
          throw e;
        }
      }
      House.await(vertx.timer(10, TimeUnit.MILLISECONDS));
    }
    throw new AssertionError("The previous sync never released the path");
  }

  private void awaitAlone() throws Exception {
    for (int i = 0; i < 6000; i++) {
      try (var names = Files.list(path("old").getParent())) {
        if (names.count() == 1) {
          return;
        }
      }
      House.await(vertx.timer(10, TimeUnit.MILLISECONDS));
    }
    throw new AssertionError("A temporary file was not removed");
  }

  @Test
  @DisplayName("B10: only one sync runs per path")
  void oneCopyIsBroughtUpToDateOnceAtATime() throws Exception {
    start();
    Files.write(path("right"), random(1, BYTES));
    var ends =
        house.on(() -> {
          var first = mirrors.begin("old", "right", NAME, Trust.RECIPES);
          var second = mirrors.begin("old", "right", NAME, Trust.RECIPES);
          return first.compose(one ->
              second.transform(two ->
                  Future.succeededFuture(List.of(one, Objects.requireNonNull(two.cause())))));
        });
    assertThat(ends.get(1))
        .isInstanceOfSatisfying(
            KintsugiException.class,
            refused -> assertThat(refused.is(FailureCode.CONFLICT)).isTrue());
    assertEqualNow();
  }

  @Test
  @DisplayName("B10: malformed and reserved paths are rejected")
  void pathsThatAreNoPlainFilesAreRefused() throws Exception {
    start();
    for (var name :
        new String[] {
          "",
          "/x",
          "../x",
          "a/../b",
          "a//b",
          ".kintsugi-recipes/x",
          ".kintsugi-quarantine/x",
          "a/.kintsugi-0123456789abcdef.part"
        }) {
      assertFails(FailureCode.INVALID_REQUEST, () -> mirrors.refresh("old", "right", name));
    }
    assertFails(FailureCode.INVALID_REQUEST, () -> mirrors.refresh("old", "old", NAME));
  }

  /// Replaces server-side range copies with a faulty implementation.
  private static final class Miscopying extends ForwardingDriver {
    private final Function<Assembling, Assembling> change;

    Miscopying(Path root, Function<Assembling, Assembling> change) {
      super(new LocalDriver(root));
      this.change = change;
    }

    @Override
    public Assembling createAssembling(String name, @Nullable String base, long sizeBytes)
        throws DriverException {
      return change.apply(super.createAssembling(name, base, sizeBytes));
    }
  }

  private interface Copy {
    void of(StorageDriver.Assembling real, long position, long lengthBytes) throws DriverException;
  }

  private record Altered(StorageDriver.Assembling real, Copy copy)
      implements StorageDriver.Assembling {
    @Override
    public void copy(long position, long lengthBytes) throws DriverException {
      copy.of(real, position, lengthBytes);
    }

    @Override
    public StorageDriver.@Nullable Reading written() throws DriverException {
      return real.written();
    }

    @Override
    public StorageDriver.@Nullable Entry published() throws DriverException {
      return real.published();
    }

    @Override
    public void publish() throws DriverException {
      real.publish();
    }

    @Override
    public void write(ByteBuffer bytes) throws DriverException {
      real.write(bytes);
    }

    @Override
    public void flush() throws DriverException {
      real.flush();
    }

    @Override
    public void close() throws DriverException {
      real.close();
    }
  }

  private void startMiscopying(Copy copy) throws Exception {
    start(path ->
        path.endsWith("old")
            ? new Miscopying(path, real -> new Altered(real, copy))
            : new LocalDriver(path));
    var bytes = random(1, BYTES);
    Files.write(path("old"), bytes);
    Files.write(path("right"), inserted(bytes, 2));
  }

  @Test
  @DisplayName("B10: a faulty server-side copy is detected before publishing")
  void whatAPlaceCopiedWronglyIsFoundBeforeItIsPublished() throws Exception {
    startMiscopying((real, position, length) -> real.copy(Math.max(0, position - 1), length));
    var result = mirrors.refresh("old", "right", NAME);
    assertThat(result.outcome()).isEqualTo(Outcome.WHOLE);
    assertThat(result.reason()).isEqualTo("wrong-when-read");
    assertEqualNow();
  }

  @Test
  @DisplayName("B10: a failed server-side copy falls back to a full copy")
  void whereAPlaceTurnsOutNotToCopyAllIsBrought() throws Exception {
    startMiscopying((_, _, _) -> {
      throw new DriverException(new DriverError.Io(NAME, "not supported"));
    });
    var result = mirrors.refresh("old", "right", NAME);
    assertThat(result.reason()).isEqualTo("no-copying");
    assertEqualNow();
  }

  @Test
  @DisplayName(
      "B10: a target that is modified during the sync is not overwritten")
  void aCopyThatSomebodyElseWritesMeanwhileIsNotOverwritten() throws Exception {
    var other = random(9, 1000);
    startMiscopying((real, position, length) -> {
      real.copy(position, length);
      try {
        Files.write(path("old"), other);
      } catch (java.io.IOException e) {
        throw new AssertionError(e);
      }
    });
    assertFails(FailureCode.UNAVAILABLE, () -> mirrors.refresh("old", "right", NAME));
    awaitAlone();
    assertThat(Files.readAllBytes(path("old"))).isEqualTo(other);
  }

  @Test
  @DisplayName("B10: old temporary files are swept")
  void whatEarlierLivesLeftIsSweptAway() throws Exception {
    start();
    var stale = path("old").resolveSibling(".kintsugi-0000000000000001.part");
    var fresh = path("old").resolveSibling(".kintsugi-0000000000000002.part");
    Files.write(stale, new byte[10]);
    Files.write(fresh, new byte[10]);
    Files.setLastModifiedTime(stale, FileTime.from(Instant.now().minus(Duration.ofHours(50))));
    var before = Instant.now().minus(Duration.ofDays(2));
    try (var driver = new LocalDriver(house.root("old"))) {
      assertThat(TempFileCleanup.sweep(driver, before, Set.of(), _ -> false)).isEqualTo(1);
    }
    assertThat(stale).doesNotExist();
    assertThat(fresh).exists();
  }
}
