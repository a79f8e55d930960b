package io.kintsugi.maintenance.heal;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.placement.PlacementHash;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.Drain;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainList;
import io.kintsugi.contract.origin.CatalogRegistryContract.EnqueueMoves;
import io.kintsugi.contract.origin.CatalogRegistryContract.MovesEnqueued;
import io.kintsugi.contract.origin.DrainState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.testing.FakeServicesVerticle;
import io.kintsugi.testing.InMemoryCatalog;
import io.kintsugi.testing.StoredSegment;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests that healed and moved shards follow the bucket's placement strategy (C1, C3, C6).
class HealPlacementTest {
  private static final int SIZE = 900_000;
  private static final int SMALL = 9_000;

  private final Vertx vertx = Vertx.vertx();
  private final FakeServicesVerticle services = new FakeServicesVerticle(4);
  private final LinkedBlockingQueue<EnqueueMoves> moveRequests = new LinkedBlockingQueue<>();

  private volatile long blockedSegments;

  @TempDir private Path directory;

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

  private void deploy() throws Exception {
    var keyFile = Files.writeString(directory.resolve("cluster.key"), StoredSegment.KEY_HEX + "\n");
    await(vertx.deployVerticle(TestVerticles.heal(keyFile)));
  }

  /// Starts a drain and waits until the heal service has seen it.
  private void drain(String origin) throws Exception {
    services.origins.draining.add(origin);
    services.origins.disk(origin).draining = true;
    var bus = services.env().bus();
    var drain = new Drain(origin, DrainState.RUNNING, null, Instant.EPOCH, 1, 1, 0, 0);
    bus.handle(
        CatalogRegistryContract.LIST_DRAINS,
        _ -> Future.succeededFuture(new DrainList(List.of(drain))));
    bus.handle(
        CatalogRegistryContract.ENQUEUE_MOVES,
        request -> {
          moveRequests.add(request);
          return Future.succeededFuture(new MovesEnqueued(0, blockedSegments));
        });
    await(bus.registered());
    deploy();
    var request = Objects.requireNonNull(moveRequests.poll(20, SECONDS));
    assertThat(request.sourceOriginIds()).containsExactly(origin);
    assertThat(request.minReplicas()).isEqualTo(services.origins.minCopies);
  }

  private CompleteHeal heal(
      StoredSegment stored, HealCause cause, PlacementStrategy strategy, List<Damage> damages)
      throws Exception {
    services.catalog.dueTasks.add(
        new HealTask(
            1,
            1,
            0,
            "photos",
            "key",
            "version",
            services.catalog.segment(stored),
            damages,
            Priority.NORMAL,
            HealMode.BACKGROUND,
            cause,
            strategy));
    if (services.origins.draining.isEmpty()) {
      deploy();
    } else {
      // Saves the wait for the next poll.
      services
          .env()
          .bus()
          .publish(
              HealContract.DAMAGE_REPORTED, new HealContract.DamageReported(HealCause.SCAN, 1));
    }
    return Objects.requireNonNull(services.catalog.healResults.poll(20, SECONDS), "no heal result");
  }

  private StoredSegment store(ErasureLayout layout, int sizeBytes) {
    return services.store(HealFixture.segment(layout, sizeBytes, 1));
  }

  private List<String> originIds(StoredSegment stored) {
    return services.catalog.segment(stored).locations().stream()
        .map(ShardLocation::originId)
        .toList();
  }

  private PlacementRequest lastPlacementRequest() {
    return services.origins.placementRequests.getLast();
  }

  @ParameterizedTest
  @EnumSource(
      mode = EnumSource.Mode.EXCLUDE,
      names = {"REPLICATED", "CONSISTENT_HASH"})
  @DisplayName("C1: healed shards follow the bucket's strategy")
  void usesBucketStrategy(PlacementStrategy strategy) throws Exception {
    var stored = store(new ErasureLayout(2, 1), SIZE);
    services.origins.disk("disk-b").full = true;
    services.origins.disk("disk-b").files.clear();
    var completion =
        heal(stored, HealCause.SCAN, strategy, HealFixture.damages(stored, ShardStatus.MISSING, 1));
    assertThat(completion.outcome()).isEqualTo(HealOutcome.HEALED);
    assertThat(lastPlacementRequest().strategy()).isEqualTo(strategy);
    assertThat(lastPlacementRequest().repair()).isTrue();
    assertThat(lastPlacementRequest().sizeBytes()).as("same as for the original write").isNull();
    assertThat(lastPlacementRequest().seed()).isEqualTo(WriteId.parse(stored.writeId()).counter());
  }

  @Test
  @DisplayName("C1: ConsistentHash places healed shards by object key")
  void consistentHashUsesObjectKey() throws Exception {
    var stored = store(new ErasureLayout(1, 2), SMALL);
    services.origins.disk("disk-b").full = true;
    services.origins.disk("disk-b").files.clear();
    heal(
        stored,
        HealCause.SCAN,
        PlacementStrategy.CONSISTENT_HASH,
        HealFixture.damages(stored, ShardStatus.MISSING, 1));
    assertThat(lastPlacementRequest().strategy()).isEqualTo(PlacementStrategy.CONSISTENT_HASH);
    assertThat(lastPlacementRequest().seed()).isEqualTo(PlacementHash.of("photos", "key-1", 0));
    assertThat(lastPlacementRequest().sizeBytes()).as("small segments use size zero").isZero();
  }

  @ParameterizedTest
  @ValueSource(ints = {SMALL, SIZE})
  @DisplayName("C6: a drain drops a replica if every other origin has one")
  void drainDropsRedundantReplica(int size) throws Exception {
    var stored = store(new ErasureLayout(1, 3), size);
    services.origins.minCopies = 3;
    drain("disk-b");
    var completion = heal(stored, HealCause.DRAIN, PlacementStrategy.REPLICATED, List.of());
    assertThat(completion.outcome()).as("%s", completion.reason()).isEqualTo(HealOutcome.HEALTHY);
    assertThat(originIds(stored)).containsExactly("disk-a", "disk-c", "disk-d");
    var trim = services.catalog.outages.trims.getFirst().trims().getFirst();
    assertThat(trim.shardIndex()).isEqualTo(1);
    assertThat(trim.copies()).isEqualTo(3);
    assertThat(services.catalog.moves).isEmpty();
    assertThat(
            services.origins.verified.stream().filter(check -> check.startsWith("DEEP")).distinct())
        .as("remaining replicas were fully verified")
        .hasSizeGreaterThanOrEqualTo(3);
    var result = Objects.requireNonNull(completion.result());
    assertThat(result.totalShards()).isEqualTo(3);
    assertThat(result.validations()).allMatch(check -> check.passed());
  }

  @Test
  @DisplayName("C3: a drain never leaves fewer copies than replication_factor")
  void drainKeepsRequiredReplicas() throws Exception {
    var stored = store(new ErasureLayout(1, 3), SMALL);
    services.origins.minCopies = 4;
    drain("disk-b");
    var completion = heal(stored, HealCause.DRAIN, PlacementStrategy.REPLICATED, List.of());
    assertThat(completion.outcome()).isEqualTo(HealOutcome.RETRY);
    assertThat(completion.reason()).contains("3 copies would remain, but 4 are required");
    assertThat(services.catalog.outages.trims).isEmpty();
  }

  @Test
  @DisplayName("C6: a corrupt remaining replica is healed before another is dropped")
  void healsRemainingReplicaBeforeDropping() throws Exception {
    var stored = store(new ErasureLayout(1, 3), SIZE);
    services.origins.disk("disk-a").flipBit(stored.name(0), 100_000);
    services.origins.minCopies = 3;
    drain("disk-b");
    var completion = heal(stored, HealCause.DRAIN, PlacementStrategy.REPLICATED, List.of());
    assertThat(completion.outcome()).as("%s", completion.reason()).isEqualTo(HealOutcome.HEALED);
    assertThat(originIds(stored)).containsExactly("disk-a", "disk-c", "disk-d");
    assertThat(services.catalog.moves).hasSize(1);
    assertThat(services.catalog.outages.trims).hasSize(1);
  }

  @Test
  @DisplayName("C6: no replica is dropped while another origin is down")
  void keepsReplicaWhileAnotherOriginIsDown() throws Exception {
    var stored = store(new ErasureLayout(1, 3), SMALL);
    services.origins.minCopies = 1;
    drain("disk-b");
    services.origins.disk("disk-d").down = true;
    var completion = heal(stored, HealCause.DRAIN, PlacementStrategy.REPLICATED, List.of());
    assertThat(completion.outcome()).isEqualTo(HealOutcome.RETRY);
    assertThat(services.catalog.outages.trims).isEmpty();
  }

  @Test
  @DisplayName("C6: a replica moves to an origin that has none")
  void movesReplicaToUnusedOrigin() throws Exception {
    var stored = store(new ErasureLayout(1, 2), SIZE);
    services.origins.minCopies = 1;
    drain("disk-b");
    var completion = heal(stored, HealCause.DRAIN, PlacementStrategy.REPLICATED, List.of());
    assertThat(completion.outcome()).isEqualTo(HealOutcome.HEALED);
    assertThat(originIds(stored)).containsExactly("disk-a", "disk-d", "disk-c");
    assertThat(services.catalog.outages.trims).isEmpty();
  }

  @Test
  @DisplayName("C6: a corrupt shard on a draining origin is healed in place if it cannot move")
  void healsInPlaceWhenDrainHasNoDestination() throws Exception {
    var stored = store(new ErasureLayout(2, 2), SIZE);
    services.origins.disk("disk-b").flipBit(stored.name(1), 100_000);
    drain("disk-b");
    var damage = HealFixture.damages(stored, ShardStatus.CORRUPT, 1);
    var completion = heal(stored, HealCause.SCAN, PlacementStrategy.ROUND_ROBIN, damage);
    assertThat(completion.outcome()).as("%s", completion.reason()).isEqualTo(HealOutcome.HEALED);
    assertThat(originIds(stored)).containsExactly("disk-a", "disk-b", "disk-c", "disk-d");
  }

  @Test
  @DisplayName("C6: a move without a destination backs off")
  void retriesMoveWithoutDestination() throws Exception {
    var stored = store(new ErasureLayout(2, 2), SIZE);
    drain("disk-b");
    assertThat(heal(stored, HealCause.DRAIN, PlacementStrategy.ROUND_ROBIN, List.of()).outcome())
        .isEqualTo(HealOutcome.RETRY);
  }

  @Test
  @DisplayName("C6: a trim drops the copy on the draining origin")
  void trimDropsCopyOnDrainingOrigin() throws Exception {
    var stored = store(new ErasureLayout(2, 1), SIZE);
    var row = Objects.requireNonNull(services.catalog.rows.get(stored.writeId()));
    var locations = new ArrayList<>(row.segment().locations());
    var added =
        new ShardLocation(1, "00000000000000bb0000000000000001", "disk-d", "1".repeat(16), true);
    locations.add(added);
    services.catalog.rows.put(stored.writeId(), InMemoryCatalog.withLocations(row, locations));
    var name =
        StoragePaths.shardPath(
            WriteId.parse(stored.writeId()), 1, WriteId.parse(added.attemptId()));
    services.origins.disk("disk-d").files.put(name, stored.files().get(1));
    drain("disk-b");
    var completion = heal(stored, HealCause.TRIM, PlacementStrategy.ROUND_ROBIN, List.of());
    assertThat(completion.outcome()).as("%s", completion.reason()).isEqualTo(HealOutcome.HEALTHY);
    assertThat(originIds(stored)).containsExactly("disk-a", "disk-c", "disk-d");
  }

  @Test
  @DisplayName("C6: a drain without a spare failure domain reports the block")
  void reportsBlockedDrain() throws Exception {
    blockedSegments = 7;
    drain("disk-b");
    Objects.requireNonNull(moveRequests.poll(20, SECONDS), "no second drain check");
    var status =
        await(services.env().bus().request(HealContract.STATUS, new SubsystemStatus.GetStatus()));
    assertThat(status.errorMessage()).contains("NO_SPARE_DOMAIN", "7 segments", "disk-b");
  }

  @Test
  void nodeThatDoesNotPlanReportsTheProblemOfThePlanner() throws Exception {
    var env = services.env();
    var blocked = new SubsystemStatus("heal", RunState.IDLE, Instant.EPOCH, "NO_SPARE_DOMAIN");
    env.bus().handle(HealContract.PLANNER_STATUS, _ -> Future.succeededFuture(blocked));
    var follower = new HealScheduler(env, KeyRing.of(StoredSegment.KEY), () -> false);
    new HealRequestHandler(env, follower).register();
    await(env.bus().registered());

    var status = await(env.bus().request(HealContract.STATUS, new SubsystemStatus.GetStatus()));

    assertThat(status.errorMessage()).isEqualTo("NO_SPARE_DOMAIN");
  }

  @Test
  @DisplayName("C6: an unreadable shard is verified once, then the drain task backs off")
  void drainBacksOffOnUnreadableShard() throws Exception {
    var stored = store(new ErasureLayout(2, 1), SIZE);
    services.origins.disk("disk-b").unreadable = true;
    drain("disk-b");
    var completion = heal(stored, HealCause.DRAIN, PlacementStrategy.ROUND_ROBIN, List.of());
    assertThat(completion.outcome()).isEqualTo(HealOutcome.RETRY);
    assertThat(completion.reason()).contains("cannot be read now");
    assertThat(services.origins.verified).filteredOn(check -> check.startsWith("DEEP")).hasSize(1);
  }

  @Test
  @DisplayName("T16: a bad sector on a draining origin is healed in place if the shard cannot move")
  void healsBadSectorOnDrainingOriginInPlace() throws Exception {
    var stored = store(new ErasureLayout(2, 2), SIZE);
    services.origins.disk("disk-b").onBadSectors.add(stored.name(1));
    drain("disk-b");
    var completion =
        heal(
            stored,
            HealCause.SCAN,
            PlacementStrategy.ROUND_ROBIN,
            HealFixture.damages(stored, ShardStatus.ABSENT, 1));
    assertThat(completion.outcome()).as("%s", completion.reason()).isEqualTo(HealOutcome.HEALED);
    assertThat(originIds(stored)).containsExactlyInAnyOrder("disk-a", "disk-b", "disk-c", "disk-d");
  }

  @Test
  @DisplayName("T16: a move that hits a bad sector backs off instead of succeeding")
  void moveBacksOffOnBadSector() throws Exception {
    var stored = store(new ErasureLayout(2, 2), SIZE);
    services.origins.disk("disk-b").onBadSectors.add(stored.name(1));
    var damage = HealFixture.damages(stored, ShardStatus.UNREACHABLE, 1);
    var completion = heal(stored, HealCause.REBALANCE, PlacementStrategy.ROUND_ROBIN, damage);
    assertThat(completion.outcome()).isEqualTo(HealOutcome.RETRY);
    assertThat(completion.retryMillis()).isPositive();
  }

  @Test
  @DisplayName("A5: a full check does not count a dropped replica as missing")
  void droppedReplicaIsNotMissing() throws Exception {
    var stored = store(new ErasureLayout(1, 2), SMALL);
    var row = Objects.requireNonNull(services.catalog.rows.get(stored.writeId()));
    services.catalog.rows.put(
        stored.writeId(),
        InMemoryCatalog.withLocations(row, row.segment().locations().subList(1, 3)));
    var completion = heal(stored, HealCause.REQUEST, PlacementStrategy.REPLICATED, List.of());
    assertThat(completion.outcome()).isEqualTo(HealOutcome.HEALTHY);
    assertThat(completion.verified()).isTrue();
    assertThat(Objects.requireNonNull(completion.result()).totalShards()).isEqualTo(2);
  }
}
