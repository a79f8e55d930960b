package io.kintsugi.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogHealContract.CANCEL_REQUEST;
import static io.kintsugi.contract.catalog.CatalogHealContract.CLAIM_HEALS;
import static io.kintsugi.contract.catalog.CatalogHealContract.FIND_REQUEST;
import static io.kintsugi.contract.catalog.CatalogHealContract.OPEN_REQUEST;
import static io.kintsugi.contract.catalog.CatalogHealContract.SETTLE_HEAL;
import static io.kintsugi.contract.catalog.CatalogRegistryContract.SAVE_DRAIN;
import static io.kintsugi.contract.catalog.CatalogScanContract.GET_HORIZON;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogHealContract.CancelRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.FindRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.OpenRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.SettleHeal;
import io.kintsugi.contract.catalog.CatalogRegistryContract.SaveDrain;
import io.kintsugi.contract.catalog.CatalogScanContract.GetHorizon;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.contract.model.WritePrecondition;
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
  private House house;
  private String session;

  @BeforeEach
  void open() {
    house = new House(new JsonObject().put("leaseMillis", 3_600_000L));
    session = house.session();
    house.bucket("b-1");
  }

  @AfterEach
  void close() {
    house.close();
  }

  @Test
  @DisplayName("A7: a request completes even if its last segments are healed concurrently")
  void theLastTwoRowsOfARequestEndAtOnce() throws SQLException {
    var layout = new ErasureLayout(2, 1);
    var segments =
        List.of(
            house.segment(session, 0, 0, 100, layout), house.segment(session, 1, 100, 100, layout));
    house.ask(
        COMMIT_OBJECT, House.commitment(session, "b-1", "k", WritePrecondition.NONE, segments));
    var request =
        house.ask(
            OPEN_REQUEST, new OpenRequest("b-1", "k", null, Priority.HIGH, "OnDemand", 0, 1000));
    var tasks = house.ask(CLAIM_HEALS, new ClaimHeals("me", 9, 60_000, false, null)).tasks();
    assertThat(tasks).hasSize(2);
    var ends = new ArrayList<Future<EmptyResponse>>();
    try (var connection = house.connect();
        var held = connection.createStatement()) {
      connection.setAutoCommit(false);
      // Both transactions update this counter just before they commit.
      held.execute("SELECT FROM heal_count FOR UPDATE");
      for (var task : tasks) {
        var end =
            new SettleHeal(
                task.taskId(), task.attempt(), "me", "healed", null, "because", 0, false);
        ends.add(house.bus.request(SETTLE_HEAL, end));
      }
      house.awaitWaiting(2);
      connection.rollback();
    }
    ends.forEach(House::await);
    assertThat(house.ask(FIND_REQUEST, new FindRequest(request.requestId())).status())
        .isEqualTo("Completed");
  }

  /// Sends a request while `blockingSql` holds its locks, and commits once the request is waiting.
  private void beside(String held, Runnable ask) throws SQLException {
    try (var connection = house.connect();
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      statement.execute(held);
      ask.run();
      house.awaitWaiting(1);
      connection.commit();
    }
  }

  @Test
  @DisplayName("A5: damage reported while a drain is being paused stays queued")
  void aPauseTakesNoRowBackThatSomebodyReportsDamageOf() throws SQLException {
    house.put(session, "b-1", "k");
    house.sql(
        "INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)"
            + " SELECT write_id, 'drain', 0, 'Background', 1 FROM segment");
    var paused = new ArrayList<Future<?>>();
    beside(
        "UPDATE heal_task SET priority = 1; INSERT INTO heal_damage SELECT task_id, 0, attempt_id,"
            + " l.origin_id, 'CORRUPT', false, '', 0 FROM heal_task JOIN location l USING (write_id)"
            + " WHERE l.shard_index = 0",
        () -> paused.add(house.bus.request(SAVE_DRAIN, new SaveDrain("o1", "paused", null))));
    paused.forEach(House::await);
    var task = house.ask(CLAIM_HEALS, new ClaimHeals("me", 9, 60_000, false, null)).tasks();
    assertThat(task).hasSize(1);
    assertThat(task.getFirst().known()).hasSize(1);
  }

  @Test
  @DisplayName("A7: cancelling a request does not affect a concurrent request for the same task")
  void aCancelledRequestTakesNoRowFromAnother() throws SQLException {
    house.put(session, "b-1", "k");
    var request = new OpenRequest("b-1", "k", null, Priority.HIGH, "OnDemand", 0, 1000);
    var first = house.ask(OPEN_REQUEST, request).requestId();
    var cancelled = new ArrayList<Future<?>>();
    beside(
        "UPDATE heal_task SET asked = true; WITH r AS (INSERT INTO heal_request (bucket, key,"
            + " version_id, priority, mode, max_retries) SELECT bucket, key, version_id, priority,"
            + " mode, max_retries FROM heal_request RETURNING request_id) INSERT INTO"
            + " heal_request_task (request_id, task_id) SELECT request_id, task_id FROM r, heal_task",
        () -> cancelled.add(house.bus.request(CANCEL_REQUEST, new CancelRequest(first))));
    cancelled.forEach(House::await);
    var asked = new ClaimHeals("me", 9, 60_000, true, null);
    assertThat(house.ask(CLAIM_HEALS, asked).tasks()).hasSize(1);
  }

  @Test
  @DisplayName("G5: a segment committed during a listing does not count as scanned")
  void theHorizonLiesBeforeWhatIsUnderWay() throws SQLException {
    house.put(session, "b-1", "before");
    var horizons = new ArrayList<Instant>();
    var commits = new ArrayList<Future<?>>();
    beside(
        "SELECT FROM clock FOR UPDATE",
        () -> {
          var put = house.commitment(session, "b-1", "k", WritePrecondition.NONE);
          commits.add(house.bus.request(COMMIT_OBJECT, put));
          house.awaitWaiting(1);
          horizons.add(house.ask(GET_HORIZON, new GetHorizon()).at());
        });
    commits.forEach(House::await);
    assertThat(
            house.sql(
                "SELECT count(*) FROM segment WHERE created <= '%s'"
                    .formatted(horizons.getFirst())))
        .isEqualTo(1);
  }
}
