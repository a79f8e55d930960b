package io.kintsugi.storage.origin;

import static io.kintsugi.core.FailureCode.INVALID_REQUEST;
import static io.kintsugi.core.FailureCode.UNAVAILABLE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.Pack;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.PackRecord;
import io.kintsugi.storage.origin.pack.ActivePack;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests writing small shards to packs with shared flushes.
@ExtendWith(VertxExtension.class)
class OriginPackWriteTest {
  private static final ErasureGeometry COPIES = new ErasureGeometry(1, 2);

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

  @Test
  void recordIsStoredVerbatimAfterPackNameIsSynced() throws Exception {
    int before = driver.directoryFlushes.get();
    var shard = small(1);
    var location = fixture.writePacked("disk-1", shard, 0);
    assertThat(location)
        .isEqualTo(new PackLocation("packs/abcdef0000000000-1", 0, shard.packed(0).length));
    assertThat(bytes(location)).isEqualTo(shard.packed(0));
    assertThat(driver.flushes).hasValue(1);
    assertThat(driver.directoryFlushes.get() - before).isEqualTo(2);

    fixture.writePacked("disk-1", small(2), 0);
    assertThat(driver.flushes).hasValue(2);
    assertThat(driver.directoryFlushes.get() - before).isEqualTo(2);
  }

  @Test
  void recordsOfOneRequestShareFlushAndAreAligned() throws Exception {
    var shards = List.of(small(1), small(2), small(3));
    var written =
        fixture.writeRecords(
            "disk-1", shards.get(0).record(0), shards.get(1).record(1), shards.get(2).record(2));
    assertThat(driver.flushes).hasValue(1);
    long end = 0;
    for (int i = 0; i < 3; i++) {
      var location = Objects.requireNonNull(written.get(i).packLocation());
      assertThat(location.offset()).isEqualTo(PackRecord.alignUp(end));
      assertThat(bytes(location)).isEqualTo(shards.get(i).packed(i));
      assertThat(file(location.pack(), end, location.offset()))
          .isEqualTo(new byte[(int) (location.offset() - end)]);
      end = location.offset() + location.sizeBytes();
    }
  }

  @Test
  void recordsArrivingDuringFlushShareNextFlush() throws Exception {
    var flushing = new CountDownLatch(1);
    driver.hangOnFlush = flushing;
    var responses = new ArrayList<Future<OriginContract.RecordsWritten>>();
    responses.add(startWrite(small(1).record(0)));
    driver.awaitHanging();
    for (int i = 2; i <= 100; i++) {
      responses.add(startWrite(small(i).record(0)));
    }
    awaitDelivery();
    assertThat(responses).noneMatch(Future::isComplete);
    driver.hangOnFlush = null;
    flushing.countDown();
    for (var response : responses) {
      assertThat(OriginFixture.await(response).records())
          .allMatch(written -> written.packLocation() != null);
    }
    assertThat(driver.flushes.get()).isBetween(2, 3);
    assertThat(fixture.listPacks("disk-1")).hasSize(1);
  }

  @Test
  void invalidRecordsFailIndividually() throws Exception {
    var good = small(1);
    var torn = good.packed(0);
    torn[20] ^= 1;
    var truncated = Arrays.copyOf(good.packed(0), good.packed(0).length - 1);
    var written =
        fixture.writeRecords(
            "disk-1",
            new ShardRecord("objects/../x", InlineBytes.of(good.packed(0))),
            new ShardRecord(good.name(1).path(), InlineBytes.of(good.packed(0))),
            new ShardRecord(small(2).name(0).path(), InlineBytes.of(good.packed(0))),
            new ShardRecord(good.name(0).path(), InlineBytes.of(torn)),
            new ShardRecord(good.name(0).path(), InlineBytes.of(truncated)),
            new ShardRecord(good.name(0).path(), InlineBytes.of(new byte[5])),
            new ShardRecord(good.name(0).path(), InlineBytes.of(good.file(0))),
            good.record(0));
    assertThat(written.subList(0, 7))
        .extracting(RecordWritten::failureCode)
        .containsOnly("INVALID_REQUEST");
    assertThat(written.get(1).failureMessage()).contains("has another index, 0");
    assertThat(written.get(7).packLocation())
        .isEqualTo(new PackLocation("packs/abcdef0000000000-1", 0, good.packed(0).length));
    assertThat(fixture.listPacks("disk-1").getFirst().sizeBytes())
        .isEqualTo(PackRecord.alignUp(good.packed(0).length));
  }

  @Test
  void requestSizeAndPendingBytesAreLimited() throws Exception {
    var large = ShardFiles.of(ShardFiles.writeId(1), COPIES, 2_050_000);
    var two = new ShardRecord[] {large.record(0), large.record(1)};
    OriginVerticleTest.assertFails(
        INVALID_REQUEST,
        () -> fixture.writeRecords("disk-1", large.record(0), large.record(1), large.record(2)));
    var flushing = new CountDownLatch(1);
    driver.hangOnFlush = flushing;
    var responses = new ArrayList<Future<OriginContract.RecordsWritten>>();
    for (int i = 0; i < 8; i++) {
      responses.add(startWrite(two));
    }
    OriginVerticleTest.assertFails(UNAVAILABLE, () -> fixture.writeRecords("disk-1", two));
    driver.hangOnFlush = null;
    flushing.countDown();
    for (var response : responses) {
      assertThat(OriginFixture.await(response).records())
          .allMatch(written -> written.packLocation() != null);
    }
    assertThat(fixture.writeRecords("disk-1", two))
        .allMatch(written -> written.packLocation() != null);
  }

  @Test
  void packIsSealedAtMaximumSize() throws Exception {
    var large = ShardFiles.of(ShardFiles.writeId(1), COPIES, 2_050_000);
    var locations = new ArrayList<PackLocation>();
    for (int i = 0; i < 17; i++) {
      for (var written : fixture.writeRecords("disk-1", large.record(0), large.record(1))) {
        locations.add(Objects.requireNonNull(written.packLocation()));
      }
    }
    assertThat(locations).extracting(PackLocation::pack).contains("packs/abcdef0000000000-2");
    assertThat(bytes(locations.getLast())).isEqualTo(large.packed(1));
    assertThat(bytes(locations.getFirst())).isEqualTo(large.packed(0));
    var packs = fixture.listPacks("disk-1");
    assertThat(packs).extracting(Pack::open).containsExactly(false, true);
    assertThat(packs.getFirst().sizeBytes()).isBetween(60L << 20, ActivePack.MAX_BYTES);
    awaitDelivery();
    await().untilAsserted(() -> assertThat(driver.closed).hasValue(1));
  }

  @Test
  void listingIsSortedAndIgnoresForeignFiles() throws Exception {
    assertThat(fixture.listPacks("disk-1")).isEmpty();
    fixture.writePacked("disk-1", small(1), 0);
    var packs = fixture.root("disk-1").resolve("packs");
    Files.write(packs.resolve("0000000000000001-7"), new byte[100]);
    Files.write(packs.resolve("notes.txt"), new byte[100]);
    assertThat(fixture.listPacks("disk-1"))
        .containsExactly(
            new Pack("packs/0000000000000001-7", 100, false),
            new Pack(
                "packs/abcdef0000000000-1", PackRecord.alignUp(small(1).packed(0).length), true));
  }

  @Test
  void lostSessionStartsNewPack() throws Exception {
    fixture.sessions.leaseMillis = 60;
    fixture.writePacked("disk-1", small(1), 0);
    fixture.sessions.lost = true;
    OriginFixture.await(fixture.vertx.timer(100));
    fixture.sessions.lost = false;
    fixture.sessions.leaseMillis = 30_000;
    assertThat(fixture.writePacked("disk-1", small(2), 0).pack())
        .isEqualTo("packs/abcdef0000000001-1");
    assertThat(fixture.listPacks("disk-1")).extracting(Pack::open).containsExactly(false, true);
  }

  @Test
  void listingSealsIdlePackWithExpiredSession() throws Exception {
    fixture.sessions.leaseMillis = 60;
    var first = fixture.writePacked("disk-1", small(1), 0);
    fixture.sessions.lost = true;
    OriginFixture.await(fixture.vertx.timer(100));
    assertThat(driver.closed).as("before the listing").hasValue(0);
    assertThat(fixture.listPacks("disk-1")).extracting(Pack::open).containsExactly(false);
    awaitDelivery();
    await().untilAsserted(() -> assertThat(driver.closed).hasValue(1));
    fixture.sessions.lost = false;
    fixture.sessions.leaseMillis = 30_000;
    assertThat(fixture.writePacked("disk-1", small(2), 0).pack())
        .isEqualTo("packs/abcdef0000000001-1");
    assertThat(bytes(first)).isEqualTo(small(1).packed(0));
  }

  @Test
  void packIsNotSealedDuringFlush() throws Exception {
    fixture.sessions.leaseMillis = 60;
    var flushing = new CountDownLatch(1);
    driver.hangOnFlush = flushing;
    var response = startWrite(small(1).record(0));
    driver.awaitHanging();
    fixture.sessions.lost = true;
    OriginFixture.await(fixture.vertx.timer(100));
    assertThat(fixture.listPacks("disk-1")).extracting(Pack::open).containsExactly(true);
    assertThat(driver.closed).hasValue(0);
    driver.hangOnFlush = null;
    flushing.countDown();
    assertThat(OriginFixture.await(response).records())
        .allMatch(written -> written.packLocation() != null);
    assertThat(fixture.listPacks("disk-1")).extracting(Pack::open).containsExactly(false);
  }

  @Test
  void writeFailsWithoutSession() throws Exception {
    fixture.sessions.unavailable = true;
    assertThat(fixture.writeRecords("disk-1", small(1).record(0)))
        .extracting(RecordWritten::failureCode)
        .containsExactly("UNAVAILABLE");
    assertThat(fixture.listPacks("disk-1")).isEmpty();
    assertThat(fixture.check("disk-1").health()).isEqualTo(HealthStatus.HEALTHY);
    fixture.sessions.unavailable = false;
    fixture.writePacked("disk-1", small(1), 0);
  }

  @Test
  void shutdownClosesSession() throws Exception {
    fixture.writePacked("disk-1", small(1), 0);
    fixture.stop(deployment);
    await()
        .untilAsserted(
            () -> assertThat(fixture.sessions.closed).containsExactly("abcdef0000000000"));
    await().untilAsserted(() -> assertThat(driver.closed).hasValue(1));
  }

  @Test
  void restartStartsNewPack() throws Exception {
    var first = fixture.writePacked("disk-1", small(1), 0);
    fixture.stop(deployment);
    fixture.start(_ -> driver);
    var second = fixture.writePacked("disk-1", small(2), 0);
    assertThat(second.pack()).isNotEqualTo(first.pack());
    assertThat(bytes(first)).isEqualTo(small(1).packed(0));
    assertThat(fixture.listPacks("disk-1")).extracting(Pack::open).containsExactly(false, true);
  }

  @Test
  void backendWithoutAppendStoresOneSealedPackPerFlush() throws Exception {
    driver.appends = false;
    var first = fixture.writeRecords("disk-1", small(1).record(0), small(2).record(0));
    var second = fixture.writeRecords("disk-1", small(3).record(0));

    var packs = fixture.listPacks("disk-1");
    assertThat(packs).hasSize(2).noneMatch(pack -> pack.open());
    assertThat(first).extracting("packLocation.pack").containsOnly(packs.get(0).name());
    assertThat(second).extracting("packLocation.pack").containsOnly(packs.get(1).name());
  }

  @Test
  void flushesAndRecordsAreCounted() throws Exception {
    var events = new CopyOnWriteArrayList<MetricsContract.Usage>();
    fixture.subscribe(MetricsContract.USAGE_COUNTED, events::add);
    fixture.writeRecords("disk-1", small(1).record(0), small(2).record(0));
    await().untilAsserted(() -> assertThat(events).hasSize(1));
    assertThat(events.getFirst().source()).isEqualTo("origin");
    assertThat(events.getFirst().increments())
        .containsEntry("pack_flushes_total{origin=\"disk-1\"}", 1L)
        .containsEntry("pack_records_total{origin=\"disk-1\"}", 2L)
        .containsEntry("pack_bytes_total{origin=\"disk-1\"}", 2L * small(1).packed(0).length);
  }

  private Future<OriginContract.RecordsWritten> startWrite(ShardRecord... records)
      throws Exception {
    return fixture.onContext(
        () -> Future.succeededFuture(fixture.startWriteRecords("disk-1", records)));
  }

  /// Waits until all earlier requests have reached the origin.
  private void awaitDelivery() throws Exception {
    fixture.listPacks("disk-1");
    fixture.check("disk-1");
  }

  static ShardFiles small(int counter) {
    return ShardFiles.of(ShardFiles.writeId(counter), COPIES, 1000);
  }

  private byte[] bytes(PackLocation location) throws Exception {
    return file(location.pack(), location.offset(), location.offset() + location.sizeBytes());
  }

  private byte[] file(String pack, long from, long to) throws Exception {
    var bytes = Files.readAllBytes(fixture.root("disk-1").resolve(pack));
    return Arrays.copyOfRange(bytes, (int) from, (int) to);
  }
}
