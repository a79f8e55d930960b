package io.kintsugi.maintenance.gc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogGcContract.GarbageShard;
import io.kintsugi.contract.catalog.CatalogGcContract.OrphanClassification;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifySample;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRow;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.maintenance.GcContract;
import io.kintsugi.contract.maintenance.GcContract.CompactionStats;
import io.kintsugi.contract.maintenance.GcContract.GcReport;
import io.kintsugi.contract.maintenance.GcContract.GetGcReport;
import io.kintsugi.contract.maintenance.GcContract.LeaveSafeMode;
import io.kintsugi.contract.maintenance.GcContract.OrphanLimitExceeded;
import io.kintsugi.contract.maintenance.GcContract.RunGc;
import io.kintsugi.contract.maintenance.GcContract.SafeModeState;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.DamageReported;
import io.kintsugi.contract.maintenance.JobContract;
import io.kintsugi.contract.maintenance.JobContract.GetJob;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests garbage collection against a fake catalog and two fake origins (T12, T18, F13).
@Timeout(60)
class GcVerticleTest {
  private static final int MAX_POLLS = 5_000;
  private static final long SESSION = 0x0123456789abcdefL;

  private final Vertx vertx = Vertx.vertx();
  private final MessageBus bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();
  private final GcFakeStore store = new GcFakeStore(bus);
  private final List<SafeModeState> safeModeEvents = new CopyOnWriteArrayList<>();
  private final List<OrphanLimitExceeded> orphanLimitEvents = new CopyOnWriteArrayList<>();

  @AfterEach
  void close() {
    vertx.close().await();
  }

  /// Uses a long period so that only manual passes run.
  private void deploy() {
    deploy(100_000);
  }

  private void deploy(int filesPerSecond) {
    bus.subscribe(GcContract.SAFE_MODE_CHANGED, safeModeEvents::add);
    bus.subscribe(GcContract.ORPHAN_LIMIT_EXCEEDED, orphanLimitEvents::add);
    bus.registered().await();
    var config =
        new JsonObject().put("periodMillis", 3_600_000).put("filesPerSecond", filesPerSecond);
    vertx
        .deployVerticle(
            new GcVerticle()
                .configure(
                    TestVerticles.PROCESS,
                    TestVerticles.override(new GcVerticle.Settings(50), config)),
            TestVerticles.onVirtualThreads())
        .await();
  }

  private GcReport run() {
    return run(new RunGc(null, false));
  }

  private GcReport run(RunGc request) {
    bus.request(GcContract.RUN_GC, request).await();
    awaitCondition(() -> !report().running());
    return report();
  }

  private GcReport report() {
    return bus.request(GcContract.GET_GC_REPORT, new GetGcReport()).await();
  }

  private TaskSummary job(TaskKind kind) {
    return bus.request(JobContract.of(kind, null), new GetJob()).await().job();
  }

  private SubsystemStatus status() {
    return bus.request(GcContract.STATUS, new SubsystemStatus.GetStatus()).await();
  }

  private void awaitCondition(BooleanSupplier condition) {
    for (int i = 0; i < MAX_POLLS && !condition.getAsBoolean(); i++) {
      vertx.timer(10, TimeUnit.MILLISECONDS).await();
    }
    assertThat(condition.getAsBoolean()).isTrue();
  }

  private static GarbageShard garbageShard(int number, boolean packed) {
    return new GarbageShard(id(number), 0, id(1000 + number), packed ? OLD_PACK : null, 70);
  }

  private static String id(int counter) {
    return new WriteId(SESSION, counter).toString();
  }

  private static String name(int number) {
    return StoragePaths.shardPath(
        new WriteId(SESSION, number), 0, new WriteId(SESSION, 1000 + number));
  }

  private void addGarbage(String origin, int count) {
    store.catalog.garbage.put(
        origin,
        new CopyOnWriteArrayList<>(
            IntStream.range(0, count).mapToObj(i -> garbageShard(i, false)).toList()));
  }

  private static String state(GcReport report, int origin) {
    return report.origins().get(origin).state();
  }

  @Test
  void deletesGarbageInWriteOrderAndConfirmsItInBatches() {
    addGarbage("a", 522);
    Collections.reverse(store.catalog.garbage.getOrDefault("a", List.of()));
    deploy();
    var report = run();
    assertThat(store.log)
        .startsWith("retire")
        .containsSubsequence("a remove " + name(0), "a remove " + name(521));
    assertThat(store.log)
        .filteredOn(line -> line.startsWith("a confirmed"))
        .containsExactly(
            "a confirmed 250, 25000 bytes",
            "a confirmed 250, 25000 bytes",
            "a confirmed 22, 2200 bytes");
    assertThat(store.catalog.garbage.get("a")).isEmpty();
    assertThat(state(report, 0)).isEqualTo("done");
  }

  private void awaitPasses(int count) {
    int target = Collections.frequency(store.log, "retire") + count;
    awaitCondition(() -> Collections.frequency(store.log, "retire") >= target);
  }

  @Test
  void passThatWaitsForTheCatalogIsNoProblem() {
    deployWithShortPeriod();
    awaitPasses(1);
    store.fake.changeLog.fenceStates.add(FenceCode.CHECKING);
    await().until(() -> job(TaskKind.GC).state() == TaskState.WAITING);
    assertThat(status().errorMessage()).isNull();
  }

  private void deployWithShortPeriod() {
    var config = new JsonObject().put("periodMillis", 2);
    vertx
        .deployVerticle(
            new GcVerticle()
                .configure(
                    TestVerticles.PROCESS,
                    TestVerticles.override(new GcVerticle.Settings(50), config)),
            TestVerticles.onVirtualThreads())
        .await();
  }

  @Test
  void idleNodeLeavesItsOriginsAloneUntilItIsActiveAgain() {
    deployWithShortPeriod();
    bus.publish(MemberContract.IDLE_CHANGED, new MemberContract.IdleState(true));
    awaitPasses(15);
    int inventories = store.ballastChecks.get();
    awaitPasses(15);
    assertThat(store.ballastChecks).hasValue(inventories);

    bus.publish(MemberContract.IDLE_CHANGED, new MemberContract.IdleState(false));
    awaitCondition(() -> store.ballastChecks.get() > inventories);
  }

  @Test
  void exhaustedSpaceStartsUnthrottledPass() {
    addGarbage("a", 150);
    deploy(1);
    bus.publish(OriginContract.SPACE_EXHAUSTED, new OriginContract.SpaceExhausted());
    awaitCondition(() -> store.log.contains("a sparse? 80"));
    assertThat(store.catalog.garbage.get("a")).isEmpty();
  }

  @Test
  void failedWriteStartsPass() {
    addGarbage("a", 3);
    deploy();
    bus.publish(GcContract.GARBAGE_DUE, new GcContract.GarbageDue());
    awaitCondition(() -> store.catalog.garbage.getOrDefault("a", List.of()).isEmpty());
  }

  @Test
  void confirmsPackedGarbageWithoutOriginIo() {
    store.catalog.garbage.put("a", new CopyOnWriteArrayList<>(List.of(garbageShard(1, true))));
    deploy();
    run();
    assertThat(store.log).contains("a confirmed 1, 0 bytes").noneMatch(l -> l.contains("remove"));
  }

  @Test
  @DisplayName("packed garbage is released without throttling")
  void doesNotThrottlePackedGarbage() {
    store.catalog.garbage.put(
        "a",
        new CopyOnWriteArrayList<>(
            IntStream.range(0, 6_400).mapToObj(i -> garbageShard(i, true)).toList()));
    deploy(10);
    run();
    assertThat(store.catalog.garbage.get("a")).isEmpty();
  }

  @Test
  void downOriginKeepsGarbageAndDoesNotBlockOthers() {
    addGarbage("a", 3);
    addGarbage("b", 3);
    store.down.add("a");
    deploy();
    var report = run();
    assertThat(store.catalog.garbage.get("a")).hasSize(3);
    assertThat(store.catalog.garbage.get("b")).isEmpty();
    assertThat(state(report, 0)).startsWith("failed: ");
    assertThat(state(report, 1)).isEqualTo("done");
    store.down.clear();
    run();
    assertThat(store.catalog.garbage.get("a")).isEmpty();
  }

  @Test
  @DisplayName("A2: repeated GC failures on an origin are reported")
  void reportsRepeatedFailures() {
    addGarbage("a", 3);
    store.down.add("a");
    deploy();
    run();
    assertThat(status().errorMessage()).isNull();
    run();
    run();
    assertThat(status().errorMessage()).startsWith("GC keeps failing on a: ");
    assertThat(job(TaskKind.GC).state()).isEqualTo(TaskState.FAILING);
    assertThat(job(TaskKind.GC).reason()).startsWith("a: ");
    store.down.clear();
    run();
    assertThat(job(TaskKind.GC).state()).isEqualTo(TaskState.IDLE);
    assertThat(status().errorMessage()).isNull();
  }

  @Test
  void skipsUndeletableFileWithoutConfirming() {
    addGarbage("a", 130);
    store.undeletable.add(name(0));
    store.undeletable.add(name(70));
    deploy();
    run();
    assertThat(store.catalog.garbage.get("a"))
        .containsExactly(garbageShard(0, false), garbageShard(70, false));
  }

  @Test
  void appliesAndRecordsOrphanDecisions() {
    store.catalog.orphanDecisions.put(
        "a", new OrphanClassification(List.of(name(1)), List.of(name(2)), List.of(name(3)), null));
    deploy();
    run();
    assertThat(store.log)
        .containsSubsequence(
            "a restore " + name(2),
            "a quarantine " + name(1),
            "a remove " + name(3),
            "a recorded quarantined=[%s] resolved=[%s, %s] freed=100"
                .formatted(name(1), name(2), name(3)));
  }

  @Test
  void ignoresOpenPacks() {
    deploy();
    run();
    assertThat(store.log)
        .contains("a seen packs/0000000000000001-1", "a held packs/0000000000000001-0")
        .doesNotContain("a seen packs/0000000000000001-2");
  }

  @Test
  void safeModeLastsUntilOriginIsHealthyAndVerified() {
    deploy();
    addGarbage("a", 3);
    addGarbage("b", 3);
    store.catalog.verifyStats.put("a", List.of(new VerifySample("a", 1000, 101)));
    bus.publish(HealContract.DAMAGE_REPORTED, new DamageReported(HealCause.SCAN, 101));
    awaitCondition(() -> !safeModeEvents.isEmpty());
    var reason = "101 of the last 1000 verified shards were corrupt or stale";
    assertThat(safeModeEvents).containsExactly(new SafeModeState("a", reason));
    awaitCondition(() -> store.originSafeModes.containsKey("a"));
    assertThat(store.catalog.storedSafeModes).containsEntry("a", reason);
    assertThat(status().errorMessage()).isEqualTo("a is in safe mode: " + reason);
    run();
    assertThat(store.catalog.garbage.get("a")).hasSize(3);
    assertThat(store.catalog.garbage.get("b")).isEmpty();

    assertThat(leaveSafeMode(false).reason())
        .startsWith(reason + "; cannot leave safe mode: a scan must verify 500 shards");
    store.catalog.verifyStats.put(
        "a", List.of(new VerifySample("a", 500, 0), new VerifySample("a", 1000, 101)));
    store.catalog.samplesInSafeMode = 1;
    store.unhealthy.add("a");
    assertThat(leaveSafeMode(false).reason())
        .isEqualTo(reason + "; cannot leave safe mode: origin is unhealthy");
    assertThat(store.catalog.storedSafeModes).containsKey("a");
    store.unhealthy.clear();
    assertThat(leaveSafeMode(false)).isEqualTo(new SafeModeState("a", null));
    assertThat(store.originSafeModes).isEmpty();
    assertThat(store.catalog.storedSafeModes).isEmpty();
    assertThat(status().errorMessage()).isNull();
    run();
    assertThat(store.catalog.garbage.get("a")).isEmpty();
  }

  private SafeModeState leaveSafeMode(boolean force) {
    return bus.request(GcContract.LEAVE_SAFE_MODE, new LeaveSafeMode("a", force)).await();
  }

  @Test
  void forceLeavesSafeMode() {
    store.catalog.storedSafeModes.put("a", "corruption");
    store.unhealthy.add("a");
    deploy();
    assertThat(leaveSafeMode(true)).isEqualTo(new SafeModeState("a", null));
    assertThat(store.catalog.storedSafeModes).isEmpty();
  }

  @Test
  void restoresSafeModeAtStartup() {
    store.catalog.storedSafeModes.put("a", "corruption");
    deploy();
    assertThat(store.originSafeModes).containsEntry("a", "corruption");
    assertThat(store.log).isEmpty();
  }

  @Test
  void downOriginInSafeModeDoesNotAffectOthers() {
    store.catalog.storedSafeModes.put("a", "corruption");
    store.down.add("a");
    store.catalog.verifyStats.put("b", List.of(new VerifySample("b", 1000, 10)));
    addGarbage("b", 3);
    deploy();
    assertThat(state(run(), 1)).isEqualTo("done");
    assertThat(store.catalog.garbage.get("b")).isEmpty();
    store.catalog.verifyStats.put("b", List.of(new VerifySample("b", 1000, 500)));
    run();
    assertThat(store.originSafeModes).containsKey("b");
    store.down.clear();
    run();
    assertThat(store.originSafeModes).containsEntry("a", "corruption");
  }

  @Test
  void skipsOriginOverOrphanLimitUntilConfirmed() {
    store.catalog.orphans.put("a", 5000L);
    addGarbage("a", 1);
    deploy();
    assertThat(state(run(), 0)).startsWith("skipped: 5000 of 10000 files");
    assertThat(store.log).noneMatch(line -> line.startsWith("a "));
    run();
    awaitCondition(() -> !orphanLimitEvents.isEmpty());
    assertThat(orphanLimitEvents).containsExactly(new OrphanLimitExceeded("a", 5000, 5000));
    assertThat(status().errorMessage()).startsWith("a is skipped: ");
    assertThat(state(run(new RunGc("a", false)), 0)).isEqualTo("done");
    assertThat(store.catalog.garbage.get("a")).isEmpty();
    assertThat(status().errorMessage()).isNull();
  }

  @Test
  void rejectsConfirmationForUnknownOrigin() {
    deploy();
    assertThatThrownBy(() -> run(new RunGc("nope", false)))
        .isInstanceOfSatisfying(
            KintsugiException.class,
            failure -> assertThat(failure.code()).isEqualTo(FailureCode.NOT_FOUND))
        .hasMessageContaining("nope");
  }

  @Test
  void startsOnlyAfterAnotherNodeGivesUpLease() {
    addGarbage("a", 3);
    store.catalog.leases.otherHolder = "node-2/1";
    store.catalog.leases.leaseMillis = 200;
    deploy();
    assertThatThrownBy(this::run).hasMessageContaining("No handler");
    assertThat(store.log).isEmpty();
    store.catalog.leases.otherHolder = null;
    await().ignoreExceptions().until(() -> run() != null);
    run();
    assertThat(store.catalog.garbage.get("a")).isEmpty();
  }

  private static final String OLD_PACK = "packs/0000000000000001-1";

  private void addSparsePack(int records) {
    var rows = new CopyOnWriteArrayList<RecordRow>();
    for (int i = 0; i < records; i++) {
      rows.add(
          new RecordRow(
              id(i), 0, id(5000 + i), "incarnation-a", 64L * i, 60, "ab".repeat(32), true, 10));
    }
    store.packs.liveRecords.put(OLD_PACK, rows);
  }

  @Test
  void compactsSparsePack() {
    addSparsePack(150);
    deploy();
    var report = run();
    assertThat(store.packs.liveRecords.get(OLD_PACK)).isEmpty();
    assertThat(store.log)
        .containsSubsequence("a sparse? 50", "a copies 64", "a copies 64", "a copies 22");
    var moves = store.packs.moves.stream().flatMap(m -> m.moves().stream()).toList();
    assertThat(moves).hasSize(150);
    assertThat(moves.stream().map(m -> m.attemptId()).distinct()).hasSize(150);
    assertThat(moves.getFirst().oldAttemptId()).isEqualTo(id(5000));
    assertThat(moves.getFirst().attemptId()).startsWith(GcFakePacks.SESSION);
    assertThat(moves.getFirst().packed()).isEqualTo(new PackLocation(GcFakePacks.NEW_PACK, 0, 60));
    assertThat(report.origins().getFirst().compaction())
        .isEqualTo(new CompactionStats(0, 0, null, 150, 150 * 60));
    assertThat(report.origins().get(1).compaction()).isEqualTo(CompactionStats.NONE);
  }

  @Test
  void compactionReportsDamagedRecordWithoutMovingIt() {
    addSparsePack(3);
    store.packs.statusByOffset.put(64L, ShardStatus.CORRUPT);
    deploy();
    var report = run();
    assertThat(store.packs.liveRecords.get(OLD_PACK)).hasSize(1);
    assertThat(store.packs.damages)
        .containsExactly(
            new Damage(id(1), 0, id(5001), "a", ShardStatus.CORRUPT, false, "flipped"));
    assertThat(store.packs.verifyStats).containsExactly(new VerifySample("a", 3, 1));
    assertThat(report.origins().getFirst().compaction().sparsePacks()).isEqualTo(1);
  }

  @Test
  void compactionStopsWhenOriginIsFull() {
    addSparsePack(150);
    store.packs.full = true;
    addGarbage("a", 3);
    deploy();
    assertThat(state(run(), 0)).isEqualTo("done");
    assertThat(store.catalog.garbage.get("a")).isEmpty();
    assertThat(store.packs.liveRecords.get(OLD_PACK)).hasSize(150);
    assertThat(store.log).containsOnlyOnce("a copies 64");
    assertThat(job(TaskKind.GC).reason()).isNull();
    assertThat(job(TaskKind.COMPACTION).reason()).startsWith("a: ");
  }

  @Test
  void retriesMoveAfterLostResponse() {
    addSparsePack(3);
    store.packs.lostResponses.set(1);
    deploy();
    run();
    assertThat(store.packs.moves).hasSize(2);
    assertThat(store.packs.moves.get(1)).isEqualTo(store.packs.moves.get(0));
    assertThat(store.packs.liveRecords.get(OLD_PACK)).isEmpty();
  }

  @Test
  void recopiesUnderNewNamesAfterRejectedMove() {
    addSparsePack(3);
    store.packs.refuseMoves = true;
    deploy();
    run();
    assertThat(store.packs.liveRecords.get(OLD_PACK)).hasSize(3);
    store.packs.refuseMoves = false;
    run();
    assertThat(store.packs.liveRecords.get(OLD_PACK)).isEmpty();
    var attempts =
        store.packs.moves.stream()
            .flatMap(m -> m.moves().stream())
            .map(move -> move.attemptId())
            .toList();
    assertThat(attempts).hasSize(6).doesNotHaveDuplicates();
  }
}
