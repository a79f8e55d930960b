package io.kintsugi.catalog.bucket;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.catalog.CatalogFixture;
import io.kintsugi.catalog.db.CatalogRollbackDetector;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.contract.catalog.CatalogContract;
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
import java.util.Map;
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

  @Test
  void countsEveryVersionOnceAcrossPages() {
    try (var catalog = new CatalogFixture()) {
      catalog.createBucket("aaa");
      // The page size is in segments, so pages end after different numbers of versions.
      catalog.sql(
          """
          INSERT INTO version (version_id, bucket_id, key, seq, size_bytes, etag, headers, metadata,
                               created, segments, part_sizes, deleted_seq)
          SELECT gen_random_uuid(), bucket_id, n, n, n, '', '{}', '{}', now(),
                 CASE WHEN n % 2000 = 1 THEN 10000 ELSE 1 END, '{}', CASE WHEN n > 7000 THEN n END
            FROM bucket, generate_series(1, 7100) n
          """);
      var report = catalog.call(CatalogContract.GET_DURABILITY, new GetDurability());
      assertThat(report.bytes()).isEqualTo(7_000L * 7_001 / 2);
      assertThat(report.buckets().getFirst().objectsByRedundancy()).isEqualTo(Map.of("-1", 7_000L));
    }
  }

  private static Future<DurabilityReport> startBlockedQuery(
      CatalogFixture catalog, Connection lockHolder, DurabilityReportQuery query)
      throws SQLException {
    lockHolder.setAutoCommit(false);
    try (var lock = lockHolder.createStatement()) {
      lock.execute("LOCK TABLE version IN ACCESS EXCLUSIVE MODE");
    }
    var response = query.get(new GetDurability());
    catalog.awaitLockWaiters(1);
    return response;
  }
}
