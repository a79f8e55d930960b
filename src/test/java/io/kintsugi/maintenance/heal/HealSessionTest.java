package io.kintsugi.maintenance.heal;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.OpenSession;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.HealPolicy;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.core.ProcessIdentity;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.testing.FakeServicesVerticle;
import io.kintsugi.testing.InMemoryCatalog.ActiveClaim;
import io.kintsugi.testing.StoredSegment;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the heal write session and what happens to claims when it ends (A7, T8).
class HealSessionTest {
  private static final int SIZE = 3_000_000;

  @TempDir Path directory;

  private final Vertx vertx = Vertx.vertx();
  private final FakeServicesVerticle services = new FakeServicesVerticle(10);

  @BeforeEach
  void deployFakes() throws Exception {
    await(vertx.deployVerticle(services));
  }

  @AfterEach
  void close() throws Exception {
    await(vertx.close());
  }

  private static <T> T await(Future<T> future) throws Exception {
    return future.toCompletionStage().toCompletableFuture().get(20, SECONDS);
  }

  private String deploy(String instanceId) throws Exception {
    var keyFile = Files.writeString(directory.resolve("cluster.key"), StoredSegment.KEY_HEX + "\n");
    var process = new ProcessIdentity("node-1", instanceId);
    return await(
        vertx.deployVerticle(
            new HealVerticle().configure(process, new HealVerticle.Settings(keyFile))));
  }

  /// Stores a segment without its first shard and queues a task for it.
  private StoredSegment storeDamaged(int counter) {
    var stored = services.store(HealFixture.segment(new ErasureLayout(4, 2), SIZE, counter));
    services.origins.disk("disk-a").files.remove(stored.name(0));
    services.catalog.queueHeal(
        stored, HealMode.BACKGROUND, HealFixture.damages(stored, ShardStatus.MISSING, 0));
    return stored;
  }

  private CompleteHeal awaitResult() throws InterruptedException {
    return Objects.requireNonNull(services.catalog.healResults.poll(20, SECONDS), "no heal result");
  }

  private String sessionOfFirstShard(StoredSegment stored) {
    var attempt = services.catalog.segment(stored).locations().getFirst().attemptId();
    return HexFormat.of().toHexDigits(WriteId.parse(attempt).session());
  }

  @Test
  void restartTakesOverOwnClaimsImmediately() throws Exception {
    var stored = storeDamaged(1);
    var task = Objects.requireNonNull(services.catalog.dueTasks.poll());
    services.catalog.sessions.put("00000000000000aa", new OpenSession("node-1/heal", "process-1"));
    services.catalog.activeClaims.put(task.taskId(), new ActiveClaim("00000000000000aa", task));
    deploy("process-2");
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALED);
    assertThat(services.catalog.closedSessions).containsExactly("00000000000000aa");
    assertThat(services.catalog.segment(stored).locations().getFirst().attemptId())
        .isNotEqualTo(stored.segment().locations().getFirst().attemptId());
  }

  @Test
  void leavesClaimsOfOtherNodes() throws Exception {
    storeDamaged(1);
    var task = Objects.requireNonNull(services.catalog.dueTasks.poll());
    services.catalog.sessions.put("00000000000000aa", new OpenSession("node-2/heal", "process-1"));
    services.catalog.activeClaims.put(task.taskId(), new ActiveClaim("00000000000000aa", task));
    var other = storeDamaged(2);
    deploy("process-2");
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALED);
    assertThat(services.catalog.closedSessions).isEmpty();
    assertThat(services.catalog.activeClaims).containsOnlyKeys(task.taskId());
    assertThat(sessionOfFirstShard(other)).isNotEqualTo("00000000000000aa");
  }

  @Test
  void sessionClosedDuringRepairCommitsNothingAndTaskIsRepeated() throws Exception {
    var refused = new LinkedBlockingQueue<MoveShards>();
    services.catalog.beforeMove =
        move -> {
          if (services.catalog.closedSessions.isEmpty()) {
            services.catalog.closeSession(move.sessionId());
            refused.add(move);
          }
        };
    var stored = storeDamaged(1);
    deploy("process-1");
    var result = awaitResult();
    assertThat(result.outcome()).as("%s", result.reason()).isEqualTo(HealOutcome.HEALED);
    var lost = Objects.requireNonNull(refused.poll());
    assertThat(services.catalog.moves)
        .hasSize(1)
        .noneMatch(m -> m.sessionId().equals(lost.sessionId()));
    assertThat(sessionOfFirstShard(stored))
        .isEqualTo(result.owner())
        .isNotEqualTo(lost.sessionId());
    assertThat(services.catalog.healResults).isEmpty();
  }

  @Test
  void abortsRepairWhenSessionIsClosed() throws Exception {
    services.catalog.sessionLeaseMillis = 3_000;
    var stored = storeDamaged(1);
    var disk = services.origins.disk("disk-b");
    disk.hangOnRead.add(stored.name(1));
    deploy("process-1");
    var claim = Objects.requireNonNull(services.catalog.claims.poll(10, SECONDS));
    var claims = new CopyOnWriteArrayList<>(services.catalog.activeClaims.values());
    assertThat(claims).extracting(ActiveClaim::owner).containsExactly(claim.owner());
    // Reject the old session first, then clear the hang before the task can be claimed again.
    services.catalog.closedSessions.add(claim.owner());
    disk.hangOnRead.clear();
    services.catalog.closeSession(claim.owner());
    var result = awaitResult();
    assertThat(result.outcome()).isEqualTo(HealOutcome.HEALED);
    assertThat(result.owner()).isNotEqualTo(claim.owner());
    assertThat(services.catalog.moves)
        .extracting(MoveShards::sessionId)
        .containsOnly(result.owner());
  }

  @Test
  void opensNewSessionAfterLosingOne() throws Exception {
    services.catalog.sessionLeaseMillis = 3_000;
    deploy("process-1");
    var claim = Objects.requireNonNull(services.catalog.claims.poll(10, SECONDS));
    services.catalog.closeSession(claim.owner());
    storeDamaged(1);
    assertThat(awaitResult().owner()).isNotEqualTo(claim.owner());
  }

  @Test
  @DisplayName("A2: the heal service reports Failed while it has no write session")
  void reportsFailedWithoutSession() throws Exception {
    services.catalog.diskFull = true;
    deploy("process-1");
    // The second request shows that the first rejection has been processed.
    for (int i = 0; i < 2; i++) {
      assertThat(services.catalog.sessionsRefused.poll(10, SECONDS)).isNotNull();
    }
    var status =
        await(services.env().bus().request(HealContract.STATUS, new SubsystemStatus.GetStatus()));
    assertThat(status.errorMessage()).endsWith("the disk of the database is full");
    assertThat(status.status()).isEqualTo(RunState.FAILED);
    services.catalog.diskFull = false;
    assertThat(services.catalog.claims.poll(10, SECONDS)).isNotNull();
    status =
        await(services.env().bus().request(HealContract.STATUS, new SubsystemStatus.GetStatus()));
    assertThat(status.errorMessage()).isNull();
  }

  /// Restarts increase the attempt count, but only failures increase the backoff.
  @Test
  void crashedAttemptsDoNotIncreaseBackoff() throws Exception {
    var stored = services.store(HealFixture.segment(new ErasureLayout(4, 2), SIZE, 1));
    services.origins.disk("disk-a").files.remove(stored.name(0));
    services.origins.disk("disk-b").files.remove(stored.name(1));
    services.origins.disk("disk-d").down = true;
    services.catalog.queueHeal(
        stored, HealMode.BACKGROUND, HealFixture.damages(stored, ShardStatus.MISSING, 0, 1), 5, 0);
    deploy("process-1");
    var result = awaitResult();
    assertThat(result.outcome()).isEqualTo(HealOutcome.RETRY);
    assertThat(result.attempt()).isEqualTo(5);
    assertThat(result.retryMillis()).isEqualTo(5_000);
    services.catalog.queueHeal(
        stored, HealMode.BACKGROUND, HealFixture.damages(stored, ShardStatus.MISSING, 0, 1), 9, 4);
    assertThat(awaitResult().retryMillis()).isEqualTo(240_000);
  }

  @Test
  @Tag("slow")
  void resetsBackoffOnStartAndWhenOriginReturns() throws Exception {
    deploy("process-1");
    assertThat(services.catalog.backoffResets.poll(10, SECONDS)).isNotNull();
    var disk = services.origins.disk("disk-c");
    disk.down = true;
    services.catalog.claims.clear();
    services.env().bus().publish(OriginContract.ORIGIN_CHANGED, disk.state());
    assertThat(services.catalog.claims.poll(10, SECONDS))
        .as("claim after the origin event")
        .isNotNull();
    disk.down = false;
    services.env().bus().publish(OriginContract.ORIGIN_CHANGED, disk.state());
    assertThat(services.catalog.backoffResets.poll(10, SECONDS)).isNotNull();
    services.env().bus().publish(OriginContract.ORIGIN_CHANGED, disk.state());
    assertThat(services.catalog.backoffResets.poll(3, SECONDS))
        .as("no reset for an origin that stayed up")
        .isNull();
  }

  @Test
  void stoppingReleasesUnfinishedClaims() throws Exception {
    services.policy.heal =
        new HealPolicy(1, 8, 300_000, true, true, Map.of(), 8, 100, null, null, null, false);
    var stored = storeDamaged(1);
    services.origins.disk("disk-b").hangOnRead.add(stored.name(1));
    deploy("process-1");
    Objects.requireNonNull(services.catalog.claims.poll(10, SECONDS));
    services.policy.status = RunState.STOPPED;
    services.policy.publish(services.env());
    var result = awaitResult();
    assertThat(result.outcome()).isEqualTo(HealOutcome.INTERRUPTED);
    assertThat(services.catalog.moves).isEmpty();
  }
}
