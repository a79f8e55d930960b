package io.kintsugi.maintenance.heal;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.core.LogCapture;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.testing.FakeServicesVerticle;
import io.kintsugi.testing.SimulationVerticle;
import io.kintsugi.testing.StoredSegment;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Counts the requests of runs, and tests that irregular segments drop out of them (A5, A6).
class RepairRunTest {
  private static final int COUNT = 6;

  private final Vertx vertx = SimulationVerticle.newVertx();
  private final FakeServicesVerticle services = new FakeServicesVerticle(7);
  private final SimulationVerticle simulation = new SimulationVerticle();
  private final List<StoredSegment> segments = new ArrayList<>();

  @BeforeEach
  void deploy() {
    services.catalog.sessionLeaseMillis = Duration.ofDays(1).toMillis();
    vertx.deployVerticle(services).await();
    vertx.deployVerticle(simulation).await();
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private void replaceFirstDisk(int objectBytes) {
    for (int i = 1; i <= COUNT; i++) {
      segments.add(services.store(HealFixture.segment(new ErasureLayout(4, 2), objectBytes, i)));
    }
    services.origins.disk("disk-a").files.clear();
    services.origins.disk("disk-a").incarnation = "2".repeat(16);
  }

  private void heal() throws Exception {
    for (var stored : segments.reversed()) {
      services.catalog.queueHeal(
          stored, HealMode.BACKGROUND, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    }
    simulation.run(
        env -> new HealScheduler(env, KeyRing.of(StoredSegment.KEY), () -> false).start());
    simulation.advance(Duration.ofMillis(300));
  }

  private void assertIntact(StoredSegment stored) {
    var segment = services.catalog.segment(stored);
    for (var location : segment.locations()) {
      var disk = services.origins.disk(location.originId());
      assertThat(disk.bytes(StoredSegment.name(segment, location)))
          .isEqualTo(stored.files().get(location.index()));
    }
  }

  private List<Integer> commitSizes() {
    return services.catalog.batchCommits.stream().map(batch -> batch.segments().size()).toList();
  }

  @ParameterizedTest
  @ValueSource(ints = {1 << 20, 4_300_000})
  void runReadsEachSourceOnceAndSharesFlushCommitAndLogLine(int objectBytes) throws Exception {
    replaceFirstDisk(objectBytes);
    try (var log = LogCapture.of(RunWorkers.class)) {
      heal();
      assertThat(log.only("Heal run ended").encode()).contains("segments");
    }

    segments.forEach(this::assertIntact);
    var origins = services.origins;
    assertThat(origins.reads).hasSize(4 * COUNT).allMatch(read -> read.ioClass() == IoClass.REPAIR);
    assertThat(origins.reads.stream().map(ReadShard::name).filter(name -> name.contains(".1.")))
        .isSorted();
    assertThat(origins.writes).allMatch(write -> write.ioClass() == IoClass.REPAIR);
    var group = Objects.requireNonNull(origins.writes.getFirst().flushGroup());
    assertThat(origins.writes).allMatch(write -> group.equals(write.flushGroup()));
    assertThat(origins.verified).filteredOn(check -> check.startsWith("QUICK")).hasSize(COUNT);
    assertThat(origins.verified).filteredOn(check -> check.startsWith("DEEP")).hasSize(COUNT);
    assertThat(commitSizes()).containsExactly(COUNT);
    assertThat(services.catalog.moves).isEmpty();
  }

  @Test
  void segmentsWithABadSourceAreRepairedOnTheirOwn() throws Exception {
    replaceFirstDisk(1 << 20);
    var source = services.origins.disk("disk-b");
    source.files.remove(segments.get(0).name(1));
    source.files.put(segments.get(1).name(1), HealFixture.forge(segments.get(1), 1));
    source.flipBit(segments.get(2).name(1), segments.get(2).files().get(1).length - 100);
    heal();

    segments.stream().filter(stored -> !stored.equals(segments.get(2))).forEach(this::assertIntact);
    assertThat(commitSizes()).containsExactly(COUNT - 3);
    assertThat(services.catalog.healResults)
        .hasSize(3)
        .allMatch(result -> result.outcome() == HealOutcome.HEALED);
  }

  @Test
  void runAlsoRebuildsAnUnreportedShardThatItDoesNotRead() throws Exception {
    replaceFirstDisk(1 << 20);
    services.origins.disk("disk-f").files.clear();
    heal();

    segments.forEach(this::assertIntact);
    assertThat(commitSizes()).containsExactly(COUNT);
    assertThat(services.origins.reads).allMatch(read -> read.ioClass() == IoClass.URGENT);
  }

  @Test
  void shardThatFailsItsReadBackIsNeverCommitted() throws Exception {
    replaceFirstDisk(1 << 20);
    services.origins.disk("disk-a").corruptsWrites = true;
    heal();

    segments.forEach(this::assertIntact);
    assertThat(commitSizes()).isEmpty();
  }

  @Test
  void hungSourceDoesNotHoldBackTheOtherSegments() throws Exception {
    replaceFirstDisk(1 << 20);
    services.origins.disk("disk-b").hangOnRead.add(segments.getFirst().name(1));
    heal();
    simulation.advance(Duration.ofSeconds(3));

    assertThat(commitSizes()).containsExactly(COUNT - 1);
  }

  @Test
  void failedCommitIsRepeatedForEachSegment() throws Exception {
    replaceFirstDisk(1 << 20);
    services.catalog.batchCommitsFail = true;
    heal();
    simulation.advance(Duration.ofSeconds(1));

    segments.forEach(this::assertIntact);
    assertThat(services.origins.writes).hasSize(COUNT);
  }

  @Test
  void shardThatExceedsTheMemoryOfARunIsStreamed() throws Exception {
    segments.add(services.store(HealFixture.segment(new ErasureLayout(1, 1), 39 << 20, 9)));
    replaceFirstDisk(200_000);
    heal();

    segments.forEach(this::assertIntact);
    assertThat(commitSizes()).containsExactlyInAnyOrder(COUNT, 1);
  }
}
