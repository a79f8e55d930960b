package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogJournalContract.BEGIN_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.REPLAY_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_FENCE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.GetHealQueue;
import io.kintsugi.contract.catalog.CatalogHealContract.HealQueueStats;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.metadata.catalog.CatalogRebuildIT.RandomWorkload;
import io.kintsugi.metadata.catalog.heal.HealClaimRepository;
import io.kintsugi.metadata.catalog.healqueue.HealClaimReleaser;
import io.kintsugi.metadata.catalog.scan.PartitionScanRepository;
import io.vertx.core.Future;
import java.sql.SQLException;
import java.util.ArrayList;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests that the cost of frequent operations does not grow with the size of the catalog.
class CatalogScalabilityIT {
  @Test
  @DisplayName("A scan starts without counting all rows")
  void scanStartsWithoutFullCount() throws SQLException {
    try (var catalog = new CatalogFixture()) {
      catalog.createBucket("aaa");
      var session = catalog.openSession();
      for (int i = 0; i < 50; i++) {
        catalog.put(session, "aaa", "k" + i);
      }
      var plans = new QueryPlanProbe(catalog);
      long all = plans.rowsTouched(PartitionScanRepository.TOTALS, "bigint", "1000");
      long few = plans.rowsTouched(PartitionScanRepository.TOTALS, "bigint", "5");
      assertThat(all - few).as("objects and segments left uncounted").isGreaterThanOrEqualTo(90);
    }
  }

  @Test
  void concurrentHeadsShareAStatement() {
    try (var catalog = new CatalogFixture()) {
      catalog.createBucket("aaa");
      catalog.put(catalog.openSession(), "aaa", "k");
      assertThat(catalog.rowsRead("bucket", () -> sendHeadsTogether(catalog))).isLessThan(50);
    }
  }

  private static void sendHeadsTogether(CatalogFixture catalog) {
    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      statement.execute("LOCK object");
      var heads = new ArrayList<Future<?>>();
      for (int i = 0; i < 200; i++) {
        heads.add(
            catalog.bus.request(CatalogContract.HEAD_OBJECT, new HeadObject("aaa", "k", null)));
      }
      catalog.awaitLockWaiters(1);
      connection.rollback();
      CatalogFixture.await(Future.all(heads));
    } catch (SQLException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void longReplayLogsOnlyItsEnd() {
    try (var source = new CatalogFixture();
        var target = new CatalogFixture()) {
      new RandomWorkload(source, 1).run(20);
      var changes = source.call(READ_CHANGES, new ReadChanges(0, 10_000, 1 << 28)).changes();
      long lastSeq = changes.getLast().seq();
      target.call(SET_FENCE, new SetFence(FenceCode.REBUILDING, "test", null));
      target.call(BEGIN_REBUILD, new BeginRebuild(true));

      for (int end : new int[] {5, 10}) {
        target.call(REPLAY_CHANGES, new ReplayChanges(changes.subList(0, end), false, 0, 99_999L));
      }
      target.call(REPLAY_CHANGES, new ReplayChanges(changes, false, 0, lastSeq));

      assertThat(target.sql("SELECT min(seq) FROM change")).isEqualTo(10);
      assertThat(target.sql("SELECT count(*) FROM change")).isEqualTo(lastSeq - 9);
    }
  }

  @Test
  @DisplayName("A5: tasks in backoff do not slow down other heals")
  void backedOffTasksDoNotSlowClaims() throws SQLException {
    try (var catalog = new CatalogFixture()) {
      catalog.sql(
          "INSERT INTO heal_task (write_id, cause, priority, mode, redundancy, due) SELECT"
              + " gen_random_uuid(), 'scan', 1, 'Background', CASE WHEN n = 0 THEN 2 ELSE -1 END,"
              + " now() + least(n, 1) * interval '1 hour' FROM generate_series(0, 2000) n");
      var plans = new QueryPlanProbe(catalog);
      long claimed =
          plans.rowsTouchedInOrder(
              HealClaimRepository.CLAIM,
              "text, float8, bool, bigint, bigint[]",
              "'a', 1, false, 4, '{}'");
      assertThat(claimed).as("rows read for a claim").isLessThan(50);
      long closed = plans.rowsTouchedInOrder(HealClaimReleaser.RELEASE_CLAIMS, "text[]", "'{a}'");
      assertThat(closed).as("rows read when a write session ends").isLessThan(50);
    }
  }

  @Test
  @DisplayName("Counting the heal queue does not block other requests")
  void queueCountDoesNotBlockOtherRequests() throws SQLException {
    try (var catalog = new CatalogFixture();
        var connection = catalog.connect();
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      statement.execute("LOCK heal_task");
      var counts = new ArrayList<Future<HealQueueStats>>();
      for (int i = 0; i < 10; i++) {
        counts.add(catalog.bus.request(CatalogHealContract.GET_HEAL_QUEUE, new GetHealQueue()));
      }
      assertThat(catalog.createBucket("meanwhile").name()).isEqualTo("meanwhile");
      connection.rollback();
      CatalogFixture.await(Future.all(counts));
    }
  }
}
