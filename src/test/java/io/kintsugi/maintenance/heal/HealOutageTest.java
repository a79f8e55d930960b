package io.kintsugi.maintenance.heal;

import static io.kintsugi.contract.origin.CatalogRegistryContract.COUNT_USAGE;
import static io.kintsugi.contract.origin.CatalogRegistryContract.ENQUEUE_MOVES;
import static io.kintsugi.contract.origin.CatalogRegistryContract.LIST_DRAINS;
import static io.kintsugi.contract.origin.CatalogRegistryContract.SAVE_DRAIN;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.RemapPriorities;
import io.kintsugi.contract.catalog.CatalogHealContract.TransitionTarget;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRows;
import io.kintsugi.contract.catalog.CatalogRestripeContract.TransitionsEnqueued;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.HealPolicy;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.RestripeResult;
import io.kintsugi.contract.object.ObjectContract.RestripeSegment;
import io.kintsugi.contract.object.ObjectContract.Transition;
import io.kintsugi.contract.origin.CatalogOutageContract;
import io.kintsugi.contract.origin.CatalogOutageContract.BackfillsEnqueued;
import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.origin.CatalogOutageContract.EnqueueBackfills;
import io.kintsugi.contract.origin.CatalogOutageContract.ListOutages;
import io.kintsugi.contract.origin.CatalogRegistryContract.Drain;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainList;
import io.kintsugi.contract.origin.CatalogRegistryContract.MovesEnqueued;
import io.kintsugi.contract.origin.CatalogRegistryContract.OriginUsage;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDrain;
import io.kintsugi.contract.origin.CatalogRegistryContract.UsageList;
import io.kintsugi.contract.origin.DrainState;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.origin.OutageContract;
import io.kintsugi.contract.origin.OutageContract.OutageReport;
import io.kintsugi.contract.origin.SpaceUsage;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.testing.FakeServicesVerticle;
import io.kintsugi.testing.InMemoryCatalog;
import io.kintsugi.testing.StoredSegment;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.LinkedBlockingQueue;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Tests backfill, trim and restripe around origin outages, in simulated time (T9, T10, T14).
class HealOutageTest {
  private static final int SIZE = 900_000;
  private static final int MAX_STEPS = 400;
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(2);

  private final Vertx vertx = Vertx.vertx();
  private final FakeServicesVerticle services = new FakeServicesVerticle(8);
  private final SimulatedHealVerticle verticle = new SimulatedHealVerticle();
  private final LinkedBlockingQueue<OutageReport> reports = new LinkedBlockingQueue<>();
  private final LinkedBlockingQueue<RestripeSegment> restripeRequests = new LinkedBlockingQueue<>();
  private long lastTaskId = 1_000;
  private volatile boolean lacksMd5;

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
      newScheduler.start();
      return real.bus().registered();
    }

    /// Advances the clock and returns the outage report.
    Future<OutageReport> advance(Duration duration) {
      var passed = Promise.<OutageReport>promise();
      context.runOnContext(_ -> {
        Objects.requireNonNull(time).advance(duration);
        passed.complete(Objects.requireNonNull(scheduler).outages().report());
      });
      return passed.future();
    }
  }

  @BeforeEach
  void deploy() throws Exception {
    services.catalog.sessionLeaseMillis = Duration.ofDays(1).toMillis();
    await(vertx.deployVerticle(services));
    services.env().bus().subscribe(OutageContract.OUTAGES_CHANGED, reports::add);
    services
        .env()
        .bus()
        .handle(
            ObjectContract.RESTRIPE_SEGMENT,
            request -> {
              restripeRequests.add(request);
              var transition = request.transition();
              boolean unconfirmed = lacksMd5 && transition != null && !transition.sourcesVerified();
              return Future.succeededFuture(
                  new RestripeResult(
                      unconfirmed
                          ? RestripeResult.Outcome.UNCONFIRMED
                          : RestripeResult.Outcome.RESTRIPED));
            });
    await(services.env().bus().registered());
    await(vertx.deployVerticle(verticle));
  }

  @AfterEach
  void close() throws Exception {
    await(vertx.close());
  }

  private static <T> T await(Future<T> future) throws Exception {
    return future.toCompletionStage().toCompletableFuture().get(20, SECONDS);
  }

  /// Advances one check interval at a time, with a bus round trip so that each check can finish.
  private OutageReport advance(Duration time) throws Exception {
    var report = await(verticle.advance(Duration.ZERO));
    for (var left = time; left.isPositive(); left = left.minus(CHECK_INTERVAL)) {
      report = await(verticle.advance(CHECK_INTERVAL));
      await(services.env().bus().request(CatalogOutageContract.LIST_OUTAGES, new ListOutages()));
    }
    return report;
  }

  private void advanceUntil(String origin, String state) throws Exception {
    for (int step = 0; step < MAX_STEPS; step++) {
      if (state.equals(stateOf(advance(CHECK_INTERVAL), origin))) {
        return;
      }
      reports.poll(1, MILLISECONDS);
    }
    throw new AssertionError(origin + " is not " + state + ": " + advance(CHECK_INTERVAL));
  }

  private static String stateOf(OutageReport report, String origin) {
    return report.origins().stream()
        .filter(outage -> outage.originId().equals(origin))
        .map(outage -> outage.state().label())
        .findFirst()
        .orElse("up");
  }

  private void setRebuildAfter(Duration time) {
    var heal = services.policy.heal;
    services.policy.heal =
        new HealPolicy(
            heal.version() + 1,
            8,
            300_000,
            true,
            true,
            heal.priorityMapping(),
            8,
            100,
            time.toMillis(),
            null,
            null,
            false);
    services.policy.publish(services.env());
  }

  private CompleteHeal awaitResult() throws Exception {
    advance(CHECK_INTERVAL);
    return Objects.requireNonNull(
        services.catalog.healResults.poll(20, SECONDS), "no heal has ended");
  }

  private void queueTask(StoredSegment stored, HealCause cause, List<Damage> damages) {
    services.catalog.dueTasks.add(
        new HealTask(
            ++lastTaskId,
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
            null));
  }

  private StoredSegment storeSegment() {
    return services.store(HealFixture.segment(new ErasureLayout(4, 2), SIZE, 1));
  }

  @Test
  @DisplayName("T10: an origin that flaps for an hour causes one event and no rebuild")
  @Tag("slow")
  void flappingOriginTriggersNoRebuild() throws Exception {
    storeSegment();
    var random = new Random(1);
    var disk = services.origins.disk("disk-c");
    advance(CHECK_INTERVAL);
    services.catalog.outages.rebuilds.clear();
    for (int i = 0; i < 200; i++) {
      disk.down = !disk.down;
      advance(Duration.ofSeconds(4 + random.nextInt(26)));
    }
    assertThat(services.catalog.outages.rebuilds).isEmpty();
    assertThat(services.catalog.outages.restripes).as("sweeps in over an hour").hasSizeLessThan(8);
    assertThat(services.catalog.moves).isEmpty();
    assertThat(services.catalog.outages.stored.keySet()).containsExactly("disk-c");
    assertThat(reports).as("outage events").hasSize(1);
  }

  @Test
  @DisplayName("an origin missing from the configuration is reported")
  void reportsUnconfiguredOrigin() throws Exception {
    var attic =
        new OriginRow(
            "attic",
            OriginKind.LOCAL,
            "/attic",
            OriginLifecycle.READY,
            "1",
            Instant.EPOCH,
            null,
            false);
    // The rows are read once, at startup.
    await(vertx.undeploy(verticle.deploymentID()));
    services.catalog.outages.originRows.add(new OriginRows(List.of(attic)));
    await(vertx.deployVerticle(verticle));
    advanceUntil("attic", "down");
    assertThat(Objects.requireNonNull(verticle.scheduler).subsystemStatus().errorMessage())
        .contains("attic", "configuration");
  }

  @Test
  @DisplayName("a shard on an out origin gets an additional copy on an unused origin")
  void backfillAddsCopyOnUnusedOrigin() throws Exception {
    var stored = storeSegment();
    services.origins.disk("disk-c").down = true;
    setRebuildAfter(Duration.ofSeconds(10));
    advanceUntil("disk-c", "out");
    EnqueueBackfills request = services.catalog.outages.rebuilds.poll(10, SECONDS);
    assertThat(Objects.requireNonNull(request).outOriginIds()).containsExactly("disk-c");
    assertThat(request.outCount()).isEqualTo(1);
    queueTask(stored, HealCause.BACKFILL, HealFixture.damages(stored, ShardStatus.ABSENT, 2));
    var result = awaitResult();
    assertThat(result.outcome()).isEqualTo(HealOutcome.HEALED);
    assertThat(services.catalog.moves).hasSize(1);
    assertThat(services.catalog.moves.getFirst().moves().getFirst().oldAttemptId()).isNull();
    var copies =
        services.catalog.segment(stored).locations().stream()
            .filter(location -> location.index() == 2)
            .toList();
    assertThat(copies).extracting(ShardLocation::originId).containsExactly("disk-c", "disk-g");
  }

  @Test
  @DisplayName("T16: a persistently unreadable shard is rebuilt, on the same disk if necessary")
  void rebuildsPersistentlyUnreadableShard() throws Exception {
    var stored = services.store(HealFixture.segment(new ErasureLayout(6, 2), SIZE, 1));
    services.origins.disk("disk-c").onBadSectors.add(stored.name(2));
    advance(CHECK_INTERVAL);
    queueTask(stored, HealCause.READ, HealFixture.damages(stored, ShardStatus.UNREACHABLE, 2));
    assertThat(awaitResult().outcome())
        .as("the error may be transient")
        .isEqualTo(HealOutcome.RETRY);
    assertThat(services.catalog.moves).isEmpty();
    queueTask(stored, HealCause.READ, HealFixture.damages(stored, ShardStatus.ABSENT, 2));
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALED);
    assertThat(services.catalog.moves.getFirst().moves().getFirst().oldAttemptId()).isNull();
    var copies =
        services.catalog.segment(stored).locations().stream()
            .filter(location -> location.index() == 2)
            .toList();
    assertThat(copies).extracting(ShardLocation::originId).containsExactly("disk-c");
    assertThat(copies).doesNotContain(stored.segment().locations().get(2));
  }

  @Test
  @DisplayName("T16: an unreadable shard stays queued while no origin has space")
  void unreadableShardStaysQueuedWithoutSpace() throws Exception {
    var stored = services.store(HealFixture.segment(new ErasureLayout(6, 2), SIZE, 1));
    services.origins.disk("disk-c").onBadSectors.add(stored.name(2));
    services.origins.disk("disk-c").full = true;
    advance(CHECK_INTERVAL);
    queueTask(stored, HealCause.READ, HealFixture.damages(stored, ShardStatus.ABSENT, 2));
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.RETRY);
    assertThat(services.catalog.moves).isEmpty();
  }

  @Test
  @DisplayName("T9: an origin that is already backfilled stays out but is not counted as needed")
  void backfilledOriginIsNotCountedAsNeeded() throws Exception {
    services.catalog.outages.notNeeded.add("disk-c");
    services.origins.disk("disk-c").down = true;
    services.origins.disk("disk-d").down = true;
    setRebuildAfter(Duration.ofSeconds(10));
    advanceUntil("disk-d", "out");
    var request = Objects.requireNonNull(services.catalog.outages.rebuilds.poll(10, SECONDS));
    assertThat(request.outOriginIds()).containsExactly("disk-c", "disk-d");
    assertThat(request.outCount()).isEqualTo(1);
  }

  @Test
  @DisplayName("T9: backfill is blocked and reported when outages exceed parity")
  void blocksBackfillWhenOutagesExceedParity() throws Exception {
    var stored = storeSegment();
    services.catalog.outages.rebuildResult = new BackfillsEnqueued(0, 0, 1, null);
    for (var id : List.of("disk-a", "disk-b", "disk-c")) {
      services.origins.disk(id).down = true;
    }
    setRebuildAfter(Duration.ofSeconds(10));
    advanceUntil("disk-b", "out");
    Objects.requireNonNull(services.catalog.outages.rebuilds.poll(10, SECONDS));
    var report = advance(Duration.ofSeconds(10));
    assertThat(report.code()).isEqualTo("TOO_MANY_OUT");
    queueTask(stored, HealCause.BACKFILL, HealFixture.damages(stored, ShardStatus.ABSENT, 0, 1, 2));
    var result = awaitResult();
    assertThat(result.outcome()).as("the origins may return").isEqualTo(HealOutcome.RETRY);
    assertThat(services.catalog.moves).isEmpty();
  }

  @Test
  @DisplayName("T14: corruption up to parity plus an outage is not unrecoverable")
  void corruptionPlusOutageIsRetried() throws Exception {
    var stored = storeSegment();
    services.origins.disk("disk-c").down = true;
    setRebuildAfter(Duration.ofSeconds(10));
    advanceUntil("disk-c", "out");
    Objects.requireNonNull(services.catalog.outages.rebuilds.poll(10, SECONDS));
    for (int index : new int[] {0, 5}) {
      services.origins.disk("disk-" + (char) ('a' + index)).flipBit(stored.name(index), 100_000);
    }
    queueTask(stored, HealCause.SCAN, HealFixture.damages(stored, ShardStatus.CORRUPT, 0, 5));
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.RETRY);
    services.origins.disk("disk-d").flipBit(stored.name(3), 100_000);
    services.origins.disk("disk-c").down = false;
    advanceUntil("disk-c", "up");
    queueTask(stored, HealCause.SCAN, HealFixture.damages(stored, ShardStatus.CORRUPT, 0, 3, 5));
    assertThat(awaitResult().outcome())
        .as("corruption exceeds parity")
        .isEqualTo(HealOutcome.UNRECOVERABLE);
    assertThat(services.catalog.moves).isEmpty();
  }

  @Test
  @DisplayName("without a spare failure domain the heal writes nothing and reports the block")
  void reportsMissingSpareDomain() throws Exception {
    var stored = services.store(HealFixture.segment(new ErasureLayout(6, 2), SIZE, 1));
    services.catalog.outages.rebuildResult = new BackfillsEnqueued(0, 1, 0, null);
    services.origins.disk("disk-c").down = true;
    setRebuildAfter(Duration.ofSeconds(10));
    advanceUntil("disk-c", "out");
    Objects.requireNonNull(services.catalog.outages.rebuilds.poll(10, SECONDS));
    var report = advance(Duration.ofSeconds(10));
    assertThat(report.code()).isEqualTo("NO_SPARE_DOMAIN");
    assertThat(report.segments()).isEqualTo(1);
    queueTask(stored, HealCause.BACKFILL, HealFixture.damages(stored, ShardStatus.ABSENT, 2));
    var result = awaitResult();
    assertThat(result.outcome()).isEqualTo(HealOutcome.HEALTHY);
    assertThat(result.reason()).startsWith("NO_SPARE_DOMAIN");
    assertThat(services.catalog.moves).isEmpty();
    var codes = new ArrayList<@Nullable String>();
    while (!codes.contains("NO_SPARE_DOMAIN")) {
      codes.add(Objects.requireNonNull(reports.poll(20, SECONDS), "no outage event").code());
    }
  }

  @Test
  @DisplayName("C6: a rebalance completes when no move improves the balance")
  void rebalanceCompletesWithoutProgress() throws Exception {
    var saved = new LinkedBlockingQueue<SaveDrain>();
    var rebalance = new Drain("*", DrainState.RUNNING, null, Instant.EPOCH, 0, 0, 0, 0);
    var full = new OriginUsage("disk-a", new SpaceUsage(1L << 38, 0, 1));
    var bus = services.env().bus();
    bus.handle(LIST_DRAINS, _ -> Future.succeededFuture(new DrainList(List.of(rebalance))));
    bus.handle(COUNT_USAGE, _ -> Future.succeededFuture(new UsageList(List.of(full))));
    bus.handle(ENQUEUE_MOVES, _ -> Future.succeededFuture(new MovesEnqueued(1, 0)));
    bus.handle(
        SAVE_DRAIN,
        request -> {
          saved.add(request);
          return Future.succeededFuture(new DrainList(List.of()));
        });
    await(bus.registered());
    for (int step = 0; step < MAX_STEPS && saved.isEmpty(); step++) {
      advance(CHECK_INTERVAL);
    }
    assertThat(saved).isNotEmpty();
    assertThat(saved.element().state()).isEqualTo(DrainState.DONE);
  }

  /// Adds a second copy of shard 2 on `disk-h`.
  private ShardLocation addCopy(StoredSegment stored) {
    var row = Objects.requireNonNull(services.catalog.rows.get(stored.writeId()));
    var locations = new ArrayList<>(row.segment().locations());
    var added =
        new ShardLocation(2, "00000000000000bb0000000000000001", "disk-h", "1".repeat(16), true);
    locations.add(added);
    services.catalog.rows.put(stored.writeId(), InMemoryCatalog.withLocations(row, locations));
    var name =
        StoragePaths.shardPath(
            WriteId.parse(stored.writeId()), 2, WriteId.parse(added.attemptId()));
    services.origins.disk("disk-h").files.put(name, stored.files().get(2));
    return added;
  }

  @Test
  @DisplayName("a duplicated shard is verified and its backfilled copy is dropped")
  void trimsExcessCopy() throws Exception {
    var stored = storeSegment();
    addCopy(stored);
    advance(CHECK_INTERVAL);
    queueTask(stored, HealCause.TRIM, List.of());
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALTHY);
    assertThat(services.catalog.segment(stored).locations())
        .containsExactlyElementsOf(stored.segment().locations());
    assertThat(services.origins.disk("disk-h").files).as("the file is left for GC").hasSize(1);
  }

  @Test
  @DisplayName("an excess copy is dropped to free a domain for a missing shard")
  void dropsExcessCopyToFreeDomain() throws Exception {
    var stored = services.store(HealFixture.segment(new ErasureLayout(5, 2), SIZE, 1));
    addCopy(stored);
    services.origins.disk("disk-d").down = true;
    setRebuildAfter(Duration.ofSeconds(10));
    advanceUntil("disk-d", "out");
    Objects.requireNonNull(services.catalog.outages.rebuilds.poll(10, SECONDS));
    queueTask(stored, HealCause.BACKFILL, HealFixture.damages(stored, ShardStatus.ABSENT, 3));
    var result = awaitResult();
    assertThat(result.outcome()).as("%s", result.reason()).isEqualTo(HealOutcome.HEALED);
    assertThat(services.catalog.segment(stored).locations())
        .filteredOn(location -> location.originId().equals("disk-h"))
        .extracting(ShardLocation::index)
        .containsExactly(3);
  }

  @Test
  @DisplayName("T9: an incorrectly written shard is healed before restriping")
  void healsBeforeRestriping() throws Exception {
    var stored = storeSegment();
    services.origins.disk("disk-b").files.put(stored.name(1), HealFixture.forge(stored, 1));
    queueTask(stored, HealCause.RESTRIPE, List.of());
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALED);
    var segment = Objects.requireNonNull(restripeRequests.poll()).segment();
    assertThat(segment).isEqualTo(services.catalog.segment(stored));
    for (var location : segment.locations()) {
      assertThat(
              services
                  .origins
                  .disk(location.originId())
                  .bytes(StoredSegment.name(segment, location)))
          .as("shard %s", location.index())
          .isEqualTo(stored.files().get(location.index()));
    }
  }

  @Test
  @DisplayName("T9: a segment that does not match its manifest is not restriped")
  void doesNotRestripeUnrecoverableSegment() throws Exception {
    var stored = storeSegment();
    for (int index = 0; index < 3; index++) {
      services
          .origins
          .disk("disk-" + (char) ('a' + index))
          .files
          .put(stored.name(index), HealFixture.forge(stored, index));
    }
    queueTask(stored, HealCause.RESTRIPE, List.of());
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.UNRECOVERABLE);
    assertThat(restripeRequests).isEmpty();
  }

  @Test
  @DisplayName("T9: an intact segment is restriped without a repair")
  void restripesIntactSegment() throws Exception {
    var stored = storeSegment();
    queueTask(stored, HealCause.RESTRIPE, List.of());
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALTHY);
    assertThat(Objects.requireNonNull(restripeRequests.poll()).segment())
        .isEqualTo(stored.segment());
    assertThat(services.catalog.moves).isEmpty();
  }

  @Test
  @DisplayName("damage stays queued while the intact copy's origin is unstable")
  void retriesWhileIntactCopyIsUnstable() throws Exception {
    var stored = storeSegment();
    var added = addCopy(stored);
    services.origins.disk("disk-h").down = true;
    advanceUntil("disk-h", "down");
    services.origins.disk("disk-h").down = false;
    advanceUntil("disk-h", "returning");
    services.origins.disk("disk-c").flipBit(stored.name(2), 100_000);
    var damage = HealFixture.damages(stored, ShardStatus.CORRUPT, 2);
    queueTask(stored, HealCause.SCAN, damage);
    assertThat(awaitResult().outcome())
        .as("the intact copy's origin may fail again")
        .isEqualTo(HealOutcome.RETRY);
    assertThat(services.catalog.outages.trims).isEmpty();
    advanceUntil("disk-h", "up");
    queueTask(stored, HealCause.SCAN, damage);
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALTHY);
    assertThat(services.catalog.segment(stored).locations())
        .filteredOn(location -> location.index() == 2)
        .containsExactly(added);
    assertThat(services.catalog.moves).isEmpty();
  }

  @Test
  @DisplayName("damage stays queued if the catalog refuses to drop the copy")
  void retriesWhenCatalogRefusesTrim() throws Exception {
    var stored = storeSegment();
    addCopy(stored);
    services.catalog.outages.refusesTrims = true;
    services.origins.disk("disk-c").flipBit(stored.name(2), 100_000);
    services.origins.disk("disk-f").down = true;
    advanceUntil("disk-f", "down");
    queueTask(stored, HealCause.SCAN, HealFixture.damages(stored, ShardStatus.CORRUPT, 2));
    assertThat(awaitResult().outcome()).as("one shard unreachable").isEqualTo(HealOutcome.RETRY);
    services.origins.disk("disk-f").down = false;
    advanceUntil("disk-f", "up");
    queueTask(stored, HealCause.SCAN, HealFixture.damages(stored, ShardStatus.CORRUPT, 2));
    assertThat(awaitResult().outcome()).as("all shards reachable").isEqualTo(HealOutcome.RETRY);
    assertThat(services.catalog.outages.trims).hasSize(2);
  }

  @Test
  @DisplayName("damage stays queued while the reported copy is unreachable")
  void retriesWhileReportedCopyIsUnreachable() throws Exception {
    var stored = storeSegment();
    addCopy(stored);
    services.origins.disk("disk-c").flipBit(stored.name(2), 100_000);
    services.origins.disk("disk-c").down = true;
    advanceUntil("disk-c", "down");
    queueTask(stored, HealCause.SCAN, HealFixture.damages(stored, ShardStatus.CORRUPT, 2));
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.RETRY);
  }

  @Test
  void restripesFromRemainingShardsWhileOriginIsDown() throws Exception {
    var stored = storeSegment();
    services.origins.disk("disk-b").down = true;
    queueTask(stored, HealCause.RESTRIPE, List.of());
    awaitResult();
    assertThat(Objects.requireNonNull(restripeRequests.poll()).segment().locations())
        .hasSize(stored.segment().locations().size() - 1)
        .noneMatch(location -> location.originId().equals("disk-b"));
  }

  @Test
  void backfillDoesNotWaitForASweepOfManyPages() throws Exception {
    storeSegment();
    var outages = services.catalog.outages;
    outages.restripePagesLeft.set(Long.MAX_VALUE);
    setRebuildAfter(Duration.ofSeconds(10));
    advance(Duration.ofSeconds(20));
    Awaitility.await()
        .atMost(Duration.ofMinutes(1))
        .until(() -> outages.restripePagesLeft.get() < Long.MAX_VALUE - 5_000);

    services.origins.disk("disk-c").down = true;
    advanceUntil("disk-c", "out");
    advance(Duration.ofSeconds(20));

    assertThat(outages.rebuilds.poll(10, SECONDS)).isNotNull();
  }

  @Test
  void mappingChangeReprioritizesQueue() {
    var mapping = Map.of("standard_buckets", Priority.HIGH);
    services.policy.heal =
        new HealPolicy(99, 8, 300_000, true, true, mapping, 8, 100, 0L, null, null, false);
    services.policy.publish(services.env());

    var expected = new RemapPriorities(Priority.EMERGENCY, Priority.HIGH, Priority.HIGH);
    Awaitility.await().until(() -> services.catalog.remaps.contains(expected));
  }

  private void putInArchive(String... disks) {
    for (var id : disks) {
      services.origins.disk(id).storageClass = "archive";
    }
  }

  private List<String> originsOf(StoredSegment stored) {
    return services.catalog.segment(stored).locations().stream()
        .map(ShardLocation::originId)
        .toList();
  }

  /// Uses the disks `a` to `c`.
  private StoredSegment storeNarrowSegment() {
    return services.store(HealFixture.segment(new ErasureLayout(2, 1), SIZE, 1));
  }

  private void queueTransition(StoredSegment stored) {
    putInArchive("disk-d", "disk-e", "disk-f", "disk-g", "disk-h");
    services.catalog.dueTasks.add(
        new HealTask(
            ++lastTaskId,
            1,
            0,
            "photos",
            "key",
            "version",
            services.catalog.segment(stored),
            List.of(),
            Priority.NORMAL,
            HealMode.BACKGROUND,
            HealCause.RESTRIPE,
            null,
            new TransitionTarget("archive", new ErasureLayout(2, 1))));
  }

  @Test
  void transitionReadsItsSourcesOnceAndSparesOriginsWithoutRoomOrBudget() throws Exception {
    services.origins.disk("disk-d").freeBytes = (1L << 40) / 25;
    services.origins.disk("disk-h").budgetExhausted = true;
    queueTransition(storeNarrowSegment());

    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALTHY);

    assertThat(restripeRequests)
        .extracting(RestripeSegment::transition)
        .containsExactly(new Transition("archive", List.of("disk-d", "disk-h"), false));
    assertThat(services.origins.verified).noneMatch(check -> check.startsWith("DEEP"));
  }

  @Test
  void transitionWithoutMd5HealsAnIncorrectShardFirst() throws Exception {
    lacksMd5 = true;
    var stored = storeNarrowSegment();
    services.origins.disk("disk-b").files.put(stored.name(1), HealFixture.forge(stored, 1));
    queueTransition(stored);

    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALED);

    var request = List.copyOf(restripeRequests).getLast();
    assertThat(request.transition()).isEqualTo(new Transition("archive", List.of(), true));
    assertThat(request.segment().locations()).doesNotContain(stored.segment().locations().get(1));
  }

  @Test
  void classIntoWhichMovesKeepFailingIsAFailingTask() throws Exception {
    services.catalog.outages.transitionResult =
        new TransitionsEnqueued(0, 0, List.of(), Map.of("archive", "cannot write"));
    queueTransition(storeNarrowSegment());

    awaitResult();
    advance(Duration.ofSeconds(20));

    assertThat(Objects.requireNonNull(verticle.scheduler).outages().waitingRestripes())
        .singleElement()
        .satisfies(task -> {
          assertThat(task.id()).isEqualTo("restripe/archive");
          assertThat(task.state()).isEqualTo(TaskState.FAILING);
          assertThat(Objects.requireNonNull(task.runs()).lastError()).isEqualTo("cannot write");
        });
  }

  @Test
  void transitionToAClassWithoutRoomEndsItsTaskAndWaitsWithTheReason() throws Exception {
    services.origins.disk("disk-d").freeBytes = (1L << 40) / 25;
    services.origins.disk("disk-e").down = true;
    services.origins.disk("disk-h").budgetExhausted = true;
    services.catalog.outages.transitionResult =
        new TransitionsEnqueued(0, 0, List.of("archive"), Map.of());
    queueTransition(storeNarrowSegment());

    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALTHY);
    advance(Duration.ofSeconds(20));

    assertThat(restripeRequests).isEmpty();
    assertThat(Objects.requireNonNull(services.catalog.outages.transitionRequest).candidates())
        .filteredOn(
            origin -> !origin.writable() || Objects.requireNonNull(origin.availableBytes()) < 0)
        .extracting(CandidateOrigin::originId)
        .containsExactly("disk-d", "disk-e", "disk-h");
    assertThat(Objects.requireNonNull(verticle.scheduler).outages().waitingRestripes())
        .singleElement()
        .satisfies(task -> {
          assertThat(task.id()).isEqualTo("restripe/archive");
          assertThat(task.reason())
              .contains(
                  "disk-d is full", "disk-e is down", "disk-h has used up its monthly budget");
        });
  }

  @Test
  void repairLeavesTheClassOnlyIfItHasNoRoomAndTheShardReturns() throws Exception {
    putInArchive("disk-d", "disk-e", "disk-f", "disk-g");
    var stored = storeNarrowSegment();
    for (int index : new int[] {1, 2}) {
      var disk = services.origins.disk("disk-" + (char) ('a' + index));
      disk.full = true;
      disk.files.clear();
      queueTask(stored, HealCause.SCAN, HealFixture.damages(stored, ShardStatus.MISSING, index));
      assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALED);
    }
    assertThat(originsOf(stored)).containsExactly("disk-a", "disk-h", "disk-d");

    queueTask(stored, HealCause.DRAIN, List.of());
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.RETRY);
    assertThat(originsOf(stored))
        .as("an intact shard goes nowhere else")
        .containsExactly("disk-a", "disk-h", "disk-d");

    services.origins.disk("disk-c").full = false;
    queueTask(stored, HealCause.DRAIN, List.of());
    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALED);
    assertThat(originsOf(stored)).containsExactly("disk-a", "disk-h", "disk-c");
  }

  @Test
  void outageInAnotherClassDoesNotBlockABackfill() throws Exception {
    putInArchive("disk-e", "disk-f", "disk-g", "disk-h");
    var stored = storeNarrowSegment();
    services.origins.disk("disk-c").down = true;
    services.origins.disk("disk-h").down = true;
    setRebuildAfter(Duration.ofSeconds(10));
    advanceUntil("disk-c", "out");
    var request = Objects.requireNonNull(services.catalog.outages.rebuilds.poll(10, SECONDS));
    assertThat(request.outCount()).isEqualTo(2);
    assertThat(request.outCountInClassOf("disk-c")).isEqualTo(1);

    queueTask(stored, HealCause.BACKFILL, HealFixture.damages(stored, ShardStatus.ABSENT, 2));

    assertThat(awaitResult().outcome()).isEqualTo(HealOutcome.HEALED);
    assertThat(originsOf(stored)).containsExactlyInAnyOrder("disk-a", "disk-b", "disk-c", "disk-d");
  }
}
