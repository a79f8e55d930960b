package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogHealContract.CANCEL_HEAL_REQUEST;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.COMPLETE_HEAL;
import static io.kintsugi.contract.catalog.CatalogHealContract.CREATE_HEAL_REQUEST;
import static io.kintsugi.contract.catalog.CatalogHealContract.FIND_HEAL_REQUEST;
import static io.kintsugi.contract.catalog.CatalogScanContract.GET_HORIZON;
import static io.kintsugi.contract.origin.CatalogRegistryContract.SAVE_DRAIN;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogHealContract.CancelHealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.CreateHealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.FindHealRequest;
import io.kintsugi.contract.catalog.CatalogScanContract.GetHorizon;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.heal.HealStatus;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDrain;
import io.kintsugi.contract.origin.DrainState;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests races between heal queue transactions that cannot see each other's uncommitted rows.
class CatalogHealRacesIT {
  private CatalogFixture catalog;
  private String session;

  @BeforeEach
  void setUp() {
    catalog = new CatalogFixture(new JsonObject().put("leaseMillis", 3_600_000L));
    session = catalog.openSession();
    catalog.createBucket("b-1");
  }

  @AfterEach
  void tearDown() {
    catalog.close();
  }

  @Test
  @DisplayName("A7: a request completes even if its last segments are healed concurrently")
  void requestCompletesWhenLastTasksFinishConcurrently() throws SQLException {
    var layout = new ErasureLayout(2, 1);
    var segments =
        List.of(
            catalog.segment(session, 0, 0, 100, layout),
            catalog.segment(session, 1, 100, 100, layout));
    catalog.call(
        COMMIT_OBJECT,
        CatalogFixture.commitRequest(session, "b-1", "k", WritePrecondition.NONE, segments));
    var request =
        catalog.call(
            CREATE_HEAL_REQUEST,
            new CreateHealRequest("b-1", "k", null, Priority.HIGH, HealMode.ON_DEMAND, 0, 1000));
    var tasks = catalog.call(CLAIM_HEALS, new ClaimHeals("me", 9, 60_000, false, null)).tasks();
    assertThat(tasks).hasSize(2);
    var completions = new ArrayList<Future<EmptyResponse>>();
    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      // Both transactions update this counter just before they commit.
      statement.execute("SELECT FROM heal_count FOR UPDATE");
      for (var task : tasks) {
        var completion =
            new CompleteHeal(
                task.taskId(), task.attempt(), "me", HealOutcome.HEALED, null, "because", 0, false);
        completions.add(catalog.bus.request(COMPLETE_HEAL, completion));
      }
      catalog.awaitLockWaiters(2);
      connection.rollback();
    }
    completions.forEach(CatalogFixture::await);
    assertThat(catalog.call(FIND_HEAL_REQUEST, new FindHealRequest(request.requestId())).status())
        .isEqualTo(HealStatus.COMPLETED);
  }

  /// Sends a request while `blockingSql` holds its locks, and commits once the request is waiting.
  private void runWhileBlocked(String blockingSql, Runnable sendRequest) throws SQLException {
    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      statement.execute(blockingSql);
      sendRequest.run();
      catalog.awaitLockWaiters(1);
      connection.commit();
    }
  }

  @Test
  @DisplayName("A5: damage reported while a drain is being paused stays queued")
  void pausingDrainKeepsTaskWithConcurrentDamageReport() throws SQLException {
    catalog.put(session, "b-1", "k");
    catalog.sql(
        "INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)"
            + " SELECT write_id, 'drain', 0, 'Background', 1 FROM segment");
    var paused = new ArrayList<Future<?>>();
    runWhileBlocked(
        "UPDATE heal_task SET priority = 1; INSERT INTO heal_damage SELECT task_id, 0, attempt_id,"
            + " l.origin_id, 'CORRUPT', false, '', 0 FROM heal_task JOIN location l USING"
            + " (write_id) WHERE l.shard_index = 0",
        () ->
            paused.add(
                catalog.bus.request(SAVE_DRAIN, new SaveDrain("o1", DrainState.PAUSED, null))));
    paused.forEach(CatalogFixture::await);
    var task = catalog.call(CLAIM_HEALS, new ClaimHeals("me", 9, 60_000, false, null)).tasks();
    assertThat(task).hasSize(1);
    assertThat(task.getFirst().knownDamage()).hasSize(1);
  }

  @Test
  @DisplayName("A7: cancelling a request does not affect a concurrent request for the same task")
  void cancelKeepsTaskRequestedByConcurrentRequest() throws SQLException {
    catalog.put(session, "b-1", "k");
    var request =
        new CreateHealRequest("b-1", "k", null, Priority.HIGH, HealMode.ON_DEMAND, 0, 1000);
    var first = catalog.call(CREATE_HEAL_REQUEST, request).requestId();
    var cancelled = new ArrayList<Future<?>>();
    runWhileBlocked(
        "UPDATE heal_task SET requested = true; WITH r AS (INSERT INTO heal_request (bucket, key,"
            + " version_id, priority, mode, max_retries) SELECT bucket, key, version_id, priority,"
            + " mode, max_retries FROM heal_request RETURNING request_id) INSERT INTO"
            + " heal_request_task (request_id, task_id) SELECT request_id, task_id FROM r,"
            + " heal_task",
        () ->
            cancelled.add(catalog.bus.request(CANCEL_HEAL_REQUEST, new CancelHealRequest(first))));
    cancelled.forEach(CatalogFixture::await);
    var claimRequested = new ClaimHeals("me", 9, 60_000, true, null);
    assertThat(catalog.call(CLAIM_HEALS, claimRequested).tasks()).hasSize(1);
  }

  @Test
  @DisplayName("G5: a segment committed during a listing does not count as scanned")
  void horizonPrecedesRunningCommits() throws SQLException {
    catalog.put(session, "b-1", "before");
    var horizons = new ArrayList<Instant>();
    var commits = new ArrayList<Future<?>>();
    runWhileBlocked(
        "SELECT FROM change_sequence FOR UPDATE",
        () -> {
          var put = catalog.commitRequest(session, "b-1", "k", WritePrecondition.NONE);
          commits.add(catalog.bus.request(COMMIT_OBJECT, put));
          catalog.awaitLockWaiters(1);
          horizons.add(catalog.call(GET_HORIZON, new GetHorizon()).at());
        });
    commits.forEach(CatalogFixture::await);
    assertThat(
            catalog.sql(
                "SELECT count(*) FROM segment WHERE created <= '%s'"
                    .formatted(horizons.getFirst())))
        .isEqualTo(1);
  }
}
