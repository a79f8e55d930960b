package io.kintsugi.maintenance.heal.repair;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.HealEnded;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardStatus;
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

/// Tests batched commits of file repairs and their fallback to single commits (A5, A6).
class HealCommitBatcherTest {
  private static final int COUNT = 12;

  @TempDir Path directory;

  private final Vertx vertx = Vertx.vertx();
  private final FakeServicesVerticle services = new FakeServicesVerticle(4);
  private final LinkedBlockingQueue<HealEnded> ended = new LinkedBlockingQueue<>();
  private final List<StoredSegment> segments = new ArrayList<>();

  @BeforeEach
  void storeDamagedSegments() throws Exception {
    vertx.deployVerticle(services).await(20, SECONDS);
    services.env().bus().subscribe(HealContract.HEAL_ENDED, ended::add);
    for (int i = 1; i <= COUNT; i++) {
      var stored = services.store(HealFixture.segment(new ErasureLayout(2, 2), 200_000, i));
      segments.add(stored);
      services.origins.disk("disk-a").files.remove(stored.name(0));
    }
  }

  @AfterEach
  void close() throws Exception {
    vertx.close().await(20, SECONDS);
  }

  /// Heals all segments and returns the outcomes.
  private List<HealOutcome> heal(HealMode mode) throws Exception {
    segments.forEach(stored ->
        services.catalog.queueHeal(
            stored, mode, HealFixture.damages(stored, ShardStatus.MISSING, 0)));
    var keyFile = Files.writeString(directory.resolve("cluster.key"), StoredSegment.KEY_HEX);
    vertx.deployVerticle(TestVerticles.heal(keyFile)).await(20, SECONDS);
    var outcomes = new ArrayList<HealOutcome>();
    while (outcomes.size() < COUNT) {
      outcomes.add(Objects.requireNonNull(ended.poll(20, SECONDS), "no heal event").outcome());
    }
    return outcomes;
  }

  private void assertHealed(StoredSegment stored) {
    var segment = services.catalog.segment(stored);
    var name = StoredSegment.name(segment, segment.locations().getFirst());
    assertThat(services.origins.disk("disk-a").bytes(name)).isEqualTo(stored.files().getFirst());
  }

  @Test
  void completesEachTaskOnceWithValidations() throws Exception {
    assertThat(heal(HealMode.BACKGROUND)).containsOnly(HealOutcome.HEALED);
    segments.forEach(this::assertHealed);
    var batched =
        services.catalog.batchCommits.stream().flatMap(batch -> batch.segments().stream()).toList();
    assertThat(batched).isNotEmpty().hasSize(COUNT - services.catalog.healResults.size());
    var result = batched.getFirst().result();
    assertThat(result.shardsRepaired()).isOne();
    assertThat(result.validations()).hasSize(3);
  }

  @Test
  void failedBatchFallsBackToSingleCommits() throws Exception {
    services.catalog.batchCommitsFail = true;
    assertThat(heal(HealMode.BACKGROUND)).containsOnly(HealOutcome.HEALED);
    segments.forEach(this::assertHealed);
    var first = services.catalog.batchCommits.remove();
    assertThat(services.catalog.batchCommits)
        .as("retried because the result was unknown")
        .contains(first);
    assertThat(services.catalog.healResults).hasSize(COUNT);
  }

  @Test
  void failedReadBackIsNotCommitted() throws Exception {
    services.origins.disk("disk-a").corruptsWrites = true;
    assertThat(heal(HealMode.BACKGROUND)).containsOnly(HealOutcome.RETRY);
    assertThat(services.catalog.batchCommits).isEmpty();
  }

  @Test
  void partiallyRepairedSegmentIsRetried() throws Exception {
    segments.forEach(stored -> services.origins.disk("disk-b").files.remove(stored.name(1)));
    services.origins.disk("disk-b").full = true;
    assertThat(heal(HealMode.BACKGROUND)).containsOnly(HealOutcome.RETRY);
    segments.forEach(this::assertHealed);
  }

  @Test
  void emergencyHealIsNotBatched() throws Exception {
    assertThat(heal(HealMode.EMERGENCY)).containsOnly(HealOutcome.HEALED);
    assertThat(services.catalog.batchCommits).isEmpty();
  }
}
