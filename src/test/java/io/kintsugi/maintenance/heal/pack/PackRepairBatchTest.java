package io.kintsugi.maintenance.heal.pack;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.HealedSegment;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.HealEnded;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.maintenance.heal.HealFixture;
import io.kintsugi.testing.FakeServicesVerticle;
import io.kintsugi.testing.StoredSegment;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Vertx;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests batched repair of packed copies and its fallback to single repairs (A5, A6).
class PackRepairBatchTest {
  private static final int COUNT = 12;

  @TempDir Path directory;

  private final Vertx vertx = Vertx.vertx();
  private final FakeServicesVerticle services = new FakeServicesVerticle(5);
  private final LinkedBlockingQueue<HealEnded> ended = new LinkedBlockingQueue<>();
  private final List<StoredSegment> segments = new ArrayList<>();

  @BeforeEach
  void storeDamagedSegments() throws Exception {
    vertx.deployVerticle(services).await(20, SECONDS);
    services.env().bus().subscribe(HealContract.HEAL_ENDED, ended::add);
    services.catalog.claimsBatches = true;
    long offset = 0;
    for (int i = 0; i < COUNT; i++) {
      var created = HealFixture.segment(new ErasureLayout(1, 2), 1 + i * 10_000, i + 1);
      var stored = services.store(created.packed("packs/" + "a".repeat(16) + "-1", offset));
      offset += 1 << 18;
      segments.add(stored);
      services.origins.disk("disk-a").files.remove(stored.name(0));
      services.origins.disk("disk-a").records.remove(stored.name(0));
    }
  }

  @AfterEach
  void close() throws Exception {
    vertx.close().await(20, SECONDS);
  }

  private void heal() throws Exception {
    for (var stored : segments) {
      services.catalog.queueHeal(
          stored, HealMode.BACKGROUND, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    }
    var keyFile = Files.writeString(directory.resolve("cluster.key"), StoredSegment.KEY_HEX + "\n");
    vertx.deployVerticle(TestVerticles.heal(keyFile)).await(20, SECONDS);
  }

  private List<HealedSegment> awaitBatch() throws InterruptedException {
    return Objects.requireNonNull(services.catalog.batchCommits.poll(20, SECONDS), "no batch")
        .segments();
  }

  private CompleteHeal awaitResult() throws InterruptedException {
    return Objects.requireNonNull(services.catalog.healResults.poll(20, SECONDS), "no heal result");
  }

  private void awaitHealEvents(int count) throws InterruptedException {
    for (int i = 0; i < count; i++) {
      assertThat(ended.poll(20, SECONDS)).as("end %s", i).isNotNull();
    }
  }

  private ShardLocation firstLocation(StoredSegment stored) {
    return services.catalog.segment(stored).locations().getFirst();
  }

  /// Asserts that the new copy is packed and identical to the original.
  private void assertHealed(StoredSegment stored) {
    var segment = services.catalog.segment(stored);
    var location = firstLocation(stored);
    assertThat(location.packed()).isNotNull();
    assertThat(location.attemptId())
        .isNotEqualTo(stored.segment().locations().getFirst().attemptId());
    assertThat(
            services.origins.disk(location.originId()).bytes(StoredSegment.name(segment, location)))
        .isEqualTo(stored.files().getFirst());
  }

  @Test
  void healsPackInOneTransactionAfterReadBack() throws Exception {
    heal();
    assertThat(awaitBatch()).hasSize(COUNT);
    awaitHealEvents(COUNT);
    segments.forEach(this::assertHealed);
    assertThat(services.catalog.healResults).isEmpty();
    assertThat(services.origins.packChecks)
        .anyMatch(check ->
            check.request().depth() == VerifyDepth.DEEP
                && check.request().records().size() == COUNT);
  }

  @Test
  void forgedSourceFallsBackToSingleRepair() throws Exception {
    var forged = segments.get(7);
    services.origins.disk("disk-b").files.put(forged.name(1), HealFixture.forge(forged, 1));
    heal();
    assertThat(awaitBatch()).hasSize(COUNT - 1);
    awaitResult();
    var location = firstLocation(forged);
    if (!location.equals(forged.segment().locations().getFirst())) {
      assertHealed(forged);
    }
    segments.stream().filter(stored -> !stored.equals(forged)).forEach(this::assertHealed);
  }

  @Test
  void skipsReportedCopyThatIsIntact() throws Exception {
    var intact = segments.get(3);
    services.origins.store(intact);
    heal();
    assertThat(awaitBatch()).hasSize(COUNT - 1);
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALTHY);
    assertThat(firstLocation(intact)).isEqualTo(intact.segment().locations().getFirst());
  }

  @Test
  void neverCommitsCopyThatFailsReadBack() throws Exception {
    services.origins.disk("disk-a").corruptsWrites = true;
    heal();
    for (int i = 0; i < COUNT; i++) {
      awaitResult();
    }
    assertThat(services.catalog.batchCommits).isEmpty();
    for (var stored : segments) {
      var location = firstLocation(stored);
      assertThat(location.originId())
          .as("original or spare origin")
          .isIn("disk-a", "disk-d", "disk-e");
      if (location.originId().equals("disk-a")) {
        assertThat(location).isEqualTo(stored.segment().locations().getFirst());
      } else {
        assertHealed(stored);
      }
    }
  }

  @Test
  void unverifiedMarkerFallsBackToSingleRepairs() throws Exception {
    services.origins.disk("disk-a").markerUnverified = true;
    heal();
    for (int i = 0; i < COUNT; i++) {
      awaitResult();
    }
    assertThat(services.catalog.batchCommits).as("no batch commit").isEmpty();
  }

  @Test
  void lostClaimsChangeNoLocations() throws Exception {
    services.catalog.claimsLost = true;
    heal();
    awaitBatch();
    segments.forEach(stored ->
        assertThat(firstLocation(stored)).isEqualTo(stored.segment().locations().getFirst()));
  }
}
