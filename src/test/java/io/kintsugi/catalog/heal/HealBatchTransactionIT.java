package io.kintsugi.catalog.heal;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.RENEW_SESSION;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.GET_QUEUE;
import static io.kintsugi.contract.catalog.CatalogHealContract.MEND_MANY;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.catalog.House;
import io.kintsugi.catalog.Plans;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.GetQueue;
import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.MendMany;
import io.kintsugi.contract.catalog.CatalogHealContract.Mended;
import io.kintsugi.contract.catalog.CatalogHealContract.Move;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.model.WritePrecondition;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests that completing heals in a batch is equivalent to completing them individually (A5, A7).
class HealBatchTransactionIT {
  private static final HealResult RESULT =
      new HealResult(true, 1, 3, 5, "ReplicaRepair", List.of());
  private static final String DAMAGE_TYPES =
      "uuid[], int[], uuid[], text[], text[], bool[], text[]";
  private static final String CLAIM_TYPES = "text, float8, bool, bigint";
  private static House house;
  private static String session;
  private static int buckets;
  private String bucket = "";

  @BeforeAll
  static void open() {
    house = new House();
    session = house.session();
  }

  @AfterAll
  static void close() {
    house.close();
  }

  @BeforeEach
  void emptyQueue() {
    house.sql("DELETE FROM heal_damage");
    house.sql("DELETE FROM heal_task");
    house.sql("UPDATE heal_count SET completed = 0, failed = 0");
    bucket = "batch-" + ++buckets;
    house.bucket(bucket);
  }

  /// Commits a replicated object and reports its first replica as missing.
  private void damaged(String key, boolean packed) {
    var made = house.segment(session, 0, 0, 9, new ErasureLayout(1, 2));
    var places = new ArrayList<ShardLocation>();
    for (var at : made.locations()) {
      var place = packed ? new PackLocation("packs/00000000000000aa-1", 0, 5_009) : null;
      places.add(
          new ShardLocation(
              at.index(), at.attemptId(), at.originId(), at.incarnation(), true, place));
    }
    var segment = made.withLocations(places);
    house.ask(
        COMMIT_OBJECT,
        House.commitment(session, bucket, key, WritePrecondition.NONE, List.of(segment)));
    report(segment, 0);
  }

  private static void report(Segment segment, int index) {
    var at = segment.locations().get(index);
    var damage =
        new Damage(
            segment.writeId(),
            index,
            at.attemptId(),
            at.originId(),
            ShardStatus.MISSING,
            false,
            "gone");
    house.ask(REPORT_DAMAGE, new ReportDamage(List.of(damage), "scan", "scan-1", null));
  }

  private static List<HealTask> claim(int max, int packedMax) {
    var request = new ClaimHeals(session, max, 60_000, false, null, packedMax, null);
    return house.ask(CLAIM_HEALS, request).tasks();
  }

  private static Mended mended(HealTask task) {
    var old = task.segment().locations().getFirst();
    var to =
        new ShardLocation(
            0,
            house.id(session),
            old.originId(),
            old.incarnation(),
            true,
            new PackLocation("packs/00000000000000ab-1", 64, 5_009));
    var moves = List.of(new Move(old.attemptId(), to));
    return new Mended(task.taskId(), task.attempt(), task.segment().writeId(), moves, RESULT);
  }

  private Segment segment(String key) {
    return house.ask(FIND_OBJECT, new FindObject(bucket, key, null)).segments().getFirst();
  }

  @Test
  void smallSegmentsInPacksAreClaimedBeyondThoseThatAreHealedAlone() {
    for (int i = 0; i < 6; i++) {
      damaged("k" + i, i % 2 == 0);
    }
    assertThat(claim(1, 10)).extracting(HealTask::key).containsExactlyInAnyOrder("k0", "k2", "k4");
    assertThat(claim(1, 10)).extracting(HealTask::key).containsExactly("k1");
    assertThat(house.ask(GET_QUEUE, new GetQueue()).running()).isEqualTo(4);
  }

  @Test
  void aFileTakesThePlaceOfAFileAndOfNothingElse() {
    damaged("file", false);
    damaged("record", true);
    var record = segment("record");
    var all = new ArrayList<Mended>();
    for (var task : claim(2, 0)) {
      var old = task.segment().locations().getFirst();
      var to = new ShardLocation(0, house.id(session), old.originId(), old.incarnation(), true);
      var moves = List.of(new Move(old.attemptId(), to));
      all.add(new Mended(task.taskId(), task.attempt(), task.segment().writeId(), moves, RESULT));
    }
    var file = all.getFirst();
    assertThat(house.ask(MEND_MANY, new MendMany(session, all)).taskIds())
        .containsExactly(file.taskId());
    var to = file.moves().getFirst().location();
    assertThat(segment("file").locations().getFirst()).isEqualTo(to);
    assertThat(house.sql("SELECT length FROM location WHERE attempt_id = '" + to.attemptId() + "'"))
        .isEqualTo(segment("file").shardBytes());
    assertThat(segment("record")).isEqualTo(record);
  }

  @Test
  void rowsAreMovedAndClaimsEndedTogetherAndOnlyOnce() {
    for (int i = 0; i < 5; i++) {
      damaged("k" + i, true);
    }
    var tasks = claim(1, 10);
    var request =
        new MendMany(session, tasks.stream().map(HealBatchTransactionIT::mended).toList());
    var ids = tasks.stream().map(HealTask::taskId).toList();
    for (int round = 0; round < 2; round++) {
      assertThat(house.ask(MEND_MANY, request).taskIds()).containsExactlyInAnyOrderElementsOf(ids);
    }
    for (int i = 0; i < 5; i++) {
      var to = request.mended().get(i).moves().getFirst().location();
      assertThat(segment(tasks.get(i).key()).locations().getFirst()).isEqualTo(to);
    }
    var queue = house.ask(GET_QUEUE, new GetQueue());
    assertThat(queue.running() + queue.due()).isZero();
    assertThat(queue.completed()).isEqualTo(5);
    assertThat(house.sql("SELECT count(*) FROM heal_damage")).isZero();
    assertThat(house.sql("SELECT count(*) FROM segment WHERE packed AND live"))
        .isGreaterThanOrEqualTo(5);
    var writeId = tasks.getFirst().segment().writeId();
    assertThat(
            house.sql(
                "SELECT count(*) FROM change WHERE kind = 'shards-moved' AND body->>'writeId' = '"
                    + writeId
                    + "'"))
        .isEqualTo(1);
    assertThat(
            house.sql(
                "SELECT count(*) FROM remnant WHERE replace(write_id::text, '-', '') = '"
                    + writeId
                    + "'"))
        .isEqualTo(1);
  }

  @Test
  void whoHasLostHisClaimOrHisRowChangesNothingAndHoldsUpNobody() {
    for (int i = 0; i < 4; i++) {
      damaged("k" + i, true);
    }
    var tasks = claim(1, 10);
    var all = new ArrayList<>(tasks.stream().map(HealBatchTransactionIT::mended).toList());
    house.sql(
        "UPDATE heal_task SET attempt = attempt + 1 WHERE task_id = " + tasks.get(0).taskId());
    var second = all.get(1);
    var elsewhere = new Move(house.id(session), second.moves().getFirst().location());
    all.set(
        1,
        new Mended(
            second.taskId(), second.attempt(), second.writeId(), List.of(elsewhere), RESULT));
    house.put(session, bucket, tasks.get(2).key());
    assertThat(house.ask(MEND_MANY, new MendMany(session, all)).taskIds())
        .containsExactly(tasks.get(3).taskId());
    for (int i = 0; i < 2; i++) {
      assertThat(segment(tasks.get(i).key())).isEqualTo(tasks.get(i).segment());
    }
  }

  @Test
  void damageThatIsReportedMeanwhileKeepsItsRowOpen() {
    damaged("k", true);
    var task = claim(1, 10).getFirst();
    report(task.segment(), 2);
    assertThat(house.ask(MEND_MANY, new MendMany(session, List.of(mended(task)))).taskIds())
        .containsExactly(task.taskId());
    assertThat(house.ask(GET_QUEUE, new GetQueue()).due()).isEqualTo(1);
    assertThat(claim(1, 0).getFirst().known()).extracting(Damage::shardIndex).containsExactly(2);
  }

  /// Planner statistics may date from an empty queue when thousands of reports arrive.
  @Test
  void aQueueThatWasThoughtEmptyIsNotReadOnceForEachDamage() throws SQLException {
    damaged("k", true);
    house.sql(
        "INSERT INTO heal_task (write_id, cause, priority, mode, redundancy, state)"
            + " SELECT gen_random_uuid(), 'scan', 1, 'Background', 1, 'done'"
            + " FROM generate_series(1, 3000)");
    house.sql("UPDATE heal_task SET state = 'done'");
    house.sql("DELETE FROM heal_damage");
    house.sql("VACUUM ANALYZE heal_task");
    house.sql("VACUUM ANALYZE heal_damage");
    house.sql(
        "INSERT INTO segment SELECT (jsonb_populate_record(s,"
            + " jsonb_build_object('write_id', gen_random_uuid(), 'leaf', -7))).*"
            + " FROM (SELECT s FROM segment s WHERE live AND packed LIMIT 1) x,"
            + " generate_series(1, 3000)");
    house.sql(
        "INSERT INTO location SELECT write_id, 0, gen_random_uuid(), 'o0', 'aa',"
            + " 'packs/00000000000000aa-1', 0, 5009, 'landed' FROM segment WHERE leaf = -7");
    house.sql(
        "INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)"
            + " SELECT write_id, 'scan', 1, 'Background', 1 FROM segment WHERE leaf = -7");
    house.sql(
        "INSERT INTO heal_damage SELECT task_id, 0, attempt_id, 'o0', 'MISSING', false, 'gone', 0"
            + " FROM (SELECT * FROM heal_task WHERE state = 'open' ORDER BY task_id LIMIT 2500) t"
            + " JOIN location USING (write_id)");
    try {
      var plans = new Plans(house);
      assertThat(
              plans.rowsTouched(
                  DamageReportRepository.UPSERT_DAMAGES, DAMAGE_TYPES, plans.newest(500)))
          .isLessThan(20_000);
      assertThat(
              plans.rowsTouched(
                  HealClaimRepository.CLAIM_PACKED, CLAIM_TYPES, "'s', 60000, false, 256"))
          .isLessThan(20_000);
      assertThat(
              plans.rowsTouched(
                  HealClaimRepository.CLAIM_ASKED,
                  CLAIM_TYPES + ", bigint[]",
                  "'s', 60000, true, 8, '{}'"))
          .as("no task is requested")
          .isLessThan(10);
    } finally {
      house.sql(
          "DELETE FROM location USING segment s WHERE leaf = -7 AND s.write_id = location.write_id");
      house.sql("DELETE FROM segment WHERE leaf = -7");
    }
  }

  @Test
  void nothingIsMendedIntoAPackThatIsBeingCollected() {
    damaged("k", true);
    var task = claim(1, 10).getFirst();
    var request = new MendMany(session, List.of(mended(task)));
    house.sql(
        "INSERT INTO unreferenced (origin_id, name, state)"
            + " VALUES ('o0', 'packs/00000000000000ab-1', 'condemned')");
    try {
      assertThat(house.refusal(MEND_MANY, request).detail("what")).isEqualTo("session");
    } finally {
      house.sql("DELETE FROM unreferenced");
    }
    assertThat(segment("k")).isEqualTo(task.segment());
  }

  /// Shards below the watermark may already have been collected.
  @Test
  void whatIsBelowTheLowWaterOfItsSessionIsNotPointedTo() {
    damaged("k", true);
    var task = claim(1, 10).getFirst();
    var request = new MendMany(session, List.of(mended(task)));
    house.ask(RENEW_SESSION, new RenewSession(session, 1_000_000));
    try {
      assertThat(house.refusal(MEND_MANY, request).detail("what")).isEqualTo("session");
    } finally {
      session = house.session();
    }
    assertThat(segment("k")).isEqualTo(task.segment());
  }

  @Test
  void aSessionThatIsClosedMovesNothing() {
    damaged("k", true);
    var task = claim(1, 10).getFirst();
    var other = "00000000000000ee";
    var to =
        new ShardLocation(
            0,
            other + "0000000000000001",
            "o0",
            House.ORIGIN_INCARNATION,
            true,
            new PackLocation("packs/00000000000000ab-1", 64, 5_009));
    var old = task.segment().locations().getFirst().attemptId();
    var one =
        new Mended(task.taskId(), 1, task.segment().writeId(), List.of(new Move(old, to)), RESULT);
    assertThat(house.refusal(MEND_MANY, new MendMany(other, List.of(one))).detail("what"))
        .isEqualTo("session");
  }
}
