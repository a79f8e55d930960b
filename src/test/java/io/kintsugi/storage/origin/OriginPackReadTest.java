package io.kintsugi.storage.origin;

import static io.kintsugi.core.FailureCode.INVALID_REQUEST;
import static io.kintsugi.core.FailureCode.NOT_FOUND;
import static io.kintsugi.core.FailureCode.UNAVAILABLE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.storage.driver.DriverError;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that packed shards read like standalone files (F2, F6).
@ExtendWith(VertxExtension.class)
class OriginPackReadTest {
  private static final ShardFiles SMALL = OriginPackWriteTest.small(1);
  private static final ShardFiles LARGE =
      ShardFiles.of(ShardFiles.writeId(2), new ErasureGeometry(2, 1), 1_300_000);

  @TempDir Path directory;
  private OriginFixture fixture;
  private FaultyDriver driver;
  private PackLocation small;
  private PackLocation large;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
    driver = new FaultyDriver(fixture.root("disk-1"));
    fixture.origin("disk-1").start(_ -> driver);
    small = fixture.writePacked("disk-1", SMALL, 0);
    large = fixture.writePacked("disk-1", LARGE, 1);
    driver.opened.set(0);
  }

  @Test
  void packedShardReadsLikeStandaloneFile() throws Exception {
    assertThat(read(SMALL, 0, small, 0, 1 << 20)).isEqualTo(SMALL.file(0));
    assertThat(read(LARGE, 1, large, 0, 2 << 20)).isEqualTo(LARGE.file(1));
    int end = LARGE.file(1).length;
    for (int[] range :
        new int[][] {
          {0, 128},
          {100, 100},
          {200, 3000},
          {4000, 200},
          {4096, 262_144},
          {end - 50, 50},
          {end - 50, 500},
          {end, 10},
          {end + 5000, 10},
          {4096, 0}
        }) {
      assertThat(read(LARGE, 1, large, range[0], range[1]))
          .as("range %s", Arrays.toString(range))
          .isEqualTo(
              Arrays.copyOfRange(
                  LARGE.file(1), Math.min(range[0], end), Math.min(range[0] + range[1], end)));
    }
  }

  @Test
  void repeatedReadsOpenPackOnce() throws Exception {
    for (int i = 0; i < 50; i++) {
      assertThat(read(SMALL, 0, small, StripeLayout.FILE_HEADER_BYTES, 64)).hasSize(64);
      assertThat(read(LARGE, 1, large, StripeLayout.FILE_HEADER_BYTES, 300_000)).hasSize(300_000);
    }
    assertThat(driver.opened).hasValue(1);
  }

  @Test
  void packIsReopenedAfterReadError() throws Exception {
    read(SMALL, 0, small, 0, 10);
    driver.onRead = new DriverError.Io("x", "Stale file handle");
    OriginVerticleTest.assertFails(UNAVAILABLE, () -> read(SMALL, 0, small, 0, 10));
    driver.onRead = null;
    fixture.checkUntil("disk-1", HealthStatus.HEALTHY);
    assertThat(read(SMALL, 0, small, 0, 10)).hasSize(10);
    assertThat(driver.opened).hasValue(2);
  }

  @Test
  @DisplayName("B4: packs are reopened transparently after a server restart")
  void packIsReopenedTransparentlyAfterDisconnect() throws Exception {
    read(SMALL, 0, small, 0, 10);
    driver.disconnect();
    assertThat(read(SMALL, 0, small, 0, 10)).hasSize(10);
    assertThat(driver.opened).hasValue(2);
    assertThat(fixture.state("disk-1").health()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(fixture.state("disk-1").consecutiveFailures()).isZero();
  }

  @Test
  void missingPackIsNotFoundOnlyWithVerifiedMarker() throws Exception {
    Files.delete(fixture.root("disk-1").resolve(small.pack()));
    OriginVerticleTest.assertFails(NOT_FOUND, () -> read(SMALL, 0, small, 0, 10));
    Files.delete(fixture.root("disk-1").resolve(OriginMarker.FILE_NAME));
    OriginVerticleTest.assertFails(UNAVAILABLE, () -> read(SMALL, 0, small, 0, 10));
  }

  @Test
  void truncatedPackReturnsRemainingBytes() throws Exception {
    var pack = fixture.root("disk-1").resolve(large.pack());
    var bytes = Files.readAllBytes(pack);
    int present = 1000;
    Files.write(pack, Arrays.copyOf(bytes, (int) large.offset() + present));
    assertThat(read(LARGE, 1, large, 0, 2 << 20))
        .isEqualTo(Arrays.copyOf(LARGE.file(1), present + StripeLayout.FILE_HEADER_BYTES - 128));
    Files.write(pack, Arrays.copyOf(bytes, (int) small.sizeBytes()));
    assertThat(read(LARGE, 1, large, 0, 2 << 20)).isEmpty();
    assertThat(read(SMALL, 0, small, 0, 1 << 20)).isEqualTo(SMALL.file(0));
  }

  @Test
  void readStopsAtEndOfRecord() throws Exception {
    var shorter = new PackLocation(small.pack(), small.offset(), small.sizeBytes() - 10);
    assertThat(read(SMALL, 0, shorter, 0, 1 << 20))
        .isEqualTo(Arrays.copyOf(SMALL.file(0), SMALL.file(0).length - 10));
  }

  @Test
  void invalidLocationsAreRejected() {
    for (var location :
        List.of(
            new PackLocation("packs/x", 0, 100),
            new PackLocation("objects/012/x", 0, 100),
            new PackLocation("packs/../kintsugi-origin.json", 0, 100),
            new PackLocation(small.pack(), 32, 100),
            new PackLocation(small.pack(), -64, 100),
            new PackLocation(small.pack(), 0, 0),
            new PackLocation(small.pack(), Long.MAX_VALUE & -64, 100),
            new PackLocation(small.pack(), 0, Long.MAX_VALUE))) {
      OriginVerticleTest.assertFails(INVALID_REQUEST, () -> read(SMALL, 0, location, 0, 10));
    }
  }

  private byte[] read(ShardFiles shards, int index, PackLocation location, long offset, long length)
      throws Exception {
    return fixture.read("disk-1", shards.name(index).path(), location, offset, length);
  }
}
