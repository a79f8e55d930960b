package io.kintsugi.catalog.bucket;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.catalog.CatalogFixture;
import io.kintsugi.catalog.db.CatalogRollbackDetector;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.sql.PgPoolFactory;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the caching of a durability report that takes minutes to compute.
class DurabilityReportQueryIT {
  @Test
  @DisplayName("G5: the previous report is returned during a slow refresh")
  void returnsPreviousReportDuringSlowRefresh() throws SQLException {
    try (var catalog = new CatalogFixture();
        var lockHolder = catalog.connect()) {
      catalog.createBucket("aaa");
      var time = new SimulatedTime(VertxEnvironment.of(catalog.vertx, new JsonObject()));
      var pool = PgPoolFactory.open(catalog.vertx, catalog.address, 4);
      var query =
          new DurabilityReportQuery(new Database(pool, time, new CatalogRollbackDetector()), time);

      var first = startBlockedQuery(catalog, lockHolder, query);
      time.advance(Duration.ofMinutes(1));
      lockHolder.commit();
      var report = CatalogFixture.await(first);

      time.advance(Duration.ofMinutes(11));
      assertThat(CatalogFixture.await(startBlockedQuery(catalog, lockHolder, query)))
          .isSameAs(report);
      time.advance(Duration.ofMinutes(1));
      assertThat(CatalogFixture.await(query.get(new GetDurability()))).isSameAs(report);
      catalog.awaitLockWaiters(1);
      lockHolder.commit();
    }
  }

  private static Future<DurabilityReport> startBlockedQuery(
      CatalogFixture catalog, Connection lockHolder, DurabilityReportQuery query)
      throws SQLException {
    lockHolder.setAutoCommit(false);
    try (var lock = lockHolder.createStatement()) {
      lock.execute("LOCK TABLE object IN ACCESS EXCLUSIVE MODE");
    }
    var response = query.get(new GetDurability());
    catalog.awaitLockWaiters(1);
    return response;
  }
}
