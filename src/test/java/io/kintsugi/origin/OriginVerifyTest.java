package io.kintsugi.origin;

import static io.kintsugi.contract.model.ShardStatus.CORRUPT;
import static io.kintsugi.contract.model.ShardStatus.HEALTHY;
import static io.kintsugi.contract.model.ShardStatus.MISSING;
import static io.kintsugi.contract.model.ShardStatus.STALE;
import static io.kintsugi.contract.model.ShardStatus.UNKNOWN;
import static io.kintsugi.contract.model.ShardStatus.UNREACHABLE;
import static io.kintsugi.contract.origin.OriginContract.Depth.DEEP;
import static io.kintsugi.contract.origin.OriginContract.Depth.FORENSIC;
import static io.kintsugi.contract.origin.OriginContract.Depth.NORMAL;
import static io.kintsugi.contract.origin.OriginContract.Depth.QUICK;
import static io.kintsugi.contract.origin.OriginContract.VERIFY_SHARD;
import static io.kintsugi.core.FailureCode.INVALID_REQUEST;
import static io.kintsugi.core.FailureCode.UNAVAILABLE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.driver.DriverError;
import io.kintsugi.format.OriginMarker;
import io.kintsugi.format.ShardBlock;
import io.kintsugi.format.ShardDigest;
import io.kintsugi.format.StripeLayout;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests which verification depth detects which damage to shard files (A3, A6, T2 to T4), and that
/// disk errors and hangs are not reported as damage (T16).
@ExtendWith(VertxExtension.class)
class OriginVerifyTest {
  private static final ShardFiles SHARDS = ShardFiles.of(ShardFiles.writeId(1));
  private static final ShardFiles OTHERS = ShardFiles.of(ShardFiles.writeId(2));
  private static final int FOOTER_AT = (int) ShardFiles.footerOffset();

  @TempDir Path directory;
  private House house;
  private FaultyDriver driver;
  private String deployment = "";

  @BeforeEach
  void build(Vertx vertx) throws Exception {
    house = new House(vertx, directory);
    driver = new FaultyDriver(house.root("disk-1"));
    deployment = house.origin("disk-1").start(_ -> driver);
    house.write("disk-1", SHARDS, 0);
  }

  @Test
  void aSoundShardIsHealthyAtEveryDepth() throws Exception {
    var footer = Arrays.copyOfRange(SHARDS.file(0), FOOTER_AT, SHARDS.file(0).length);
    for (var depth : Depth.values()) {
      var found = look(depth);
      assertThat(found.evidence()).isEqualTo(HEALTHY);
      assertThat(found.detail()).isNull();
      assertThat(found.sizeBytes()).isEqualTo(SHARDS.file(0).length);
      assertThat(found.footerSha256())
          .isEqualTo(depth == QUICK ? null : ShardDigest.ofFooter(footer));
    }
    assertThat(look(QUICK).readBytes()).isZero();
    assertThat(look(NORMAL).readBytes()).isEqualTo(4096 + footer.length);
    assertThat(look(DEEP).readBytes()).isGreaterThanOrEqualTo(SHARDS.file(0).length - 1);
  }

  @Test
  void quickFindsWhatIsNotThereOrCanBeNoShard() throws Exception {
    damage(file -> Arrays.copyOf(file, 100));
    assertEvidence(CORRUPT, CORRUPT, CORRUPT, CORRUPT);
    Files.delete(file());
    assertEvidence(MISSING, MISSING, MISSING, MISSING);
  }

  @Test
  void normalFindsALostTailThatQuickMisses() throws Exception {
    damage(file -> Arrays.copyOf(file, file.length - 1));
    assertEvidence(HEALTHY, CORRUPT, CORRUPT, CORRUPT);
    assertThat(look(NORMAL).manifestMissing()).isFalse();
    damage(file -> Arrays.copyOf(file, FOOTER_AT));
    assertThat(look(NORMAL).manifestMissing()).isTrue();
    assertThat(look(DEEP).manifestMissing()).isTrue();
    assertThat(look(DEEP).manifestOnly()).isTrue();
  }

  @Test
  void normalFindsAFileThatIsTooLongForItsHeader() throws Exception {
    damage(file -> Arrays.copyOf(file, file.length + 1));
    assertEvidence(HEALTHY, CORRUPT, CORRUPT, CORRUPT);
  }

  @Test
  void normalFindsAFlippedBitInHeaderOrFooterThatQuickMisses() throws Exception {
    for (int at : new int[] {0, 20, 127, 3000, FOOTER_AT, FOOTER_AT + 40}) {
      damage(file -> flip(file, at));
      assertEvidence(HEALTHY, CORRUPT, CORRUPT, CORRUPT);
      var deep = look(DEEP);
      assertThat(deep.manifestOnly()).as("offset %s: %s", at, deep.detail()).isTrue();
      assertThat(look(NORMAL).manifestOnly()).isFalse();
    }
  }

  @Test
  void deepFindsAFlippedBitInABlockThatNormalMisses() throws Exception {
    for (int at :
        new int[] {4096, ShardFiles.blockOffset(1) + 5000, ShardFiles.blockOffset(2) + 64}) {
      damage(file -> flip(file, at));
      assertEvidence(HEALTHY, HEALTHY, CORRUPT, CORRUPT);
      assertThat(look(DEEP).manifestOnly()).isFalse();
    }
  }

  @Test
  void deepFindsBlocksThatChangedPlacesThoughEachIsSound() throws Exception {
    damage(file -> {
      var swapped = file.clone();
      System.arraycopy(file, 4096, swapped, ShardFiles.blockOffset(1), StripeLayout.BLOCK_BYTES);
      System.arraycopy(file, ShardFiles.blockOffset(1), swapped, 4096, StripeLayout.BLOCK_BYTES);
      return swapped;
    });
    assertEvidence(HEALTHY, HEALTHY, CORRUPT, CORRUPT);
  }

  @Test
  void forensicFindsABlockThatWasForgedWithItsChecksum() throws Exception {
    damage(file -> {
      var forged = flip(file, 9000);
      var geometry = ShardFiles.GEOMETRY;
      ShardBlock.encodeHead(
          forged,
          4096,
          SHARDS.writeId(),
          0,
          geometry.k(),
          geometry.m(),
          0,
          StripeLayout.PAYLOAD_BYTES);
      return forged;
    });
    assertEvidence(HEALTHY, HEALTHY, HEALTHY, CORRUPT);
    assertThat(look(FORENSIC).detail()).contains("DIGEST_MISMATCH");
  }

  @Test
  void anotherWritesSoundShardIsStaleOnceAllOfItIsSeen() throws Exception {
    damage(_ -> OTHERS.file(0));
    assertEvidence(HEALTHY, CORRUPT, STALE, STALE);
    damage(_ -> flip(OTHERS.file(0), 9000));
    assertEvidence(HEALTHY, CORRUPT, CORRUPT, CORRUPT);
  }

  @Test
  void theRightWriteUnderTheWrongIndexIsCorrupt() throws Exception {
    damage(_ -> SHARDS.file(1));
    assertEvidence(HEALTHY, CORRUPT, CORRUPT, CORRUPT);
  }

  @Test
  void aKeyThatIsNotKnownIsUnknownAndNeverDamage() throws Exception {
    damage(_ -> ShardFiles.of(SHARDS.writeId(), ShardFiles.OTHER_KEY).file(0));
    assertEvidence(HEALTHY, UNKNOWN, UNKNOWN, UNKNOWN);
  }

  @Test
  void anErrorOfTheDiskIsUnreachableAndNeverDamage() throws Exception {
    driver.onRead = new DriverError.Io("x", "Input/output error");
    assertThat(look(DEEP).evidence()).isEqualTo(UNREACHABLE);
    driver.onRead = null;
    house.checkUntil("disk-1", "healthy");
    assertThat(look(DEEP).evidence()).isEqualTo(HEALTHY);
    assertThat(house.damages).as("a disk-wide error is not damage").isEmpty();
  }

  @Test
  @DisplayName("T16: a bad sector is reported for its shard and the origin stays healthy")
  void aBadSectorIsOfTheShardAlone() throws Exception {
    driver.badSpot = 9000;
    assertThat(look(NORMAL).evidence()).as("NORMAL does not read the bad sector").isEqualTo(HEALTHY);
    assertThat(house.damages).isEmpty();
    for (var depth : List.of(DEEP, FORENSIC)) {
      var found = look(depth);
      assertThat(found.evidence()).isEqualTo(UNREACHABLE);
      assertThat(found.detail()).contains("suspected bad sector");
    }
    await().untilAsserted(() -> assertThat(house.damages).hasSize(2));
    var told = house.damages.getFirst();
    assertThat(told.attemptId()).isEqualTo(SHARDS.name(0).attemptId().toString());
    assertThat(told.evidence()).isEqualTo(UNREACHABLE);
    assertThat(house.state("disk-1").health()).isEqualTo("healthy");
  }

  @Test
  @DisplayName("T16: EMFILE is not damage and does not make the origin unhealthy")
  void tooManyOpenFilesSayNothingOfAShardNorOfItsOrigin() throws Exception {
    driver.onRead = new DriverError.TooManyFiles("x");
    for (var depth : List.of(NORMAL, DEEP, FORENSIC)) {
      assertThat(look(depth).evidence()).isEqualTo(UNREACHABLE);
    }
    var starved = house.check("disk-1");
    assertThat(starved.health()).isEqualTo("degraded");
    assertThat(starved.reason()).contains("too many open files");
    assertThat(starved.marker()).isEqualTo("ours");
    assertThat(starved.writable()).isTrue();
    Files.delete(file());
    assertThat(look(QUICK).evidence()).as("the marker cannot be verified").isEqualTo(UNREACHABLE);
    driver.onRead = null;
    var well = house.checkUntil("disk-1", "healthy");
    assertThat(well.health()).isEqualTo("healthy");
    assertThat(well.reason()).isNull();
    assertThat(look(QUICK).evidence()).isEqualTo(MISSING);
  }

  @Test
  @DisplayName("T16: EMFILE fails a write but the origin stays writable")
  void aWriteThatMayOpenNoFileLeavesItsOriginWell() throws Exception {
    driver.onWrite = new DriverError.TooManyFiles("x");
    OriginVerticleTest.assertFails(UNAVAILABLE, () -> house.write("disk-1", OTHERS, 0));
    // A probe may already have restored its health.
    await()
        .untilAsserted(
            () -> assertThat(house.changes).extracting(OriginState::health).contains("degraded"));
    assertThat(house.changes).extracting(OriginState::health).doesNotContain("unhealthy");
    driver.onWrite = null;
    house.write("disk-1", OTHERS, 1);
    assertThat(house.checkUntil("disk-1", "healthy").health()).isEqualTo("healthy");
  }

  @Test
  void aNameThatIsGoneTogetherWithTheMarkerIsUnreachable() throws Exception {
    Files.delete(file());
    Files.delete(house.root("disk-1").resolve(OriginMarker.FILE_NAME));
    assertThat(look(DEEP).evidence()).isEqualTo(UNREACHABLE);
  }

  @Test
  void aReadThatHangsEndsInTimeAndSaysNothingOfTheShard() throws Exception {
    house.stop(deployment);
    house.with("operationTimeoutMillis", 3_000).start(_ -> driver);
    var latch = new CountDownLatch(1);
    driver.hangOnRead = latch;
    assertThat(look(DEEP).evidence()).isEqualTo(UNREACHABLE);
    driver.hangOnRead = null;
    latch.countDown();
    assertThat(house.checkUntil("disk-1", "healthy").health()).isEqualTo("healthy");
    assertThat(look(DEEP).evidence()).isEqualTo(HEALTHY);
  }

  @Test
  void aLeafIsToldNameByNameInOrder() throws Exception {
    house.write("disk-1", SHARDS, 2);
    house.write("disk-1", SHARDS, 1);
    house.write("disk-1", OTHERS, 0);
    Files.createFile(file().resolveSibling("notes.txt"));
    damage(file -> flip(file, 4200));
    for (var depth : Depth.values()) {
      var extent = house.extent("disk-1", SHARDS.name(0).leaf(), depth, 0);
      assertThat(extent.findings())
          .extracting(ShardFinding::name)
          .containsExactly(
              SHARDS.name(0).path(),
              SHARDS.name(1).path(),
              SHARDS.name(2).path(),
              OTHERS.name(0).path());
      boolean deep = depth == DEEP || depth == FORENSIC;
      assertThat(extent.findings())
          .extracting(ShardFinding::evidence)
          .containsExactly(deep ? CORRUPT : HEALTHY, HEALTHY, HEALTHY, HEALTHY);
      assertThat(extent.end().markerVerified()).isTrue();
      assertThat(extent.end().names()).isEqualTo(4);
      assertThat(extent.end().readBytes() == 0).isEqualTo(depth == QUICK);
    }
  }

  @Test
  void aLeafThatIsNotThereHasNoNamesUnderAVerifiedMarker() throws Exception {
    var extent = house.extent("disk-1", "fff", QUICK, 0);
    assertThat(extent.findings()).isEmpty();
    assertThat(extent.end().markerVerified()).isTrue();
    Files.delete(house.root("disk-1").resolve(OriginMarker.FILE_NAME));
    assertThat(house.extent("disk-1", "fff", QUICK, 0).end().markerVerified()).isFalse();
  }

  @Test
  void aLeafThatCannotBeListedIsAFailureAndNoEmptyLeaf() {
    driver.onRead = new DriverError.Io("x", "Input/output error");
    OriginVerticleTest.assertFails(
        UNAVAILABLE, () -> house.extent("disk-1", SHARDS.name(0).leaf(), QUICK, 0));
  }

  @Test
  void aLookKeepsItsPace() throws Exception {
    long begin = System.nanoTime();
    house.extent("disk-1", SHARDS.name(0).leaf(), DEEP, 2_000_000);
    assertThat(System.nanoTime() - begin).isGreaterThan(200_000_000L);
  }

  @Test
  void aLookAtOneShardKeepsItsPaceToo() throws Exception {
    long begin = System.nanoTime();
    house.ask(VERIFY_SHARD.at("disk-1"), look(2_000_000));
    assertThat(System.nanoTime() - begin).isGreaterThan(200_000_000L);
    OriginVerticleTest.assertFails(
        INVALID_REQUEST, () -> house.ask(VERIFY_SHARD.at("disk-1"), look(-1)));
  }

  private VerifyShard look(long bytesPerSecond) {
    return new VerifyShard(
        SHARDS.name(0).path(), house.incarnation("disk-1"), DEEP, null, bytesPerSecond);
  }

  @Test
  void whatIsNoLeafIsRefused() {
    OriginVerticleTest.assertFails(INVALID_REQUEST, () -> house.extent("disk-1", "../", QUICK, 0));
  }

  private void assertEvidence(
      ShardStatus quick, ShardStatus normal, ShardStatus deep, ShardStatus forensic)
      throws Exception {
    assertThat(List.of(look(QUICK), look(NORMAL), look(DEEP), look(FORENSIC)))
        .extracting(ShardFinding::evidence)
        .containsExactly(quick, normal, deep, forensic);
  }

  private ShardFinding look(Depth depth) throws Exception {
    return house.verify("disk-1", SHARDS, 0, depth);
  }

  private Path file() {
    return house.path(SHARDS, 0, "disk-1");
  }

  private void damage(UnaryOperator<byte[]> how) throws Exception {
    Files.write(file(), how.apply(SHARDS.file(0)));
  }

  private static byte[] flip(byte[] file, int at) {
    var flipped = file.clone();
    flipped[at] ^= 0x10;
    return flipped;
  }
}
