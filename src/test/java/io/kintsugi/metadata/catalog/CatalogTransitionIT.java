package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.COMPLETE_HEAL;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.BEGIN_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.REPLAY_CHANGES;
import static io.kintsugi.contract.catalog.CatalogRestripeContract.ENQUEUE_RESTRIPES;
import static io.kintsugi.contract.catalog.CatalogRestripeContract.ENQUEUE_TRANSITIONS;
import static io.kintsugi.contract.catalog.CatalogRestripeContract.SWAP_SEGMENT;
import static io.kintsugi.contract.catalog.CatalogStorageClassContract.PUT_STORAGE_CLASS;
import static io.kintsugi.contract.origin.CatalogRegistryContract.ENQUEUE_MOVES;
import static io.kintsugi.contract.origin.CatalogRegistryContract.FIND_DRAIN_OBSTACLES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.sql.PgPoolFactory;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogHealContract.TransitionTarget;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogRestripeContract.EnqueueRestripes;
import io.kintsugi.contract.catalog.CatalogRestripeContract.EnqueueTransitions;
import io.kintsugi.contract.catalog.CatalogRestripeContract.RestripesEnqueued;
import io.kintsugi.contract.catalog.CatalogRestripeContract.SwapSegment;
import io.kintsugi.contract.catalog.CatalogRestripeContract.TransitionsEnqueued;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.PutStorageClass;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.origin.CatalogRegistryContract.EnqueueMoves;
import io.kintsugi.contract.origin.CatalogRegistryContract.FindDrainObstacles;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.CatalogRollbackDetector;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.object.StorageClassAssigner;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests how the catalog makes data follow its storage class. The origins `o0` to `o3` are in
/// STANDARD, and `o4` to `o7` form the class `archive`.
class CatalogTransitionIT {
  private static final ErasureLayout STANDARD_LAYOUT = new ErasureLayout(2, 1);
  private static final ErasureLayout ARCHIVE_LAYOUT = new ErasureLayout(2, 2);
  private static final List<String> ARCHIVE_ORIGINS = List.of("o4", "o5", "o6", "o7");
  private static final long SIZE = 200_000;

  private static CatalogFixture catalog;
  private static Database db;
  private static String session;
  private static int bucketCounter;
  private String bucket = "";

  @BeforeAll
  static void setUp() {
    catalog = new CatalogFixture();
    session = catalog.openSession();
    for (int i = 0; i < 8; i++) {
      catalog.sql(
          "INSERT INTO origin VALUES ('o%d', 'local', '/o%d', 'ready', '%s')"
              .formatted(i, i, CatalogFixture.ORIGIN_INCARNATION));
    }
    catalog.call(
        PUT_STORAGE_CLASS,
        new PutStorageClass(StorageClass.of("archive", ARCHIVE_ORIGINS, ARCHIVE_LAYOUT)));
    db =
        new Database(
            PgPoolFactory.open(catalog.vertx, catalog.address, 1),
            VertxEnvironment.of(catalog.vertx, TestVerticles.PROCESS),
            new CatalogRollbackDetector());
  }

  @AfterAll
  static void tearDown() {
    catalog.close();
  }

  @BeforeEach
  void reset() {
    catalog.sql(
        "DELETE FROM heal_damage; DELETE FROM heal_task; DELETE FROM pending_transition; UPDATE segment SET live = false");
    bucket = "classes-" + ++bucketCounter;
    catalog.createBucket(bucket);
  }

  /// Stores an object in STANDARD, and returns the id of its version.
  private String put(String key, int segments) {
    var request =
        CatalogFixture.commitRequest(
            session,
            bucket,
            key,
            WritePrecondition.NONE,
            IntStream.range(0, segments)
                .mapToObj(i -> catalog.segment(session, i, i * SIZE, SIZE, STANDARD_LAYOUT))
                .toList());
    catalog.call(COMMIT_OBJECT, request);
    return request.versionId();
  }

  private ObjectEntry find(String key) {
    return catalog.call(FIND_OBJECT, new FindObject(bucket, key, null));
  }

  private static Future<List<UUID>> startAssign(String storageClass, String... ownerIds) {
    return db.inTransaction(tx -> {
      var sequencer = new ChangeSequencer();
      return StorageClassAssigner.assign(
              tx, Stream.of(ownerIds).map(SqlIds::uuid).toList(), storageClass, sequencer)
          .compose(changed ->
              sequencer.isEmpty()
                  ? Future.succeededFuture(changed)
                  : sequencer.append(tx).map(changed));
    });
  }

  private static List<UUID> assign(String storageClass, String... ownerIds) {
    return CatalogFixture.await(startAssign(storageClass, ownerIds));
  }

  private static long countPending() {
    return catalog.sql("SELECT count(*) FROM pending_transition");
  }

  @Test
  void assignmentQueuesEverySegmentOnceAndChangesNothingThatClientsSee() {
    var id = put("k", 3);
    put("other", 1);
    var before = find("k");

    assertThat(assign("archive", id)).containsExactly(SqlIds.uuid(id));
    assertThat(assign("archive", id)).as("repeated").isEmpty();

    assertThat(countPending()).isEqualTo(3);
    assertThat(find("k")).isEqualTo(before);
    assertThatThrownBy(() -> assign("tape", id)).hasMessageContaining("'tape' does not exist");
  }

  @Test
  void rebuildReplaysAssignments() {
    var id = put("k", 1);
    long seq = catalog.sql("SELECT seq FROM change_sequence");
    assign("archive", id);
    var changes = catalog.call(READ_CHANGES, new ReadChanges(0, 10_000, 1 << 28)).changes();
    assertThat(changes.getLast().seq()).isEqualTo(seq + 1);

    try (var rebuilt = new CatalogFixture(new JsonObject().put("journal", true))) {
      rebuilt.call(BEGIN_REBUILD, new BeginRebuild(true));
      rebuilt.call(REPLAY_CHANGES, new ReplayChanges(changes, false));

      assertThat(
              rebuilt.sql(
                  "SELECT count(*) FROM version WHERE storage_class = 'archive' AND version_id = '%s'"
                      .formatted(id)))
          .isEqualTo(1);
    }
  }

  /// Returns the pool, in which these origins are full.
  private static List<CandidateOrigin> pool(String... full) {
    return IntStream.range(0, 8)
        .mapToObj(i -> "o" + i)
        .map(id ->
            new CandidateOrigin(
                id,
                id,
                true,
                List.of(full).contains(id) ? 0L : 1L << 30,
                null,
                id,
                ARCHIVE_ORIGINS.contains(id) ? "archive" : StorageClass.STANDARD))
        .toList();
  }

  private static TransitionsEnqueued enqueue(String... full) {
    return catalog.call(ENQUEUE_TRANSITIONS, new EnqueueTransitions(pool(full)));
  }

  private static RestripesEnqueued sweep(String... full) {
    return catalog.call(ENQUEUE_RESTRIPES, new EnqueueRestripes(null, 1_000, pool(full), false));
  }

  private static HealTask claim() {
    return catalog
        .call(CLAIM_HEALS, new ClaimHeals("me", 1, 60_000, false, null))
        .tasks()
        .getFirst();
  }

  private static void complete(HealTask task, HealOutcome outcome) {
    catalog.call(
        COMPLETE_HEAL,
        new CompleteHeal(task.taskId(), task.attempt(), "me", outcome, null, null, 0, false));
  }

  private static Segment segment(String storageClass, ErasureLayout layout, List<String> origins) {
    var segment = catalog.segment(session, 0, 0, SIZE, layout);
    return segment
        .withStorageClass(storageClass)
        .withLocations(
            segment.locations().stream()
                .map(old ->
                    new ShardLocation(
                        old.index(),
                        old.attemptId(),
                        origins.get(old.index()),
                        old.incarnation(),
                        true))
                .toList());
  }

  private static Segment archived() {
    return segment("archive", ARCHIVE_LAYOUT, ARCHIVE_ORIGINS);
  }

  private static SwapSegment swapRequest(HealTask task, Segment replacement) {
    return new SwapSegment(
        session, task.taskId(), task.attempt(), task.segment().writeId(), replacement);
  }

  private static void swap(HealTask task, Segment replacement) {
    assertThat(catalog.call(SWAP_SEGMENT, swapRequest(task, replacement)).swapped()).isTrue();
    complete(task, HealOutcome.HEALTHY);
  }

  private void commit(String key, Segment segment) {
    catalog.call(
        COMMIT_OBJECT,
        CatalogFixture.commitRequest(
            session, bucket, key, WritePrecondition.NONE, List.of(segment)));
  }

  private static void reportCorrupt(Segment segment) {
    var location = segment.locations().getFirst();
    var damage =
        new Damage(
            segment.writeId(),
            0,
            location.attemptId(),
            location.originId(),
            ShardStatus.CORRUPT,
            false,
            "");
    catalog.call(REPORT_DAMAGE, new ReportDamage(List.of(damage), HealCause.SCAN, null, null));
  }

  @Test
  void classIsReportedOnceTheLastSegmentHasMoved() {
    assign("archive", put("k", 2));
    var before = find("k");
    assertThat(enqueue().enqueued()).isEqualTo(2);
    assertThat(enqueue()).isEqualTo(TransitionsEnqueued.NONE);

    var first = claim();
    assertThat(first.transition()).isEqualTo(new TransitionTarget("archive", ARCHIVE_LAYOUT));
    swap(first, archived());
    assertThat(find("k").info()).isEqualTo(before.info());
    swap(claim(), archived());

    var after = find("k");
    assertThat(after.info().headers()).containsEntry("x-amz-storage-class", "archive");
    assertThat(after.info().withHeaders(before.info().headers())).isEqualTo(before.info());
    assertThat(after.versionId()).isEqualTo(before.versionId());
    assertThat(countPending()).isZero();
    assertThat(sweep()).isEqualTo(new RestripesEnqueued(0, 0, null));
  }

  @Test
  void swapIsRefusedIfAShardIsMissingOrTheClassIsNoLongerWanted() {
    var id = put("k", 1);
    assign("archive", id);
    enqueue();
    var task = claim();

    assertThat(
            catalog
                .expectFailure(
                    SWAP_SEGMENT, swapRequest(task, CatalogFixture.withMissedShard(archived(), 3)))
                .text())
        .contains("a shard was not written");
    assign(StorageClass.STANDARD, id);
    assertThat(catalog.expectFailure(SWAP_SEGMENT, swapRequest(task, archived())).text())
        .contains("no longer belongs");

    complete(task, HealOutcome.HEALTHY);
    assertThat(enqueue()).isEqualTo(new TransitionsEnqueued(0, 1, List.of(), Map.of()));
    assertThat(countPending()).isZero();
  }

  @Test
  void assignmentThatWaitsForASwapQueuesItsSegment() throws SQLException {
    var id = put("k", 1);
    assign("archive", id);
    enqueue();
    var task = claim();

    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      statement.execute("SELECT FROM change_sequence FOR UPDATE");
      var swapped = catalog.bus.request(SWAP_SEGMENT, swapRequest(task, archived()));
      catalog.awaitLockWaiters(1);
      var assigned = startAssign(StorageClass.STANDARD, id);
      catalog.awaitLockWaiters(2);
      connection.rollback();
      CatalogFixture.await(Future.all(swapped, assigned));
    }

    assertThat(
            catalog.sql(
                "SELECT count(*) FROM pending_transition WHERE source_class = 'archive' AND target_class = 'STANDARD'"))
        .isEqualTo(1);
  }

  @Test
  void restripeThatKeepsTheClassLeavesTheTransitionPending() {
    assign("archive", put("k", 1));
    enqueue();
    var rewritten = catalog.segment(session, 0, 0, SIZE, STANDARD_LAYOUT);

    swap(claim(), rewritten);

    assertThat(enqueue().enqueued()).isEqualTo(1);
    assertThat(claim().segment().writeId()).isEqualTo(rewritten.writeId());
  }

  @Test
  void fullClassGetsNoTaskUntilItHasRoom() {
    assign("archive", put("k", 1));

    assertThat(enqueue("o5"))
        .isEqualTo(new TransitionsEnqueued(0, 0, List.of("archive"), Map.of()));
    assertThat(sweep("o5")).isEqualTo(new RestripesEnqueued(0, 0, null));
    assertThat(catalog.sql("SELECT count(*) FROM heal_task")).isZero();
    assertThat(enqueue("o0").enqueued()).isEqualTo(1);
  }

  @Test
  void transitionIsFailingFromItsThirdFailureUntilItSucceeds() {
    assign("archive", put("k", 1));
    enqueue();

    catalog.sql("UPDATE heal_task SET failures = 2, reason = 'cannot write'");
    assertThat(enqueue().failures()).isEmpty();
    catalog.sql("UPDATE heal_task SET failures = 3");
    assertThat(enqueue().failures()).isEqualTo(Map.of("archive", "cannot write"));
    swap(claim(), archived());
    assertThat(enqueue().failures()).isEmpty();
  }

  @Test
  void queueIsBoundedAndRepairsGoFirst() {
    assign("archive", put("a", 600), put("b", 600));
    assertThat(enqueue().enqueued()).isEqualTo(1_000);
    assertThat(enqueue().enqueued()).isZero();
    swap(claim(), archived());
    assertThat(enqueue().enqueued()).isEqualTo(1);
    complete(claim(), HealOutcome.RETRY);

    // It still survives more losses than any of the segments that are to move.
    var damaged =
        segment(StorageClass.STANDARD, new ErasureLayout(1, 3), List.of("o0", "o1", "o2", "o3"));
    commit("damaged", damaged);
    reportCorrupt(damaged);
    assertThat(claim().segment().writeId()).isEqualTo(damaged.writeId());

    var queued = find("b").segments().get(300);
    reportCorrupt(queued);
    assertThat(claim().segment().writeId())
        .as("damage to a queued segment")
        .isEqualTo(queued.writeId());
  }

  @Test
  void failedRepairBecomesTheTransition() {
    assign("archive", put("k", 1));
    reportCorrupt(find("k").segments().getFirst());
    assertThat(enqueue().enqueued()).isZero();

    complete(claim(), HealOutcome.RETRY);

    assertThat(enqueue().enqueued()).isEqualTo(1);
    assertThat(claim().transition()).isNotNull();
  }

  @Test
  void sweepFindsTheDataThatFollowsItsBucket() {
    put("follows", 1);
    assign(StorageClass.STANDARD, put("pinned", 1));
    catalog.call(
        UPDATE_BUCKET,
        new UpdateBucket(
            bucket, null, null, null, null, null, null, null, null, null, true, null, "archive"));

    assertThat(sweep()).isEqualTo(new RestripesEnqueued(0, 1, null));
    assertThat(sweep().pending()).as("is not repeated while they move").isZero();
    assertThat(enqueue().enqueued()).isEqualTo(1);
    assertThat(claim().key()).isEqualTo("follows");
  }

  @Test
  void segmentGetsTheLayoutOfItsClass() {
    commit("narrow", segment("archive", STANDARD_LAYOUT, ARCHIVE_ORIGINS));
    assign("archive", find("narrow").versionId());

    assertThat(sweep("o7").enqueued()).as("the room in STANDARD is of no use").isZero();
    assertThat(sweep().enqueued()).isEqualTo(1);
    var task = claim();
    assertThat(task.cause()).isEqualTo(HealCause.RESTRIPE);
    assertThat(task.transition()).isNull();
  }

  @Test
  void shardOutsideItsClassReturnsOnceThereIsRoom() {
    commit("k", segment("archive", ARCHIVE_LAYOUT, List.of("o4", "o5", "o0", "o7")));
    assign("archive", find("k").versionId());

    assertThat(sweep("o6").enqueued()).isZero();
    assertThat(sweep().enqueued()).isEqualTo(1);
    assertThat(claim().cause()).isEqualTo(HealCause.DRAIN);
  }

  /// Returns how many moves a drain of the origin enqueues, and asserts that the obstacles agree.
  private static long drain(String originId, String... unwritable) {
    var candidates =
        pool().stream()
            .map(origin ->
                new CandidateOrigin(
                    origin.originId(),
                    origin.domain(),
                    !origin.originId().equals(originId)
                        && !List.of(unwritable).contains(origin.originId()),
                    origin.availableBytes(),
                    null,
                    origin.failureDomain(),
                    origin.storageClass()))
            .toList();
    var obstacles =
        catalog
            .call(
                FIND_DRAIN_OBSTACLES,
                new FindDrainObstacles(List.of(originId), candidates, 1, true, null))
            .obstacles();
    long enqueued =
        catalog
            .call(
                ENQUEUE_MOVES,
                new EnqueueMoves(HealCause.DRAIN, List.of(originId), candidates, 100, 1))
            .enqueued();
    assertThat(obstacles.isEmpty()).as("%s", obstacles).isEqualTo(enqueued > 0);
    catalog.sql("DELETE FROM heal_task");
    return enqueued;
  }

  @Test
  void drainStaysInTheClassUnlessTheShardIsOutsideAlready() {
    commit("k", segment("archive", ARCHIVE_LAYOUT, List.of("o4", "o5", "o0", "o7")));
    assign("archive", find("k").versionId());

    assertThat(drain("o4")).as("to o6").isEqualTo(1);
    assertThat(drain("o4", "o6")).isZero();
    assertThat(drain("o0", "o6")).as("to another origin of STANDARD").isEqualTo(1);
  }
}
