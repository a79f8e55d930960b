package io.kintsugi.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.catalog.heal.HealClaimRepository;
import io.kintsugi.catalog.scan.PartitionScanRepository;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.GetQueue;
import io.kintsugi.contract.catalog.CatalogHealContract.Queue;
import io.vertx.core.Future;
import java.sql.SQLException;
import java.util.ArrayList;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests that the cost of frequent operations does not grow with the size of the catalog.
class CatalogSizeIT {
  @Test
  @DisplayName("A scan starts without counting all rows")
  void aScanBeginsWithoutACountOfEverything() throws SQLException {
    try (var house = new House()) {
      house.bucket("aaa");
      var session = house.session();
      for (int i = 0; i < 50; i++) {
        house.put(session, "aaa", "k" + i);
      }
      var plans = new Plans(house);
      long all = plans.rowsTouched(PartitionScanRepository.TOTALS, "bigint", "1000");
      long few = plans.rowsTouched(PartitionScanRepository.TOTALS, "bigint", "5");
      assertThat(all - few).as("objects and segments left uncounted").isGreaterThanOrEqualTo(90);
    }
  }

  @Test
  @DisplayName("A5: tasks in backoff do not slow down other heals")
  void whatCannotBeMendedNowHoldsUpNoOtherHeal() throws SQLException {
    try (var house = new House()) {
      house.sql(
          "INSERT INTO heal_task (write_id, cause, priority, mode, redundancy, due)"
              + " SELECT gen_random_uuid(), 'scan', 1, 'Background', CASE WHEN n = 0 THEN 2 ELSE -1 END,"
              + " now() + least(n, 1) * interval '1 hour' FROM generate_series(0, 2000) n");
      var plans = new Plans(house);
      long claimed =
          plans.rowsTouchedInOrder(
              HealClaimRepository.CLAIM,
              "text, float8, bool, bigint, bigint[]",
              "'a', 1, false, 4, '{}'");
      assertThat(claimed).as("rows read for a claim").isLessThan(50);
      long closed = plans.rowsTouchedInOrder(HealClaimRepository.GIVE_BACK, "text[]", "'{a}'");
      assertThat(closed).as("rows read when a write session ends").isLessThan(50);
    }
  }

  @Test
  @DisplayName("Counting the heal queue does not block other requests")
  void whileALongHealQueueIsCountedAllElseGoesOn() throws SQLException {
    try (var house = new House();
        var connection = house.connect();
        var held = connection.createStatement()) {
      connection.setAutoCommit(false);
      held.execute("LOCK heal_task");
      var counts = new ArrayList<Future<Queue>>();
      for (int i = 0; i < 10; i++) {
        counts.add(house.bus.request(CatalogHealContract.GET_QUEUE, new GetQueue()));
      }
      assertThat(house.bucket("meanwhile").name()).isEqualTo("meanwhile");
      connection.rollback();
      House.await(Future.all(counts));
    }
  }
}
