package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.CLOSE_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.OPEN_SESSION;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.COMPLETE_HEAL;
import static io.kintsugi.contract.catalog.CatalogHealContract.CREATE_HEAL_REQUEST;
import static io.kintsugi.contract.catalog.CatalogHealContract.FIND_HEAL_REQUEST;
import static io.kintsugi.contract.catalog.CatalogHealContract.GET_HEAL_QUEUE;
import static io.kintsugi.contract.catalog.CatalogHealContract.LIST_HEAL_TASKS;
import static io.kintsugi.contract.catalog.CatalogHealContract.MOVE_SHARDS;
import static io.kintsugi.contract.catalog.CatalogHealContract.RENEW_HEAL;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static io.kintsugi.contract.catalog.CatalogHealContract.RESET_HEAL_BACKOFF;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.OpenSession;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.CreateHealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.FindHealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.GetHealQueue;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.ListHealTasks;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.RenewHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogHealContract.ResetHealBackoff;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.heal.HealStatus;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.core.FailureCode;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests that heal claims are released as soon as their owner's session ends (A7, T8).
class CatalogClaimsIT {
  private static final long LEASE_MILLIS = 60_000;
  private static final String HOLDER = "node-1/heal";
  private static CatalogFixture catalog;
  private static String writer;
  private static int bucketCounter;
  private String bucket = "";

  @BeforeAll
  static void setUp() {
    catalog = new CatalogFixture();
    writer = catalog.openSession();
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
    catalog.sql("UPDATE heal_count SET completed = 0, failed = 0");
    catalog.sql("DELETE FROM write_session WHERE holder <> 'test'");
    bucket = "claims-" + ++bucketCounter;
    catalog.createBucket(bucket);
  }

  private static String openSession(String holder, @Nullable String instance) {
    return catalog.call(OPEN_SESSION, new OpenSession(holder, instance)).sessionId();
  }

  private void putDamaged(String key) {
    catalog.put(writer, bucket, key);
    var segment =
        catalog.call(FIND_OBJECT, new FindObject(bucket, key, null)).segments().getFirst();
    var location = segment.locations().getFirst();
    var damage =
        new Damage(
            segment.writeId(),
            0,
            location.attemptId(),
            location.originId(),
            ShardStatus.MISSING,
            false,
            "gone");
    catalog.call(REPORT_DAMAGE, new ReportDamage(List.of(damage), HealCause.SCAN, "scan-1", null));
  }

  private static List<HealTask> claim(String owner, int max) {
    return catalog.call(CLAIM_HEALS, new ClaimHeals(owner, max, LEASE_MILLIS, false, null)).tasks();
  }

  private static CompleteHeal completion(
      HealTask task, String owner, HealOutcome outcome, long retryMillis) {
    return new CompleteHeal(
        task.taskId(), task.attempt(), owner, outcome, null, "because", retryMillis, false);
  }

  /// Measured from the opening of the last session, which released the claims.
  private static long backoffSeconds() {
    return catalog.sql(
        "SELECT extract(epoch FROM (SELECT max(due) FROM heal_task) - max(opened))::bigint"
            + " FROM write_session");
  }

  @Test
  void restartReleasesClaimsImmediately() {
    putDamaged("k");
    var oldSession = openSession(HOLDER, "process-1");
    var first = claim(oldSession, 1).getFirst();
    var newSession = openSession(HOLDER, "process-2");
    var second = claim(newSession, 1).getFirst();
    assertThat(second.taskId()).isEqualTo(first.taskId());
    assertThat(second.attempt()).as("attempts include the abandoned claim").isEqualTo(2);
    assertThat(second.failures()).as("failures exclude the abandoned claim").isZero();
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM write_session WHERE closed IS NULL AND process_instance_id ="
                    + " 'process-1'"))
        .isZero();
  }

  @Test
  void previousProcessIsFenced() {
    putDamaged("k");
    var oldSession = openSession(HOLDER, "process-1");
    var task = claim(oldSession, 1).getFirst();
    openSession(HOLDER, "process-2");
    for (int round = 0; round < 2; round++) {
      var renewal = new RenewHeal(task.taskId(), task.attempt(), oldSession, LEASE_MILLIS);
      assertThat(catalog.expectFailure(RENEW_HEAL, renewal).detail("what")).isEqualTo("claim");
      var completion = completion(task, oldSession, HealOutcome.HEALED, 0);
      assertThat(catalog.expectFailure(COMPLETE_HEAL, completion).detail("what"))
          .isEqualTo("claim");
      var move =
          new MoveShards(
              oldSession, task.taskId(), task.attempt(), task.segment().writeId(), List.of());
      assertThat(catalog.expectFailure(MOVE_SHARDS, move).detail("what")).isEqualTo("session");
      var again = new ClaimHeals(oldSession, 1, LEASE_MILLIS, false, null);
      assertThat(catalog.expectFailure(CLAIM_HEALS, again).detail("what")).isEqualTo("session");
      assertThat(claim("other", 1)).as("round %s", round).hasSize(round == 0 ? 1 : 0);
    }
  }

  @Test
  void claimsOfOtherHoldersAreUnaffected() {
    putDamaged("a");
    putDamaged("b");
    putDamaged("c");
    var otherNode = openSession("node-2/heal", "process-9");
    var otherFeature = openSession("node-1/object", "process-1");
    var sibling = openSession(HOLDER, "process-2");
    assertThat(claim(otherNode, 1)).hasSize(1);
    assertThat(claim(otherFeature, 1)).hasSize(1);
    assertThat(claim(sibling, 1)).hasSize(1);
    var newSession = openSession(HOLDER, "process-2");
    assertThat(claim(newSession, 9)).isEmpty();
    assertThat(catalog.call(GET_HEAL_QUEUE, new GetHealQueue()).running()).isEqualTo(3);
  }

  /// If two processes share a name by mistake, the later one closes the other's session only once.
  @Test
  void olderProcessDoesNotCloseNewerSession() {
    putDamaged("k");
    openSession(HOLDER, "process-1");
    var later = openSession(HOLDER, "process-2");
    assertThat(claim(later, 1)).hasSize(1);
    var earlierAgain = openSession(HOLDER, "process-1");
    assertThat(claim(earlierAgain, 1)).isEmpty();
    openSession(HOLDER, "process-2");
    assertThat(claim(later, 1)).as("the later session is still open").isEmpty();
    assertThat(claim(earlierAgain, 1))
        .as("the earlier process's new session is still open")
        .isEmpty();
  }

  @Test
  void closingSessionReleasesClaims() {
    putDamaged("k");
    var session = openSession(HOLDER, null);
    claim(session, 1);
    catalog.call(CLOSE_SESSION, new CloseSession(session));
    catalog.call(CLOSE_SESSION, new CloseSession(session));
    assertThat(catalog.call(GET_HEAL_QUEUE, new GetHealQueue()).due()).isEqualTo(1);
    assertThat(claim("other", 1)).hasSize(1);
  }

  @Test
  void openingSessionReleasesClaimsOfExpiredSessions() {
    putDamaged("k");
    var session = openSession("node-2/heal", "process-9");
    claim(session, 1);
    catalog.sql(
        "UPDATE write_session SET lease_until = now() - interval '1 s' WHERE session_id = '"
            + session
            + "'");
    assertThat(claim("other", 1)).isEmpty();
    openSession(HOLDER, "process-1");
    assertThat(claim("other", 1)).hasSize(1);
  }

  @Test
  void repeatedlyAbandonedTaskBacksOffExponentially() {
    putDamaged("k");
    for (int instance = 1; instance <= 3; instance++) {
      assertThat(claim(openSession(HOLDER, "process-" + instance), 1))
          .as("process %s", instance)
          .hasSize(1);
    }
    assertThat(claim(openSession(HOLDER, "process-4"), 1)).hasSize(1);
    assertThat(claim(openSession(HOLDER, "process-5"), 1)).as("the task backs off").isEmpty();
    assertThat(backoffSeconds()).isEqualTo(5);
    catalog.sql("UPDATE heal_task SET due = now()");
    var task = claim(openSession(HOLDER, "process-6"), 1).getFirst();
    var newSession = openSession(HOLDER, "process-7");
    assertThat(backoffSeconds()).isEqualTo(10);
    catalog.sql("UPDATE heal_task SET due = now()");
    var next = claim(newSession, 1).getFirst();
    assertThat(next.attempt()).isEqualTo(task.attempt() + 1);
    catalog.call(COMPLETE_HEAL, completion(next, newSession, HealOutcome.RETRY, 0));
    claim(newSession, 1);
    openSession(HOLDER, "process-8");
    assertThat(backoffSeconds()).as("a completed claim resets the backoff").isZero();
  }

  @Test
  void abandonedClaimsAreNotFailures() {
    putDamaged("k");
    for (int instance = 1; instance <= 3; instance++) {
      claim(openSession(HOLDER, "process-" + instance), 1);
    }
    var owner = openSession(HOLDER, "process-4");
    var task = claim(owner, 1).getFirst();
    assertThat(task.attempt()).isEqualTo(4);
    assertThat(task.failures()).isZero();
    catalog.call(COMPLETE_HEAL, completion(task, owner, HealOutcome.RETRY, 0));
    catalog.call(COMPLETE_HEAL, completion(task, owner, HealOutcome.RETRY, 0));
    assertThat(claim(owner, 1).getFirst().failures()).isEqualTo(1);
  }

  @Test
  void interruptedTaskIsDueImmediatelyWithoutFailure() {
    putDamaged("k");
    var request =
        catalog.call(
            CREATE_HEAL_REQUEST,
            new CreateHealRequest(bucket, "k", null, Priority.HIGH, HealMode.ON_DEMAND, 0, 1000));
    var task = claim("me", 1).getFirst();
    catalog.call(COMPLETE_HEAL, completion(task, "me", HealOutcome.INTERRUPTED, 0));
    catalog.call(COMPLETE_HEAL, completion(task, "me", HealOutcome.INTERRUPTED, 0));
    assertThat(catalog.call(FIND_HEAL_REQUEST, new FindHealRequest(request.requestId())).status())
        .isEqualTo(HealStatus.QUEUED);
    assertThat(catalog.call(GET_HEAL_QUEUE, new GetHealQueue()).failed()).isZero();
    assertThat(claim("me", 1).getFirst().failures()).isZero();
  }

  @Test
  void ownerReclaimsTaskAfterLostResponse() {
    putDamaged("a");
    putDamaged("b");
    var known = claim("me", 1).getFirst();
    var responseLost = claim("me", 1).getFirst();
    var heldTaskIds = List.of(known.taskId());
    var reclaimed =
        catalog
            .call(CLAIM_HEALS, new ClaimHeals("me", 9, LEASE_MILLIS, false, heldTaskIds))
            .tasks();
    assertThat(reclaimed).extracting(HealTask::taskId).containsExactly(responseLost.taskId());
    assertThat(reclaimed.getFirst().attempt()).isEqualTo(2);
    assertThat(
            catalog
                .call(CLAIM_HEALS, new ClaimHeals("you", 9, LEASE_MILLIS, false, List.of()))
                .tasks())
        .isEmpty();
  }

  @Test
  void listsOnlyClaimedTasksAsActive() {
    putDamaged("a");
    putDamaged("waiting");
    var task = claim("me", 1).getFirst();
    var active = catalog.call(LIST_HEAL_TASKS, new ListHealTasks(null, 9)).active();
    assertThat(active)
        .extracting(heal -> heal.taskId() + " " + heal.bucket() + "/" + heal.key())
        .containsExactly(task.taskId() + " " + bucket + "/a");
    assertThat(active.getFirst().cause()).isEqualTo(HealCause.SCAN);
    assertThat(active.getFirst().mode()).isEqualTo(HealMode.BACKGROUND);
    assertThat(active.getFirst().attempt()).isEqualTo(1);
    catalog.call(COMPLETE_HEAL, completion(task, "me", HealOutcome.RETRY, 60_000));
    assertThat(catalog.call(LIST_HEAL_TASKS, new ListHealTasks(null, 9)).active()).isEmpty();
  }

  @Test
  void listsAutomaticHealsInEveryState() {
    putDamaged("healed");
    catalog.call(COMPLETE_HEAL, completion(claim("me", 1).getFirst(), "me", HealOutcome.HEALED, 0));
    putDamaged("lost");
    catalog.call(
        COMPLETE_HEAL,
        completion(claim("me", 1).getFirst(), "me", HealOutcome.UNRECOVERABLE, 60_000));
    putDamaged("claimed");
    claim("me", 1);
    putDamaged("waiting");

    assertThat(catalog.call(LIST_HEAL_TASKS, new ListHealTasks(null, 9)).automatic())
        .extracting(heal -> heal.key() + " " + heal.status())
        .containsExactly(
            "waiting Queued", "claimed Running", "lost Unrecoverable", "healed Completed");
    var completed = catalog.call(LIST_HEAL_TASKS, new ListHealTasks(HealStatus.COMPLETED, 1));
    assertThat(completed.automatic()).extracting(heal -> heal.key()).containsExactly("healed");
    assertThat(completed.active()).isEmpty();
  }

  @Test
  void resetBackoffMakesTasksDue() {
    putDamaged("a");
    putDamaged("b");
    for (var task : claim("me", 2)) {
      catalog.call(COMPLETE_HEAL, completion(task, "me", HealOutcome.UNRECOVERABLE, 3_600_000));
    }
    putDamaged("running");
    claim("me", 1);
    assertThat(claim("me", 9)).isEmpty();
    assertThat(catalog.call(RESET_HEAL_BACKOFF, new ResetHealBackoff(1)).tasks()).isEqualTo(1);
    assertThat(catalog.call(RESET_HEAL_BACKOFF, new ResetHealBackoff(9)).tasks()).isEqualTo(1);
    assertThat(catalog.call(RESET_HEAL_BACKOFF, new ResetHealBackoff(9)).tasks()).isZero();
    assertThat(claim("me", 9)).hasSize(2).allMatch(task -> task.failures() == 1);
    assertThat(catalog.expectFailure(RESET_HEAL_BACKOFF, new ResetHealBackoff(0)).code())
        .isEqualTo(FailureCode.INVALID_REQUEST);
  }
}
