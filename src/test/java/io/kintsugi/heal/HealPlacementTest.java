package io.kintsugi.heal;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.PlacementHash;
import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.SettleHeal;
import io.kintsugi.contract.catalog.CatalogRegistryContract;
import io.kintsugi.contract.catalog.CatalogRegistryContract.Drain;
import io.kintsugi.contract.catalog.CatalogRegistryContract.Drains;
import io.kintsugi.contract.catalog.CatalogRegistryContract.MovesOpened;
import io.kintsugi.contract.catalog.CatalogRegistryContract.OpenMoves;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.model.SubsystemStatus;
import io.kintsugi.contract.origin.OriginContract.Place;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.WriteId;
import io.kintsugi.testing.CatalogTwin;
import io.kintsugi.testing.Neighbours;
import io.kintsugi.testing.StoredSegment;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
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
import org.junit.jupiter.params.provider.ValueSource;

/// Tests that healed and moved shards follow the bucket's placement strategy (C1, C3, C6).
class HealPlacementTest {
  private static final int SIZE = 900_000;
  private static final int SMALL = 9_000;

  private final Vertx vertx = Vertx.vertx();
  private final Neighbours near = new Neighbours(4);
  private final LinkedBlockingQueue<OpenMoves> opened = new LinkedBlockingQueue<>();

  private volatile long waiting;

  @TempDir private Path directory;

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

  private void deploy() throws Exception {
    var keyFile = Files.writeString(directory.resolve("cluster.key"), StoredSegment.KEY_HEX + "\n");
    var config = new JsonObject().put("keyFile", keyFile.toString());
    await(vertx.deployVerticle(new HealVerticle(), new DeploymentOptions().setConfig(config)));
  }

  /// Starts a drain and waits until the heal service has seen it.
  private void drain(String origin) throws Exception {
    near.origins.draining.add(origin);
    near.origins.disk(origin).draining = true;
    var bus = near.env().bus();
    var drain = new Drain(origin, "running", null, Instant.EPOCH, 1, 1, 0, 0);
    bus.handle(
        CatalogRegistryContract.LIST_DRAINS,
        _ -> Future.succeededFuture(new Drains(List.of(drain))));
    bus.handle(
        CatalogRegistryContract.OPEN_MOVES,
        request -> {
          opened.add(request);
          return Future.succeededFuture(new MovesOpened(0, waiting));
        });
    await(bus.registered());
    deploy();
    var asked = Objects.requireNonNull(opened.poll(20, SECONDS));
    assertThat(asked.from()).containsExactly(origin);
    assertThat(asked.copies()).isEqualTo(near.origins.enough);
  }

  private SettleHeal heal(StoredSegment stored, String cause, String strategy, List<Damage> known)
      throws Exception {
    near.catalog.due.add(
        new HealTask(
            1,
            1,
            0,
            "photos",
            "key",
            "version",
            near.catalog.segment(stored),
            known,
            Priority.NORMAL,
            "Background",
            cause,
            strategy));
    if (near.origins.draining.isEmpty()) {
      deploy();
    }
    return Objects.requireNonNull(near.catalog.settled.poll(20, SECONDS), "no heal result");
  }

  private StoredSegment keep(ErasureLayout layout, int sizeBytes) {
    return near.keep(HealFixture.segment(layout, sizeBytes, 1));
  }

  private List<String> places(StoredSegment stored) {
    return near.catalog.segment(stored).locations().stream().map(ShardLocation::originId).toList();
  }

  private Place asked() {
    return near.origins.placed.getLast();
  }

  @ParameterizedTest
  @ValueSource(strings = {"RoundRobin", "CostAware", "LatencyAware", "LeastLoaded", "SizeBased"})
  @DisplayName("C1: healed shards follow the bucket's strategy")
  void theBucketsStrategyCounts(String strategy) throws Exception {
    var stored = keep(new ErasureLayout(2, 1), SIZE);
    near.origins.disk("disk-b").full = true;
    near.origins.disk("disk-b").files.clear();
    var end = heal(stored, "scan", strategy, HealFixture.damages(stored, ShardStatus.MISSING, 1));
    assertThat(end.outcome()).isEqualTo("healed");
    assertThat(asked().strategy()).isEqualTo(strategy);
    assertThat(asked().repair()).isTrue();
    assertThat(asked().sizeBytes()).as("same as for the original write").isNull();
    assertThat(asked().spread()).isEqualTo(WriteId.parse(stored.writeId()).counter());
  }

  @Test
  @DisplayName("C1: ConsistentHash places healed shards by object key")
  void theKeySaysWhereItIsMended() throws Exception {
    var stored = keep(new ErasureLayout(1, 2), SMALL);
    near.origins.disk("disk-b").full = true;
    near.origins.disk("disk-b").files.clear();
    heal(stored, "scan", "ConsistentHash", HealFixture.damages(stored, ShardStatus.MISSING, 1));
    assertThat(asked().strategy()).isEqualTo("ConsistentHash");
    assertThat(asked().spread()).isEqualTo(PlacementHash.of("photos", "key-1", 0));
    assertThat(asked().sizeBytes()).as("small segments use size zero").isZero();
  }

  @ParameterizedTest
  @ValueSource(ints = {SMALL, SIZE})
  @DisplayName("C6: a drain drops a replica if every other origin has one")
  void aCopyTooManyIsGivenUp(int size) throws Exception {
    var stored = keep(new ErasureLayout(1, 3), size);
    near.origins.enough = 3;
    drain("disk-b");
    var end = heal(stored, "drain", "Replicated", List.of());
    assertThat(end.outcome()).as("%s", end.reason()).isEqualTo("healthy");
    assertThat(places(stored)).containsExactly("disk-a", "disk-c", "disk-d");
    var trim = near.catalog.absences.trims.getFirst().trims().getFirst();
    assertThat(trim.shardIndex()).isEqualTo(1);
    assertThat(trim.copies()).isEqualTo(3);
    assertThat(near.catalog.moves).isEmpty();
    assertThat(near.origins.verified.stream().filter(look -> look.startsWith("DEEP")).distinct())
        .as("remaining replicas were fully verified")
        .hasSizeGreaterThanOrEqualTo(3);
    var result = Objects.requireNonNull(end.result());
    assertThat(result.totalShards()).isEqualTo(3);
    assertThat(result.validations()).allMatch(check -> check.passed());
  }

  @Test
  @DisplayName("C3: a drain never leaves fewer copies than replication_factor")
  void whatIsNeededStays() throws Exception {
    var stored = keep(new ErasureLayout(1, 3), SMALL);
    near.origins.enough = 4;
    drain("disk-b");
    var end = heal(stored, "drain", "Replicated", List.of());
    assertThat(end.outcome()).isEqualTo("retry");
    assertThat(end.reason()).contains("3 copies would remain, but 4 are required");
    assertThat(near.catalog.absences.trims).isEmpty();
  }

  @Test
  @DisplayName("C6: a corrupt remaining replica is healed before another is dropped")
  void whatStaysIsSoundFirst() throws Exception {
    var stored = keep(new ErasureLayout(1, 3), SIZE);
    near.origins.disk("disk-a").flip(stored.name(0), 100_000);
    near.origins.enough = 3;
    drain("disk-b");
    var end = heal(stored, "drain", "Replicated", List.of());
    assertThat(end.outcome()).as("%s", end.reason()).isEqualTo("healed");
    assertThat(places(stored)).containsExactly("disk-a", "disk-c", "disk-d");
    assertThat(near.catalog.moves).hasSize(1);
    assertThat(near.catalog.absences.trims).hasSize(1);
  }

  @Test
  @DisplayName("C6: no replica is dropped while another origin is down")
  void nothingIsGivenUpForWhatCannotBeSeen() throws Exception {
    var stored = keep(new ErasureLayout(1, 3), SMALL);
    near.origins.enough = 1;
    drain("disk-b");
    near.origins.disk("disk-d").down = true;
    var end = heal(stored, "drain", "Replicated", List.of());
    assertThat(end.outcome()).isEqualTo("retry");
    assertThat(near.catalog.absences.trims).isEmpty();
  }

  @Test
  @DisplayName("C6: a replica moves to an origin that has none")
  void aFreeOriginGetsTheCopy() throws Exception {
    var stored = keep(new ErasureLayout(1, 2), SIZE);
    near.origins.enough = 1;
    drain("disk-b");
    var end = heal(stored, "drain", "Replicated", List.of());
    assertThat(end.outcome()).isEqualTo("healed");
    assertThat(places(stored)).containsExactly("disk-a", "disk-d", "disk-c");
    assertThat(near.catalog.absences.trims).isEmpty();
  }

  @Test
  @DisplayName("C6: a corrupt shard on a draining origin is healed in place if it cannot move")
  void whatCannotLeaveIsMended() throws Exception {
    var stored = keep(new ErasureLayout(2, 2), SIZE);
    near.origins.disk("disk-b").flip(stored.name(1), 100_000);
    drain("disk-b");
    var damage = HealFixture.damages(stored, ShardStatus.CORRUPT, 1);
    var end = heal(stored, "scan", "RoundRobin", damage);
    assertThat(end.outcome()).as("%s", end.reason()).isEqualTo("healed");
    assertThat(places(stored)).containsExactly("disk-a", "disk-b", "disk-c", "disk-d");
  }

  @Test
  @DisplayName("C6: a move without a destination backs off")
  void whatFindsNoRoomIsTriedLater() throws Exception {
    var stored = keep(new ErasureLayout(2, 2), SIZE);
    drain("disk-b");
    assertThat(heal(stored, "drain", "RoundRobin", List.of()).outcome()).isEqualTo("retry");
  }

  @Test
  @DisplayName("C6: a trim drops the copy on the draining origin")
  void aDrainedOriginIsNotFilledAgain() throws Exception {
    var stored = keep(new ErasureLayout(2, 1), SIZE);
    var row = Objects.requireNonNull(near.catalog.rows.get(stored.writeId()));
    var locations = new ArrayList<>(row.segment().locations());
    var added =
        new ShardLocation(1, "00000000000000bb0000000000000001", "disk-d", "1".repeat(16), true);
    locations.add(added);
    near.catalog.rows.put(stored.writeId(), CatalogTwin.with(row, locations));
    var name =
        StoragePaths.shard(WriteId.parse(stored.writeId()), 1, WriteId.parse(added.attemptId()));
    near.origins.disk("disk-d").files.put(name, stored.files().get(1));
    drain("disk-b");
    var end = heal(stored, "surplus", "RoundRobin", List.of());
    assertThat(end.outcome()).as("%s", end.reason()).isEqualTo("healthy");
    assertThat(places(stored)).containsExactly("disk-a", "disk-c", "disk-d");
  }

  @Test
  @DisplayName("C6: a drain without a spare failure domain reports the block")
  void aDrainThatStandsStillSaysWhy() throws Exception {
    waiting = 7;
    drain("disk-b");
    Objects.requireNonNull(opened.poll(20, SECONDS), "no second drain check");
    var status = await(near.env().bus().request(HealContract.STATUS, new SubsystemStatus.Ask()));
    assertThat(status.errorMessage()).contains("NO_SPARE_DOMAIN", "7 segments", "disk-b");
  }

  @Test
  @DisplayName("C6: an unreadable shard is verified once, then the drain task backs off")
  void whatCannotBeReadLeavesLater() throws Exception {
    var stored = keep(new ErasureLayout(2, 1), SIZE);
    near.origins.disk("disk-b").unreadable = true;
    drain("disk-b");
    var end = heal(stored, "drain", "RoundRobin", List.of());
    assertThat(end.outcome()).isEqualTo("retry");
    assertThat(end.reason()).contains("cannot be read now");
    assertThat(near.origins.verified).filteredOn(look -> look.startsWith("DEEP")).hasSize(1);
  }

  @Test
  @DisplayName("T16: a bad sector on a draining origin is healed in place if the shard cannot move")
  void whatCanNeitherLeaveNorBeReadIsMended() throws Exception {
    var stored = keep(new ErasureLayout(2, 2), SIZE);
    near.origins.disk("disk-b").onBadSectors.add(stored.name(1));
    drain("disk-b");
    var end =
        heal(stored, "scan", "RoundRobin", HealFixture.damages(stored, ShardStatus.ABSENT, 1));
    assertThat(end.outcome()).as("%s", end.reason()).isEqualTo("healed");
    assertThat(places(stored)).containsExactlyInAnyOrder("disk-a", "disk-b", "disk-c", "disk-d");
  }

  @Test
  @DisplayName("T16: a move that hits a bad sector backs off instead of succeeding")
  void aMoveDoesNotHammerABadSector() throws Exception {
    var stored = keep(new ErasureLayout(2, 2), SIZE);
    near.origins.disk("disk-b").onBadSectors.add(stored.name(1));
    var damage = HealFixture.damages(stored, ShardStatus.UNREACHABLE, 1);
    var end = heal(stored, "rebalance", "RoundRobin", damage);
    assertThat(end.outcome()).isEqualTo("retry");
    assertThat(end.retryMillis()).isPositive();
  }

  @Test
  @DisplayName("A5: a full check does not count a dropped replica as missing")
  void whatWasGivenUpIsNotMissed() throws Exception {
    var stored = keep(new ErasureLayout(1, 2), SMALL);
    var row = Objects.requireNonNull(near.catalog.rows.get(stored.writeId()));
    near.catalog.rows.put(
        stored.writeId(), CatalogTwin.with(row, row.segment().locations().subList(1, 3)));
    var end = heal(stored, "request", "Replicated", List.of());
    assertThat(end.outcome()).isEqualTo("healthy");
    assertThat(end.verified()).isTrue();
    assertThat(Objects.requireNonNull(end.result()).totalShards()).isEqualTo(2);
  }
}
