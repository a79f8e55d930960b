package io.kintsugi.storage.origin;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.contentOf;

import io.kintsugi.contract.origin.OriginFileSyncContract.IndexTrust;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncOutcome;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.TempFileCleanup;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.kintsugi.storage.driver.local.MountSettings;
import io.kintsugi.storage.driver.local.MountedDriver;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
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
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests delta sync between local file origins (B10).
@ExtendWith(VertxExtension.class)
class FileSyncTest {
  private static final int BYTES = 4 << 20;
  private static final String NAME = "films/one";

  @TempDir Path directory;
  private OriginFixture fixture;
  private FileSyncTestClient syncClient;
  private Vertx vertx;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    this.vertx = vertx;
    fixture = new OriginFixture(vertx, directory).origin("disk-1");
    syncClient = new FileSyncTestClient(fixture);
  }

  private void start() throws Exception {
    start(LocalDriver::new);
  }

  private void start(Function<Path, StorageDriver> drivers) throws Exception {
    fixture.start(drivers);
    for (var id : new String[] {"source", "target"}) {
      fixture.createFileOrigin(id);
      Files.createDirectories(fixture.root(id).resolve("films"));
    }
  }

  private Path path(String id) {
    return fixture.root(id).resolve(NAME);
  }

  static byte[] random(long seed, int length) {
    var bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  /// Inserts 100 bytes at a random position in the first half.
  private static byte[] withInsertion(byte[] bytes, long seed) {
    int offset = new Random(seed).nextInt(bytes.length / 2);
    var more = random(seed, 100);
    var result = ByteBuffer.allocate(bytes.length + more.length);
    return result.put(bytes, 0, offset).put(more).put(bytes, offset, bytes.length - offset).array();
  }

  private void assertFilesEqual() throws Exception {
    assertThat(Files.mismatch(path("source"), path("target"))).isEqualTo(-1);
    try (var names = Files.list(path("target").getParent())) {
      assertThat(names.map(name -> name.getFileName().toString())).containsExactly("one");
    }
  }

  static void assertFails(FailureCode code, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            KintsugiException.class, failure -> assertThat(failure.code()).isEqualTo(code));
  }

  @Test
  @DisplayName("B10: the target gets the requested modification time and a valid cached index")
  void targetGetsRequestedModificationTime() throws Exception {
    start();
    var bytes = random(1, BYTES);
    var time = Instant.parse("2020-02-03T04:05:06.789Z");
    Files.write(path("source"), bytes);
    Files.write(path("target"), random(2, BYTES));
    syncClient.modified = time;
    for (int i = 0; i < 2; i++) {
      var result = syncClient.sync("target", "source", NAME);
      assertFilesEqual();
      assertThat(result.outcome()).isNotEqualTo(SyncOutcome.SAME);
      assertThat(Objects.requireNonNull(result.fingerprint()).modified()).isEqualTo(time);
      assertThat(Files.getLastModifiedTime(path("target")).toInstant()).isEqualTo(time);
      var again = syncClient.sync("target", "source", NAME);
      assertThat(again.outcome()).isEqualTo(SyncOutcome.SAME);
      assertThat(again.targetIndexCached()).isTrue();
      // The next version gets the same size and modification time.
      Files.write(path("source"), random(3, BYTES));
    }
  }

  @Test
  @DisplayName("B10: an insertion transfers few chunks and caches both indexes")
  void insertionTransfersFewChunks() throws Exception {
    start();
    var bytes = random(1, BYTES);
    Files.write(path("target"), bytes);
    Files.write(path("source"), withInsertion(bytes, 2));
    var first = syncClient.sync("target", "source", NAME);
    assertFilesEqual();
    assertThat(first.outcome()).isEqualTo(SyncOutcome.PIECED);
    assertThat(first.sourceIndexCached()).isFalse();
    assertThat(first.targetIndexCached()).isFalse();
    assertThat(first.targetReadBytes()).isEqualTo(BYTES);
    assertThat(first.sentBytes()).isBetween(100L, BYTES / 4L);
    assertThat(first.sentBytes() + first.copiedBytes()).isEqualTo(first.sizeBytes());
    assertThat(first.verifiedBytes()).isPositive();
    assertThat(syncClient.phases).contains("reading the source", "reading the old copy", "writing");

    Files.write(path("source"), withInsertion(Files.readAllBytes(path("source")), 3));
    var second = syncClient.sync("target", "source", NAME);
    assertFilesEqual();
    assertThat(second.outcome()).isEqualTo(SyncOutcome.PIECED);
    assertThat(second.targetIndexCached()).isTrue();
    assertThat(second.targetReadBytes()).isZero();
    assertThat(second.sentBytes()).isLessThan(BYTES / 4L);

    var third = syncClient.sync("target", "source", NAME);
    assertThat(third.outcome()).isEqualTo(SyncOutcome.SAME);
    assertThat(third.sourceIndexCached()).isTrue();
    assertThat(third.targetIndexCached()).isTrue();
    assertThat(third.transferredBytes()).isEqualTo(third.indexBytes()).isLessThan(BYTES / 100);
  }

  @Test
  @DisplayName("B10: equal files are not rewritten")
  void equalFilesAreNotRewritten() throws Exception {
    start();
    Files.write(path("target"), random(1, BYTES));
    Files.write(path("source"), random(1, BYTES));
    var before = Files.readAttributes(path("target"), "unix:ino,ctime");
    for (var trust : IndexTrust.values()) {
      assertThat(syncClient.sync("target", "source", NAME, trust).outcome())
          .isEqualTo(SyncOutcome.SAME);
    }
    assertThat(Files.readAttributes(path("target"), "unix:ino,ctime")).isEqualTo(before);
  }

  @Test
  @DisplayName("B10: missing, small, empty and unrelated files are copied in full")
  void fullCopyIsUsedWhenDeltaIsNotWorthwhile() throws Exception {
    start();
    Files.write(path("source"), random(1, BYTES));
    var missing = syncClient.sync("target", "source", NAME);
    assertThat(missing.outcome()).isEqualTo(SyncOutcome.WHOLE);
    assertThat(missing.reason()).isEqualTo("nothing-there");
    assertFilesEqual();
    Files.write(path("source"), random(2, BYTES));
    assertThat(syncClient.sync("target", "source", NAME).reason()).isEqualTo("little-in-common");
    assertFilesEqual();
    Files.write(path("source"), random(3, 1000));
    var small = syncClient.sync("target", "source", NAME);
    assertThat(small.reason()).isEqualTo("short");
    assertThat(small.fullyVerified()).isTrue();
    assertThat(small.verifiedBytes()).isEqualTo(1000);
    assertFilesEqual();
    Files.write(path("source"), new byte[0]);
    assertThat(syncClient.sync("target", "source", NAME).outcome()).isEqualTo(SyncOutcome.WHOLE);
    assertFilesEqual();
    Files.delete(path("source"));
    assertFails(FailureCode.NOT_FOUND, () -> syncClient.sync("target", "source", NAME));
    assertThat(path("target")).isEmptyFile();
  }

  @Test
  @DisplayName("B10: an external change invalidates the target's cached index")
  void externallyModifiedTargetIsReindexed() throws Exception {
    start();
    var bytes = random(1, BYTES);
    Files.write(path("source"), bytes);
    syncClient.sync("target", "source", NAME);
    var time = Files.getLastModifiedTime(path("target"));
    var damaged = bytes.clone();
    damaged[BYTES / 3] ^= 1;
    Files.write(path("target"), damaged);
    Files.setLastModifiedTime(path("target"), time);
    var healed = syncClient.sync("target", "source", NAME);
    assertThat(healed.outcome()).isEqualTo(SyncOutcome.PIECED);
    assertThat(healed.targetIndexCached()).isFalse();
    assertThat(healed.sentBytes()).isLessThan(BYTES / 4L);
    assertFilesEqual();
  }

  /// Without tags, a test can corrupt a file and keep its fingerprint. The files are local, so a
  /// sync need not wait for the coarse clock of a file server.
  static StorageDriver driverWithoutTags(Path path) {
    var mounted = new MountedDriver(new MountSettings(path, null));
    InvocationHandler handler =
        (_, method, arguments) -> {
          try {
            return method.getName().equals("timestampGranularity")
                ? Duration.ofMillis(50)
                : method.invoke(mounted, arguments);
          } catch (InvocationTargetException e) {
            throw Objects.requireNonNull(e.getCause());
          }
        };
    return (StorageDriver)
        Proxy.newProxyInstance(
            StorageDriver.class.getClassLoader(), new Class<?>[] {StorageDriver.class}, handler);
  }

  @Test
  @DisplayName("B10: source corruption is detected and not propagated")
  void corruptSourceIsDetected() throws Exception {
    start(path -> path.endsWith("source") ? driverWithoutTags(path) : new LocalDriver(path));
    var bytes = random(1, BYTES);
    Files.write(path("source"), bytes);
    syncClient.sync("target", "source", NAME);
    Files.delete(path("target"));
    var time = Files.getLastModifiedTime(path("source"));
    var corrupt = bytes.clone();
    corrupt[BYTES / 2] ^= 1;
    Files.write(path("source"), corrupt);
    Files.setLastModifiedTime(path("source"), time);
    assertFails(FailureCode.CORRUPT, () -> syncClient.sync("target", "source", NAME));
    assertThat(path("target")).doesNotExist();
    // Ignoring the cached index accepts the source's current content.
    syncClient.sync("target", "source", NAME, IndexTrust.NONE);
    assertFilesEqual();
  }

  @Test
  @DisplayName("B10: silent corruption is found by reading the target, and healed")
  @Tag("slow")
  void silentCorruptionIsHealedWhenTargetIsRead() throws Exception {
    start(FileSyncTest::driverWithoutTags);
    var bytes = random(1, BYTES);
    Files.write(path("source"), bytes);
    syncClient.sync("target", "source", NAME);
    var time = Files.getLastModifiedTime(path("target"));
    var corrupt = bytes.clone();
    corrupt[BYTES / 2] ^= 1;
    Files.write(path("target"), corrupt);
    Files.setLastModifiedTime(path("target"), time);
    assertThat(syncClient.sync("target", "source", NAME).outcome()).isEqualTo(SyncOutcome.SAME);
    var healed = syncClient.sync("target", "source", NAME, IndexTrust.SOURCE_ONLY);
    assertThat(healed.outcome()).isEqualTo(SyncOutcome.WHOLE);
    assertThat(healed.reason()).isEqualTo("no-copying");
    assertThat(healed.targetReadBytes()).isEqualTo(BYTES);
    assertFilesEqual();
  }

  @Test
  @DisplayName("B10: a cancelled sync leaves the old file and no temporary files")
  void cancellationLeavesTargetUnchanged() throws Exception {
    start();
    var bytes = random(1, 4 * BYTES);
    Files.write(path("target"), bytes);
    Files.write(path("source"), random(2, 4 * BYTES));
    for (var phase : new String[] {"inspecting", "reading the source", "writing"}) {
      syncClient.cancelAtPhase = phase;
      // Slow enough for the cancellation to arrive first.
      syncClient.bytesPerSecond = 8L * BYTES;
      assertFails(FailureCode.CANCELLED, this::syncWhenIdle);
      awaitNoTempFiles();
      assertThat(Arrays.equals(Files.readAllBytes(path("target")), bytes)).isTrue();
    }
    syncClient.cancelAtPhase = "";
    syncClient.bytesPerSecond = 0;
    syncWhenIdle();
    assertFilesEqual();
  }

  /// Retries while a cancelled sync still holds the path.
  private void syncWhenIdle() throws Exception {
    for (int i = 0; i < 6000; i++) {
      try {
        syncClient.sync("target", "source", NAME);
        return;
      } catch (KintsugiException e) {
        if (!e.is(FailureCode.CONFLICT)) {
          throw e;
        }
      }
      OriginFixture.await(vertx.timer(10, TimeUnit.MILLISECONDS));
    }
    throw new AssertionError("The previous sync never released the path");
  }

  private void awaitNoTempFiles() throws Exception {
    for (int i = 0; i < 6000; i++) {
      try (var names = Files.list(path("target").getParent())) {
        if (names.count() == 1) {
          return;
        }
      }
      OriginFixture.await(vertx.timer(10, TimeUnit.MILLISECONDS));
    }
    throw new AssertionError("A temporary file was not removed");
  }

  @Test
  @DisplayName("B10: only one sync runs per path")
  void concurrentSyncOfSamePathIsRejected() throws Exception {
    start();
    Files.write(path("source"), random(1, BYTES));
    var outcomes =
        fixture.onContext(() -> {
          var first = syncClient.startSync("target", "source", NAME, IndexTrust.BOTH);
          var second = syncClient.startSync("target", "source", NAME, IndexTrust.BOTH);
          return first.compose(one ->
              second.transform(two ->
                  Future.succeededFuture(List.of(one, Objects.requireNonNull(two.cause())))));
        });
    assertThat(outcomes.get(1))
        .isInstanceOfSatisfying(
            KintsugiException.class,
            failure -> assertThat(failure.is(FailureCode.CONFLICT)).isTrue());
    assertFilesEqual();
  }

  @Test
  @DisplayName("B10: malformed and reserved paths are rejected")
  void invalidAndReservedPathsAreRejected() throws Exception {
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
      assertFails(FailureCode.INVALID_REQUEST, () -> syncClient.sync("target", "source", name));
    }
    assertFails(FailureCode.INVALID_REQUEST, () -> syncClient.sync("target", "target", NAME));
  }

  /// Replaces server-side range copies with a faulty implementation.
  private static final class FaultyCopyDriver extends ForwardingDriver {
    private final Function<AssembleHandle, AssembleHandle> decorator;

    FaultyCopyDriver(Path root, Function<AssembleHandle, AssembleHandle> decorator) {
      super(new LocalDriver(root));
      this.decorator = decorator;
    }

    @Override
    public AssembleHandle createAssembling(String name, @Nullable String base, long sizeBytes)
        throws DriverException {
      return decorator.apply(super.createAssembling(name, base, sizeBytes));
    }
  }

  private interface RangeCopier {
    void copy(StorageDriver.AssembleHandle delegate, long position, long lengthBytes)
        throws DriverException;
  }

  private record FaultyCopyFile(StorageDriver.AssembleHandle delegate, RangeCopier copy)
      implements StorageDriver.AssembleHandle {
    @Override
    public void copy(long position, long lengthBytes) throws DriverException {
      copy.copy(delegate, position, lengthBytes);
    }

    @Override
    public StorageDriver.@Nullable ReadHandle openStaged() throws DriverException {
      return delegate.openStaged();
    }

    @Override
    public StorageDriver.@Nullable Entry publishedEntry() throws DriverException {
      return delegate.publishedEntry();
    }

    @Override
    public void publish() throws DriverException {
      delegate.publish();
    }

    @Override
    public void write(ByteBuffer bytes) throws DriverException {
      delegate.write(bytes);
    }

    @Override
    public void flush() throws DriverException {
      delegate.flush();
    }

    @Override
    public void close() throws DriverException {
      delegate.close();
    }
  }

  private void startWithFaultyCopy(RangeCopier copy) throws Exception {
    start(path ->
        path.endsWith("target")
            ? new FaultyCopyDriver(path, delegate -> new FaultyCopyFile(delegate, copy))
            : new LocalDriver(path));
    var bytes = random(1, BYTES);
    Files.write(path("target"), bytes);
    Files.write(path("source"), withInsertion(bytes, 2));
  }

  @Test
  @DisplayName("B10: a faulty server-side copy is detected before publishing")
  void faultyServerSideCopyFallsBackToFullCopy() throws Exception {
    startWithFaultyCopy(
        (delegate, position, length) -> delegate.copy(Math.max(0, position - 1), length));
    var result = syncClient.sync("target", "source", NAME);
    assertThat(result.outcome()).isEqualTo(SyncOutcome.WHOLE);
    assertThat(result.reason()).isEqualTo("wrong-when-read");
    assertFilesEqual();
  }

  @Test
  @DisplayName("B10: a failed server-side copy falls back to a full copy")
  void unsupportedServerSideCopyFallsBackToFullCopy() throws Exception {
    startWithFaultyCopy((_, _, _) -> {
      throw new DriverException(new DriverError.Io(NAME, "not supported"));
    });
    var result = syncClient.sync("target", "source", NAME);
    assertThat(result.reason()).isEqualTo("no-copying");
    assertFilesEqual();
  }

  @Test
  @DisplayName("B10: a target that is modified during the sync is not overwritten")
  void concurrentlyModifiedTargetIsNotOverwritten() throws Exception {
    var other = random(9, 1000);
    startWithFaultyCopy((delegate, position, length) -> {
      delegate.copy(position, length);
      try {
        Files.write(path("target"), other);
      } catch (java.io.IOException e) {
        throw new AssertionError(e);
      }
    });
    assertFails(FailureCode.UNAVAILABLE, () -> syncClient.sync("target", "source", NAME));
    awaitNoTempFiles();
    assertThat(Files.readAllBytes(path("target"))).isEqualTo(other);
  }

  @Test
  void externalWriteAfterTheLastCheckIsQuarantined() throws Exception {
    var lateWrite = new AtomicReference<Callable<?>>();
    start(root ->
        new FaultyCopyDriver(root, file -> beforePublish(file, () -> lateWrite.get().call())));
    var target = path("target");
    var saved = directory.resolve("saved");
    var quarantine = fixture.root("target").resolve(".kintsugi-quarantine");
    List<Callable<?>> writes =
        List.of(
            () -> Files.writeString(target, "created"),
            () -> Files.writeString(target, "edited"),
            () -> Files.move(Files.writeString(saved, "renamed"), target, ATOMIC_MOVE),
            () -> "no write");
    for (int i = 0; i < writes.size(); i++) {
      lateWrite.set(writes.get(i));
      Files.write(path("source"), random(i, 100 + i));
      syncClient.sync("target", "source", NAME);
      assertFilesEqual();
    }
    assertThat(quarantine).isDirectory();
    try (var kept = Files.list(quarantine)) {
      assertThat(kept.map(file -> contentOf(file.toFile())))
          .containsExactlyInAnyOrder("created", "edited", "renamed");
    }
  }

  private static StorageDriver.AssembleHandle beforePublish(
      StorageDriver.AssembleHandle file, Callable<?> action) {
    InvocationHandler handler =
        (_, method, arguments) -> {
          if (method.getName().equals("publish")) {
            action.call();
          }
          return method.invoke(file, arguments);
        };
    var type = StorageDriver.AssembleHandle.class;
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  @Test
  @DisplayName("B10: old temporary files are swept")
  void oldTempFilesAreSwept() throws Exception {
    start();
    var stale = path("target").resolveSibling(".kintsugi-0000000000000001.part");
    var fresh = path("target").resolveSibling(".kintsugi-0000000000000002.part");
    Files.write(stale, new byte[10]);
    Files.write(fresh, new byte[10]);
    Files.setLastModifiedTime(stale, FileTime.from(Instant.now().minus(Duration.ofHours(50))));
    var before = Instant.now().minus(Duration.ofDays(2));
    try (var driver = new LocalDriver(fixture.root("target"))) {
      assertThat(TempFileCleanup.sweep(driver, before, Set.of(), _ -> false)).isEqualTo(1);
    }
    assertThat(stale).doesNotExist();
    assertThat(fresh).exists();
  }
}
