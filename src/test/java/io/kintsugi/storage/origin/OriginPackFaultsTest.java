package io.kintsugi.storage.origin;

import static io.kintsugi.core.FailureCode.NOT_FOUND;
import static io.kintsugi.core.FailureCode.STORAGE_ERROR;
import static io.kintsugi.core.FailureCode.UNAVAILABLE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.Pack;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.contract.origin.OriginContract.RecordsWritten;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.origin.placement.PlacementPolicy;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that only durable records are acknowledged when a disk fails, fills, hangs or disappears
/// during a pack write (F2, T16).
@ExtendWith(VertxExtension.class)
class OriginPackFaultsTest {
  private static final DriverError IO_ERROR = new DriverError.Io("x", "Input/output error");

  @TempDir Path directory;
  private OriginFixture fixture;
  private FaultyDriver driver;
  private String deployment = "";

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
    driver = new FaultyDriver(fixture.root("disk-1"));
    deployment = fixture.origin("disk-1").start(_ -> driver);
  }

  private void restartWithShortTimeout() throws Exception {
    fixture.stop(deployment);
    deployment = fixture.with("operationTimeoutMillis", 3_000).start(_ -> driver);
  }

  @Test
  void failedFlushAbandonsPackAndRetriesInNewOne() throws Exception {
    var before = fixture.writePacked("disk-1", small(1), 0);
    driver.onFlush.add(IO_ERROR);
    var after = fixture.writePacked("disk-1", small(2), 0);
    assertThat(after.pack()).isNotEqualTo(before.pack());
    assertThat(bytes(before)).isEqualTo(small(1).packed(0));
    assertThat(bytes(after)).isEqualTo(small(2).packed(0));
    await().untilAsserted(() -> assertThat(driver.closed).hasValue(1));
    assertThat(fixture.listPacks("disk-1")).extracting(Pack::open).containsExactly(false, true);
    assertThat(fixture.writePacked("disk-1", small(3), 0).pack()).isEqualTo(after.pack());
    assertThat(fixture.check("disk-1").health()).isEqualTo(HealthStatus.HEALTHY);
  }

  @Test
  void recordFailsAfterSecondFailedFlush() throws Exception {
    driver.onFlush.addAll(List.of(IO_ERROR, IO_ERROR));
    assertCode(
        "UNAVAILABLE", fixture.writeRecords("disk-1", small(1).record(0), small(2).record(0)));
    fixture.checkUntil("disk-1", HealthStatus.HEALTHY);
    assertThat(fixture.writePacked("disk-1", small(1), 0).pack()).endsWith("-3");
  }

  @Test
  void fullDiskFailsRecordsAndMarksOriginFull() throws Exception {
    fixture.writePacked("disk-1", small(1), 0);
    driver.onWrite = new DriverError.NoSpace("x");
    assertCode(
        "STORAGE_ERROR", fixture.writeRecords("disk-1", small(2).record(0), small(3).record(0)));
    driver.onWrite = null;
    OriginVerticleTest.assertFails(
        STORAGE_ERROR, () -> fixture.writeRecords("disk-1", small(2).record(0)));
    assertThat(fixture.check("disk-1").writable()).isTrue();
    assertThat(fixture.writePacked("disk-1", small(2), 0).pack()).endsWith("-2");
  }

  @Test
  void reservedSpaceIsNotUsed() throws Exception {
    driver.freeBytes = PlacementPolicy.RESERVE_BYTES - 1;
    fixture.check("disk-1");
    OriginVerticleTest.assertFails(
        STORAGE_ERROR, () -> fixture.writeRecords("disk-1", small(1).record(0)));
    driver.freeBytes = PlacementPolicy.RESERVE_BYTES + 1_000_000;
    long before = fixture.check("disk-1").freeBytes();
    var location = fixture.writePacked("disk-1", small(1), 0);
    await()
        .untilAsserted(() ->
            assertThat(fixture.state("disk-1").freeBytes())
                .isEqualTo(before - location.sizeBytes()));
  }

  @Test
  void readOnlyDiskRejectsWritesAndServesReads() throws Exception {
    var location = fixture.writePacked("disk-1", small(1), 0);
    driver.onWrite = new DriverError.ReadOnly("x");
    driver.readOnly = true;
    assertCode("UNAVAILABLE", fixture.writeRecords("disk-1", small(2).record(0)));
    assertThat(fixture.check("disk-1").writable()).isFalse();
    OriginVerticleTest.assertFails(
        UNAVAILABLE, () -> fixture.writeRecords("disk-1", small(2).record(0)));
    assertThat(read(small(1), location)).isEqualTo(small(1).file(0));
  }

  @Test
  void hungFlushTimesOutAllWritersAndAbandonsPack() throws Exception {
    restartWithShortTimeout();
    var before = fixture.writePacked("disk-1", small(1), 0);
    var hanging = new CountDownLatch(1);
    driver.hangOnFlush = hanging;
    var first = startWrite(small(2).record(0));
    var second = startWrite(small(3).record(0));
    assertCode("TIMEOUT", OriginFixture.await(first).records());
    assertThat(OriginFixture.await(second).records().getFirst().packLocation()).isNull();
    driver.hangOnFlush = null;
    hanging.countDown();
    fixture.checkUntil("disk-1", HealthStatus.HEALTHY);
    var after = fixture.writePacked("disk-1", small(2), 0);
    assertThat(after.pack()).isNotEqualTo(before.pack());
    assertThat(bytes(after)).isEqualTo(small(2).packed(0));
  }

  /// Otherwise every hang would leak a file descriptor.
  @Test
  void packIsClosedWhenWriteTimesOutInQueue() throws Exception {
    fixture.with("threads", 1);
    restartWithShortTimeout();
    fixture.writePacked("disk-1", small(1), 0);
    int closed = driver.closed.get();
    var hanging = new CountDownLatch(1);
    driver.hangOnDirectoryFlush = hanging;
    var shard = ShardFiles.of(ShardFiles.writeId(9));
    var first =
        fixture.onContext(() -> Future.succeededFuture(fixture.startWrite("disk-1", shard, 0)));
    driver.awaitHanging();
    assertCode("TIMEOUT", OriginFixture.await(startWrite(small(2).record(0))).records());
    driver.hangOnDirectoryFlush = null;
    hanging.countDown();
    OriginFixture.await(first.transform(_ -> Future.succeededFuture()));
    await().until(() -> driver.closed.get() == closed + 1);
  }

  @Test
  void flushIsNotAcknowledgedAfterMarkerIsLost() throws Exception {
    fixture.writePacked("disk-1", small(1), 0);
    var flushing = new CountDownLatch(1);
    driver.hangOnFlush = flushing;
    int flushes = driver.flushes.get();
    var response = startWrite(small(2).record(0));
    driver.awaitHanging();
    Files.delete(fixture.root("disk-1").resolve(OriginMarker.FILE_NAME));
    assertThat(fixture.check("disk-1").marker()).isEqualTo(MarkerState.BLANK);
    driver.hangOnFlush = null;
    flushing.countDown();
    assertCode("UNAVAILABLE", OriginFixture.await(response).records());
    assertThat(driver.flushes.get()).isEqualTo(flushes + 1);
  }

  @Test
  void recordIsRewrittenWhenPackIsDeletedDuringFlush() throws Exception {
    var before = fixture.writePacked("disk-1", small(1), 0);
    var flushing = new CountDownLatch(1);
    driver.hangOnFlush = flushing;
    var response = startWrite(small(2).record(0));
    driver.awaitHanging();
    Files.delete(fixture.root("disk-1").resolve(before.pack()));
    driver.hangOnFlush = null;
    flushing.countDown();
    var after = OriginFixture.await(response).records().getFirst().packLocation();
    assertThat(after).isNotNull();
    assertThat(after.pack()).isNotEqualTo(before.pack());
    assertThat(bytes(after)).isEqualTo(small(2).packed(0));
  }

  @Test
  void missingRootIsNotRecreatedAndRecoversWhenRemounted() throws Exception {
    var before = fixture.writePacked("disk-1", small(1), 0);
    var aside = directory.resolve("aside");
    Files.move(fixture.root("disk-1"), aside);
    assertCode("UNAVAILABLE", fixture.writeRecords("disk-1", small(2).record(0)));
    assertThat(fixture.root("disk-1")).doesNotExist();
    Files.createDirectory(fixture.root("disk-1"));
    fixture.check("disk-1");
    OriginVerticleTest.assertFails(
        UNAVAILABLE, () -> fixture.writeRecords("disk-1", small(2).record(0)));
    assertThat(fixture.root("disk-1").toFile().list()).isEmpty();

    Files.delete(fixture.root("disk-1"));
    Files.move(aside, fixture.root("disk-1"));
    assertThat(fixture.checkUntil("disk-1", HealthStatus.HEALTHY).health())
        .isEqualTo(HealthStatus.HEALTHY);
    var after = fixture.writePacked("disk-1", small(2), 0);
    assertThat(after.pack()).isNotEqualTo(before.pack());
    assertThat(read(small(1), before)).isEqualTo(small(1).file(0));
  }

  @Test
  void replacedDiskStartsNewPackAndDropsCachedHandles() throws Exception {
    var before = fixture.writePacked("disk-1", small(1), 0);
    assertThat(read(small(1), before)).isEqualTo(small(1).file(0));
    Files.move(fixture.root("disk-1"), directory.resolve("old"));
    Files.createDirectory(fixture.root("disk-1"));
    fixture.replace("disk-1");
    var after = fixture.writePacked("disk-1", small(2), 0);
    assertThat(after.pack()).isNotEqualTo(before.pack());
    assertThat(directory.resolve("old").resolve(after.pack())).doesNotExist();
    assertThat(bytes(after)).isEqualTo(small(2).packed(0));
    OriginVerticleTest.assertFails(NOT_FOUND, () -> read(small(1), before));
  }

  @Test
  void shutdownDoesNotWaitForHungFlush() throws Exception {
    fixture.writePacked("disk-1", small(1), 0);
    var hanging = new CountDownLatch(1);
    driver.hangOnFlush = hanging;
    var response = startWrite(small(2).record(0));
    driver.awaitHanging();
    fixture.stop(deployment);
    assertThat(response.result()).isNull();
    assertThat(fixture.sessions.closed).isEmpty();
    hanging.countDown();
  }

  private Future<RecordsWritten> startWrite(ShardRecord... records) throws Exception {
    return fixture.onContext(
        () -> Future.succeededFuture(fixture.startWriteRecords("disk-1", records)));
  }

  private static void assertCode(String code, List<RecordWritten> written) {
    assertThat(written)
        .isNotEmpty()
        .allSatisfy(record -> {
          assertThat(record.packLocation()).isNull();
          assertThat(record.failureCode()).isEqualTo(code);
          assertThat(record.failureMessage()).isNotBlank();
        });
  }

  private static ShardFiles small(int counter) {
    return OriginPackWriteTest.small(counter);
  }

  private byte[] read(ShardFiles shards, PackLocation location) throws Exception {
    return fixture.read("disk-1", shards.name(0).path(), location, 0, 1 << 20);
  }

  private byte[] bytes(PackLocation location) throws Exception {
    var bytes = Files.readAllBytes(fixture.root("disk-1").resolve(location.pack()));
    int from = (int) location.offset();
    return Arrays.copyOfRange(bytes, from, from + (int) location.sizeBytes());
  }
}
