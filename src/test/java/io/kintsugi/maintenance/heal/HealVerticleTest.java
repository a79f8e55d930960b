package io.kintsugi.maintenance.heal;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.DamageReported;
import io.kintsugi.contract.maintenance.HealContract.HealEnded;
import io.kintsugi.contract.maintenance.HealContract.RequestHeal;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.HealPolicy;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.heal.HealStatus;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.testing.BlockForgery;
import io.kintsugi.testing.FakeServicesVerticle;
import io.kintsugi.testing.StoredSegment;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the heal service against a fake catalog and fake origins that hold real shards (A5, A6,
/// F13, T1, T2, T6 to T8, T14, T17).
class HealVerticleTest {
  private static final int SIZE = 3_000_000;

  @TempDir Path directory;

  private final Vertx vertx = Vertx.vertx();
  private final FakeServicesVerticle services = new FakeServicesVerticle(10);
  private final LinkedBlockingQueue<HealEnded> ended = new LinkedBlockingQueue<>();

  @BeforeEach
  void deployFakes() throws Exception {
    await(vertx.deployVerticle(services));
    services.env().bus().subscribe(HealContract.HEAL_ENDED, ended::add);
  }

  @AfterEach
  void close() throws Exception {
    await(vertx.close());
  }

  private static <T> T await(Future<T> future) throws Exception {
    try {
      return future.toCompletionStage().toCompletableFuture().get(20, SECONDS);
    } catch (ExecutionException | CompletionException e) {
      throw e.getCause() instanceof Exception cause ? cause : e;
    }
  }

  private String deploy() throws Exception {
    var keyFile = Files.writeString(directory.resolve("cluster.key"), StoredSegment.KEY_HEX + "\n");
    return await(vertx.deployVerticle(TestVerticles.heal(keyFile)));
  }

  private StoredSegment store(ErasureLayout layout, int sizeBytes, int counter) {
    return services.store(HealFixture.segment(layout, sizeBytes, counter));
  }

  private void deleteShards(StoredSegment stored, int... indexes) {
    for (int index : indexes) {
      var location = stored.segment().locations().get(index);
      services.origins.disk(location.originId()).files.remove(stored.name(index));
    }
  }

  private void flipBit(StoredSegment stored, int index, long offset) {
    var location = stored.segment().locations().get(index);
    services.origins.disk(location.originId()).flipBit(stored.name(index), offset);
  }

  /// Queues a task, deploys the heal service and waits for the result.
  private CompleteHeal heal(StoredSegment stored, List<Damage> damages) throws Exception {
    return heal(stored, HealMode.BACKGROUND, damages);
  }

  private CompleteHeal heal(StoredSegment stored, HealMode mode, List<Damage> damages)
      throws Exception {
    services.catalog.queueHeal(stored, mode, damages);
    deploy();
    return awaitResult();
  }

  private CompleteHeal awaitResult() throws InterruptedException {
    return Objects.requireNonNull(services.catalog.healResults.poll(20, SECONDS), "no heal result");
  }

  /// Asserts that every location holds the originally written bytes.
  private void assertIntact(StoredSegment stored) {
    var segment = services.catalog.segment(stored);
    for (var location : segment.locations()) {
      var disk = services.origins.disk(location.originId());
      assertThat(disk.bytes(StoredSegment.name(segment, location)))
          .as("shard %s", location.index())
          .isEqualTo(stored.files().get(location.index()));
    }
    assertThat(segment.locations().stream().map(l -> l.originId()).distinct())
        .hasSize(segment.locations().size());
  }

  /// Covers requirement A6.
  @ParameterizedTest(name = "bytes={0}")
  @ValueSource(ints = {0, 1, 4_096, 131_071, 131_072})
  void rebuildsPackedCopiesIntoPacks(int sizeBytes) throws Exception {
    var stored =
        services.store(HealFixture.segment(new ErasureLayout(1, 2), sizeBytes, 1).packed());
    deleteShards(stored, 0);
    services.origins.disk("disk-c").records.clear();
    var result = heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, 0, 2));
    assertThat(result.outcome()).isEqualTo(HealOutcome.HEALED);
    assertIntact(stored);
    for (var location : services.catalog.segment(stored).locations()) {
      assertThat(location.packed()).isNotNull();
    }
    assertThat(services.origins.verified)
        .contains(HealFixture.readBack(services.catalog.segment(stored), 0));
  }

  @Test
  void healReproducesShardDespiteForgedParity() throws Exception {
    var stored = services.store(HealFixture.segment(new ErasureLayout(4, 2), SIZE, 1));
    deleteShards(stored, 0);
    var forged = stored.files().get(4).clone();
    BlockForgery.forgePayload(forged, StripeLayout.FILE_HEADER_BYTES);
    services.origins.disk("disk-e").files.put(stored.name(4), forged);
    var result = heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    assertThat(result.outcome()).as("%s", result.reason()).isEqualTo(HealOutcome.HEALED);
    assertIntact(stored);
  }

  @Test
  void rebuildsLargeShardsAsFiles() throws Exception {
    var stored = store(new ErasureLayout(1, 2), 131_073, 1);
    deleteShards(stored, 1);
    heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, 1));
    assertIntact(stored);
    assertThat(services.catalog.segment(stored).locations().get(1).packed()).isNull();
  }

  @ParameterizedTest(name = "{0}+{1} bytes={2} lost={3},{4} -> {5}")
  @CsvSource({
    "4,2,3000000,1,1,ParityShardRepair",
    "4,2,3000000,0,3,ParityShardRepair",
    "4,2,3000000,5,5,DataShardRepair",
    "4,2,3000000,2,4,HybridRepair",
    "6,2,3200000,0,7,HybridRepair",
    "2,1,200001,0,0,ParityShardRepair",
    "1,2,100000,0,2,ReplicaRepair",
    "1,2,0,1,1,ReplicaRepair"
  })
  void rebuildsLostShardsByteForByte(
      int k, int m, int sizeBytes, int lost, int secondLost, String strategy) throws Exception {
    var stored = store(new ErasureLayout(k, m), sizeBytes, 1);
    var lostIndexes = lost == secondLost ? new int[] {lost} : new int[] {lost, secondLost};
    deleteShards(stored, lostIndexes);
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, lostIndexes));
    assertThat(completion.outcome()).as("%s", completion.reason()).isEqualTo(HealOutcome.HEALED);
    assertIntact(stored);
    var result = Objects.requireNonNull(completion.result());
    assertThat(result.strategyUsed()).isEqualTo(strategy);
    assertThat(result.shardsRepaired()).isEqualTo(lostIndexes.length);
    assertThat(result.totalShards()).isEqualTo(k + m);
    assertThat(result.validations())
        .extracting(v -> v.type() + " " + v.passed() + " " + v.details())
        .containsExactly(
            "Checksum true Checksums of the new shards verified",
            "ShardCount true All " + (k + m) + " shards present",
            "ReadBack true Read back and verified");
    var event = Objects.requireNonNull(ended.poll(10, SECONDS));
    assertThat(event.outcome()).isEqualTo(HealOutcome.HEALED);
  }

  @ParameterizedTest(name = "byte {0}")
  @CsvSource({"4096", "4200", "266239", "266240", "300000"})
  void healsBitFlipUnderNewNameAndKeepsCorruptFile(long offset) throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    flipBit(stored, 2, offset);
    var corrupt = services.origins.disk("disk-c").bytes(stored.name(2));
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.CORRUPT, 2));
    assertThat(completion.outcome()).isEqualTo(HealOutcome.HEALED);
    assertIntact(stored);
    assertThat(services.origins.disk("disk-c").bytes(stored.name(2))).isEqualTo(corrupt);
  }

  @Test
  void manifestOnlyDamageIsManifestRepair() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    flipBit(stored, 0, stored.segment().shardBytes() - 40);
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.CORRUPT, 0));
    assertThat(completion.outcome()).isEqualTo(HealOutcome.HEALED);
    assertThat(Objects.requireNonNull(completion.result()).strategyUsed())
        .isEqualTo("ManifestRepair");
    assertIntact(stored);
  }

  @Test
  void usesShardWithDamagedManifestAsLastSource() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    deleteShards(stored, 1, 5);
    flipBit(stored, 0, stored.segment().shardBytes() - 40);
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.CORRUPT, 0, 1, 5));
    assertThat(completion.outcome()).as("%s", completion.reason()).isEqualTo(HealOutcome.HEALED);
    assertThat(Objects.requireNonNull(completion.result()).shardsRepaired()).isEqualTo(3);
    assertIntact(stored);
  }

  @ParameterizedTest(name = "{0}+{1}, packed={2}")
  @CsvSource({"1,0,false", "1,1,false", "2,1,false", "1,0,true", "1,2,true"})
  @DisplayName(
      "A6: a segment with intact blocks and one footer is healed even if every header is damaged")
  void usesFooterOfShardWithDamagedHeader(int k, int m, boolean packed) throws Exception {
    var created = HealFixture.segment(new ErasureLayout(k, m), packed ? 4_000 : SIZE, 1);
    var stored = services.store(packed ? created.packed() : created);
    int[] all = IntStream.range(0, k + m).toArray();
    for (int index : all) {
      flipBit(stored, index, 10);
    }
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.CORRUPT, all));
    assertThat(completion.outcome()).as("%s", completion.reason()).isEqualTo(HealOutcome.HEALED);
    assertIntact(stored);
  }

  @Test
  void healsSourceCorruptedDuringRead() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    deleteShards(stored, 0);
    services.origins.disk("disk-b").corruptOnRead.add(stored.name(1));
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    assertThat(completion.outcome()).as("%s", completion.reason()).isEqualTo(HealOutcome.HEALED);
    assertThat(Objects.requireNonNull(completion.result()).shardsRepaired()).isEqualTo(2);
    assertIntact(stored);
  }

  @Test
  void corruptionExceedingParityDuringReadIsUnrecoverable() throws Exception {
    var stored = store(new ErasureLayout(2, 1), SIZE, 1);
    deleteShards(stored, 0);
    services.origins.disk("disk-b").corruptOnRead.add(stored.name(1));
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    assertThat(completion.outcome()).isEqualTo(HealOutcome.UNRECOVERABLE);
    assertThat(services.catalog.moves).isEmpty();
  }

  @Test
  void lossExceedingParityIsUnrecoverableAndRetriedHourly() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    deleteShards(stored, 0, 1, 5);
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, 0, 1, 5));
    assertThat(completion.outcome()).isEqualTo(HealOutcome.UNRECOVERABLE);
    assertThat(completion.retryMillis()).isEqualTo(3_600_000);
    assertThat(completion.reason()).isEqualTo("only 3 of the 4 required shards are readable");
    assertThat(services.catalog.moves).isEmpty();
  }

  @Test
  void retriesWhenSourceIsDown() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    deleteShards(stored, 0, 1);
    services.origins.disk("disk-d").down = true;
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, 0, 1));
    assertThat(completion.outcome()).isEqualTo(HealOutcome.RETRY);
    assertThat(completion.retryMillis()).isEqualTo(5_000);
    assertThat(completion.reason()).contains("3 of the 4").contains("1 shard cannot be read now");
    assertThat(services.catalog.moves).isEmpty();
  }

  @Test
  void usesAnotherOriginWhenTargetIsFull() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    deleteShards(stored, 3);
    services.origins.disk("disk-d").full = true;
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, 3));
    assertThat(completion.outcome()).as("%s", completion.reason()).isEqualTo(HealOutcome.HEALED);
    assertIntact(stored);
    assertThat(services.catalog.segment(stored).locations().get(3).originId()).isEqualTo("disk-g");
  }

  @Test
  void neverCommitsTargetThatFailsReadBack() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    deleteShards(stored, 3);
    services.origins.disk("disk-d").corruptsWrites = true;
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, 3));
    assertThat(completion.outcome()).isEqualTo(HealOutcome.HEALED);
    assertIntact(stored);
    assertThat(services.catalog.segment(stored).locations().get(3).originId())
        .isNotEqualTo("disk-d");
  }

  @Test
  void skipsReadBackWhenVerificationIsDisabled() throws Exception {
    services.policy.heal =
        new HealPolicy(1, 8, 300_000, true, false, Map.of(), 8, 100, null, null, null, false);
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    deleteShards(stored, 3);
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, 3));
    assertThat(completion.outcome()).isEqualTo(HealOutcome.HEALED);
    assertIntact(stored);
    assertThat(services.origins.verified)
        .doesNotContain(HealFixture.readBack(services.catalog.segment(stored), 3));
    assertThat(Objects.requireNonNull(completion.result()).validations())
        .extracting(v -> v.type())
        .doesNotContain("ReadBack");
  }

  @Test
  void manifestHashDetectsIncorrectlyWrittenSource() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    deleteShards(stored, 0);
    services.origins.disk("disk-b").files.put(stored.name(1), HealFixture.forge(stored, 1));
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    assertThat(completion.outcome()).as("%s", completion.reason()).isEqualTo(HealOutcome.HEALED);
    assertThat(Objects.requireNonNull(completion.result()).shardsRepaired()).isEqualTo(2);
    assertIntact(stored);
  }

  @Test
  void neverSealsOrCommitsShardWithWrongHash() throws Exception {
    var stored = store(new ErasureLayout(4, 1), SIZE, 1);
    deleteShards(stored, 0);
    var disk = services.origins.disk("disk-b");
    disk.files.put(stored.name(1), HealFixture.forge(stored, 1));
    disk.reportsAllHealthy = true;
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    assertThat(completion.outcome()).isEqualTo(HealOutcome.RETRY);
    assertThat(services.catalog.moves).isEmpty();
    assertThat(services.origins.disk("disk-a").files).isEmpty();
  }

  @Test
  void avoidsSourceThatIsForgedOnlyWhenItIsCopied() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    deleteShards(stored, 0);
    var disk = services.origins.disk("disk-b");
    disk.files.put(stored.name(1), HealFixture.forge(stored, 1));
    disk.reportsAllHealthy = true;
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    assertThat(completion.outcome()).as("%s", completion.reason()).isEqualTo(HealOutcome.HEALED);
    assertThat(services.origins.disk("disk-a").files.values())
        .containsExactly(stored.files().getFirst());
  }

  @Test
  void forgedBlocksBehindDamagedFooterAreNotUsedAsSource() throws Exception {
    var stored = store(new ErasureLayout(2, 2), SIZE, 1);
    deleteShards(stored, 0);
    services.origins.disk("disk-b").files.put(stored.name(1), HealFixture.forge(stored, 1));
    flipBit(stored, 1, stored.segment().shardBytes() - 1);
    flipBit(stored, 2, stored.segment().shardBytes() - 1);
    var completion = heal(stored, HealMode.ON_DEMAND, List.of());
    assertThat(completion.outcome()).as("%s", completion.reason()).isEqualTo(HealOutcome.HEALED);
    assertIntact(stored);
  }

  @Test
  void lostClaimChangesNothing() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    deleteShards(stored, 0);
    services.catalog.claimsLost = true;
    services.catalog.queueHeal(
        stored, HealMode.BACKGROUND, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    deploy();
    var next = store(new ErasureLayout(4, 2), SIZE, 2);
    services.catalog.queueHeal(next, HealMode.BACKGROUND, List.of());
    services
        .env()
        .bus()
        .publish(HealContract.DAMAGE_REPORTED, new DamageReported(HealCause.SCAN, 1));
    var completion = awaitResult();
    assertThat(completion.outcome()).isEqualTo(HealOutcome.HEALTHY);
    assertThat(services.catalog.segment(stored)).isEqualTo(stored.segment());
  }

  @Test
  void deletedSegmentEndsAsGone() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    deleteShards(stored, 0);
    services.catalog.queueHeal(
        stored, HealMode.BACKGROUND, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    services.catalog.rows.clear();
    deploy();
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.GONE);
  }

  @Test
  @DisplayName("a record moved by compaction is not treated as deleted")
  void concurrentlyMovedRecordIsRetried() throws Exception {
    var stored = services.store(HealFixture.segment(new ErasureLayout(1, 2), 4_096, 1).packed());
    deleteShards(stored, 0);
    services.catalog.beforeMove =
        move -> {
          var old = services.catalog.segment(stored).locations().getFirst();
          services.catalog.swap(
              stored.writeId(),
              old.attemptId(),
              new ShardLocation(
                  0, "b".repeat(32), old.originId(), old.incarnation(), true, old.packed()));
        };
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    assertThat(completion.outcome()).isEqualTo(HealOutcome.RETRY);
  }

  @Test
  @DisplayName("A5: an on-demand heal also repairs unreported damage")
  void onDemandHealRepairsUnreportedDamage() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    deleteShards(stored, 0);
    flipBit(stored, 5, 100_000);
    var completion =
        heal(stored, HealMode.ON_DEMAND, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    assertThat(completion.outcome()).isEqualTo(HealOutcome.HEALED);
    assertIntact(stored);
  }

  @Test
  void onDemandCheckVerifiesEveryShard() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    var completion = heal(stored, HealMode.ON_DEMAND, List.of());
    assertThat(completion.outcome()).isEqualTo(HealOutcome.HEALTHY);
    assertThat(completion.verified()).isTrue();
    assertThat(services.origins.verified).hasSize(6).allMatch(check -> check.startsWith("DEEP"));
  }

  @Test
  void onDemandCheckFindsUnreportedDamage() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    flipBit(stored, 4, 5000);
    var completion = heal(stored, HealMode.ON_DEMAND, List.of());
    assertThat(completion.outcome()).isEqualTo(HealOutcome.HEALED);
    assertThat(completion.verified()).isTrue();
    assertIntact(stored);
  }

  @Test
  void healWithoutReadBackIsNotVerified() throws Exception {
    services.policy.heal =
        new HealPolicy(1, 8, 300_000, true, false, Map.of(), 8, 100, null, null, null, false);
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    flipBit(stored, 4, 5000);
    var completion = heal(stored, HealMode.ON_DEMAND, List.of());
    assertThat(completion.outcome()).isEqualTo(HealOutcome.HEALED);
    assertThat(completion.verified()).isFalse();
  }

  @Test
  void onDemandCheckRetriesWhenShardIsUnreachable() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    services.origins.disk("disk-f").down = true;
    var completion = heal(stored, HealMode.ON_DEMAND, List.of());
    assertThat(completion.outcome()).isEqualTo(HealOutcome.RETRY);
    assertThat(completion.verified()).isFalse();
  }

  @Test
  void rebuildsOnReplacedOriginUnderNewIncarnation() throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    var disk = services.origins.disk("disk-a");
    disk.files.clear();
    disk.incarnation = "2".repeat(16);
    var completion = heal(stored, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    assertThat(completion.outcome()).isEqualTo(HealOutcome.HEALED);
    assertIntact(stored);
    var location = services.catalog.segment(stored).locations().getFirst();
    assertThat(location.originId()).isEqualTo("disk-a");
    assertThat(location.incarnation()).isEqualTo("2".repeat(16));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void runningHealContinuesWithoutStalledOrigin(boolean whileVerifying) throws Exception {
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    deleteShards(stored, 0);
    var disk = services.origins.disk("disk-b");
    disk.hangOnRead.add(stored.name(1));
    services.origins.readDelay =
        (originId, _, _, _) -> {
          if (!originId.equals(disk.id)) {
            return Future.succeededFuture();
          }
          services
              .env()
              .after(
                  Duration.ofMillis(300),
                  () -> {
                    disk.stalled = true;
                    services.env().bus().publish(OriginContract.ORIGIN_CHANGED, disk.state());
                  });
          return whileVerifying ? Promise.<Void>promise().future() : Future.succeededFuture();
        };
    var damages = HealFixture.damages(stored, ShardStatus.MISSING, 0);

    assertThat(heal(stored, damages).outcome()).isEqualTo(HealOutcome.INTERRUPTED);
    services.catalog.queueHeal(stored, HealMode.BACKGROUND, damages);

    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALED);
    assertIntact(stored);
  }

  @Test
  void emergencyHealSkipsHangingSource() throws Exception {
    services.policy.heal =
        new HealPolicy(1, 8, 3_000, true, true, Map.of(), 8, 100, null, null, null, false);
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    deleteShards(stored, 0);
    services.origins.disk("disk-b").hangOnRead.add(stored.name(1));
    var timeouts = new CopyOnWriteArrayList<HealContract.EmergencyTimedOut>();
    services.env().bus().subscribe(HealContract.EMERGENCY_TIMED_OUT, timeouts::add);
    var completion =
        heal(stored, HealMode.EMERGENCY, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    assertThat(timeouts).isNotEmpty();
    assertThat(completion.outcome()).as("%s", completion.reason()).isEqualTo(HealOutcome.HEALED);
    assertIntact(stored);
  }

  @Test
  void unrecoverableTaskDoesNotBlockOthers() throws Exception {
    var unrecoverable = store(new ErasureLayout(2, 1), SIZE, 1);
    deleteShards(unrecoverable, 0, 1);
    services.catalog.queueHeal(
        unrecoverable,
        HealMode.BACKGROUND,
        HealFixture.damages(unrecoverable, ShardStatus.MISSING, 0, 1));
    for (int i = 2; i < 8; i++) {
      var stored = store(new ErasureLayout(2, 1), 300_000, i);
      deleteShards(stored, 1);
      services.catalog.queueHeal(
          stored, HealMode.BACKGROUND, HealFixture.damages(stored, ShardStatus.MISSING, 1));
    }
    services.policy.heal =
        new HealPolicy(1, 2, 300_000, true, true, Map.of(), 8, 100, null, null, null, false);
    deploy();
    int healed = 0;
    for (int i = 1; i < 8; i++) {
      healed += awaitResult().outcome() == HealOutcome.HEALED ? 1 : 0;
    }
    assertThat(healed).isEqualTo(6);
    assertThat(services.catalog.claims).allMatch(claim -> claim.max() <= 2);
  }

  @Test
  void stoppedSystemHealsOnlyAfterStart() throws Exception {
    services.policy.status = RunState.STOPPED;
    var stored = store(new ErasureLayout(4, 2), SIZE, 1);
    deleteShards(stored, 0);
    services.catalog.queueHeal(
        stored, HealMode.BACKGROUND, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    deploy();
    services
        .env()
        .bus()
        .publish(HealContract.DAMAGE_REPORTED, new DamageReported(HealCause.SCAN, 1));
    assertThat(
            await(
                    services
                        .env()
                        .bus()
                        .request(HealContract.STATUS, new SubsystemStatus.GetStatus()))
                .status())
        .isEqualTo(RunState.STOPPED);
    assertThat(services.catalog.claims.poll(300, MILLISECONDS)).isNull();
    services.policy.status = RunState.RUNNING;
    services.policy.publish(services.env());
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALED);
  }

  @Test
  void claimsOnlyOnDemandTasksWhenAutoHealIsDisabled() throws Exception {
    services.policy.heal =
        new HealPolicy(1, 8, 300_000, false, true, Map.of(), 3, 100, null, null, null, false);
    deploy();
    var claim = Objects.requireNonNull(services.catalog.claims.poll(10, SECONDS));
    assertThat(claim.onDemandOnly()).isTrue();
    assertThat(claim.max()).isEqualTo(3);
  }

  @Test
  void validatesRequestBeforeQueueing() throws Exception {
    deploy();
    assertThat(services.catalog.claims.poll(20, SECONDS))
        .as("the policy has been loaded")
        .isNotNull();
    var stored = store(new ErasureLayout(1, 1), 1000, 1);
    var key = stored.row().key();

    assertRejected(
        new RequestHeal("photos", key, null, Priority.HIGH, HealMode.ON_DEMAND, 101),
        FailureCode.INVALID_REQUEST,
        "max_retries");
    assertRejected(
        new RequestHeal("photos", "no such", null, Priority.HIGH, HealMode.ON_DEMAND, 3),
        FailureCode.NOT_FOUND,
        "no such key");
    var request =
        await(
            services
                .env()
                .bus()
                .request(
                    HealContract.REQUEST_HEAL,
                    new RequestHeal("photos", key, null, Priority.LOW, HealMode.EMERGENCY, 3)));
    assertThat(request.status()).isEqualTo(HealStatus.QUEUED);
    assertThat(request.priority()).isEqualTo(Priority.EMERGENCY);
    assertThat(services.catalog.requests.getLast().capacity()).isEqualTo(100);
  }

  private void assertRejected(RequestHeal request, FailureCode code, String expectedText) {
    assertThatThrownBy(
            () -> await(services.env().bus().request(HealContract.REQUEST_HEAL, request)))
        .isInstanceOfSatisfying(
            KintsugiException.class,
            failure -> {
              assertThat(failure.code()).isEqualTo(code);
              assertThat(failure.text()).contains(expectedText);
            });
  }
}
