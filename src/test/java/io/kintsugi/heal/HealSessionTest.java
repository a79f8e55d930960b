package io.kintsugi.heal;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.PolicyContract.HealPolicy;
import io.kintsugi.contract.catalog.CatalogContract.OpenSession;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.SettleHeal;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.model.SubsystemStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.format.WriteId;
import io.kintsugi.testing.CatalogTwin.Held;
import io.kintsugi.testing.Neighbours;
import io.kintsugi.testing.StoredSegment;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the heal write session and what happens to claims when it ends (A7, T8).
class HealSessionTest {
  private static final int SIZE = 3_000_000;

  @TempDir Path directory;

  private final Vertx vertx = Vertx.vertx();
  private final Neighbours near = new Neighbours(10);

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

  private String deploy(String life) throws Exception {
    var keyFile = Files.writeString(directory.resolve("cluster.key"), StoredSegment.KEY_HEX + "\n");
    var config = new JsonObject().put("keyFile", keyFile.toString()).put("life", life);
    return await(
        vertx.deployVerticle(new HealVerticle(), new DeploymentOptions().setConfig(config)));
  }

  /// Stores a segment without its first shard and queues a task for it.
  private StoredSegment damaged(int counter) {
    var stored = near.keep(HealFixture.segment(new ErasureLayout(4, 2), SIZE, counter));
    near.origins.disk("disk-a").files.remove(stored.name(0));
    near.catalog.damaged(stored, "Background", HealFixture.damages(stored, ShardStatus.MISSING, 0));
    return stored;
  }

  private SettleHeal settled() throws InterruptedException {
    return Objects.requireNonNull(
        near.catalog.settled.poll(20, SECONDS), "no heal result");
  }

  private String sessionOfFirstShard(StoredSegment stored) {
    var attempt = near.catalog.segment(stored).locations().getFirst().attemptId();
    return HexFormat.of().toHexDigits(WriteId.parse(attempt).session());
  }

  @Test
  void aNewLifeTakesUpAtOnceWhatAnEarlierLifeOfItsNodeHadClaimed() throws Exception {
    var stored = damaged(1);
    var task = Objects.requireNonNull(near.catalog.due.poll());
    near.catalog.sessions.put("00000000000000aa", new OpenSession("node-1/heal", "life-1"));
    near.catalog.held.put(task.taskId(), new Held("00000000000000aa", task));
    deploy("life-2");
    assertThat(settled().outcome()).isEqualTo("healed");
    assertThat(near.catalog.closedSessions).containsExactly("00000000000000aa");
    assertThat(near.catalog.segment(stored).locations().getFirst().attemptId())
        .isNotEqualTo(stored.segment().locations().getFirst().attemptId());
  }

  @Test
  void whatAnotherNodeHasClaimedIsLeftAlone() throws Exception {
    damaged(1);
    var task = Objects.requireNonNull(near.catalog.due.poll());
    near.catalog.sessions.put("00000000000000aa", new OpenSession("node-2/heal", "life-1"));
    near.catalog.held.put(task.taskId(), new Held("00000000000000aa", task));
    var other = damaged(2);
    deploy("life-2");
    assertThat(settled().outcome()).isEqualTo("healed");
    assertThat(near.catalog.closedSessions).isEmpty();
    assertThat(near.catalog.held).containsOnlyKeys(task.taskId());
    assertThat(sessionOfFirstShard(other)).isNotEqualTo("00000000000000aa");
  }

  @Test
  void underASessionThatWasClosedInMidRepairNothingIsPublishedAndTheTaskIsDoneAnew()
      throws Exception {
    var refused = new LinkedBlockingQueue<MoveShards>();
    near.catalog.beforeMove =
        move -> {
          if (near.catalog.closedSessions.isEmpty()) {
            near.catalog.closeSession(move.sessionId());
            refused.add(move);
          }
        };
    var stored = damaged(1);
    deploy("life-1");
    var end = settled();
    assertThat(end.outcome()).as("%s", end.reason()).isEqualTo("healed");
    var lost = Objects.requireNonNull(refused.poll());
    assertThat(near.catalog.moves)
        .hasSize(1)
        .noneMatch(m -> m.sessionId().equals(lost.sessionId()));
    assertThat(sessionOfFirstShard(stored)).isEqualTo(end.owner()).isNotEqualTo(lost.sessionId());
    assertThat(near.catalog.settled).isEmpty();
  }

  @Test
  void aRepairIsBrokenOffWhenItsSessionIsFoundToBeClosed() throws Exception {
    var stored = damaged(1);
    var disk = near.origins.disk("disk-b");
    disk.hangOnRead.add(stored.name(1));
    deploy("life-1");
    var claim = Objects.requireNonNull(near.catalog.claims.poll(10, SECONDS));
    var asked = new CopyOnWriteArrayList<>(near.catalog.held.values());
    assertThat(asked).extracting(Held::owner).containsExactly(claim.owner());
    // Reject the old session first, then clear the hang before the task can be claimed again.
    near.catalog.closedSessions.add(claim.owner());
    disk.hangOnRead.clear();
    near.catalog.closeSession(claim.owner());
    var end = settled();
    assertThat(end.outcome()).isEqualTo("healed");
    assertThat(end.owner()).isNotEqualTo(claim.owner());
    assertThat(near.catalog.moves).extracting(MoveShards::sessionId).containsOnly(end.owner());
  }

  @Test
  void whoeverHasItsSessionClosedClaimsUnderANewOne() throws Exception {
    deploy("life-1");
    var claim = Objects.requireNonNull(near.catalog.claims.poll(10, SECONDS));
    near.catalog.closeSession(claim.owner());
    damaged(1);
    assertThat(settled().owner()).isNotEqualTo(claim.owner());
  }

  @Test
  @DisplayName("A2: the heal service reports Failed while it has no write session")
  void withoutASessionItHasFailed() throws Exception {
    near.catalog.takesNoWrites = true;
    deploy("life-1");
    // The second request shows that the first rejection has been processed.
    for (int i = 0; i < 2; i++) {
      assertThat(near.catalog.sessionsRefused.poll(10, SECONDS)).isNotNull();
    }
    var told = await(near.env().bus().request(HealContract.STATUS, new SubsystemStatus.Ask()));
    assertThat(told.errorMessage()).endsWith("the disk of the database is full");
    assertThat(told.status()).isEqualTo("Failed");
    near.catalog.takesNoWrites = false;
    assertThat(near.catalog.claims.poll(10, SECONDS)).isNotNull();
    told = await(near.env().bus().request(HealContract.STATUS, new SubsystemStatus.Ask()));
    assertThat(told.errorMessage()).isNull();
  }

  /// Restarts increase the attempt count, but only failures increase the backoff.
  @Test
  void claimsThatDiedWithTheirOwnerDoNotLengthenTheBackOff() throws Exception {
    var stored = near.keep(HealFixture.segment(new ErasureLayout(4, 2), SIZE, 1));
    near.origins.disk("disk-a").files.remove(stored.name(0));
    near.origins.disk("disk-b").files.remove(stored.name(1));
    near.origins.disk("disk-d").down = true;
    near.catalog.damaged(
        stored, "Background", HealFixture.damages(stored, ShardStatus.MISSING, 0, 1), 5, 0);
    deploy("life-1");
    var end = settled();
    assertThat(end.outcome()).isEqualTo("retry");
    assertThat(end.attempt()).isEqualTo(5);
    assertThat(end.retryMillis()).isEqualTo(5_000);
    near.catalog.damaged(
        stored, "Background", HealFixture.damages(stored, ShardStatus.MISSING, 0, 1), 9, 4);
    assertThat(settled().retryMillis()).isEqualTo(240_000);
  }

  @Test
  void whatBacksOffIsHastenedAfterAStartAndWhenAnOriginReturns() throws Exception {
    deploy("life-1");
    assertThat(near.catalog.hastened.poll(10, SECONDS)).isNotNull();
    var disk = near.origins.disk("disk-c");
    disk.down = true;
    near.catalog.claims.clear();
    near.env().bus().publish(OriginContract.ORIGIN_CHANGED, disk.state());
    assertThat(near.catalog.claims.poll(10, SECONDS)).as("claim after the origin event").isNotNull();
    disk.down = false;
    near.env().bus().publish(OriginContract.ORIGIN_CHANGED, disk.state());
    assertThat(near.catalog.hastened.poll(10, SECONDS)).isNotNull();
    near.env().bus().publish(OriginContract.ORIGIN_CHANGED, disk.state());
    assertThat(near.catalog.hastened.poll(3, SECONDS)).as("no reset for an origin that stayed up").isNull();
  }

  @Test
  void aHealerThatIsStoppedGivesBackWhatItHasNotDone() throws Exception {
    near.policy.heal = new HealPolicy(1, 8, 300_000, true, true, Map.of(), 8, 100);
    var stored = damaged(1);
    near.origins.disk("disk-b").hangOnRead.add(stored.name(1));
    deploy("life-1");
    Objects.requireNonNull(near.catalog.claims.poll(10, SECONDS));
    near.policy.status = "Stopped";
    near.policy.publish(near.env());
    var end = settled();
    assertThat(end.outcome()).isEqualTo("interrupted");
    assertThat(near.catalog.moves).isEmpty();
  }
}
