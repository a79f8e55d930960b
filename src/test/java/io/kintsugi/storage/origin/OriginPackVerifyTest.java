package io.kintsugi.storage.origin;

import static io.kintsugi.contract.model.shard.ShardStatus.CORRUPT;
import static io.kintsugi.contract.model.shard.ShardStatus.HEALTHY;
import static io.kintsugi.contract.model.shard.ShardStatus.MISSING;
import static io.kintsugi.contract.model.shard.ShardStatus.STALE;
import static io.kintsugi.contract.model.shard.ShardStatus.UNKNOWN;
import static io.kintsugi.contract.model.shard.ShardStatus.UNREACHABLE;
import static io.kintsugi.contract.origin.OriginContract.VerifyDepth.DEEP;
import static io.kintsugi.contract.origin.OriginContract.VerifyDepth.NORMAL;
import static io.kintsugi.contract.origin.OriginContract.VerifyDepth.QUICK;
import static io.kintsugi.core.FailureCode.INVALID_REQUEST;
import static io.kintsugi.core.FailureCode.UNAVAILABLE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ExpectedRecord;
import io.kintsugi.contract.origin.OriginContract.ListPackedShards;
import io.kintsugi.contract.origin.OriginContract.PackedShard;
import io.kintsugi.contract.origin.OriginContract.RecordFindings;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.testing.BlockForgery;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests which verification depth detects which damage in a pack, and that neighboring records stay
/// healthy (A3, A6).
@ExtendWith(VertxExtension.class)
class OriginPackVerifyTest {
  /// Mostly small shards, plus a few with several blocks.
  private static final int COUNT = 120;

  private static final int LARGE_EVERY = 20;
  private static final int VICTIM = 57;

  private static final List<ShardFiles> SHARDS = new ArrayList<>();

  static {
    for (int i = 0; i < COUNT; i++) {
      SHARDS.add(shard(i, i % LARGE_EVERY == 3));
    }
  }

  @TempDir Path directory;
  private OriginFixture fixture;
  private FaultyDriver driver;
  private String deployment = "";
  private final List<PackLocation> locations = new ArrayList<>();
  private byte[] intact;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
    driver = new FaultyDriver(fixture.root("disk-1"));
    deployment = fixture.origin("disk-1").start(_ -> driver);
    for (int from = 0; from < COUNT; from += 40) {
      var records =
          SHARDS.subList(from, from + 40).stream()
              .map(shards -> shards.record(0))
              .toArray(ShardRecord[]::new);
      for (var written : fixture.writeRecords("disk-1", records)) {
        locations.add(Objects.requireNonNull(written.packLocation()));
      }
    }
    assertThat(locations).extracting(PackLocation::pack).containsOnly(locations.getFirst().pack());
    intact = Files.readAllBytes(pack());
    assertThat(intact.length).isGreaterThan(3 << 20);
  }

  private static ShardFiles shard(int i, boolean large) {
    return large
        ? ShardFiles.of(ShardFiles.writeId(i), new ErasureGeometry(2, 1), 1_048_000)
        : ShardFiles.of(ShardFiles.writeId(i), new ErasureGeometry(1, 1), 1 + 137L * i);
  }

  @Test
  void intactPackHasNoFindingsAndUsesLargeReads() throws Exception {
    for (var depth : VerifyDepth.values()) {
      var result = verifyPack(depth);
      assertThat(result.findings()).isEmpty();
      assertThat(result.markerVerified()).isTrue();
      assertThat(verify(VICTIM, depth).status()).isEqualTo(HEALTHY);
    }
    assertThat(verifyPack(QUICK).readBytes()).isZero();
    assertThat(verifyPack(NORMAL).readBytes()).isBetween(100_000L, (long) intact.length / 2);
    driver.reads.set(0);
    assertThat(verifyPack(DEEP).readBytes())
        .isBetween((long) intact.length - 64, intact.length * 6L / 5);
    assertThat(driver.reads.get()).isLessThan(10);
  }

  @Test
  @DisplayName("G1: a pack's shards can be listed without the catalog")
  void listsShardsFromHeaders() throws Exception {
    var all = IntStream.range(0, COUNT).mapToObj(this::packedShard).toList();
    assertThat(listShards()).isEqualTo(all);
    flip(VICTIM, 20);
    assertThat(listShards())
        .as("a damaged header hides only its own record")
        .isEqualTo(all.stream().filter(shard -> !shard.equals(packedShard(VICTIM))).toList());
    int end = (int) locations.get(100).offset() + 200;
    Files.write(pack(), Arrays.copyOf(intact, end));
    assertThat(listShards()).as("a truncated record is omitted").isEqualTo(all.subList(0, 100));
    Files.write(pack(), new byte[0]);
    assertThat(listShards()).isEmpty();
  }

  private PackedShard packedShard(int i) {
    var location = locations.get(i);
    return new PackedShard(
        SHARDS.get(i).writeId().toString(), 0, location.offset(), location.sizeBytes());
  }

  private List<PackedShard> listShards() throws Exception {
    var found = new ArrayList<PackedShard>();
    Long next = 0L;
    while (next != null) {
      var request = new ListPackedShards(packName(), fixture.incarnation("disk-1"), next);
      var page = fixture.request(OriginContract.LIST_PACKED_SHARDS.at("disk-1"), request);
      found.addAll(page.shards());
      next = page.nextOffset();
    }
    return found;
  }

  @Test
  void quickDetectsTruncatedPack() throws Exception {
    int end = (int) locations.get(100).offset() + 10;
    Files.write(pack(), Arrays.copyOf(intact, end));
    for (var depth : VerifyDepth.values()) {
      var result = verifyPack(depth);
      assertThat(result.findings())
          .hasSize(20)
          .extracting(ShardFinding::status)
          .containsOnly(CORRUPT);
      assertThat(result.findings().getFirst().name()).isEqualTo(name(100));
      assertThat(result.findings().getFirst().sizeBytes()).isEqualTo(10);
      assertThat(result.findings().getLast().sizeBytes()).isZero();
    }
    assertThat(verifyPack(QUICK).findings().getFirst().detail())
        .isEqualTo("the pack is truncated, at " + (end - 10) + " of " + packName());
    assertThat(verify(100, QUICK).status()).isEqualTo(CORRUPT);
    assertThat(verify(99, QUICK).status()).isEqualTo(HEALTHY);
  }

  @Test
  void normalDetectsBitFlipInHeaderOrFooter() throws Exception {
    int size = (int) locations.get(VICTIM).sizeBytes();
    for (int offset : new int[] {0, 20, 127, size - 1, size - 40, size - 300}) {
      flip(VICTIM, offset);
      assertStatusByDepth(HEALTHY, CORRUPT, CORRUPT);
      var deep = verifyPack(DEEP).findings().getFirst();
      assertThat(deep.manifestOnly()).as("offset %s: %s", offset, deep.detail()).isTrue();
      assertThat(deep.detail()).contains(", at " + locations.get(VICTIM).offset() + " of packs/");
    }
  }

  @Test
  void deepDetectsBitFlipInBlock() throws Exception {
    flip(VICTIM, 128 + 128 + 500);
    assertStatusByDepth(HEALTHY, HEALTHY, CORRUPT);
    assertThat(verifyPack(DEEP).findings().getFirst().manifestOnly()).isFalse();
    flip(43, 400_000);
    assertThat(verifyPack(NORMAL).findings()).isEmpty();
    assertThat(verifyPack(DEEP).findings())
        .extracting(ShardFinding::name)
        .containsExactly(name(43));
  }

  @Test
  void deepDetectsBlockWithForgedChecksum() throws Exception {
    var record = SHARDS.get(VICTIM).packed(0);
    BlockForgery.forgePayload(record, 128);
    put(VICTIM, record);
    assertStatusByDepth(HEALTHY, HEALTHY, CORRUPT);
  }

  @Test
  void deepReportsShardOfAnotherWriteAsStale() throws Exception {
    var other =
        ShardFiles.of(ShardFiles.writeId(9999), new ErasureGeometry(1, 1), 1 + 137L * VICTIM);
    put(VICTIM, other.packed(0));
    assertStatusByDepth(HEALTHY, CORRUPT, STALE);
    put(VICTIM, SHARDS.get(VICTIM).packed(1));
    assertStatusByDepth(HEALTHY, CORRUPT, CORRUPT);
  }

  @Test
  void uncommittedFooterIsCorrupt() throws Exception {
    var records = expected();
    var victim = records.get(VICTIM);
    records.set(
        VICTIM,
        new ExpectedRecord(victim.name(), victim.offset(), victim.sizeBytes(), "0".repeat(64)));
    for (var depth : List.of(NORMAL, DEEP)) {
      var result = fixture.verifyRecords("disk-1", packName(), depth, null, records);
      assertThat(result.findings()).hasSize(1);
      var finding = result.findings().getFirst();
      assertThat(finding.status()).isEqualTo(CORRUPT);
      assertThat(finding.detail()).contains("the footer differs from the committed one");
      assertThat(finding.manifestOnly()).isEqualTo(depth != NORMAL);
    }
  }

  @Test
  void wrongOffsetOrSizeIsCorrupt() throws Exception {
    var records = expected();
    var victim = records.get(VICTIM);
    var next = records.get(VICTIM + 1);
    records.set(
        VICTIM,
        new ExpectedRecord(
            victim.name(), victim.offset(), victim.sizeBytes() - 64, victim.footerSha256()));
    records.set(
        VICTIM + 1,
        new ExpectedRecord(
            next.name(), victim.offset() + 64, next.sizeBytes(), next.footerSha256()));
    for (var depth : List.of(NORMAL, DEEP)) {
      var result = fixture.verifyRecords("disk-1", packName(), depth, null, records);
      assertThat(result.findings())
          .extracting(ShardFinding::name)
          .containsExactly(name(VICTIM), name(VICTIM + 1));
      assertThat(result.findings()).extracting(ShardFinding::status).containsOnly(CORRUPT);
    }
  }

  @Test
  void unknownKeyIsDamageUnlessItsFooterWasCommitted() throws Exception {
    var foreign =
        ShardFiles.of(
            ShardFiles.writeId(VICTIM),
            ShardFiles.OTHER_KEY,
            new ErasureGeometry(1, 1),
            1 + 137L * VICTIM);
    put(VICTIM, foreign.packed(0));
    var location = locations.get(VICTIM);
    var committed =
        List.of(
            new ExpectedRecord(
                name(VICTIM), location.offset(), location.sizeBytes(), foreign.footerSha256(0)));
    for (var depth : List.of(NORMAL, DEEP)) {
      assertThat(verify(VICTIM, depth).status()).isEqualTo(UNKNOWN);
      assertThat(fixture.verifyRecords("disk-1", packName(), depth, null, committed).findings())
          .extracting(ShardFinding::status)
          .containsExactly(UNKNOWN);
      assertThat(verifyPack(depth).findings())
          .extracting(ShardFinding::status)
          .containsExactly(CORRUPT);
    }
  }

  @Test
  void deletedPackIsMissingOnlyWithVerifiedMarker() throws Exception {
    Files.delete(pack());
    for (var depth : VerifyDepth.values()) {
      var result = verifyPack(depth);
      assertThat(result.markerVerified()).isTrue();
      assertThat(result.findings())
          .hasSize(COUNT)
          .extracting(ShardFinding::status)
          .containsOnly(MISSING);
      assertThat(verify(VICTIM, depth).status()).isEqualTo(MISSING);
    }
    assertThat(verifyPack(QUICK).findings().getFirst().detail())
        .isEqualTo("pack not found: " + packName());
    Files.delete(fixture.root("disk-1").resolve(OriginMarker.FILE_NAME));
    var result = verifyPack(DEEP);
    assertThat(result.markerVerified()).isFalse();
    assertThat(result.findings())
        .hasSize(COUNT)
        .extracting(ShardFinding::status)
        .containsOnly(UNREACHABLE);
  }

  @Test
  void badSectorAffectsOnlyItsRecord() throws Exception {
    driver.badSectorOffset = locations.get(VICTIM).offset() + 200;
    var result = verifyPack(DEEP);
    assertThat(result.findings()).extracting(ShardFinding::name).containsExactly(name(VICTIM));
    assertThat(result.findings().getFirst().status()).isEqualTo(CORRUPT);
    driver.badSectorOffset = -1;
    fixture.checkUntil("disk-1", HealthStatus.HEALTHY);
  }

  @Test
  void unreadableDiskIsUnreachable() throws Exception {
    driver.onRead = new DriverError.Io("x", "Input/output error");
    assertThat(verifyPack(DEEP).findings())
        .hasSize(COUNT)
        .extracting(ShardFinding::status)
        .containsOnly(UNREACHABLE);
    driver.onRead = null;
    fixture.checkUntil("disk-1", HealthStatus.HEALTHY);
    assertThat(verifyPack(DEEP).findings()).isEmpty();
  }

  @Test
  void hungDiskIsUnreachableAfterOneTimeout() throws Exception {
    fixture.stop(deployment);
    fixture.with("operationTimeoutMillis", 3_000).start(_ -> driver);
    var hanging = new CountDownLatch(1);
    driver.hangOnRead = hanging;
    assertThat(verifyPack(DEEP).findings())
        .hasSize(COUNT)
        .extracting(ShardFinding::status)
        .containsOnly(UNREACHABLE);
    driver.hangOnRead = null;
    hanging.countDown();
    fixture.checkUntil("disk-1", HealthStatus.HEALTHY);
    assertThat(verifyPack(DEEP).findings()).isEmpty();
  }

  @Test
  void verificationRespectsRateLimit() throws Exception {
    var granted = fixture.grantScanBandwidth(7);
    long readBytes = fixture.verifyRecords("disk-1", packName(), DEEP, 7L, expected()).readBytes();
    assertThat(granted.get()).isPositive().isBetween(readBytes - 65_536, readBytes);
    assertThat(fixture.verifyRecords("disk-1", packName(), DEEP, 8L, expected()).findings())
        .extracting(ShardFinding::status)
        .containsOnly(UNREACHABLE);
  }

  @Test
  void invalidRequestsAndWrongIncarnationAreRejected() {
    var record = expected().getFirst();
    for (var wrong :
        List.of(
            new ExpectedRecord("objects/x", 0, 100, ""),
            new ExpectedRecord(record.name(), 1, 100, ""),
            new ExpectedRecord(record.name(), 0, 0, ""))) {
      OriginVerticleTest.assertFails(
          INVALID_REQUEST,
          () -> fixture.verifyRecords("disk-1", packName(), QUICK, null, List.of(wrong)));
    }

    fixture.rows.clear();
    OriginVerticleTest.assertFails(UNAVAILABLE, () -> verifyPack(DEEP));
  }

  private void assertStatusByDepth(ShardStatus quick, ShardStatus normal, ShardStatus deep)
      throws Exception {
    var expectedByDepth = Map.of(QUICK, quick, NORMAL, normal, DEEP, deep);
    for (var depth : VerifyDepth.values()) {
      var status = expectedByDepth.get(depth);
      var findings = verifyPack(depth).findings();
      assertThat(verify(VICTIM, depth).status())
          .as("%s of a single shard", depth)
          .isEqualTo(status);
      if (status == HEALTHY) {
        assertThat(findings).as("%s", depth).isEmpty();
      } else {
        assertThat(findings).as("%s", depth).hasSize(1);
        assertThat(findings.getFirst().name()).isEqualTo(name(VICTIM));
        assertThat(findings.getFirst().status()).as("%s", depth).isEqualTo(status);
      }
    }
  }

  private RecordFindings verifyPack(VerifyDepth depth) throws Exception {
    return fixture.verifyRecords("disk-1", packName(), depth, null, expected());
  }

  private ShardFinding verify(int i, VerifyDepth depth) throws Exception {
    return fixture.verify("disk-1", SHARDS.get(i), 0, locations.get(i), depth);
  }

  private List<ExpectedRecord> expected() {
    var records = new ArrayList<ExpectedRecord>();
    for (int i = 0; i < COUNT; i++) {
      var location = locations.get(i);
      records.add(
          new ExpectedRecord(
              name(i), location.offset(), location.sizeBytes(), SHARDS.get(i).footerSha256(0)));
    }
    return records;
  }

  private static String name(int i) {
    return SHARDS.get(i).name(0).path();
  }

  private String packName() {
    return locations.getFirst().pack();
  }

  private Path pack() {
    return fixture.root("disk-1").resolve(packName());
  }

  private void flip(int i, int offset) throws Exception {
    var bytes = intact.clone();
    bytes[(int) locations.get(i).offset() + offset] ^= 0x10;
    Files.write(pack(), bytes);
  }

  private void put(int i, byte[] record) throws Exception {
    assertThat(record.length).isEqualTo((int) locations.get(i).sizeBytes());
    var bytes = intact.clone();
    System.arraycopy(record, 0, bytes, (int) locations.get(i).offset(), record.length);
    Files.write(pack(), bytes);
  }
}
