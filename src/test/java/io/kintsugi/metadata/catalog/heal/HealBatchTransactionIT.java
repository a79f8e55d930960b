package io.kintsugi.metadata.catalog.heal;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.RENEW_SESSION;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.COMPLETE_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.GET_HEAL_QUEUE;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogContract.SampleVerification;
import io.kintsugi.contract.catalog.CatalogContract.VerificationSample;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.GetHealQueue;
import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.HealedSegment;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.metadata.catalog.CatalogFixture;
import io.kintsugi.metadata.catalog.QueryPlanProbe;
import java.sql.SQLException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests that completing heals in a batch is equivalent to completing them individually (A5, A7).
class HealBatchTransactionIT {
  private static final HealResult RESULT =
      new HealResult(true, 1, 3, 5, "ReplicaRepair", List.of());
  private static final String DAMAGE_TYPES =
      "uuid[], int[], uuid[], text[], text[], bool[], text[]";
  private static final String CLAIM_TYPES = "text, float8, bool, bigint";
  private static CatalogFixture catalog;
  private static String session;
  private static int bucketCounter;
  private String bucket = "";

  @BeforeAll
  static void setUp() {
    catalog = new CatalogFixture();
    session = catalog.openSession();
  }

  @AfterAll
  static void tearDown() {
    catalog.close();
  }

  @BeforeEach
  void emptyQueue() {
    catalog.sql("DELETE FROM heal_damage");
    catalog.sql("DELETE FROM heal_task");
    catalog.sql("UPDATE heal_count SET completed = 0, failed = 0");
    bucket = "batch-" + ++bucketCounter;
    catalog.createBucket(bucket);
  }

  /// Commits a replicated object and reports its first replica as missing.
  @Test
  void smallObjectThatIsHealedDuringItsFirstScanCountsAsVerified() {
    putDamaged("k", true);

    catalog.call(
        COMPLETE_HEALS, new CompleteHeals(session, List.of(healed(claim(1, 0).getFirst()))));

    assertThat(catalog.freshDurability().objects()).isPositive();
    var samples = catalog.call(CatalogContract.SAMPLE_VERIFICATION, new SampleVerification(null));
    assertThat(samples.byBucket()).containsEntry(bucket, new VerificationSample(1, 1));
  }

  private void putDamaged(String key, boolean packed) {
    var unpacked = catalog.segment(session, 0, 0, 9, new ErasureLayout(1, 2));
    var locations = new ArrayList<ShardLocation>();
    for (var location : unpacked.locations()) {
      var packLocation = packed ? new PackLocation("packs/00000000000000aa-1", 0, 5_009) : null;
      locations.add(
          new ShardLocation(
              location.index(),
              location.attemptId(),
              location.originId(),
              location.incarnation(),
              true,
              packLocation));
    }
    var segment = unpacked.withLocations(locations);
    catalog.call(
        COMMIT_OBJECT,
        CatalogFixture.commitRequest(
            session, bucket, key, WritePrecondition.NONE, List.of(segment)));
    report(segment, 0);
  }

  private static void report(Segment segment, int index) {
    var location = segment.locations().get(index);
    var damage =
        new Damage(
            segment.writeId(),
            index,
            location.attemptId(),
            location.originId(),
            ShardStatus.MISSING,
            false,
            "gone");
    catalog.call(REPORT_DAMAGE, new ReportDamage(List.of(damage), HealCause.SCAN, "scan-1", null));
  }

  private static List<HealTask> claim(int max, int maxPacked) {
    var request = new ClaimHeals(session, max, 60_000, false, null, maxPacked, null, null, null);
    return catalog.call(CLAIM_HEALS, request).tasks();
  }

  private static HealedSegment healed(HealTask task) {
    var old = task.segment().locations().getFirst();
    var target =
        new ShardLocation(
            0,
            catalog.nextId(session),
            old.originId(),
            old.incarnation(),
            true,
            new PackLocation("packs/00000000000000ab-1", 64, 5_009));
    var moves = List.of(new ShardMove(old.attemptId(), target));
    return new HealedSegment(
        task.taskId(), task.attempt(), task.segment().writeId(), moves, RESULT);
  }

  private Segment segment(String key) {
    return catalog.call(FIND_OBJECT, new FindObject(bucket, key, null)).segments().getFirst();
  }

  @Test
  void packedSegmentsAreClaimedInAdditionToLimit() {
    for (int i = 0; i < 6; i++) {
      putDamaged("k" + i, i % 2 == 0);
    }
    assertThat(claim(1, 10)).extracting(HealTask::key).containsExactlyInAnyOrder("k0", "k2", "k4");
    assertThat(claim(1, 10)).extracting(HealTask::key).containsExactly("k1");
    assertThat(catalog.call(GET_HEAL_QUEUE, new GetHealQueue()).running()).isEqualTo(4);
  }

  @Test
  void packedSegmentsAreNotClaimedUntilOneIsFirstInQueue() {
    putDamaged("file", false);
    putDamaged("a", true);
    putDamaged("b", true);
    assertThat(claim(1, 10)).extracting(HealTask::key).containsExactly("file");
    assertThat(claim(1, 10)).extracting(HealTask::key).containsExactly("a", "b");
  }

  private static List<HealTask> claimRun(long bytes) {
    var request = new ClaimHeals(session, 1, 60_000, false, null, null, null, null, bytes);
    return catalog.call(CLAIM_HEALS, request).tasks();
  }

  @Test
  void runEndsAtItsSizeOrAtASegmentWithMoreRedundancy() {
    for (int i = 0; i < 6; i++) {
      putDamaged("k" + i, false);
    }
    catalog.sql(
        "UPDATE heal_task SET redundancy = redundancy - 1"
            + " WHERE task_id IN (SELECT task_id FROM heal_task ORDER BY task_id DESC LIMIT 2)");
    long bytes = 3 * segment("k0").shardBytes();
    assertThat(claimRun(bytes)).extracting(HealTask::key).containsExactly("k4", "k5");
    assertThat(claimRun(bytes)).extracting(HealTask::key).containsExactly("k0", "k1", "k2");
  }

  @Test
  void batchAddsACopyBesideTheOldOne() {
    putDamaged("k", false);
    var task = claim(1, 0).getFirst();
    var copy = new ShardMove(null, healed(task).moves().getFirst().location());
    var heal =
        new HealedSegment(
            task.taskId(), task.attempt(), task.segment().writeId(), List.of(copy), RESULT);
    assertThat(catalog.call(COMPLETE_HEALS, new CompleteHeals(session, List.of(heal))).taskIds())
        .containsExactly(task.taskId());
    assertThat(segment("k").locations()).hasSize(4).contains(copy.location());
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void moveToNewPackKeepsTheTimeOfTheLastDeepScan(boolean batched) {
    putDamaged("k", true);
    var scanned = Instant.now().plusSeconds(60).truncatedTo(ChronoUnit.MILLIS);
    for (var location : segment("k").locations()) {
      catalog.call(
          CatalogPackContract.RECORD_PACKS_VERIFIED,
          new CatalogPackContract.RecordPacksVerified(
              location.originId(), List.of("packs/00000000000000aa-1"), "deep", scanned));
    }
    var heal = healed(claim(1, 0).getFirst());

    if (batched) {
      catalog.call(COMPLETE_HEALS, new CompleteHeals(session, List.of(heal)));
    } else {
      catalog.call(
          CatalogHealContract.MOVE_SHARDS,
          new CatalogHealContract.MoveShards(
              session, heal.taskId(), heal.attempt(), heal.writeId(), heal.moves()));
    }

    assertThat(catalog.freshDurability().buckets())
        .filteredOn(report -> report.bucket().equals(bucket))
        .singleElement()
        .satisfies(report -> assertThat(report.oldestVerified()).isEqualTo(scanned));
  }

  @Test
  void fileDoesNotReplacePackedShard() {
    putDamaged("file", false);
    putDamaged("record", true);
    var record = segment("record");
    var batch = new ArrayList<HealedSegment>();
    for (var task : claim(2, 0)) {
      var old = task.segment().locations().getFirst();
      var target =
          new ShardLocation(0, catalog.nextId(session), old.originId(), old.incarnation(), true);
      var moves = List.of(new ShardMove(old.attemptId(), target));
      batch.add(
          new HealedSegment(
              task.taskId(), task.attempt(), task.segment().writeId(), moves, RESULT));
    }
    var file = batch.getFirst();
    assertThat(catalog.call(COMPLETE_HEALS, new CompleteHeals(session, batch)).taskIds())
        .containsExactly(file.taskId());
    var target = file.moves().getFirst().location();
    assertThat(segment("file").locations().getFirst()).isEqualTo(target);
    assertThat(
            catalog.sql(
                "SELECT length FROM location WHERE attempt_id = '" + target.attemptId() + "'"))
        .isEqualTo(segment("file").shardBytes());
    assertThat(segment("record")).isEqualTo(record);
  }

  @Test
  void batchMovesAndCompletesIdempotently() {
    for (int i = 0; i < 5; i++) {
      putDamaged("k" + i, true);
    }
    var tasks = claim(1, 10);
    var request =
        new CompleteHeals(session, tasks.stream().map(HealBatchTransactionIT::healed).toList());
    var ids = tasks.stream().map(HealTask::taskId).toList();
    for (int round = 0; round < 2; round++) {
      assertThat(catalog.call(COMPLETE_HEALS, request).taskIds())
          .containsExactlyInAnyOrderElementsOf(ids);
    }
    for (int i = 0; i < 5; i++) {
      var target = request.segments().get(i).moves().getFirst().location();
      assertThat(segment(tasks.get(i).key()).locations().getFirst()).isEqualTo(target);
    }
    var queue = catalog.call(GET_HEAL_QUEUE, new GetHealQueue());
    assertThat(queue.running() + queue.due()).isZero();
    assertThat(queue.completed()).isEqualTo(5);
    assertThat(catalog.sql("SELECT count(*) FROM heal_damage")).isZero();
    assertThat(catalog.sql("SELECT count(*) FROM segment WHERE packed AND live"))
        .isGreaterThanOrEqualTo(5);
    var writeId = tasks.getFirst().segment().writeId();
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM change WHERE kind = 'shards-moved' AND body->>'writeId' = '"
                    + writeId
                    + "'"))
        .isEqualTo(1);
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM garbage_shard WHERE replace(write_id::text, '-', '') = '"
                    + writeId
                    + "'"))
        .isEqualTo(1);
  }

  @Test
  void staleEntriesAreSkippedWithoutFailingBatch() {
    for (int i = 0; i < 4; i++) {
      putDamaged("k" + i, true);
    }
    var tasks = claim(1, 10);
    var batch = new ArrayList<>(tasks.stream().map(HealBatchTransactionIT::healed).toList());
    catalog.sql(
        "UPDATE heal_task SET attempt = attempt + 1 WHERE task_id = " + tasks.get(0).taskId());
    var second = batch.get(1);
    var staleMove = new ShardMove(catalog.nextId(session), second.moves().getFirst().location());
    batch.set(
        1,
        new HealedSegment(
            second.taskId(), second.attempt(), second.writeId(), List.of(staleMove), RESULT));
    catalog.put(session, bucket, tasks.get(2).key());
    assertThat(catalog.call(COMPLETE_HEALS, new CompleteHeals(session, batch)).taskIds())
        .containsExactly(tasks.get(3).taskId());
    for (int i = 0; i < 2; i++) {
      assertThat(segment(tasks.get(i).key())).isEqualTo(tasks.get(i).segment());
    }
  }

  @Test
  void damageReportedDuringBatchKeepsTaskOpen() {
    putDamaged("k", true);
    var task = claim(1, 10).getFirst();
    report(task.segment(), 2);
    assertThat(
            catalog
                .call(COMPLETE_HEALS, new CompleteHeals(session, List.of(healed(task))))
                .taskIds())
        .containsExactly(task.taskId());
    assertThat(catalog.call(GET_HEAL_QUEUE, new GetHealQueue()).due()).isEqualTo(1);
    assertThat(claim(1, 0).getFirst().knownDamage())
        .extracting(Damage::shardIndex)
        .containsExactly(2);
  }

  /// Planner statistics may date from an empty queue when thousands of reports arrive.
  @Test
  void staleStatisticsDoNotCauseRepeatedQueueScans() throws SQLException {
    putDamaged("k", true);
    catalog.sql(
        "INSERT INTO heal_task (write_id, cause, priority, mode, redundancy, state)"
            + " SELECT gen_random_uuid(), 'scan', 1, 'Background', 1, 'done'"
            + " FROM generate_series(1, 3000)");
    catalog.sql("UPDATE heal_task SET state = 'done'");
    catalog.sql("DELETE FROM heal_damage");
    catalog.sql("VACUUM ANALYZE heal_task");
    catalog.sql("VACUUM ANALYZE heal_damage");
    catalog.sql(
        "INSERT INTO segment SELECT (jsonb_populate_record(s,"
            + " jsonb_build_object('write_id', gen_random_uuid(), 'partition_id', -7))).*"
            + " FROM (SELECT s FROM segment s WHERE live AND packed LIMIT 1) x,"
            + " generate_series(1, 3000)");
    catalog.sql(
        "INSERT INTO location SELECT write_id, 0, gen_random_uuid(), 'o0', 'aa',"
            + " 'packs/00000000000000aa-1', 0, 5009, 'durable' FROM segment WHERE partition_id ="
            + " -7");
    catalog.sql(
        "INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)"
            + " SELECT write_id, 'scan', 1, 'Background', 1 FROM segment WHERE partition_id = -7");
    catalog.sql(
        "INSERT INTO heal_damage SELECT task_id, 0, attempt_id, 'o0', 'MISSING', false, 'gone', 0"
            + " FROM (SELECT * FROM heal_task WHERE state = 'open' ORDER BY task_id LIMIT 2500) t"
            + " JOIN location USING (write_id)");
    try {
      var plans = new QueryPlanProbe(catalog);
      assertThat(
              plans.rowsTouched(
                  DamageReportRepository.UPSERT_DAMAGES,
                  DAMAGE_TYPES,
                  plans.newestDamageParameters(500)))
          .isLessThan(20_000);
      assertThat(
              plans.rowsTouched(
                  HealClaimRepository.CLAIM_PACKED, CLAIM_TYPES, "'s', 60000, false, 256"))
          .isLessThan(20_000);
      assertThat(
              plans.rowsTouched(
                  HealClaimRepository.requestedOnly(HealClaimRepository.CLAIM),
                  CLAIM_TYPES + ", bigint[]",
                  "'s', 60000, true, 8, '{}'"))
          .as("no task is requested")
          .isLessThan(10);
    } finally {
      catalog.sql(
          "DELETE FROM location USING segment s WHERE partition_id = -7 AND s.write_id ="
              + " location.write_id");
      catalog.sql("DELETE FROM segment WHERE partition_id = -7");
    }
  }

  @Test
  void moveIntoMarkedPackIsRejected() {
    putDamaged("k", true);
    var task = claim(1, 10).getFirst();
    var request = new CompleteHeals(session, List.of(healed(task)));
    catalog.sql(
        "INSERT INTO orphan_candidate (origin_id, name, state)"
            + " VALUES ('o0', 'packs/00000000000000ab-1', 'marked')");
    try {
      assertThat(catalog.expectFailure(COMPLETE_HEALS, request).detail("what"))
          .isEqualTo("session");
    } finally {
      catalog.sql("DELETE FROM orphan_candidate");
    }
    assertThat(segment("k")).isEqualTo(task.segment());
  }

  /// Shards below the watermark may already have been collected.
  @Test
  void moveBelowLowWatermarkIsRejected() {
    putDamaged("k", true);
    var task = claim(1, 10).getFirst();
    var request = new CompleteHeals(session, List.of(healed(task)));
    catalog.call(RENEW_SESSION, new RenewSession(session, 1_000_000));
    try {
      assertThat(catalog.expectFailure(COMPLETE_HEALS, request).detail("what"))
          .isEqualTo("session");
    } finally {
      session = catalog.openSession();
    }
    assertThat(segment("k")).isEqualTo(task.segment());
  }

  @Test
  void moveUnderClosedSessionIsRejected() {
    putDamaged("k", true);
    var task = claim(1, 10).getFirst();
    var other = "00000000000000ee";
    var target =
        new ShardLocation(
            0,
            other + "0000000000000001",
            "o0",
            CatalogFixture.ORIGIN_INCARNATION,
            true,
            new PackLocation("packs/00000000000000ab-1", 64, 5_009));
    var old = task.segment().locations().getFirst().attemptId();
    var healed =
        new HealedSegment(
            task.taskId(),
            1,
            task.segment().writeId(),
            List.of(new ShardMove(old, target)),
            RESULT);
    assertThat(
            catalog
                .expectFailure(COMPLETE_HEALS, new CompleteHeals(other, List.of(healed)))
                .detail("what"))
        .isEqualTo("session");
  }
}
