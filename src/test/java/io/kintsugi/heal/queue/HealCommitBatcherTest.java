package io.kintsugi.heal.queue;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.HealContract.HealEnded;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.heal.HealFixture;
import io.kintsugi.heal.HealVerticle;
import io.kintsugi.testing.Neighbours;
import io.kintsugi.testing.StoredSegment;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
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
  private final Neighbours near = new Neighbours(4);
  private final LinkedBlockingQueue<HealEnded> ended = new LinkedBlockingQueue<>();
  private final List<StoredSegment> all = new ArrayList<>();

  @BeforeEach
  void storeAndLose() throws Exception {
    vertx.deployVerticle(near).await(20, SECONDS);
    near.env().bus().subscribe(HealContract.HEAL_ENDED, ended::add);
    for (int i = 1; i <= COUNT; i++) {
      var stored = near.keep(HealFixture.segment(new ErasureLayout(2, 2), 200_000, i));
      all.add(stored);
      near.origins.disk("disk-a").files.remove(stored.name(0));
    }
  }

  @AfterEach
  void close() throws Exception {
    vertx.close().await(20, SECONDS);
  }

  /// Heals all segments and returns the outcomes.
  private List<String> heal(String mode) throws Exception {
    all.forEach(stored ->
        near.catalog.damaged(stored, mode, HealFixture.damages(stored, ShardStatus.MISSING, 0)));
    var keyFile = Files.writeString(directory.resolve("cluster.key"), StoredSegment.KEY_HEX);
    var options = new DeploymentOptions().setConfig(JsonObject.of("keyFile", keyFile.toString()));
    vertx.deployVerticle(new HealVerticle(), options).await(20, SECONDS);
    var outcomes = new ArrayList<String>();
    while (outcomes.size() < COUNT) {
      outcomes.add(Objects.requireNonNull(ended.poll(20, SECONDS), "no heal event").outcome());
    }
    return outcomes;
  }

  private void assertMended(StoredSegment stored) {
    var segment = near.catalog.segment(stored);
    var name = StoredSegment.name(segment, segment.locations().getFirst());
    assertThat(near.origins.disk("disk-a").bytes(name)).isEqualTo(stored.files().getFirst());
  }

  @Test
  void eachIsEndedOnceAndSaysWhatWasProven() throws Exception {
    assertThat(heal("Background")).containsOnly("healed");
    all.forEach(this::assertMended);
    var together = near.catalog.mends.stream().flatMap(many -> many.mended().stream()).toList();
    assertThat(together).isNotEmpty().hasSize(COUNT - near.catalog.settled.size());
    var result = together.getFirst().result();
    assertThat(result.shardsRepaired()).isOne();
    assertThat(result.validations()).hasSize(3);
  }

  @Test
  void whatCannotBeEndedTogetherEndsAlone() throws Exception {
    near.catalog.mendsFail = true;
    assertThat(heal("Background")).containsOnly("healed");
    all.forEach(this::assertMended);
    var first = near.catalog.mends.remove();
    assertThat(near.catalog.mends).as("retried because the result was unknown").contains(first);
    assertThat(near.catalog.settled).hasSize(COUNT);
  }

  @Test
  void whatReadsBackWrongIsNotEnded() throws Exception {
    near.origins.disk("disk-a").scribbles = true;
    assertThat(heal("Background")).containsOnly("retry");
    assertThat(near.catalog.mends).isEmpty();
  }

  @Test
  void aSegmentWithAnotherLossThatFindsNoPlaceIsNotCalledHealed() throws Exception {
    all.forEach(stored -> near.origins.disk("disk-b").files.remove(stored.name(1)));
    near.origins.disk("disk-b").full = true;
    assertThat(heal("Background")).containsOnly("retry");
    all.forEach(this::assertMended);
  }

  @Test
  void anEmergencyWaitsForNobody() throws Exception {
    assertThat(heal("Emergency")).containsOnly("healed");
    assertThat(near.catalog.mends).isEmpty();
  }
}
