package io.kintsugi.storage.origin;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginContract.RecordsWritten;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Checks that every acknowledged record survives an immediate power loss, whichever I/O step fails
/// (F2).
@ExtendWith(VertxExtension.class)
@Tag("slow")
class PackDurabilityProperties {
  private static final boolean LONG = Boolean.getBoolean("kintsugi.long");
  private static final int REQUESTS = 40;
  private static final int NO_LAST_STEP = Integer.MAX_VALUE;

  /// With a cooldown, a flaky disk would receive almost no writes.
  private static final JsonObject NO_COOLDOWN =
      new JsonObject().put("local", new JsonObject().put("calmMillis", 1).put("calmMaxMillis", 1));

  @TempDir Path directory;
  private int acknowledged;
  private int failed;

  static LongStream seeds() {
    return LongStream.rangeClosed(1, LONG ? 12 : 2);
  }

  /// Each step of the first record, and some or all of the following ones.
  static IntStream lastSteps() {
    return LONG
        ? IntStream.concat(IntStream.rangeClosed(0, 15), IntStream.of(20, 25, 30))
        : IntStream.of(0, 1, 2, 3, 4, 5, 10, 20);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void acknowledgedRecordsSurviveRandomFailures(long seed, Vertx vertx) throws Exception {
    var random = new Random(seed);
    // The driver needs its own generator, because thread order varies between runs.
    var driver = unreliable(new Random(seed), 0.15, NO_LAST_STEP);
    var fixture = startFixture(vertx, driver);
    runWorkload(fixture, driver, random);
    assertThat(acknowledged).isPositive();
    assertThat(driver.packs()).hasSizeGreaterThan(1);
  }

  @ParameterizedTest
  @MethodSource("lastSteps")
  void acknowledgedRecordsSurvivePowerLossAtEveryStep(int lastStep, Vertx vertx) throws Exception {
    var random = new Random(lastStep);
    var driver = unreliable(new Random(lastStep), 0, lastStep + countStartupSteps());
    var fixture = startFixture(vertx, driver);
    runWorkload(fixture, driver, random);
    assertThat(failed).isPositive();
    // The first record needs five steps: create, two directory syncs, write and flush.
    if (lastStep < 5) {
      assertThat(acknowledged).isZero();
    } else if (lastStep >= 10) {
      assertThat(acknowledged).isPositive();
    }
  }

  private UnreliableDriver unreliable(Random random, double failureRate, int lastStep) {
    return new UnreliableDriver(
        new LocalDriver(directory.resolve("disk-1")), random, failureRate, lastStep);
  }

  /// Initialization also syncs directories and must not fail.
  private int countStartupSteps() throws Exception {
    var driver =
        new UnreliableDriver(
            new LocalDriver(directory.resolve("other/disk-1")), new Random(0), 0, NO_LAST_STEP);
    // Two fake catalogs on one bus would handle each other's requests.
    var otherVertx = Vertx.vertx();
    try {
      var fixture =
          new OriginFixture(otherVertx, Files.createDirectory(directory.resolve("other")));
      fixture.stop(fixture.origin("disk-1").start(_ -> driver));
      return driver.steps();
    } finally {
      otherVertx.close().await();
    }
  }

  private OriginFixture startFixture(Vertx vertx, UnreliableDriver driver) throws Exception {
    var fixture = new OriginFixture(vertx, directory).with("health", NO_COOLDOWN).origin("disk-1");
    fixture.start(_ -> driver);
    return fixture;
  }

  private void runWorkload(OriginFixture fixture, UnreliableDriver driver, Random random)
      throws Exception {
    int counter = 1;
    for (int round = 0; round < REQUESTS / 4; round++) {
      var requests = new ArrayList<List<ShardFiles>>();
      var responses = new ArrayList<Future<RecordsWritten>>();
      for (int i = 0; i < 4; i++) {
        var shards = new ArrayList<ShardFiles>();
        for (int n = random.nextInt(3); n >= 0; n--) {
          shards.add(
              ShardFiles.of(
                  ShardFiles.writeId(counter++),
                  new ErasureGeometry(1, 1),
                  random.nextInt(random.nextInt(8) == 0 ? 1_500_000 : 3000)));
        }
        requests.add(shards);
        var records = shards.stream().map(s -> s.record(0)).toArray(ShardRecord[]::new);
        responses.add(
            fixture.onContext(
                () -> Future.succeededFuture(fixture.startWriteRecords("disk-1", records))));
      }
      for (int i = 0; i < 4; i++) {
        assertAcknowledgedAreDurable(driver, requests.get(i), responses.get(i));
      }
      fixture.check("disk-1");
    }
  }

  private void assertAcknowledgedAreDurable(
      UnreliableDriver driver, List<ShardFiles> shards, Future<RecordsWritten> response)
      throws Exception {
    RecordsWritten written;
    try {
      written = OriginFixture.await(response);
    } catch (KintsugiException failure) {
      failed += shards.size();
      return;
    }
    for (int i = 0; i < shards.size(); i++) {
      var location = written.records().get(i).packLocation();
      if (location == null) {
        assertThat(written.records().get(i).failureCode()).isNotNull();
        failed++;
      } else {
        acknowledged++;
        assertThat(driver.survives(location.pack(), location.offset(), shards.get(i).packed(0)))
            .as("%s", location)
            .isTrue();
      }
    }
  }
}
