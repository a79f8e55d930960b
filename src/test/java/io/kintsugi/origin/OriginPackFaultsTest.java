package io.kintsugi.origin;

import static io.kintsugi.core.FailureCode.NOT_FOUND;
import static io.kintsugi.core.FailureCode.STORAGE_ERROR;
import static io.kintsugi.core.FailureCode.UNAVAILABLE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.origin.OriginContract.Pack;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.contract.origin.OriginContract.RecordsWritten;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.driver.DriverError;
import io.kintsugi.format.OriginMarker;
import io.kintsugi.origin.placement.PlacementPolicy;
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
  private static final DriverError BROKEN = new DriverError.Io("x", "Input/output error");

  @TempDir Path directory;
  private House house;
  private FaultyDriver driver;
  private String deployment = "";

  @BeforeEach
  void build(Vertx vertx) throws Exception {
    house = new House(vertx, directory);
    driver = new FaultyDriver(house.root("disk-1"));
    deployment = house.origin("disk-1").start(_ -> driver);
  }

  private void startImpatient() throws Exception {
    house.stop(deployment);
    deployment = house.with("operationTimeoutMillis", 3_000).start(_ -> driver);
  }

  @Test
  void aFailedFlushGivesThePackUpAndWhatWasNotAcknowledgedGoesOnceMoreIntoANewOne()
      throws Exception {
    var before = house.packed("disk-1", small(1), 0);
    driver.onFlush.add(BROKEN);
    var after = house.packed("disk-1", small(2), 0);
    assertThat(after.pack()).isNotEqualTo(before.pack());
    assertThat(bytes(before)).isEqualTo(small(1).packed(0));
    assertThat(bytes(after)).isEqualTo(small(2).packed(0));
    await().untilAsserted(() -> assertThat(driver.closed).hasValue(1));
    assertThat(house.packs("disk-1")).extracting(Pack::open).containsExactly(false, true);
    assertThat(house.packed("disk-1", small(3), 0).pack()).isEqualTo(after.pack());
    assertThat(house.check("disk-1").health()).isEqualTo("healthy");
  }

  @Test
  void aRecordThatFailsTwiceIsToldSo() throws Exception {
    driver.onFlush.addAll(List.of(BROKEN, BROKEN));
    assertCode("UNAVAILABLE", house.records("disk-1", small(1).record(0), small(2).record(0)));
    house.checkUntil("disk-1", "healthy");
    assertThat(house.packed("disk-1", small(1), 0).pack()).endsWith("-3");
  }

  @Test
  void aWriteThatFindsNoRoomIsAStorageErrorOfEachRecordAndTheOriginIsFull() throws Exception {
    house.packed("disk-1", small(1), 0);
    driver.onWrite = new DriverError.Full("x");
    assertCode("STORAGE_ERROR", house.records("disk-1", small(2).record(0), small(3).record(0)));
    driver.onWrite = null;
    OriginVerticleTest.assertFails(
        STORAGE_ERROR, () -> house.records("disk-1", small(2).record(0)));
    assertThat(house.check("disk-1").writable()).isTrue();
    assertThat(house.packed("disk-1", small(2), 0).pack()).endsWith("-2");
  }

  @Test
  void theReserveOfADiskIsNotWrittenInto() throws Exception {
    driver.freeBytes = PlacementPolicy.RESERVE_BYTES - 1;
    house.check("disk-1");
    OriginVerticleTest.assertFails(
        STORAGE_ERROR, () -> house.records("disk-1", small(1).record(0)));
    driver.freeBytes = PlacementPolicy.RESERVE_BYTES + 1_000_000;
    long before = house.check("disk-1").freeBytes();
    var place = house.packed("disk-1", small(1), 0);
    await()
        .untilAsserted(() ->
            assertThat(house.state("disk-1").freeBytes()).isEqualTo(before - place.sizeBytes()));
  }

  @Test
  void aDiskThatTakesNoWritesIsSaidToBeSoAndIsStillRead() throws Exception {
    var place = house.packed("disk-1", small(1), 0);
    driver.onWrite = new DriverError.ReadOnly("x");
    driver.readOnly = true;
    assertCode("UNAVAILABLE", house.records("disk-1", small(2).record(0)));
    assertThat(house.check("disk-1").writable()).isFalse();
    OriginVerticleTest.assertFails(UNAVAILABLE, () -> house.records("disk-1", small(2).record(0)));
    assertThat(read(small(1), place)).isEqualTo(small(1).file(0));
  }

  @Test
  void aFlushThatHangsEndsInTimeForAllThatWaitAndLaterWritesUseANewPack() throws Exception {
    startImpatient();
    var before = house.packed("disk-1", small(1), 0);
    var hanging = new CountDownLatch(1);
    driver.hangOnFlush = hanging;
    var first = begin(small(2).record(0));
    var second = begin(small(3).record(0));
    assertCode("TIMEOUT", House.await(first).records());
    assertThat(House.await(second).records().getFirst().packed()).isNull();
    driver.hangOnFlush = null;
    hanging.countDown();
    house.checkUntil("disk-1", "healthy");
    var after = house.packed("disk-1", small(2), 0);
    assertThat(after.pack()).isNotEqualTo(before.pack());
    assertThat(bytes(after)).isEqualTo(small(2).packed(0));
  }

  /// Otherwise every hang would leak a file descriptor.
  @Test
  void aPackThatNoThreadCameToWriteToIsClosed() throws Exception {
    house.with("threads", 1);
    startImpatient();
    house.packed("disk-1", small(1), 0);
    int closed = driver.closed.get();
    var hanging = new CountDownLatch(1);
    driver.hangOnDirectoryFlush = hanging;
    var shard = ShardFiles.of(ShardFiles.writeId(9));
    var first = house.on(() -> Future.succeededFuture(house.begin("disk-1", shard, 0)));
    driver.awaitHanging();
    assertCode("TIMEOUT", House.await(begin(small(2).record(0))).records());
    driver.hangOnDirectoryFlush = null;
    hanging.countDown();
    House.await(first.transform(_ -> Future.succeededFuture()));
    await().until(() -> driver.closed.get() == closed + 1);
  }

  @Test
  void whatWasFlushedToADiskThatIsNotOursAnyMoreIsNotAcknowledged() throws Exception {
    house.packed("disk-1", small(1), 0);
    var flushing = new CountDownLatch(1);
    driver.hangOnFlush = flushing;
    int flushes = driver.flushes.get();
    var response = begin(small(2).record(0));
    driver.awaitHanging();
    Files.delete(house.root("disk-1").resolve(OriginMarker.FILE_NAME));
    assertThat(house.check("disk-1").marker()).isEqualTo("blank");
    driver.hangOnFlush = null;
    flushing.countDown();
    assertCode("UNAVAILABLE", House.await(response).records());
    assertThat(driver.flushes.get()).isEqualTo(flushes + 1);
  }

  @Test
  void aPackWhoseNameWasTakenAwayDuringAFlushAcknowledgesNothing() throws Exception {
    var before = house.packed("disk-1", small(1), 0);
    var flushing = new CountDownLatch(1);
    driver.hangOnFlush = flushing;
    var response = begin(small(2).record(0));
    driver.awaitHanging();
    Files.delete(house.root("disk-1").resolve(before.pack()));
    driver.hangOnFlush = null;
    flushing.countDown();
    var after = House.await(response).records().getFirst().packed();
    assertThat(after).isNotNull();
    assertThat(after.pack()).isNotEqualTo(before.pack());
    assertThat(bytes(after)).isEqualTo(small(2).packed(0));
  }

  @Test
  void aRootThatVanishedIsNotMadeByARecordAndComesBackByItself() throws Exception {
    var before = house.packed("disk-1", small(1), 0);
    var aside = directory.resolve("aside");
    Files.move(house.root("disk-1"), aside);
    assertCode("UNAVAILABLE", house.records("disk-1", small(2).record(0)));
    assertThat(house.root("disk-1")).doesNotExist();
    Files.createDirectory(house.root("disk-1"));
    house.check("disk-1");
    OriginVerticleTest.assertFails(UNAVAILABLE, () -> house.records("disk-1", small(2).record(0)));
    assertThat(house.root("disk-1").toFile().list()).isEmpty();

    Files.delete(house.root("disk-1"));
    Files.move(aside, house.root("disk-1"));
    assertThat(house.checkUntil("disk-1", "healthy").health()).isEqualTo("healthy");
    var after = house.packed("disk-1", small(2), 0);
    assertThat(after.pack()).isNotEqualTo(before.pack());
    assertThat(read(small(1), before)).isEqualTo(small(1).file(0));
  }

  @Test
  void aReplacedDiskGetsAPackOfItsOwnAndTheOldOneIsReadNoMore() throws Exception {
    var before = house.packed("disk-1", small(1), 0);
    assertThat(read(small(1), before)).isEqualTo(small(1).file(0));
    Files.move(house.root("disk-1"), directory.resolve("old"));
    Files.createDirectory(house.root("disk-1"));
    house.replace("disk-1");
    var after = house.packed("disk-1", small(2), 0);
    assertThat(after.pack()).isNotEqualTo(before.pack());
    assertThat(directory.resolve("old").resolve(after.pack())).doesNotExist();
    assertThat(bytes(after)).isEqualTo(small(2).packed(0));
    OriginVerticleTest.assertFails(NOT_FOUND, () -> read(small(1), before));
  }

  @Test
  void aStopDoesNotWaitForAFlushThatHangsAndLeavesTheSessionToItsLease() throws Exception {
    house.packed("disk-1", small(1), 0);
    var hanging = new CountDownLatch(1);
    driver.hangOnFlush = hanging;
    var response = begin(small(2).record(0));
    driver.awaitHanging();
    house.stop(deployment);
    assertThat(response.result()).isNull();
    assertThat(house.sessions.closed).isEmpty();
    hanging.countDown();
  }

  private Future<RecordsWritten> begin(ShardRecord... records) throws Exception {
    return house.on(() -> Future.succeededFuture(house.beginRecords("disk-1", records)));
  }

  private static void assertCode(String code, List<RecordWritten> written) {
    assertThat(written)
        .isNotEmpty()
        .allSatisfy(record -> {
          assertThat(record.packed()).isNull();
          assertThat(record.failedCode()).isEqualTo(code);
          assertThat(record.failedText()).isNotBlank();
        });
  }

  private static ShardFiles small(int counter) {
    return OriginPacksTest.small(counter);
  }

  private byte[] read(ShardFiles shards, PackLocation place) throws Exception {
    return house.read("disk-1", shards.name(0).path(), place, 0, 1 << 20);
  }

  private byte[] bytes(PackLocation place) throws Exception {
    var bytes = Files.readAllBytes(house.root("disk-1").resolve(place.pack()));
    int from = (int) place.offset();
    return Arrays.copyOfRange(bytes, from, from + (int) place.sizeBytes());
  }
}
