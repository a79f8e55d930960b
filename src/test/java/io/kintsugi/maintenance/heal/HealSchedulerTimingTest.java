package io.kintsugi.maintenance.heal;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.RenewHeal;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.HealPolicy;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.origin.runtime.BackgroundThrottle;
import io.kintsugi.storage.origin.runtime.TrafficMeter;
import io.kintsugi.testing.FakeServicesVerticle;
import io.kintsugi.testing.StoredSegment;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests lease renewal, concurrency limits and throttling in simulated time.
class HealSchedulerTimingTest {
  private static final int SIZE = 3_000_000;
  private static final int MAX_STEPS = 4_000;

  private final Vertx vertx = Vertx.vertx();
  private final FakeServicesVerticle services = new FakeServicesVerticle(10);
  private final SimulatedHealVerticle verticle = new SimulatedHealVerticle();

  private static final class SimulatedHealVerticle extends VerticleBase {
    private @Nullable SimulatedTime time;
    private @Nullable HealScheduler scheduler;

    @Override
    public Future<?> start() {
      var real = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
      var simulated = new SimulatedTime(real);
      time = simulated;
      var newScheduler = new HealScheduler(simulated, KeyRing.of(StoredSegment.KEY), () -> true);
      scheduler = newScheduler;
      for (char disk = 'a'; disk <= 'j'; disk++) {
        var throttle =
            new BackgroundThrottle(
                simulated,
                new TrafficMeter(
                    simulated,
                    new OriginConfig.LiveConfig(
                        OriginDefinition.of("disk-" + disk, OriginKind.LOCAL, Map.of())),
                    () -> {}));
        throttle.start();
        real.bus()
            .handle(
                OriginContract.ACQUIRE_BANDWIDTH.at("disk-" + disk),
                request -> throttle.acquire(request.bytes(), false).map(new EmptyResponse()));
      }
      newScheduler.start();
      return real.bus().registered();
    }

    /// Advances the clock and returns the number of running heals.
    Future<Integer> advance(Duration duration) {
      var passed = Promise.<Integer>promise();
      context.runOnContext(_ -> {
        Objects.requireNonNull(time).advance(duration);
        passed.complete(Objects.requireNonNull(scheduler).runningCount());
      });
      return passed.future();
    }
  }

  @BeforeEach
  void deployFakes() throws Exception {
    services.catalog.sessionLeaseMillis = Duration.ofDays(1).toMillis();
    await(vertx.deployVerticle(services));
  }

  @AfterEach
  void close() throws Exception {
    await(vertx.close());
  }

  private static <T> T await(Future<T> future) throws Exception {
    return future.toCompletionStage().toCompletableFuture().get(20, SECONDS);
  }

  private int advance(Duration time) throws Exception {
    return await(verticle.advance(time));
  }

  private StoredSegment storeDamaged(int counter, HealMode mode) {
    var stored = services.store(HealFixture.segment(new ErasureLayout(4, 2), SIZE, counter));
    services.origins.disk("disk-a").files.remove(stored.name(0));
    services.catalog.queueHeal(stored, mode, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    return stored;
  }

  private void startOnHangingHeal() throws Exception {
    var stored = storeDamaged(1, HealMode.BACKGROUND);
    services.origins.disk("disk-b").hangOnRead.add(stored.name(1));
    await(vertx.deployVerticle(verticle));
    int running = 0;
    for (int step = 0; step < MAX_STEPS && running == 0; step++) {
      services.catalog.healResults.poll(5, MILLISECONDS);
      running = advance(Duration.ZERO);
    }
    assertThat(running).isEqualTo(1);
  }

  @Test
  void longHealRenewsLease() throws Exception {
    startOnHangingHeal();
    var claim = services.catalog.activeClaims.values().iterator().next();
    for (int renewal = 1; renewal <= 30; renewal++) {
      assertThat(advance(Duration.ofSeconds(20))).as("running heals").isEqualTo(1);
      var renewed = services.catalog.renewals.poll(10, SECONDS);
      assertThat(renewed)
          .as("renewal %s", renewal)
          .isEqualTo(new RenewHeal(claim.task().taskId(), 1, claim.owner(), 60_000));
    }
    assertThat(services.catalog.renewals).isEmpty();
    assertThat(services.catalog.healResults).isEmpty();
  }

  @Test
  void abortsHealWhenRenewalFindsClaimLost() throws Exception {
    startOnHangingHeal();
    services.catalog.claimsLost = true;
    assertThat(advance(Duration.ofSeconds(20))).isEqualTo(1);
    Objects.requireNonNull(services.catalog.renewals.poll(10, SECONDS));
    int running = 1;
    for (int step = 0; step < MAX_STEPS && running > 0; step++) {
      running = advance(Duration.ofMillis(1));
      services.catalog.healResults.poll(5, MILLISECONDS);
    }
    assertThat(running).isZero();
    assertThat(services.catalog.healResults).isEmpty();
    assertThat(services.catalog.moves).isEmpty();
  }

  private @Nullable CompleteHeal advanceUntilResult(Duration step, int steps) throws Exception {
    for (int i = 0; i < steps; i++) {
      advance(step);
      var result = services.catalog.healResults.poll(10, MILLISECONDS);
      if (result != null) {
        return result;
      }
    }
    return null;
  }

  /// Starts the healer with a 10 MB/s throttle.
  private void startThrottled() throws Exception {
    services.policy.heal =
        new HealPolicy(1, 8, 300_000, true, true, Map.of(), 8, 100, null, 10L, null, false);
    await(vertx.deployVerticle(verticle));
    Objects.requireNonNull(services.catalog.claims.poll(10, SECONDS));
    wake();
    // The policy is delivered asynchronously.
    assertNotHealed();
  }

  /// Makes the scheduler claim tasks without advancing the clock.
  private void wake() {
    services.policy.publish(services.env());
  }

  private void assertNotHealed() throws Exception {
    assertThat(services.catalog.healResults.poll(300, MILLISECONDS)).isNull();
  }

  private void assertHealedWhileClockIsStopped() throws Exception {
    var result = services.catalog.healResults.poll(10, SECONDS);
    assertThat(Objects.requireNonNull(result).outcome()).isEqualTo(HealOutcome.HEALED);
  }

  @Test
  @DisplayName("A9: a heal progresses at the configured rate")
  void throttlesHeal() throws Exception {
    startThrottled();
    storeDamaged(1, HealMode.BACKGROUND);
    wake();
    // A shard of 750 kB takes 75 ms.
    assertThat(advanceUntilResult(Duration.ofMillis(1), 70)).isNull();
    var result = advanceUntilResult(Duration.ofMillis(1), 1_000);
    assertThat(Objects.requireNonNull(result).outcome()).isEqualTo(HealOutcome.HEALED);
  }

  @Test
  void emergencyHealIsNotThrottled() throws Exception {
    startThrottled();
    storeDamaged(1, HealMode.EMERGENCY);
    wake();
    assertHealedWhileClockIsStopped();
  }

  @Test
  void healIsNotThrottledOnceItFindsNoRedundancyLeft() throws Exception {
    startThrottled();
    var stored = storeDamaged(1, HealMode.BACKGROUND);
    services.origins.disk("disk-b").files.remove(stored.name(1));
    wake();
    assertHealedWhileClockIsStopped();
  }

  @ParameterizedTest
  @CsvSource({"3, 8, 100", "8, 3, 100", "8, 8, 4"})
  @DisplayName(
      "A9: max_concurrent_heals, max_workers and max_concurrent_operations each limit heals")
  void obeysEachConcurrencyLimit(int maxHeals, int maxWorkers, int maxOperations) throws Exception {
    services.policy.heal =
        new HealPolicy(
            1, maxHeals, 300_000, true, true, Map.of(), maxWorkers, 100, null, null, null, false);
    services.policy.maxConcurrentOperations = maxOperations;
    for (int i = 1; i <= 6; i++) {
      services.origins.disk("disk-b").hangOnRead.add(storeDamaged(i, HealMode.BACKGROUND).name(1));
    }
    await(vertx.deployVerticle(verticle));
    for (int step = 0; step < MAX_STEPS && advance(Duration.ZERO) == 0; step++) {
      services.catalog.healResults.poll(5, MILLISECONDS);
    }
    assertThat(services.catalog.healResults.poll(200, MILLISECONDS)).isNull();
    assertThat(advance(Duration.ZERO)).as("running heals").isEqualTo(3);
  }
}
