package io.kintsugi.metadata.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogClockContract.CheckClock;
import io.kintsugi.contract.catalog.CatalogClockContract.ClockVerdict;
import io.kintsugi.contract.catalog.CatalogClockContract.CorrectTimes;
import io.kintsugi.contract.catalog.CatalogClockContract.TrustDate;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.FinishRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.RestoreTables;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.metadata.catalog.cluster.TrustedClock;
import io.kintsugi.metadata.catalog.db.CatalogRollbackDetector;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.json.JsonObject;
import io.vertx.sqlclient.Pool;
import io.vertx.sqlclient.PoolOptions;
import java.time.Duration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests how the trusted time follows the date (T18). The date is advanced by moving the clock's
/// stored times back, and the monotonic time is simulated.
class TrustedTimeIT {
  private static final Duration DAY = Duration.ofDays(1);
  private static CatalogFixture catalog;
  private static Pool pool;

  private final SimulatedTime time = new SimulatedTime(null);

  @BeforeAll
  static void start() {
    catalog = new CatalogFixture();
    pool = Pool.pool(catalog.vertx, catalog.address.connectOptions(), new PoolOptions());
    catalog.createBucket("written");
    catalog.put(catalog.openSession(), "written", "key");
    catalog.sql(
        "INSERT INTO origin (origin_id, kind, path, state, incarnation) VALUES ('o0', 'local', '/o0', 'ready', '')");
  }

  @AfterAll
  static void stop() {
    catalog.close();
  }

  @BeforeEach
  void resetClock() {
    catalog.sql("DELETE FROM trusted_clock; DELETE FROM clock_checkpoint");
  }

  private TrustedClock startNode() {
    var node = new TrustedClock(new Database(pool, time, new CatalogRollbackDetector()), time);
    CatalogFixture.await(node.tick());
    return node;
  }

  private static void moveDate(Duration step) {
    catalog.sql(
        "UPDATE trusted_clock SET shown = shown - %1$s, trusted = trusted - %1$s, steady_since = steady_since - %1$s"
            .formatted("interval '" + step.toSeconds() + " seconds'"));
  }

  private void run(Duration duration, TrustedClock... nodes) {
    moveDate(duration);
    time.advance(duration);
    for (var node : nodes) {
      CatalogFixture.await(node.tick());
    }
  }

  private static ClockVerdict check(CatalogFixture on) {
    return on.call(CatalogClockContract.CHECK_CLOCK, new CheckClock());
  }

  /// Rounds away the real time that the test takes.
  private static Duration lag(CatalogFixture on) {
    return Duration.ofMinutes(check(on).lag().toMinutes());
  }

  @Test
  void jumpOfARunningNodeIsNotTrustedAndEndsWithItsCorrection() {
    var node = startNode();
    var jump = Duration.ofMinutes(2);
    moveDate(jump);
    assertThat(lag(catalog)).as("before the next tick").isEqualTo(jump);
    run(DAY, node);
    assertThat(lag(catalog)).isEqualTo(jump);

    moveDate(jump.negated());
    run(DAY, node);
    assertThat(lag(catalog)).isZero();
  }

  @Test
  void onlyAShortDowntimeIsBelievedAndRestartsDoNotAddUp() {
    startNode();
    var downtime = Duration.ofMinutes(10);
    moveDate(downtime);
    startNode();
    assertThat(lag(catalog)).isZero();

    moveDate(downtime);
    var node = startNode();
    assertThat(lag(catalog)).isEqualTo(downtime);

    run(DAY.multipliedBy(7), node);
    moveDate(downtime);
    startNode();
    assertThat(lag(catalog)).as("after a week of running").isEqualTo(downtime);
  }

  @Test
  void dateThatWasSetBackIsNotTrustedWhenItJumpsForwardAgain() {
    var node = startNode();
    moveDate(DAY.multipliedBy(-3650));
    run(DAY, node);
    moveDate(DAY.multipliedBy(45));
    run(DAY, node);

    assertThat(lag(catalog)).isEqualTo(DAY.multipliedBy(45));
    assertThat(check(catalog).unconfirmed()).isTrue();
  }

  @Test
  void dateThatWasBehindIsTrustedAgainOnceItIsCorrected() {
    var node = startNode();
    var error = DAY.multipliedBy(365);
    moveDate(error.negated());
    run(DAY, node);
    run(DAY, node);
    moveDate(error);
    run(DAY, node);
    assertThat(lag(catalog)).isZero();

    moveDate(error.negated());
    node = startNode();
    moveDate(error.plusMinutes(10));
    run(DAY, node);
    assertThat(lag(catalog)).as("after a boot with a wrong date").isZero();

    moveDate(error.negated());
    run(DAY, node);
    moveDate(error.plus(DAY));
    run(DAY, node);
    assertThat(lag(catalog)).as("after a jump beyond the old time").isEqualTo(DAY);
  }

  @Test
  void writeUnderADateThatWasSetBackMakesItsReturnNeedAConfirmation() {
    var node = startNode();
    var error = DAY.multipliedBy(365);
    moveDate(error.negated());
    run(DAY, node);
    catalog.put(catalog.openSession(), "written", "meanwhile");
    moveDate(error);
    run(DAY, node);

    assertThat(lag(catalog)).isEqualTo(error);
  }

  @Test
  void nodesOfAClusterAddEachIntervalOnce() {
    var first = startNode();
    var second = startNode();
    run(DAY, first, second);
    run(DAY, second, first);
    run(DAY, second);
    run(DAY, first);

    assertThat(catalog.sql("SELECT run_millis FROM trusted_clock"))
        .isEqualTo(DAY.multipliedBy(4).toMillis());
    assertThat(lag(catalog)).isZero();
  }

  @Test
  void rebuildKeepsBothTheDoubtAndTheConfirmation() {
    startNode();
    moveDate(DAY.multipliedBy(45));
    catalog.call(CatalogClockContract.CORRECT_TIMES, new CorrectTimes(false));
    assertThat(lagAfterRebuild()).isEqualTo(DAY.multipliedBy(45));
    catalog.sql("DELETE FROM trusted_clock");
    startNode();
    assertThat(lag(catalog)).as("after the loss of its row").isEqualTo(DAY.multipliedBy(45));

    assertThat(catalog.call(CatalogClockContract.TRUST_DATE, new TrustDate()).lag()).isZero();
    assertThat(lagAfterRebuild()).isZero();
  }

  private static Duration lagAfterRebuild() {
    long epoch = CatalogJournalContract.NO_EPOCH;
    var log = catalog.call(CatalogJournalContract.READ_CHANGES, new ReadChanges(0, 1_000, 1 << 20));
    try (var rebuilt = new CatalogFixture(new JsonObject().put("journal", true))) {
      rebuilt.call(CatalogClockContract.CORRECT_TIMES, new CorrectTimes(false));
      rebuilt.call(CatalogJournalContract.BEGIN_REBUILD, new BeginRebuild(true));
      rebuilt.call(CatalogJournalContract.REPLAY_CHANGES, new ReplayChanges(log.changes(), false));
      rebuilt.call(CatalogJournalContract.RESTORE_TABLES, new RestoreTables(epoch));
      rebuilt.call(CatalogClockContract.CORRECT_TIMES, new CorrectTimes(false));
      rebuilt.call(CatalogJournalContract.FINISH_REBUILD, new FinishRebuild(epoch));
      rebuilt.call(CatalogClockContract.CORRECT_TIMES, new CorrectTimes(false));
      return lag(rebuilt);
    }
  }
}
