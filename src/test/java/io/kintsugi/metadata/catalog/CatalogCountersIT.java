package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.CLOSE_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.GET_DURABILITY;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogGcContract.CONFIRM_DELETED;
import static io.kintsugi.contract.catalog.CatalogGcContract.LIST_GARBAGE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogGcContract.MOVE_RECORDS;
import static io.kintsugi.contract.catalog.CatalogGcContract.RETIRE_SEGMENTS;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.COMPLETE_HEAL;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.BEGIN_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FINISH_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.REPLAY_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.RESTORE_TABLES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_FENCE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.ACQUIRE_LEASE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.GC_LEASE;
import static io.kintsugi.contract.origin.CatalogRegistryContract.COUNT_USAGE;
import static io.kintsugi.contract.origin.CatalogRegistryContract.SAVE_DRAIN;
import static io.kintsugi.metadata.catalog.CounterAudit.assertReportsMatchRecount;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.ClassShare;
import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.ConfirmDeleted;
import io.kintsugi.contract.catalog.CatalogGcContract.GetGarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.ListGarbageShards;
import io.kintsugi.contract.catalog.CatalogGcContract.MoveRecords;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordMove;
import io.kintsugi.contract.catalog.CatalogGcContract.RetireSegments;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.GetHealQueue;
import io.kintsugi.contract.catalog.CatalogHealContract.HealQueueStats;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.FinishRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.RestoreTables;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.CauseBacklog;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.GetHealBacklog;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.CatalogOutageContract;
import io.kintsugi.contract.origin.CatalogOutageContract.EnqueueBackfills;
import io.kintsugi.contract.origin.CatalogRegistryContract.CountUsage;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDrain;
import io.kintsugi.contract.origin.DrainState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.metadata.catalog.CatalogRebuildIT.RandomWorkload;
import io.vertx.core.json.JsonObject;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests that the reports, which are made from counters, equal a full recount or are unknown.
class CatalogCountersIT {
  private static final String INCARNATION = CatalogFixture.ORIGIN_INCARNATION;
  private static final String PACK = "packs/" + "b".repeat(16) + "-";
  private static final long SEED = Long.getLong("kintsugi.counters.seed", 1);
  private static final int STEPS = Integer.getInteger("kintsugi.counters.steps", 18);
  private static final JsonObject IN_BACKGROUND = new JsonObject().put("counterPauseMillis", 50);
  private static final JsonObject NO_GRACE = new JsonObject().put("graceMillis", 0);

  @Test
  @DisplayName("G5: the reports equal a recount after every operation and after a journal replay")
  void reportsMatchRecountAfterEveryOperation() throws SQLException {
    try (var catalog = new CatalogFixture(NO_GRACE);
        var follower = new CatalogFixture()) {
      var workload = new RandomWorkload(catalog, SEED);
      var maintenance = new RandomMaintenance(catalog, new Random(SEED));
      long replayedSeq = 0;
      for (int step = 0; step < STEPS; step++) {
        workload.run(4);
        assertReportsMatchRecount(catalog);
        maintenance.run(step);
        assertReportsMatchRecount(catalog);
        if (step % 9 == 8) {
          replayedSeq = replay(catalog, follower, replayedSeq);
          assertReportsMatchRecount(follower);
        }
      }
      assertThat(catalog.sql("SELECT count(*) FROM counted_owner"))
          .as("purged owners are forgotten")
          .isLessThanOrEqualTo(catalog.sql("SELECT count(*) FROM segment"));
      replay(catalog, follower, 0);
      assertReportsMatchRecount(follower);
    }
  }

  @Test
  void reportCountsWhatEachClassHoldsAndAwaits() {
    try (var catalog = new CatalogFixture()) {
      catalog.createBucket("photos");
      catalog.sql("UPDATE bucket SET k = 1, m = 2");
      catalog.sql(
          "INSERT INTO origin (origin_id, kind, path, state, incarnation) SELECT 'o' || n, 'local', '/' || n, 'ready', '%s' FROM generate_series(0, 2) n"
              .formatted(INCARNATION));
      var session = catalog.openSession();
      var layout = new ErasureLayout(1, 1);
      var segment = catalog.segment(session, 0, 0, 100, layout).withStorageClass("fast");
      catalog.sql(
          "INSERT INTO storage_class (name, origins, k, m) VALUES ('fast', '{o0,o1}', 1, 1)");
      catalog.call(
          COMMIT_OBJECT,
          CatalogFixture.commitRequest(
              session, "photos", "a", WritePrecondition.NONE, List.of(segment)));
      Supplier<BucketDurability> report = () -> catalog.freshDurability().buckets().getFirst();
      var held = new ClassShare("fast", layout, 1, 100, 0, 0, 1, 0, 0);
      var awaited = new ClassShare("STANDARD", new ErasureLayout(1, 2), 0, 0, 0, 0, null, 1, 100);

      assertThat(report.get().classes()).containsExactly(awaited, held);
      assertThat(report.get().countDegraded()).as("it has the parity of its class").isZero();

      catalog.call(UPDATE_BUCKET, UpdateBucket.ofStorageClass("photos", "fast"));
      assertThat(report.get().classes()).containsExactly(held);
      assertThat(report.get().layout()).isEqualTo(layout);

      catalog.sql("UPDATE version SET storage_class = 'STANDARD'");
      assertThat(report.get().classes()).containsExactly(awaited, held);
      assertThat(catalog.sql("SELECT sum(k) FROM counted_copy")).isEqualTo(2);

      catalog.sql("UPDATE version SET storage_class = 'fast'");
      catalog.sql("UPDATE storage_class SET origins = '{o0,o2}'");
      catalog.downOrigins.add("o0");
      assertThat(report.get().classes())
          .containsExactly(new ClassShare("fast", layout, 1, 100, 1, 0, 0, 1, 100));
      assertThat(report.get().countDegraded()).isOne();
      assertThat(catalog.sql("SELECT count(*) FROM (" + CounterAudit.MISMATCHES + ") m")).isZero();
    }
  }

  /// Starts from an empty catalog if `afterSeq` is 0, and returns the last sequence number.
  private static long replay(CatalogFixture source, CatalogFixture target, long afterSeq) {
    target.call(SET_FENCE, new SetFence(FenceCode.REBUILDING, "test", null));
    target.call(BEGIN_REBUILD, new BeginRebuild(afterSeq == 0));
    var changes = source.call(READ_CHANGES, new ReadChanges(afterSeq, 10_000, 1 << 28)).changes();
    target.call(REPLAY_CHANGES, new ReplayChanges(changes, false));
    target.call(RESTORE_TABLES, new RestoreTables(CatalogJournalContract.NO_EPOCH));
    long seq = target.call(FINISH_REBUILD, new FinishRebuild()).seq();
    target.call(SET_FENCE, new SetFence(FenceCode.READY, null, null));
    return seq;
  }

  /// The operations that [RandomWorkload] leaves out, most of which are not journaled.
  private record RandomMaintenance(CatalogFixture catalog, Random random) {
    void run(int step) throws SQLException {
      var origin = "o" + random.nextInt(3);
      switch (step % 9) {
        case 0 -> setVersioning(random.nextBoolean() ? "Enabled" : "Suspended");
        case 1 -> compactPackedObject();
        case 2 -> reportDamage();
        case 3 -> collectGarbage();
        case 4 -> completeHeals();
        case 5 -> catalog.call(SAVE_DRAIN, new SaveDrain(origin, DrainState.RUNNING, null));
        case 6 -> recordDeepScan(Instant.now().plusSeconds(step));
        case 7 -> {
          catalog.downOrigins.clear();
          catalog.downOrigins.add(origin);
        }
        default ->
            catalog.sql(
                "UPDATE origin SET incarnation = '%s' WHERE origin_id = 'o7'"
                    .formatted(random.nextBoolean() ? INCARNATION : "00000000000000bb"));
      }
    }

    private void setVersioning(String mode) {
      catalog.call(UPDATE_BUCKET, new UpdateBucket("photos", null, null, null, null, null, mode));
    }

    private long gcEpoch() {
      return catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "me")).epoch();
    }

    private Segment put(String key, boolean packed) {
      var session = catalog.openSession();
      var files = catalog.segment(session, 0, 0, 100, new ErasureLayout(1, 2));
      var record = new PackLocation(PACK + 1, 0, files.shardBytes());
      var segment =
          files.withLocations(
              files.locations().stream()
                  .map(l ->
                      new ShardLocation(
                          l.index(),
                          l.attemptId(),
                          l.originId(),
                          INCARNATION,
                          true,
                          packed ? record : null))
                  .toList());
      catalog.call(
          COMMIT_OBJECT,
          CatalogFixture.commitRequest(
              session, "photos", key, WritePrecondition.NONE, List.of(segment)));
      catalog.call(CLOSE_SESSION, new CloseSession(session));
      return segment;
    }

    private void compactPackedObject() throws SQLException {
      var segment = put("packed", true);
      recordDeepScan(Instant.now());
      assertReportsMatchRecount(catalog);
      var session = catalog.openSession();
      var move =
          new RecordMove(
              segment.writeId(),
              0,
              segment.locations().getFirst().attemptId(),
              catalog.nextId(session),
              new PackLocation("packs/" + session + "-1", 0, segment.shardBytes()));
      var request = new MoveRecords(gcEpoch(), session, "o0", INCARNATION, PACK + 1, List.of(move));
      assertThat(catalog.call(MOVE_RECORDS, request).moved()).isEqualTo(1);
    }

    private void reportDamage() throws SQLException {
      var segment = put("damaged", false);
      assertReportsMatchRecount(catalog);
      var damages =
          segment.locations().stream()
              .limit(1 + random.nextInt(3))
              .map(l ->
                  new Damage(
                      segment.writeId(),
                      l.index(),
                      l.attemptId(),
                      l.originId(),
                      ShardStatus.CORRUPT,
                      false,
                      "flipped"))
              .toList();
      catalog.call(REPORT_DAMAGE, new ReportDamage(damages, HealCause.SCAN, null, null));
    }

    private void completeHeals() {
      catalog.sql("UPDATE heal_task SET owner = NULL, lease_until = NULL WHERE state = 'open'");
      for (var task :
          catalog.call(CLAIM_HEALS, new ClaimHeals("me", 1000, 60_000, false, null)).tasks()) {
        catalog.call(
            COMPLETE_HEAL,
            new CompleteHeal(
                task.taskId(),
                task.attempt(),
                "me",
                HealOutcome.HEALED,
                null,
                null,
                0,
                random.nextBoolean()));
      }
    }

    private void collectGarbage() throws SQLException {
      catalog.call(RETIRE_SEGMENTS, new RetireSegments(gcEpoch(), 1000, false));
      assertReportsMatchRecount(catalog);
      for (int i = 0; i < 8; i++) {
        var request = new ListGarbageShards(gcEpoch(), "o" + i, INCARNATION, 0, 1000, false);
        var shards = catalog.call(LIST_GARBAGE_SHARDS, request).shards();
        if (!shards.isEmpty() && random.nextInt(4) > 0) {
          catalog.call(CONFIRM_DELETED, new ConfirmDeleted("o" + i, INCARNATION, shards, 1));
        }
      }
    }

    private void recordDeepScan(Instant at) {
      catalog.sql(
          """
          INSERT INTO coverage SELECT DISTINCT partition_id, origin_id, 'deep', '%1$s'::timestamptz
            FROM segment JOIN location USING (write_id)
          ON CONFLICT (partition_id, origin_id, depth) DO UPDATE SET at = greatest(coverage.at, excluded.at);
          INSERT INTO pack_coverage SELECT DISTINCT origin_id, container, 'deep', '%1$s'::timestamptz
            FROM location WHERE container IS NOT NULL ON CONFLICT DO NOTHING
          """
              .formatted(at));
    }
  }

  @Test
  void twoNodesCountAndStartOverWhileOneWrites() throws SQLException {
    try (var catalog = new CatalogFixture();
        var other = CatalogFixture.onSameDatabase(catalog, IN_BACKGROUND)) {
      var workload = new RandomWorkload(catalog, SEED);
      var writes = CompletableFuture.runAsync(() -> workload.run(40), Thread::startVirtualThread);
      for (int round = 0; !writes.isDone(); round++) {
        if (round == 3) {
          catalog.sql("SELECT 1 FROM reset_counters()");
        }
        catalog.call(COUNT_USAGE, new CountUsage());
      }
      writes.join();
      assertReportsMatchRecount(other);
    }
  }

  @Test
  @DisplayName("G5: reports are unknown while the counters are far behind, and writes continue")
  void reportsAreUnknownWhileCountersAreFarBehind() throws SQLException {
    try (var catalog = new CatalogFixture(IN_BACKGROUND);
        var lockHolder = catalog.connect();
        var statement = lockHolder.createStatement()) {
      var workload = new RandomWorkload(catalog, SEED);
      assertReportsMatchRecount(catalog);
      lockHolder.setAutoCommit(false);
      statement.execute("SELECT FROM counter_state FOR UPDATE");
      workload.run(20);
      catalog.sql("SELECT 1 FROM queue_recount(array_fill(gen_random_uuid(), ARRAY[100001]))");
      assertUnknown(catalog);
      lockHolder.commit();
      awaitCounted(catalog);
      assertReportsMatchRecount(catalog);

      catalog.sql("INSERT INTO rebuild DEFAULT VALUES");
      assertUnknown(catalog);
    }
  }

  @Test
  @DisplayName("G5: reports are unknown during the first pass over a large catalog")
  void reportsAreUnknownDuringFirstPass() {
    try (var catalog = new CatalogFixture()) {
      // Like the rows from before an upgrade, these are not queued.
      catalog.sql(
          """
          INSERT INTO segment (write_id, owner_id, partition_id, ordinal, at_offset, size_bytes, k, m,
                               footer_bytes, footer_sha256, shard_sha256, shard_bytes, packed)
          SELECT id, id, 0, 0, 0, 1, 1, 1, 0, '', '', 1, true
            FROM generate_series(1, 100001) n, CAST(lpad(n::text, 32, '0') AS uuid) id
          """);
      assertUnknown(catalog);
    }
  }

  @Test
  void backgroundJobCountsRowsFromBeforeTheUpgrade() throws SQLException {
    try (var catalog = new CatalogFixture(IN_BACKGROUND)) {
      new RandomWorkload(catalog, SEED).run(30);
      catalog.sql("SELECT reset_counters(); DELETE FROM recount_queue");
      awaitCounted(catalog);
      assertReportsMatchRecount(catalog);
    }
  }

  @Test
  void healQueueAndGarbageAreReportedWithoutReadingTheirRows() throws SQLException {
    try (var catalog = new CatalogFixture();
        var lockHolder = catalog.connect();
        var statement = lockHolder.createStatement()) {
      catalog.sql(
          """
          INSERT INTO origin (origin_id, kind, path, state, incarnation) VALUES ('o0', 'local', '/', 'ready', 'aa');
          DO $$ BEGIN FOR n IN 1..1200 LOOP
            INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)
              VALUES (gen_random_uuid(), 'scan', 0, 'Background', 1);
            INSERT INTO garbage_shard VALUES (gen_random_uuid(), 0, gen_random_uuid(), 'o0', 'aa', NULL, 5, now());
          END LOOP; END $$;
          INSERT INTO segment (write_id, owner_id, partition_id, ordinal, at_offset, size_bytes, k, m,
                               footer_bytes, footer_sha256, shard_sha256, shard_bytes, live)
          SELECT gen_random_uuid(), gen_random_uuid(), 0, 0, 0, 1, 1, 1, 0, '', '', 1, n > 7
            FROM generate_series(1, 9) n;
          UPDATE heal_task SET due = now() + interval '1 hour', reason = 'no space' WHERE task_id <= 30;
          UPDATE heal_task SET unrecoverable = true WHERE task_id <= 10;
          UPDATE heal_task SET owner = 'me', lease_until = now() + interval '1 hour' WHERE task_id IN (31, 32);
          UPDATE heal_task SET owner = 'me', lease_until = now() + interval '10 ms' WHERE task_id = 33;
          UPDATE heal_task SET state = 'done', completed = now() - interval '1 hour' WHERE task_id > 1100;
          SELECT pg_sleep(0.01)
          """);
      assertThat(catalog.sql("SELECT count(*) FROM heal_task_count")).as("merged").isLessThan(300);
      assertThat(catalog.sql("SELECT count(*) FROM garbage_count")).as("merged").isLessThan(300);
      lockHolder.setAutoCommit(false);
      for (var change :
          List.of("1", "merge_heal_task_counts(), merge_garbage_counts()", "recount_work()")) {
        catalog.sql("SELECT 1, " + change);
        statement.execute("LOCK heal_task, garbage_shard, segment");
        assertThat(catalog.call(CatalogHealContract.GET_HEAL_QUEUE, new GetHealQueue()))
            .isEqualTo(new HealQueueStats(1068, 20, 2, 10, 0, 0));
        var garbage = catalog.call(CatalogGcContract.GET_GARBAGE_STATS, new GetGarbageStats());
        assertThat(garbage.deadSegments()).isEqualTo(7);
        assertThat(garbage.origins().getFirst().garbageShards()).isEqualTo(1200);
        assertThat(garbage.origins().getFirst().garbageBytes()).isEqualTo(6000);
        lockHolder.rollback();
        assertThat(
                catalog
                    .call(CatalogRepairHistoryContract.GET_HEAL_BACKLOG, new GetHealBacklog())
                    .causes())
            .containsExactly(new CauseBacklog(HealCause.SCAN, 1100, 2, 0, "no space"));
      }
    }
  }

  @Test
  void backfillDoesNotOutrunTheCounters() {
    try (var catalog = new CatalogFixture()) {
      new RandomWorkload(catalog, SEED).run(10);
      var request = new EnqueueBackfills(List.of("o0"), 1, List.of(), null, 1_000);
      await()
          .atMost(Duration.ofMinutes(1))
          .until(() -> {
            catalog.call(CatalogOutageContract.ENQUEUE_BACKFILLS, request);
            return catalog.sql("SELECT count(*) FROM recount_queue") == 0;
          });
    }
  }

  private static void assertUnknown(CatalogFixture catalog) {
    var failure = catalog.expectFailure(GET_DURABILITY, new GetDurability());
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(failure.text()).contains("still counting");
    assertThat(catalog.expectFailure(COUNT_USAGE, new CountUsage()).text())
        .contains("still counting");
  }

  private static void awaitCounted(CatalogFixture catalog) {
    await()
        .atMost(Duration.ofMinutes(2))
        .until(() -> catalog.sql("SELECT count(*) FROM (" + CounterAudit.MISMATCHES + ") m") == 0);
  }
}
