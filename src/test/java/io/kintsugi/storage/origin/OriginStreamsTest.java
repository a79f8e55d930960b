package io.kintsugi.storage.origin;

import static io.kintsugi.core.FailureCode.CONFLICT;
import static io.kintsugi.core.FailureCode.INVALID_REQUEST;
import static io.kintsugi.core.FailureCode.NOT_FOUND;
import static io.kintsugi.core.FailureCode.TIMEOUT;
import static io.kintsugi.core.FailureCode.UNAVAILABLE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListPartitions;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.StorageDriver;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests streaming shards to and from an origin (B9, F2), including hung origins (T16).
@ExtendWith(VertxExtension.class)
class OriginStreamsTest {
  private static final ShardFiles SHARDS = ShardFiles.of(ShardFiles.writeId(1));

  @TempDir Path directory;
  private OriginFixture fixture;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
  }

  @Test
  void writtenShardIsReadableInAnyRange() throws Exception {
    fixture.origin("disk-1").start();
    for (int index = 0; index < 3; index++) {
      var file = SHARDS.file(index);
      assertThat(fixture.write("disk-1", SHARDS, index).sizeBytes()).isEqualTo(file.length);
      assertThat(fixture.path(SHARDS, index, "disk-1")).hasBinaryContent(file);
      assertThat(fixture.read("disk-1", SHARDS, index, 0, file.length)).isEqualTo(file);
      assertThat(fixture.read("disk-1", SHARDS, index, 4096, 262_144))
          .isEqualTo(Arrays.copyOfRange(file, 4096, 4096 + 262_144));
      assertThat(fixture.read("disk-1", SHARDS, index, file.length - 5L, 1000))
          .isEqualTo(Arrays.copyOfRange(file, file.length - 5, file.length));
      assertThat(fixture.read("disk-1", SHARDS, index, file.length + 5L, 1000)).isEmpty();
      assertThat(fixture.read("disk-1", SHARDS, index, 0, 0)).isEmpty();
    }
    assertThat(
            fixture
                .request(
                    OriginContract.LIST_PARTITIONS.at("disk-1"),
                    new ListPartitions(fixture.incarnation("disk-1")))
                .partitions())
        .containsExactly(SHARDS.name(0).partition());
  }

  @Test
  void concurrentWritersShareDirectorySyncs() throws Exception {
    var driver = new FaultyDriver(fixture.root("disk-1"));
    fixture.origin("disk-1").start(_ -> driver);
    int before = driver.directoryFlushes.get();
    var writes = new ArrayList<Future<?>>();
    fixture.onContext(() -> {
      for (int i = 0; i < 40; i++) {
        writes.add(fixture.startWrite("disk-1", ShardFiles.of(ShardFiles.writeId(i)), 0));
      }
      return Future.all(writes);
    });
    assertThat(driver.directoryFlushes.get() - before).isBetween(2, 40);
    assertThat(
            fixture
                .verifyPartition(
                    "disk-1", SHARDS.name(0).partition(), OriginContract.VerifyDepth.DEEP, null)
                .summary())
        .extracting(OriginContract.PartitionSummary::names)
        .isEqualTo(40L);
  }

  @Test
  void largeShardStartsWritebackEarly() throws Exception {
    var driver = new FaultyDriver(fixture.root("disk-1"));
    fixture.origin("disk-1").start(_ -> driver);
    var bytes = new byte[9 << 20];
    new Random(5).nextBytes(bytes);
    var incarnation = fixture.incarnation("disk-1");
    var name = SHARDS.name(0);
    fixture.onContext(
        () -> fixture.startWrite("disk-1", incarnation, name.path(), bytes, bytes.length, true));
    assertThat(driver.fileFlushes.get()).isBetween(2, 5);
    assertThat(fixture.path(SHARDS, 0, "disk-1")).hasBinaryContent(bytes);
  }

  @Test
  void blocksThatFitTheFileBufferNeedNoDiskThread() throws Exception {
    var driver = new FaultyDriver(fixture.root("disk-1"));
    driver.buffers = true;
    fixture.origin("disk-1").start(_ -> driver);
    int writesBefore = driver.blockingWrites.get();
    int flushesBefore = driver.fileFlushes.get();
    var bytes = new byte[(5 << 20) + 7];
    new Random(7).nextBytes(bytes);
    var incarnation = fixture.incarnation("disk-1");
    var name = SHARDS.name(0);
    fixture.onContext(
        () -> fixture.startWrite("disk-1", incarnation, name.path(), bytes, bytes.length, true));
    assertThat(driver.blockingWrites.get() - writesBefore).isBetween(3, 4);
    assertThat(driver.fileFlushes).hasValue(flushesBefore + 1);
    assertThat(fixture.path(SHARDS, 0, "disk-1")).hasBinaryContent(bytes);
  }

  /// The stream ends early, so whatever has waited for more is never written.
  @ParameterizedTest
  @CsvSource({"4096, 0", "59000, 0", "30000, 30000"})
  void headerAndLastBlockWaitForWhatFollows(int sentBytes, int writtenBytes) throws Exception {
    var driver = new FaultyDriver(fixture.root("disk-1"));
    fixture.origin("disk-1").start(_ -> driver);
    int before = driver.writtenFileBytes.get();
    var incarnation = fixture.incarnation("disk-1");
    var bytes = new byte[sentBytes];
    assertFails(
        INVALID_REQUEST,
        () ->
            fixture.onContext(() ->
                fixture.startWrite(
                    "disk-1", incarnation, SHARDS.name(0).path(), bytes, 60_000, true)));
    assertThat(driver.writtenFileBytes).hasValue(before + writtenBytes);
  }

  @Test
  void largeLocalShardIsReadableInRangesOfSeveralBlocks() throws Exception {
    fixture.origin("disk-1").start();
    var bytes = new byte[(2 << 20) + 4097];
    new Random(6).nextBytes(bytes);
    var incarnation = fixture.incarnation("disk-1");
    var name = SHARDS.name(0);
    fixture.onContext(
        () -> fixture.startWrite("disk-1", incarnation, name.path(), bytes, bytes.length, true));
    assertThat(fixture.path(SHARDS, 0, "disk-1")).hasBinaryContent(bytes);
    for (int length : new int[] {512 << 10, (512 << 10) + 1, 768 << 10, 1 << 20, bytes.length}) {
      assertThat(fixture.read("disk-1", SHARDS, 0, 4096, length))
          .isEqualTo(Arrays.copyOfRange(bytes, 4096, Math.min(bytes.length, 4096 + length)));
    }
  }

  /// A later successful flush does not recover the data of a failed one.
  @Test
  void failedWritebackFailsWrite() throws Exception {
    var driver = new FaultyDriver(fixture.root("disk-1"));
    fixture.origin("disk-1").start(_ -> driver);
    driver.onFileFlush.add(new DriverError.Io("shard", "Input/output error"));
    var bytes = new byte[3 << 20];
    var incarnation = fixture.incarnation("disk-1");
    assertFails(
        UNAVAILABLE,
        () ->
            fixture.onContext(() ->
                fixture.startWrite(
                    "disk-1", incarnation, SHARDS.name(0).path(), bytes, bytes.length, true)));
    assertThat(driver.onFileFlush).isEmpty();
  }

  /// A later successful sync does not recover the directory entries of a failed one.
  @Test
  void failedDirectorySyncFailsAllPendingWrites() throws Exception {
    var driver = new FaultyDriver(fixture.root("disk-1"));
    fixture.origin("disk-1").start(_ -> driver);
    int before = driver.directoryFlushes.get();
    var latch = new CountDownLatch(1);
    driver.hangOnDirectoryFlush = latch;
    driver.onDirectoryFlushes.add(new DriverError.Io("objects", "Input/output error"));
    var writes = new ArrayList<Future<?>>();
    fixture.onContext(() -> {
      writes.add(fixture.startWrite("disk-1", SHARDS, 0));
      writes.add(fixture.startWrite("disk-1", SHARDS, 1));
      return Future.succeededFuture(true);
    });
    await()
        .until(() ->
            driver.writtenFileBytes.get() == 2 * SHARDS.file(0).length
                && driver.directoryFlushes.get() > before);
    // Let both writers request their directory sync.
    fixture.onContext(() -> Future.succeededFuture(true));
    latch.countDown();
    assertThat(writes)
        .allSatisfy(write -> assertFails(UNAVAILABLE, () -> fixture.onContext(() -> write)));
    fixture.checkUntil("disk-1", HealthStatus.HEALTHY);
    fixture.write("disk-1", SHARDS, 2);
  }

  @Test
  void failedSyncOfOneFileFailsEveryWriteOfItsFlush() throws Exception {
    var driver = new FaultyDriver(fixture.root("disk-1"));
    fixture.origin("disk-1").start(_ -> driver);
    var latch = new CountDownLatch(1);
    driver.hangOnDirectoryFlush = latch;
    var first =
        fixture.onContext(() -> Future.succeededFuture(fixture.startWrite("disk-1", SHARDS, 0)));
    driver.awaitHanging();
    var group = new ArrayList<Future<?>>();
    fixture.onContext(() -> {
      for (int i = 2; i < 10; i++) {
        group.add(fixture.startWrite("disk-1", ShardFiles.of(ShardFiles.writeId(i)), 0));
      }
      return Future.succeededFuture(true);
    });
    await()
        .during(Duration.ofMillis(500))
        .until(() -> driver.writtenFileBytes.get() == 9 * SHARDS.file(0).length);
    assertThat(driver.fileFlushes).hasValue(1);
    driver.onFileFlush.add(new DriverError.Io("shard", "Input/output error"));
    latch.countDown();

    fixture.onContext(() -> first);
    assertThat(group)
        .allSatisfy(write -> assertFails(UNAVAILABLE, () -> fixture.onContext(() -> write)));
    assertThat(driver.fileFlushes).hasValue(9);
  }

  @Test
  void flushGroupIsSyncedOnceEvenIfOneOfItsWritesIsAborted() throws Exception {
    var driver = new FaultyDriver(fixture.root("disk-1"));
    fixture.origin("disk-1").start(_ -> driver);
    fixture.write("disk-1", ShardFiles.of(ShardFiles.writeId(1)), 0);
    int before = driver.directoryFlushes.get();
    var group = IntStream.range(2, 10).mapToObj(i -> ShardFiles.of(ShardFiles.writeId(i))).toList();
    fixture.onContext(() -> {
      var incarnation = fixture.incarnation("disk-1");
      var writes = new ArrayList<Future<?>>();
      for (var shards : group) {
        var name = shards.name(0).path();
        var file = shards.file(0);
        boolean ends = !writes.isEmpty();
        writes.add(fixture.startWrite("disk-1", incarnation, name, file, file.length, ends, "run"));
      }
      return Future.all(writes.subList(1, writes.size()));
    });
    assertThat(driver.directoryFlushes).hasValue(before + 1);
  }

  @Test
  void announcedSizeDoesNotTakeSpaceFromOtherWrites() throws Exception {
    var driver = new FaultyDriver(fixture.root("disk-1"));
    driver.freeBytes = 1L << 30;
    fixture.origin("disk-1").start(_ -> driver);
    fixture.onContext(() -> {
      fixture.announceWrite("disk-1", SHARDS.name(0).path(), 600L << 20);
      fixture.announceWrite("disk-1", SHARDS.name(1).path(), 600L << 20);
      return Future.succeededFuture(true);
    });
    await().until(() -> Files.exists(fixture.path(SHARDS, 1, "disk-1")));
  }

  /// Files are lost if their partition's own directory entry is not durable.
  @Test
  void recreatedPartitionSyncsItsParent() throws Exception {
    var root = fixture.root("disk-1");
    var driver = new FaultyDriver(root);
    fixture.origin("disk-1").start(_ -> driver);
    fixture.write("disk-1", SHARDS, 0);
    int before = driver.directoryFlushes.get();
    Files.move(root.resolve("objects"), directory.resolve("taken-away"));
    fixture.check("disk-1");
    await().until(() -> driver.directoryFlushes.get() == before + 1);
    fixture.write("disk-1", SHARDS, 0);
    assertThat(driver.directoryFlushes.get())
        .as("partition and objects directory")
        .isEqualTo(before + 3);
    fixture.write("disk-1", SHARDS, 1);
    assertThat(driver.directoryFlushes.get()).as("leaf").isEqualTo(before + 4);
  }

  /// The new disk has the same partition directory.
  @Test
  void writeFailsAfterDiskIsReplaced() throws Exception {
    var root = fixture.root("disk-1");
    var driver = new FaultyDriver(root);
    fixture.origin("disk-1").start(_ -> driver);
    driver.afterFileFlush =
        () -> {
          try {
            Files.move(root, directory.resolve("elsewhere"));
            Files.createDirectories(fixture.path(SHARDS, 0, "disk-1").getParent());
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        };
    assertFails(UNAVAILABLE, () -> fixture.write("disk-1", SHARDS, 0));
  }

  /// Simulates a live migration: the clone has the same marker and is probed while the shard is
  /// written to the old disk.
  @Test
  void writeFailsAfterDiskIsClonedAndProbed() throws Exception {
    var root = fixture.root("disk-1");
    var driver = new FaultyDriver(root);
    fixture.origin("disk-1").start(_ -> driver);
    driver.afterFileFlush =
        () -> {
          try {
            var old = Files.move(root, directory.resolve("elsewhere"));
            Files.createDirectories(fixture.path(SHARDS, 0, "disk-1").getParent());
            Files.copy(old.resolve(OriginMarker.FILE_NAME), root.resolve(OriginMarker.FILE_NAME));
            assertThat(fixture.check("disk-1").marker()).isEqualTo(MarkerState.OURS);
          } catch (Exception e) {
            throw new IllegalStateException(e);
          }
        };
    assertFails(UNAVAILABLE, () -> fixture.write("disk-1", SHARDS, 0));
    driver.afterFileFlush = null;
    fixture.write("disk-1", SHARDS, 0);
    assertThat(fixture.path(SHARDS, 0, "disk-1")).hasBinaryContent(SHARDS.file(0));
  }

  @Test
  void duplicateNameInvalidNameAndWrongIncarnationAreRejected() throws Exception {
    fixture.origin("disk-1").start();
    fixture.write("disk-1", SHARDS, 0);
    assertFails(CONFLICT, () -> fixture.write("disk-1", SHARDS, 0));
    assertThat(fixture.path(SHARDS, 0, "disk-1")).hasBinaryContent(SHARDS.file(0));
    var bytes = new byte[10];
    var incarnation = fixture.incarnation("disk-1");
    for (var name : List.of("objects/000/../../x", "x", SHARDS.name(0).path() + "x")) {
      assertFails(
          INVALID_REQUEST,
          () ->
              fixture.onContext(
                  () -> fixture.startWrite("disk-1", incarnation, name, bytes, 10, true)));
    }
    assertFails(
        UNAVAILABLE,
        () ->
            fixture.onContext(() ->
                fixture.startWrite(
                    "disk-1", "f".repeat(16), SHARDS.name(1).path(), bytes, 10, true)));
  }

  @Test
  void shortLongOrAbortedStreamFailsWrite() throws Exception {
    fixture.origin("disk-1").start();
    var file = SHARDS.file(0);
    var incarnation = fixture.incarnation("disk-1");
    assertFails(
        INVALID_REQUEST,
        () ->
            fixture.onContext(() ->
                fixture.startWrite(
                    "disk-1", incarnation, SHARDS.name(0).path(), file, file.length + 1L, true)));
    assertFails(
        INVALID_REQUEST,
        () ->
            fixture.onContext(() ->
                fixture.startWrite(
                    "disk-1", incarnation, SHARDS.name(1).path(), file, file.length - 1L, true)));
    assertFails(
        FailureCode.CANCELLED,
        () ->
            fixture.onContext(() ->
                fixture.startWrite(
                    "disk-1", incarnation, SHARDS.name(2).path(), file, file.length + 1L, false)));
  }

  @Test
  void missingShardIsNotFoundOnlyWithVerifiedMarker() throws Exception {
    fixture.origin("disk-1").start();
    assertFails(NOT_FOUND, () -> fixture.read("disk-1", SHARDS, 0, 0, 10));
    Files.delete(fixture.root("disk-1").resolve(OriginMarker.FILE_NAME));
    assertFails(UNAVAILABLE, () -> fixture.read("disk-1", SHARDS, 0, 0, 10));
  }

  @Test
  void hungOriginFailsFastWithoutAffectingOthers() throws Exception {
    var hung = new FaultyDriver(fixture.root("disk-1"));
    Function<Path, StorageDriver> drivers =
        root -> root.endsWith("disk-1") ? hung : new FaultyDriver(root);
    var deployment = fixture.origin("disk-1").origin("disk-2").with("threads", 2).start(drivers);
    fixture.write("disk-1", SHARDS, 0);
    fixture.write("disk-2", SHARDS, 0);
    fixture.stop(deployment);
    fixture.with("operationTimeoutMillis", 2_000).start(drivers);
    var latch = new CountDownLatch(1);
    hung.hangOnRead = latch;
    for (int i = 0; i < 2; i++) {
      assertFails(UNAVAILABLE, TIMEOUT, () -> fixture.read("disk-1", SHARDS, 0, 0, 10));
    }
    assertFails(UNAVAILABLE, UNAVAILABLE, () -> fixture.read("disk-1", SHARDS, 0, 0, 10));
    assertThat(fixture.read("disk-2", SHARDS, 0, 0, 10)).hasSize(10);
    assertThat(fixture.check("disk-1").health()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(fixture.check("disk-1").reason()).contains("2 operations are hung");

    hung.hangOnRead = null;
    latch.countDown();
    assertThat(fixture.checkUntil("disk-1", HealthStatus.HEALTHY).health())
        .isEqualTo(HealthStatus.HEALTHY);
    assertThat(fixture.read("disk-1", SHARDS, 0, 0, 10)).hasSize(10);
  }

  /// Hedged reads and client disconnects cancel many reads (B3).
  @Test
  void cancelledReadsDoNotAffectHealth() throws Exception {
    var driver = new FaultyDriver(fixture.root("disk-1"));
    fixture.origin("disk-1").with("threads", 4).start(_ -> driver);
    fixture.write("disk-1", SHARDS, 0);
    int length = SHARDS.file(0).length;
    for (int i = 0; i < 3; i++) {
      var latch = new CountDownLatch(1);
      driver.hangOnRead = latch;
      var source = fixture.startRead("disk-1", SHARDS, 0, length);
      driver.awaitHanging();
      fixture.cancel(source);
      // This round trip ensures that the cancellation has arrived.
      fixture.request(
          OriginContract.LIST_PARTITIONS.at("disk-1"),
          new ListPartitions(fixture.incarnation("disk-1")));
      driver.hangOnRead = null;
      latch.countDown();
      driver.awaitClosedReads(1);
      assertThat(fixture.read("disk-1", SHARDS, 0, 0, 10)).hasSize(10);
      driver.awaitClosedReads(2);
      driver.closedReads.set(0);
    }
    assertThat(driver.closedDuringRead).hasValue(0);
    assertThat(fixture.changes).noneMatch(state -> state.health() == HealthStatus.UNHEALTHY);
    assertThat(fixture.write("disk-1", SHARDS, 1).sizeBytes()).isPositive();
  }

  private static void assertFails(
      FailureCode expected, FailureCode alternative, ThrowingCallable task) {
    assertThatThrownBy(task)
        .isInstanceOfSatisfying(
            KintsugiException.class,
            failure -> assertThat(failure.code()).isIn(expected, alternative));
  }

  private static void assertFails(FailureCode code, ThrowingCallable task) {
    assertFails(code, code, task);
  }
}
