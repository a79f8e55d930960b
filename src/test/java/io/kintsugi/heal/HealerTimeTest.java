package io.kintsugi.heal;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.LoadReported;
import io.kintsugi.contract.PolicyContract.HealPolicy;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.RenewHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.SettleHeal;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.format.KeyRing;
import io.kintsugi.testing.Neighbours;
import io.kintsugi.testing.StoredSegment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests lease renewal, prefetching and throttling in simulated time.
class HealerTimeTest {
  private static final int SIZE = 3_000_000;
  private static final int STEPS = 4_000;

  private final Vertx vertx = Vertx.vertx();
  private final Neighbours near = new Neighbours(10);
  private final Timed timed = new Timed();

  private static final class Timed extends VerticleBase {
    private @Nullable SimulatedTime time;
    private @Nullable HealScheduler healer;

    @Override
    public Future<?> start() {
      var real = VertxEnvironment.of(vertx, new JsonObject());
      var simulated = new SimulatedTime(real);
      time = simulated;
      var healing = new HealScheduler(simulated, KeyRing.of(StoredSegment.KEY), "life-1");
      healer = healing;
      healing.start();
      return real.bus().registered();
    }

    /// Advances the clock and returns the number of running heals.
    Future<Integer> pass(Duration duration) {
      var passed = Promise.<Integer>promise();
      context.runOnContext(_ -> {
        Objects.requireNonNull(time).pass(duration);
        passed.complete(Objects.requireNonNull(healer).running());
      });
      return passed.future();
    }
  }

  @BeforeEach
  void deployNeighbours() throws Exception {
    await(vertx.deployVerticle(near));
  }

  @AfterEach
  void close() throws Exception {
    await(vertx.close());
  }

  private static <T> T await(Future<T> future) throws Exception {
    return future.toCompletionStage().toCompletableFuture().get(20, SECONDS);
  }

  private int pass(Duration time) throws Exception {
    return await(timed.pass(time));
  }

  private StoredSegment damaged(int counter, String mode) {
    var stored = near.keep(HealFixture.segment(new ErasureLayout(4, 2), SIZE, counter));
    near.origins.disk("disk-a").files.remove(stored.name(0));
    near.catalog.damaged(stored, mode, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    return stored;
  }

  private void startOnHangingHeal() throws Exception {
    var stored = damaged(1, "Background");
    near.origins.disk("disk-b").hangOnRead.add(stored.name(1));
    await(vertx.deployVerticle(timed));
    int running = 0;
    for (int step = 0; step < STEPS && running == 0; step++) {
      near.catalog.settled.poll(5, MILLISECONDS);
      running = pass(Duration.ZERO);
    }
    assertThat(running).isEqualTo(1);
  }

  @Test
  void aLongHealKeepsItsClaim() throws Exception {
    startOnHangingHeal();
    var held = near.catalog.held.values().iterator().next();
    for (int renewal = 1; renewal <= 30; renewal++) {
      assertThat(pass(Duration.ofSeconds(20))).as("running heals").isEqualTo(1);
      var renewed = near.catalog.renewals.poll(10, SECONDS);
      assertThat(renewed)
          .as("renewal %s", renewal)
          .isEqualTo(new RenewHeal(held.task().taskId(), 1, held.owner(), 60_000));
    }
    assertThat(near.catalog.renewals).isEmpty();
    assertThat(near.catalog.settled).isEmpty();
  }

  /// A batch search reads thousands of rows and costs as much as a heal.
  @Test
  void smallSegmentsAreNotSoughtWithEachClaimWhileOnlyLargeOnesWait() throws Exception {
    near.policy.heal = new HealPolicy(1, 1, 300_000, true, true, Map.of(), 1, 100);
    for (int i = 1; i <= 6; i++) {
      damaged(i, "Background");
    }
    await(vertx.deployVerticle(timed));
    for (int i = 1; i <= 6; i++) {
      assertThat(stepsUntilSettled(Duration.ofMillis(1), STEPS)).isNotNull();
    }
    var sought = near.catalog.claims.stream().map(ClaimHeals::packedMax).toList();
    assertThat(sought).hasSizeGreaterThan(3).startsWith(512);
    assertThat(sought.subList(1, sought.size())).containsOnlyNulls();
  }

  @Test
  void aHealWhoseClaimIsSomebodyElsesIsBrokenOffAtItsNextRenewal() throws Exception {
    startOnHangingHeal();
    near.catalog.claimsLost = true;
    assertThat(pass(Duration.ofSeconds(20))).isEqualTo(1);
    Objects.requireNonNull(near.catalog.renewals.poll(10, SECONDS));
    int running = 1;
    for (int step = 0; step < STEPS && running > 0; step++) {
      running = pass(Duration.ofMillis(1));
      near.catalog.settled.poll(5, MILLISECONDS);
    }
    assertThat(running).isZero();
    assertThat(near.catalog.settled).isEmpty();
    assertThat(near.catalog.moves).isEmpty();
  }

  private @Nullable SettleHeal stepsUntilSettled(Duration step, int steps) throws Exception {
    for (int i = 0; i < steps; i++) {
      pass(step);
      var end = near.catalog.settled.poll(10, MILLISECONDS);
      if (end != null) {
        return end;
      }
    }
    return null;
  }

  /// Reports one second of load, so that heals run at the minimum rate while the baseline is
  /// learned.
  private void startUnderLoad() throws Exception {
    await(vertx.deployVerticle(timed));
    Objects.requireNonNull(near.catalog.claims.poll(10, SECONDS));
    near.env()
        .bus()
        .publish(ObjectContract.LOAD_REPORTED, new LoadReported("node-1/1", 4, 200, 2, 9));
    // The load report is delivered asynchronously.
    assertThat(near.catalog.settled.poll(200, MILLISECONDS)).isNull();
    pass(Duration.ofSeconds(1));
  }

  @Test
  @DisplayName("A9: under load a heal is throttled but still progresses")
  void underLoadAHealGivesWay() throws Exception {
    startUnderLoad();
    var stored = damaged(1, "Background");
    pass(Duration.ofSeconds(2));
    assertThat(near.catalog.settled.poll(500, MILLISECONDS)).as("no progress while the clock is stopped").isNull();
    var end = stepsUntilSettled(Duration.ofMillis(50), STEPS);
    assertThat(Objects.requireNonNull(end).outcome()).isEqualTo("healed");
    assertThat(near.catalog.segment(stored).locations().getFirst().attemptId())
        .isNotEqualTo(stored.segment().locations().getFirst().attemptId());
  }

  @Test
  @DisplayName("an emergency heal ignores the rate limit")
  void anEmergencyDoesNotWait() throws Exception {
    startUnderLoad();
    damaged(1, "Emergency");
    pass(Duration.ofSeconds(2));
    var end = near.catalog.settled.poll(10, SECONDS);
    assertThat(Objects.requireNonNull(end).outcome()).isEqualTo("healed");
  }

  @Test
  void whatWasClaimedAheadGoesBackWhenNoWorkerBecomesFree() throws Exception {
    near.policy.heal = new HealPolicy(1, 4, 300_000, true, true, Map.of(), 4, 100);
    for (int i = 1; i <= 30; i++) {
      var stored = near.keep(HealFixture.segment(new ErasureLayout(4, 2), 400_000, i));
      near.origins.disk("disk-a").files.remove(stored.name(0));
      if (i > 6) {
        near.origins.disk("disk-b").hangOnRead.add(stored.name(1));
      }
      near.catalog.damaged(
          stored, "Background", HealFixture.damages(stored, ShardStatus.MISSING, 0));
    }
    await(vertx.deployVerticle(timed));
    for (int step = 0; step < STEPS && near.catalog.due.size() >= 30 - 6 - 4; step++) {
      near.catalog.settled.poll(5, MILLISECONDS);
    }

    var end = stepsUntilSettled(Duration.ofMillis(50), 200);
    while (end != null && end.outcome().equals("healed")) {
      end = stepsUntilSettled(Duration.ofMillis(50), 200);
    }

    assertThat(Objects.requireNonNull(end).outcome()).isEqualTo("interrupted");
    assertThat(end.reason()).isEqualTo("no worker became available");
  }
}
