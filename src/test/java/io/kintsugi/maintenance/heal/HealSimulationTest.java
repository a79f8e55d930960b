package io.kintsugi.maintenance.heal;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeal;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.HealPolicy;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.TrafficLimits;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.origin.runtime.BackgroundThrottle;
import io.kintsugi.storage.origin.runtime.TrafficMeter;
import io.kintsugi.testing.FakeServicesVerticle;
import io.kintsugi.testing.SimulationVerticle;
import io.kintsugi.testing.StoredSegment;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests in simulated time that running heals reach their limits and follow policy changes (A8,
/// A9).
class HealSimulationTest {
  private static final int SHARD_BYTES = 750_000;

  private final Vertx vertx = SimulationVerticle.newVertx();
  private final FakeServicesVerticle services = new FakeServicesVerticle(6);
  private final SimulationVerticle simulation = new SimulationVerticle();
  private final Map<String, BackgroundThrottle> throttles = new ConcurrentHashMap<>();
  private final List<HealScheduler> nodes = new CopyOnWriteArrayList<>();

  @BeforeEach
  void deploy() throws Exception {
    services.catalog.sessionLeaseMillis = Duration.ofDays(1).toMillis();
    vertx.deployVerticle(services).await();
    vertx.deployVerticle(simulation).await();
    services.origins.readDelay =
        (originId, _, throttled, bytes) ->
            throttled && bytes > 0
                ? throttleOf(originId).acquire(bytes, false)
                : Future.succeededFuture();
    simulation.run(env -> {
      for (var id : services.origins.ids()) {
        throttles.put(
            id,
            new BackgroundThrottle(
                env,
                new TrafficMeter(
                    env,
                    new OriginConfig.LiveConfig(
                        OriginDefinition.of(id, OriginKind.LOCAL, Map.of())),
                    () -> {})));
        throttleOf(id).start();
        env.bus()
            .handle(
                OriginContract.ACQUIRE_BANDWIDTH.at(id),
                request -> throttleOf(id).acquire(request.bytes(), false).map(new EmptyResponse()));
      }
    });
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private BackgroundThrottle throttleOf(String originId) {
    return Objects.requireNonNull(throttles.get(originId));
  }

  private StoredSegment storeDamaged(int counter, HealMode mode) {
    var stored =
        services.store(HealFixture.segment(new ErasureLayout(4, 2), 4 * SHARD_BYTES, counter));
    services.origins.disk("disk-a").files.remove(stored.name(0));
    services.catalog.queueHeal(stored, mode, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    return stored;
  }

  private void storeHanging(int counter, HealMode mode) {
    services.origins.disk("disk-b").hangOnRead.add(storeDamaged(counter, mode).name(1));
  }

  private void startNodes(int count) throws Exception {
    simulation.run(env -> {
      for (int i = 0; i < count; i++) {
        nodes.add(new HealScheduler(env, KeyRing.of(StoredSegment.KEY), () -> false));
        nodes.getLast().start();
      }
    });
  }

  private void setPolicy(
      int maxHeals, long emergencyMillis, boolean auto, boolean readBack, long throttleMbps)
      throws Exception {
    services.policy.heal =
        new HealPolicy(
            1,
            maxHeals,
            emergencyMillis,
            auto,
            readBack,
            Map.of(),
            8,
            100,
            null,
            throttleMbps,
            null,
            false);
    simulation.run(services.policy::publish);
  }

  private List<HealOutcome> outcomes() {
    return Stream.concat(
            services.catalog.healResults.stream().map(CompleteHeal::outcome),
            services.catalog.batchCommits.stream()
                .flatMap(batch -> batch.segments().stream())
                .map(_ -> HealOutcome.HEALED))
        .toList();
  }

  @ParameterizedTest
  @CsvSource({"1, true", "1, false", "3, true"})
  void healsOfAllNodesReachTheThrottleWithoutExceedingIt(int nodeCount, boolean readBack)
      throws Exception {
    int heals = 8;
    for (int i = 1; i <= heals; i++) {
      storeDamaged(i, HealMode.BACKGROUND);
    }
    setPolicy(8, 300_000, true, readBack, 10);
    startNodes(nodeCount);
    // The target origin writes each shard and may read it back, at 10,000 bytes per millisecond.
    long idealMillis = (readBack ? 2L : 1L) * heals * SHARD_BYTES / 10_000;
    simulation.advance(Duration.ofMillis(idealMillis - 1));
    assertThat(outcomes()).hasSizeLessThan(heals);
    simulation.advance(Duration.ofMillis(idealMillis / 10));
    assertThat(outcomes()).hasSize(heals).containsOnly(HealOutcome.HEALED);
  }

  @Test
  void originsOwnLimitAppliesIfItIsLower() throws Exception {
    var limited =
        OriginDefinition.of("disk-a", OriginKind.LOCAL, Map.of()).toBuilder()
            .limits(new TrafficLimits(1_000_000L, null, null))
            .build();
    simulation.run(env ->
        throttles.put(
            "disk-a",
            new BackgroundThrottle(
                env, new TrafficMeter(env, new OriginConfig.LiveConfig(limited), () -> {}))));
    storeDamaged(1, HealMode.BACKGROUND);
    setPolicy(8, 300_000, true, false, 10);
    startNodes(1);
    simulation.advance(Duration.ofMillis(600));
    assertThat(outcomes()).isEmpty();
    simulation.advance(Duration.ofMillis(600));
    assertThat(outcomes()).containsExactly(HealOutcome.HEALED);
  }

  @ParameterizedTest
  @CsvSource({"1, RETRY", "2, HEALED"})
  void exhaustedBudgetDelaysAHealUnlessNoRedundancyIsLeft(int lostShards, HealOutcome expected)
      throws Exception {
    var stored = services.store(HealFixture.segment(new ErasureLayout(4, 2), 4 * SHARD_BYTES, 1));
    var lost = IntStream.range(0, lostShards).toArray();
    for (int index : lost) {
      services.origins.disk(services.origins.ids().get(index)).files.remove(stored.name(index));
    }
    services.origins.disks.values().forEach(disk -> disk.budgetExhausted = true);
    services.catalog.queueHeal(
        stored, HealMode.BACKGROUND, HealFixture.damages(stored, ShardStatus.MISSING, lost));
    startNodes(1);
    simulation.advance(Duration.ofMillis(500));
    assertThat(outcomes()).containsExactly(expected);
  }

  @Test
  void runningHealFollowsLoweredAndRaisedThrottle() throws Exception {
    storeDamaged(1, HealMode.BACKGROUND);
    setPolicy(8, 300_000, true, true, 10);
    startNodes(1);
    setPolicy(8, 300_000, true, true, 1);
    simulation.advance(Duration.ofMillis(500));
    assertThat(outcomes()).isEmpty();
    setPolicy(8, 300_000, true, true, 100);
    simulation.advance(Duration.ofMillis(150));
    assertThat(outcomes()).containsExactly(HealOutcome.HEALED);
  }

  @ParameterizedTest
  @CsvSource({"true", "false"})
  void runningHealFollowsChangedReadBack(boolean readBack) throws Exception {
    storeDamaged(1, HealMode.BACKGROUND);
    setPolicy(8, 300_000, true, !readBack, 10);
    startNodes(1);
    setPolicy(8, 300_000, true, readBack, 10);
    simulation.advance(Duration.ofMillis(500));
    assertThat(outcomes()).containsExactly(HealOutcome.HEALED);
    assertThat(services.origins.verified.stream().filter(check -> check.startsWith("DEEP")))
        .as("the reported shard, and then its replacement")
        .hasSize(readBack ? 2 : 1);
  }

  @Test
  void loweredWorkerLimitInterruptsAllButUrgentHeals() throws Exception {
    storeHanging(1, HealMode.BACKGROUND);
    storeHanging(2, HealMode.BACKGROUND);
    storeHanging(3, HealMode.EMERGENCY);
    startNodes(1);
    setPolicy(1, 300_000, true, true, 10);
    assertThat(outcomes()).containsExactly(HealOutcome.INTERRUPTED, HealOutcome.INTERRUPTED);
    assertThat(services.catalog.activeClaims.values())
        .map(claim -> claim.task().mode())
        .containsExactly(HealMode.EMERGENCY);
    storeHanging(4, HealMode.BACKGROUND);
    setPolicy(2, 300_000, true, true, 10);
    assertThat(nodes.getFirst().runningCount()).isEqualTo(2);
  }

  @Test
  void turningAutomaticHealingOffInterruptsOnlyAutomaticHeals() throws Exception {
    storeHanging(1, HealMode.BACKGROUND);
    storeHanging(2, HealMode.ON_DEMAND);
    startNodes(1);
    setPolicy(8, 300_000, false, true, 10);
    assertThat(outcomes()).containsExactly(HealOutcome.INTERRUPTED);
    assertThat(services.catalog.activeClaims.values())
        .map(claim -> claim.task().mode())
        .containsExactly(HealMode.ON_DEMAND);
  }

  @Test
  void runningEmergencyHealFollowsChangedTimeout() throws Exception {
    storeHanging(1, HealMode.EMERGENCY);
    setPolicy(8, 1_000, true, true, 10);
    startNodes(1);
    setPolicy(8, 300_000, true, true, 10);
    simulation.advance(Duration.ofSeconds(2));
    assertThat(outcomes()).isEmpty();
    setPolicy(8, 3_000, true, true, 10);
    simulation.advance(Duration.ofMillis(1_300));
    assertThat(outcomes()).containsExactly(HealOutcome.HEALED);
  }
}
