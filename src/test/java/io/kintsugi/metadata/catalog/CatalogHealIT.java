package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.UPDATE_BUCKET;
import static io.kintsugi.contract.catalog.CatalogHealContract.CANCEL_HEAL_REQUEST;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.COMPLETE_HEAL;
import static io.kintsugi.contract.catalog.CatalogHealContract.CREATE_HEAL_REQUEST;
import static io.kintsugi.contract.catalog.CatalogHealContract.FIND_HEAL_REQUEST;
import static io.kintsugi.contract.catalog.CatalogHealContract.GET_HEAL_QUEUE;
import static io.kintsugi.contract.catalog.CatalogHealContract.LIST_HEAL_REQUESTS;
import static io.kintsugi.contract.catalog.CatalogHealContract.MOVE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogHealContract.REMAP_PRIORITIES;
import static io.kintsugi.contract.catalog.CatalogHealContract.RENEW_HEAL;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static io.kintsugi.contract.catalog.CatalogScanContract.CREATE_SCAN;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogHealContract.CancelHealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimedHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.CreateHealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.FindHealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.GetHealQueue;
import io.kintsugi.contract.catalog.CatalogHealContract.HealQueueStats;
import io.kintsugi.contract.catalog.CatalogHealContract.HealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.ListHealRequests;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.RemapPriorities;
import io.kintsugi.contract.catalog.CatalogHealContract.RenewHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.catalog.CatalogScanContract.CreateScan;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.heal.HealStatus;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.core.FailureCode;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the heal queue: reports merge, claims are exclusive and damage is never dropped (A5, A7).
class CatalogHealIT {
  private static final long LEASE_MILLIS = 60_000;
  private static CatalogFixture catalog;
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
  }

  @AfterAll
  static void tearDown() {
    catalog.close();
  }

  @BeforeEach
  void emptyQueue() {
    catalog.sql("DELETE FROM heal_request");
    catalog.sql("DELETE FROM heal_damage");
    catalog.sql("DELETE FROM heal_task");
    catalog.sql("DELETE FROM scan_issue");
    catalog.sql("DELETE FROM scan");
    catalog.sql("UPDATE heal_count SET completed = 0, failed = 0");
    bucket = "heal-" + ++bucketCounter;
    catalog.createBucket(bucket);
  }

  private Segment put(String key) {
    catalog.put(session, bucket, key);
    return segment(key);
  }

  private Segment segment(String key) {
    return catalog.call(FIND_OBJECT, new FindObject(bucket, key, null)).segments().getFirst();
  }

  private static Damage damage(Segment segment, int index) {
    var location = segment.locations().get(index);
    return new Damage(
        segment.writeId(),
        index,
        location.attemptId(),
        location.originId(),
        ShardStatus.MISSING,
        false,
        "gone");
  }

  private static int report(@Nullable Priority priority, Damage... damages) {
    var request = new ReportDamage(List.of(damages), HealCause.SCAN, "scan-1", priority);
    return catalog.call(REPORT_DAMAGE, request).reported();
  }

  private static List<HealTask> claim(String owner, int max) {
    return catalog.call(CLAIM_HEALS, new ClaimHeals(owner, max, LEASE_MILLIS, false, null)).tasks();
  }

  private static void complete(HealTask task, HealOutcome outcome, @Nullable HealResult result) {
    catalog.call(
        COMPLETE_HEAL,
        new CompleteHeal(
            task.taskId(), task.attempt(), "me", outcome, result, "because", 60_000, true));
  }

  private static HealResult healResult(int shards, String strategy) {
    return new HealResult(true, shards, 3, 10, strategy, List.of());
  }

  private HealRequest request(String key, int maxRetries) {
    return catalog.call(
        CREATE_HEAL_REQUEST,
        new CreateHealRequest(
            bucket, key, null, Priority.HIGH, HealMode.ON_DEMAND, maxRetries, 1000));
  }

  private static HealRequest reload(HealRequest request) {
    return catalog.call(FIND_HEAL_REQUEST, new FindHealRequest(request.requestId()));
  }

  private static HealQueueStats queue() {
    return catalog.call(GET_HEAL_QUEUE, new GetHealQueue());
  }

  @Test
  void reportsOfOneSegmentMergeIntoOneTask() {
    var segment = put("k");
    assertThat(report(Priority.LOW, damage(segment, 0), damage(segment, 0))).isEqualTo(1);
    assertThat(report(Priority.HIGH, damage(segment, 2))).isEqualTo(1);
    assertThat(report(Priority.LOW, damage(segment, 2))).isEqualTo(1);
    assertThat(queue().due()).isEqualTo(1);
    var task = claim("me", 10).getFirst();
    assertThat(task.knownDamage()).containsExactly(damage(segment, 0), damage(segment, 2));
    assertThat(task.priority()).isEqualTo(Priority.HIGH);
    assertThat(task.segment()).isEqualTo(segment);
    assertThat(task.key()).isEqualTo("k");
    assertThat(catalog.sql("SELECT redundancy FROM heal_task")).isEqualTo(-1);
  }

  @Test
  void staleOrInconclusiveReportIsIgnored() {
    var old = put("k");
    var stale =
        new Damage(old.writeId(), 0, catalog.nextId(session), "o0", ShardStatus.CORRUPT, false, "");
    assertThat(report(null, stale)).isZero();
    var damage = damage(old, 0);
    assertThat(report(null, withEvidence(ShardStatus.UNKNOWN, damage))).isZero();
    put("k");
    assertThat(report(null, damage)).isZero();
    assertThat(queue()).isEqualTo(new HealQueueStats(0, 0, 0, 0, 0, 0));
  }

  private static Damage withEvidence(ShardStatus evidence, Damage damage) {
    return new Damage(
        damage.writeId(),
        damage.shardIndex(),
        damage.attemptId(),
        damage.originId(),
        evidence,
        damage.manifestOnly(),
        damage.detail());
  }

  private static ShardStatus claimEvidence(@Nullable Long absentAfterMillis) {
    var request =
        new ClaimHeals("me", 1, LEASE_MILLIS, false, null, null, absentAfterMillis, null, null);
    var task = catalog.call(CLAIM_HEALS, request).tasks().getFirst();
    complete(task, HealOutcome.INTERRUPTED, null);
    return task.knownDamage().getFirst().evidence();
  }

  @Test
  @DisplayName("T16: an unreachable shard on a reachable origin counts as absent after a timeout")
  void unreachableShardBecomesAbsentAfterTimeout() {
    var damage = withEvidence(ShardStatus.UNREACHABLE, damage(put("k"), 0));
    assertThat(report(null, damage)).isEqualTo(1);
    assertThat(claimEvidence(1_800_000L)).isEqualTo(ShardStatus.UNREACHABLE);
    catalog.sql("UPDATE heal_damage SET since = since - interval '31 minutes'");
    report(null, damage);
    assertThat(claimEvidence(1_800_000L))
        .as("a repeated report does not reset the timer")
        .isEqualTo(ShardStatus.ABSENT);
    assertThat(claimEvidence(null))
        .as("the timeout is disabled")
        .isEqualTo(ShardStatus.UNREACHABLE);
    report(null, withEvidence(ShardStatus.CORRUPT, damage));
    report(null, damage);
    assertThat(claimEvidence(1_800_000L))
        .as("different evidence resets the timer")
        .isEqualTo(ShardStatus.UNREACHABLE);
  }

  @Test
  void missedShardIsEnqueuedAtCommit() {
    var segment =
        CatalogFixture.withMissedShard(
            catalog.segment(session, 0, 0, 9, new ErasureLayout(4, 2)), 3);
    catalog.call(
        COMMIT_OBJECT,
        CatalogFixture.commitRequest(
            session, bucket, "k", WritePrecondition.NONE, List.of(segment)));
    var task = claim("me", 1).getFirst();
    assertThat(task.cause()).isEqualTo(HealCause.WRITE);
    assertThat(task.mode()).isEqualTo(HealMode.REAL_TIME);
    assertThat(task.knownDamage()).extracting(Damage::shardIndex).containsExactly(3);
    assertThat(task.segment().locations().get(3).durable()).isFalse();
  }

  @Test
  void claimsByRedundancyThenPriorityThenAge() {
    var a = put("a");
    var b = put("b");
    var c = put("c");
    var d = put("d");
    report(Priority.LOW, damage(a, 0));
    report(Priority.HIGH, damage(b, 0));
    report(Priority.LOW, damage(c, 0));
    report(Priority.LOW, damage(d, 0), damage(d, 1));
    assertThat(claim("me", 10)).extracting(HealTask::key).containsExactly("d", "b", "a", "c");
  }

  @Test
  void concurrentClaimsAreDisjoint() {
    var damages =
        IntStream.range(0, 60).mapToObj(i -> damage(put("k" + i), 0)).toArray(Damage[]::new);
    report(null, damages);
    var responses = new ArrayList<Future<ClaimedHeals>>();
    for (int i = 0; i < 20; i++) {
      responses.add(
          catalog.bus.request(
              CLAIM_HEALS, new ClaimHeals("owner-" + i, 4, LEASE_MILLIS, false, null)));
    }
    CatalogFixture.await(Future.all(responses));
    var tasks = new HashSet<Long>();
    responses.forEach(response ->
        response.result().tasks().forEach(task -> assertThat(tasks.add(task.taskId())).isTrue()));
    tasks.addAll(claim("last", 60).stream().map(HealTask::taskId).toList());
    assertThat(tasks).hasSize(60);
    assertThat(queue().running()).isEqualTo(60);
  }

  @Test
  void expiredClaimIsTakenOverAndOldOwnerFenced() {
    report(null, damage(put("k"), 0));
    var first = claim("me", 1).getFirst();
    assertThat(claim("you", 1)).isEmpty();
    catalog.call(RENEW_HEAL, new RenewHeal(first.taskId(), first.attempt(), "me", LEASE_MILLIS));
    catalog.sql("UPDATE heal_task SET lease_until = now() - interval '1 s'");
    var second = claim("you", 1).getFirst();
    assertThat(second.attempt()).isEqualTo(2);
    var renewal = new RenewHeal(first.taskId(), first.attempt(), "me", LEASE_MILLIS);
    assertThat(catalog.expectFailure(RENEW_HEAL, renewal).code()).isEqualTo(FailureCode.CONFLICT);
    var completion =
        new CompleteHeal(first.taskId(), 1, "me", HealOutcome.HEALED, null, null, 0, false);
    assertThat(catalog.expectFailure(COMPLETE_HEAL, completion).detail("what")).isEqualTo("claim");
    var move = new MoveShards(session, first.taskId(), 1, first.segment().writeId(), List.of());
    assertThat(catalog.expectFailure(MOVE_SHARDS, move).detail("what")).isEqualTo("claim");
  }

  @Test
  void moveIsIdempotentCompareAndSet() {
    var segment = put("k");
    report(null, damage(segment, 1), damage(segment, 2));
    var task = claim("me", 1).getFirst();
    var target =
        new ShardLocation(
            1, catalog.nextId(session), "o7", CatalogFixture.ORIGIN_INCARNATION, true);
    var moves =
        List.of(
            new ShardMove(segment.locations().get(1).attemptId(), target),
            new ShardMove(
                catalog.nextId(session),
                new ShardLocation(
                    2, catalog.nextId(session), "o6", CatalogFixture.ORIGIN_INCARNATION, true)));
    var request = new MoveShards(session, task.taskId(), task.attempt(), segment.writeId(), moves);
    assertThat(catalog.call(MOVE_SHARDS, request).movedIndexes()).containsExactly(1);
    assertThat(catalog.call(MOVE_SHARDS, request).movedIndexes()).containsExactly(1);
    assertThat(segment("k").locations().get(1)).isEqualTo(target);
    assertThat(segment("k").locations().get(2)).isEqualTo(segment.locations().get(2));
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM change WHERE kind = 'shards-moved'"
                    + " AND body->>'writeId' = '"
                    + segment.writeId()
                    + "'"))
        .isEqualTo(1);
    put("k");
    var late =
        new ShardMove(
            target.attemptId(), new ShardLocation(1, catalog.nextId(session), "o5", "x", true));
    var dead =
        new MoveShards(session, task.taskId(), task.attempt(), segment.writeId(), List.of(late));
    assertThat(catalog.call(MOVE_SHARDS, dead).movedIndexes()).isEmpty();
  }

  /// Moves a shard from a file to a pack, to another pack and back to a file.
  @Test
  void moveUpdatesPackLocation() {
    var segment = put("k");
    report(null, damage(segment, 1));
    var task = claim("me", 1).getFirst();
    var from = segment.locations().get(1).attemptId();
    for (var packed :
        new PackLocation[] {
          new PackLocation("packs/00000000000000aa-1", 64, 5_000),
          new PackLocation("packs/00000000000000ab-12", 1L << 25, 4_999),
          null
        }) {
      var target =
          new ShardLocation(
              1, catalog.nextId(session), "o7", CatalogFixture.ORIGIN_INCARNATION, true, packed);
      var request =
          new MoveShards(
              session,
              task.taskId(),
              task.attempt(),
              segment.writeId(),
              List.of(new ShardMove(from, target)));
      assertThat(catalog.call(MOVE_SHARDS, request).movedIndexes()).containsExactly(1);
      assertThat(segment("k").locations().get(1)).isEqualTo(target);
      var attempt =
          target.attemptId().replaceFirst("(.{8})(.{4})(.{4})(.{4})(.{12})", "$1-$2-$3-$4-$5");
      assertThat(catalog.sql("SELECT length FROM location WHERE attempt_id = '" + attempt + "'"))
          .isEqualTo(packed == null ? segment.shardBytes() : packed.sizeBytes());
      from = target.attemptId();
    }
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM change WHERE kind = 'shards-moved'"
                    + " AND body->'moves'->0->'location'->'packed'->>'offset' = '64'"))
        .isEqualTo(1);
  }

  @Test
  void damageReportedDuringHealIsRetained() {
    var segment = put("k");
    report(null, damage(segment, 0));
    var task = claim("me", 1).getFirst();
    report(null, damage(segment, 1));
    complete(task, HealOutcome.HEALED, healResult(1, "ParityShardRepair"));
    complete(task, HealOutcome.HEALED, healResult(1, "ParityShardRepair"));
    var next = claim("me", 1).getFirst();
    assertThat(next.taskId()).isEqualTo(task.taskId());
    assertThat(next.knownDamage()).containsExactly(damage(segment, 1));
    complete(next, HealOutcome.HEALED, healResult(1, "ParityShardRepair"));
    assertThat(claim("me", 1)).isEmpty();
    assertThat(queue()).isEqualTo(new HealQueueStats(0, 0, 0, 0, 2, 0));
  }

  @Test
  void requestAttachesToOpenTaskAndReportsItsResult() {
    var segment = put("k");
    report(Priority.LOW, damage(segment, 0));
    put("other");
    report(Priority.HIGH, damage(segment("other"), 0));
    var request = request("k", 3);
    assertThat(request.requestId()).matches("heal-[0-9]+");
    assertThat(request.status()).isEqualTo(HealStatus.QUEUED);
    assertThat(request.queuePosition()).isIn(1, 2);
    assertThat(request.estimatedStart()).isNotNull();
    var onDemand =
        catalog.call(CLAIM_HEALS, new ClaimHeals("me", 9, LEASE_MILLIS, true, null)).tasks();
    assertThat(onDemand).extracting(HealTask::key).containsExactly("k");
    assertThat(reload(request).status()).isEqualTo(HealStatus.RUNNING);
    assertThat(reload(request).queuePosition()).isNull();
    complete(onDemand.getFirst(), HealOutcome.HEALED, healResult(1, "ParityShardRepair"));
    var done = reload(request);
    assertThat(done.status()).isEqualTo(HealStatus.COMPLETED);
    assertThat(done.result()).isEqualTo(healResult(1, "ParityShardRepair"));
    assertThat(done.ended()).isNotNull();
  }

  @Test
  void requestReportsRepairAfterLatestScanButChecksAgain() {
    var segment = put("k");
    Runnable repair =
        () -> {
          report(null, damage(segment, 0));
          complete(
              claim("me", 1).getFirst(), HealOutcome.HEALED, healResult(1, "ParityShardRepair"));
        };
    repair.run();
    assertThat(requestHealthy().shardsRepaired()).as("no scan").isZero();
    catalog.call(CREATE_SCAN, new CreateScan("{}", Priority.NORMAL));
    assertThat(requestHealthy())
        .as("the scan started after the heal")
        .isEqualTo(new HealResult(true, 0, 3, 0, null, List.of()));

    repair.run();
    var joined = requestHealthy();
    assertThat(joined.shardsRepaired()).isEqualTo(1);
    assertThat(joined.totalShards()).isEqualTo(3);
    assertThat(joined.strategyUsed()).isEqualTo("ParityShardRepair");
    assertThat(requestHealthy().shardsRepaired()).as("already reported").isZero();

    repair.run();
    catalog.sql("UPDATE heal_task SET completed = completed - interval '10 minutes'");
    catalog.sql("UPDATE scan SET created = created - interval '1 hour'");
    assertThat(requestHealthy().shardsRepaired()).as("the repair is too old").isZero();
  }

  @Test
  void requestThatJoinsRunningRepairGetsItsOwnCheck() {
    report(null, damage(put("k"), 0));
    var running = claim("me", 1).getFirst();
    var request = request("k", 3);
    catalog.call(
        COMPLETE_HEAL,
        new CompleteHeal(
            running.taskId(),
            running.attempt(),
            "me",
            HealOutcome.HEALED,
            healResult(1, "ParityShardRepair"),
            null,
            0,
            false));
    assertThat(reload(request).status()).isEqualTo(HealStatus.QUEUED);

    var check = claim("me", 1).getFirst();
    assertThat(check.mode()).isEqualTo(HealMode.ON_DEMAND);
    complete(check, HealOutcome.HEALTHY, null);
    assertThat(reload(request).status()).isEqualTo(HealStatus.COMPLETED);
    assertThat(Objects.requireNonNull(reload(request).result()).shardsRepaired()).isEqualTo(1);
  }

  /// Requests a heal, which must queue a full check, and completes that without finding damage.
  private HealResult requestHealthy() {
    var request = request("k", 3);
    assertThat(request.status()).isEqualTo(HealStatus.QUEUED);
    var task = claim("me", 1).getFirst();
    assertThat(task.knownDamage()).isEmpty();
    complete(task, HealOutcome.HEALTHY, null);
    return Objects.requireNonNull(reload(request).result());
  }

  @Test
  void requestFailsAfterRetriesButTaskRemains() {
    var segment = put("k");
    report(null, damage(segment, 0));
    var request = request("k", 1);
    for (int attempt = 1; attempt <= 2; attempt++) {
      var task = claim("me", 1).getFirst();
      assertThat(task.attempt()).isEqualTo(attempt);
      complete(task, HealOutcome.RETRY, null);
      assertThat(claim("me", 1)).as("it backs off").isEmpty();
      catalog.sql("UPDATE heal_task SET due = now()");
    }
    assertThat(reload(request).status()).isEqualTo(HealStatus.FAILED);
    assertThat(reload(request).retries()).isEqualTo(2);
    assertThat(reload(request).reason()).isEqualTo("because");
    assertThat(catalog.call(CLAIM_HEALS, new ClaimHeals("me", 1, LEASE_MILLIS, true, null)).tasks())
        .isEmpty();
    assertThat(claim("me", 1)).hasSize(1);
    assertThat(queue().failed()).isEqualTo(2);
  }

  @Test
  void unrecoverableTaskBacksOff() {
    var segment = put("k");
    report(null, damage(segment, 0), damage(segment, 1));
    var request = request("k", 3);
    complete(claim("me", 1).getFirst(), HealOutcome.UNRECOVERABLE, null);
    assertThat(reload(request).status()).isEqualTo(HealStatus.UNRECOVERABLE);
    assertThat(queue()).isEqualTo(new HealQueueStats(0, 0, 0, 1, 0, 1));
    report(null, damage(segment, 0));
    assertThat(claim("me", 1)).as("known damage does not reset the backoff").isEmpty();
    assertThat(request("k", 3).status()).isEqualTo(HealStatus.QUEUED);
    assertThat(claim("me", 1)).as("a request resets the backoff").hasSize(1);
  }

  @Test
  void interruptedAttemptKeepsUnrecoverableFlag() {
    var segment = put("k");
    report(null, damage(segment, 0), damage(segment, 1));
    complete(claim("me", 1).getFirst(), HealOutcome.UNRECOVERABLE, null);
    catalog.sql("UPDATE heal_task SET due = now()");

    complete(claim("me", 1).getFirst(), HealOutcome.INTERRUPTED, null);

    assertThat(queue().unrecoverable()).isEqualTo(1);
  }

  @Test
  void overwriteClosesTasksAndCancelsRequests() {
    report(null, damage(put("k"), 0));
    var request = request("k", 3);
    put("k");
    assertThat(reload(request).status()).isEqualTo(HealStatus.CANCELLED);
    assertThat(claim("me", 1)).isEmpty();
    assertThat(queue().due()).isZero();
  }

  @Test
  void cancellingRequestKeepsTask() {
    report(null, damage(put("k"), 0));
    var request = request("k", 3);
    var cancel = new CancelHealRequest(request.requestId());
    assertThat(catalog.call(CANCEL_HEAL_REQUEST, cancel).status()).isEqualTo(HealStatus.CANCELLED);
    assertThat(catalog.expectFailure(CANCEL_HEAL_REQUEST, cancel).code())
        .isEqualTo(FailureCode.CONFLICT);
    assertThat(
            catalog.expectFailure(CANCEL_HEAL_REQUEST, new CancelHealRequest("heal-999999")).code())
        .isEqualTo(FailureCode.NOT_FOUND);
    assertThat(catalog.call(CLAIM_HEALS, new ClaimHeals("me", 1, LEASE_MILLIS, true, null)).tasks())
        .isEmpty();
    assertThat(claim("me", 1)).hasSize(1);
  }

  @Test
  void requestsAreListedNewestFirstAndLimited() {
    put("k");
    var first = request("k", 3);
    var second = request("k", 3);
    var page = catalog.call(LIST_HEAL_REQUESTS, new ListHealRequests(null, null, 1));
    assertThat(page.requests())
        .extracting(HealRequest::requestId)
        .containsExactly(second.requestId());
    var rest =
        catalog.call(
            LIST_HEAL_REQUESTS, new ListHealRequests(HealStatus.QUEUED, page.nextAfter(), 1));
    assertThat(rest.requests())
        .extracting(HealRequest::requestId)
        .containsExactly(first.requestId());
    assertThat(rest.nextAfter()).isNull();
    assertThat(
            catalog
                .call(LIST_HEAL_REQUESTS, new ListHealRequests(HealStatus.FAILED, null, 9))
                .requests())
        .isEmpty();
    var full = new CreateHealRequest(bucket, "k", null, Priority.LOW, HealMode.ON_DEMAND, 0, 2);
    assertThat(catalog.expectFailure(CREATE_HEAL_REQUEST, full).code())
        .isEqualTo(FailureCode.QUEUE_FULL);
  }

  @Test
  void bucketClassSetsPriorityOfUnrequestedTasks() {
    catalog.call(UPDATE_BUCKET, new UpdateBucket(bucket, null, "critical", null, null, null, null));
    report(null, damage(put("a"), 0));
    report(null, damage(put("b"), 0));
    request("b", 3);
    catalog.call(REMAP_PRIORITIES, new RemapPriorities(Priority.LOW, Priority.LOW, Priority.LOW));
    assertThat(claim("me", 9))
        .extracting(task -> task.key() + " " + task.priority())
        .containsExactly("b EMERGENCY", "a LOW");
    catalog.call(
        REMAP_PRIORITIES, new RemapPriorities(Priority.EMERGENCY, Priority.HIGH, Priority.NORMAL));
  }
}
