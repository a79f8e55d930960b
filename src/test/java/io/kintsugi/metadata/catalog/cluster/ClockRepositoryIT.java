package io.kintsugi.metadata.catalog.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogClockContract.CheckClock;
import io.kintsugi.contract.catalog.CatalogClockContract.CorrectTimes;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.GetHealQueue;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.metadata.catalog.CatalogFixture;
import io.kintsugi.metadata.catalog.db.CatalogRollbackDetector;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.sqlclient.Pool;
import io.vertx.sqlclient.PoolOptions;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests the catalog after its clock was wrong, which is simulated by moving stored times (T18).
class ClockRepositoryIT {
  private static final String AHEAD = "now() + interval '10 years'";

  private final CatalogFixture catalog = new CatalogFixture();
  private final SimulatedTime time = new SimulatedTime(null);
  private final ClockRepository clock =
      new ClockRepository(
          new Database(
              Pool.pool(catalog.vertx, catalog.address.connectOptions(), new PoolOptions()),
              time,
              new CatalogRollbackDetector()),
          time);

  @AfterEach
  void close() {
    catalog.close();
  }

  private void correct() {
    CatalogFixture.await(clock.correct(new CorrectTimes(false)));
  }

  private long countInFuture(String table, String column) {
    return catalog.sql(
        "SELECT count(*) FROM %s WHERE %s > now() + interval '5 minutes'".formatted(table, column));
  }

  @Test
  void deadlinesAreShortenedAtOnceAndEventsAfterAnHour() {
    catalog.createBucket("bbb");
    var session = catalog.openSession();
    catalog.put(session, "bbb", "k");
    catalog.put(session, "bbb", "k");
    catalog.call(CatalogLeaseContract.ACQUIRE_LEASE, new AcquireLease("gc", "dead"));
    catalog.call(CatalogLeaseContract.ACQUIRE_PERMANENT_LEASE, new AcquireLease("founder", "a"));
    catalog.sql("UPDATE lease SET lease_until = " + AHEAD + " WHERE name = 'gc'");
    catalog.sql("UPDATE write_session SET lease_until = " + AHEAD);
    catalog.sql("UPDATE segment SET deleted_at = " + AHEAD + " WHERE NOT live");
    catalog.sql(
        "INSERT INTO coverage (partition_id, origin_id, depth, at) VALUES (1, 'o0', 'deep', "
            + AHEAD
            + ")");
    catalog.sql("UPDATE clock_mark SET latest = " + AHEAD);

    correct();
    assertThat(countInFuture("lease", "lease_until")).as("the permanent lease").isEqualTo(1);
    assertThat(countInFuture("write_session", "lease_until")).isZero();
    assertThat(countInFuture("segment", "deleted_at"))
        .as("the clock may not be set yet")
        .isEqualTo(1);

    time.advance(Duration.ofHours(1));
    correct();
    correct();
    assertThat(countInFuture("segment", "deleted_at")).isZero();
    assertThat(catalog.sql("SELECT count(*) FROM coverage")).isZero();
    assertThat(countInFuture("clock_mark", "latest")).isZero();
  }

  @Test
  void replicaRetriesAKeyFromTheFutureAndForgetsItsTime() {
    catalog.sql(
        """
        INSERT INTO site_backlog (lane, bucket, key, since, absence, due)
        VALUES ('changed', 'bbb', 'failed', %1$s, 1, %1$s), ('changed', 'paused', 'k', now(), 1, 'infinity')
        """
            .formatted(AHEAD));
    catalog.sql("UPDATE clock_mark SET latest = " + AHEAD);

    correct();

    assertThat(countInFuture("site_backlog", "due")).as("the paused bucket").isOne();
    assertThat(catalog.sql("SELECT count(*) FROM site_backlog WHERE since = 'epoch'")).isOne();
  }

  @Test
  void healTaskFromTheFutureIsCountedOnce() {
    catalog.sql(
        "INSERT INTO heal_task (write_id, cause, priority, mode, redundancy, due)"
            + " VALUES (gen_random_uuid(), 'scan', 0, 'Background', 1, %s)".formatted(AHEAD));
    // By the wrong clock, the task was due when it was counted.
    catalog.sql("UPDATE heal_task_count SET waits_until = NULL");
    catalog.sql("UPDATE clock_mark SET latest = " + AHEAD);

    correct();

    assertThat(catalog.call(CatalogHealContract.GET_HEAL_QUEUE, new GetHealQueue()).due()).isOne();
  }

  @Test
  void stepBackIsNoLagIfTheClockReachesItsOldTimeByRunning() {
    catalog.sql("UPDATE clock_mark SET latest = " + AHEAD);
    correct();
    assertThat(catalog.sql("SELECT count(*) FROM clock_lag")).isEqualTo(1);
    catalog.sql("UPDATE clock_mark SET latest = now()");
    catalog.sql("UPDATE clock_lag SET mark = now()");
    correct();
    assertThat(catalog.sql("SELECT count(*) FROM clock_lag")).isZero();
  }

  @Test
  void clockIsSuspectAfterAStepBack() {
    for (var mark : List.of("now()", AHEAD)) {
      catalog.sql("UPDATE clock_mark SET latest = " + mark);
      assertThat(catalog.call(CatalogClockContract.CHECK_CLOCK, new CheckClock()).suspect())
          .as(mark)
          .isEqualTo(mark.equals(AHEAD));
    }
  }

  @Test
  void checkWithoutTheDatabaseIsNotMistakenForAMissingCatalog() throws SQLException {
    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      statement.execute("LOCK TABLE clock_mark");
      var verdict = catalog.bus.request(CatalogClockContract.CHECK_CLOCK, new CheckClock());

      await()
          .until(() -> {
            catalog.sql(
                "SELECT count(pg_cancel_backend(pid)) FROM pg_stat_activity"
                    + " WHERE datname = current_database() AND wait_event_type = 'Lock'");
            return verdict.isComplete();
          });

      assertThat(KintsugiException.from(verdict.cause()).is(FailureReason.CATALOG)).isTrue();
    }
  }
}
