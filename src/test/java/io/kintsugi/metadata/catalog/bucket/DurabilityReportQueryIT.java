package io.kintsugi.metadata.catalog.bucket;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.PgPoolFactory;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.CountUsage;
import io.kintsugi.contract.origin.CatalogRegistryContract.OriginUsage;
import io.kintsugi.contract.origin.SpaceUsage;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.metadata.catalog.CatalogFixture;
import io.kintsugi.metadata.catalog.counter.CounterUpdater;
import io.kintsugi.metadata.catalog.db.CatalogRollbackDetector;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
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
      var time = new SimulatedTime(VertxEnvironment.of(catalog.vertx, TestVerticles.PROCESS));
      var pool = PgPoolFactory.open(catalog.vertx, catalog.address, 4);
      var db = new Database(pool, time, new CatalogRollbackDetector());
      var query = new DurabilityReportQuery(db, new CounterUpdater(db), time);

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
  void reportOnManyBucketsIsReusedAndThenReplacedInTheBackground() throws SQLException {
    try (var catalog = new CatalogFixture();
        var lockHolder = catalog.connect()) {
      catalog.createBucket("aaa");
      catalog.sql(
          "INSERT INTO bucket (name, k, m, class, strategy)"
              + " SELECT name || n, k, m, class, strategy FROM bucket, generate_series(1, 2000) n");
      var time = new SimulatedTime(VertxEnvironment.of(catalog.vertx, TestVerticles.PROCESS));
      var pool = PgPoolFactory.open(catalog.vertx, catalog.address, 4);
      var db = new Database(pool, time, new CatalogRollbackDetector());
      var query = new DurabilityReportQuery(db, new CounterUpdater(db), time);
      var first = startBlockedQuery(catalog, lockHolder, query);
      var second = query.get(new GetDurability());
      lockHolder.commit();
      var report = CatalogFixture.await(first);
      assertThat(CatalogFixture.await(second)).isSameAs(report);
      assertThat(CatalogFixture.await(query.get(new GetDurability()))).isSameAs(report);

      time.advance(Duration.ofMinutes(1));
      assertThat(CatalogFixture.await(query.get(new GetDurability()))).isSameAs(report);
      await()
          .atMost(Duration.ofMinutes(1))
          .until(() -> !CatalogFixture.await(query.get(new GetDurability())).equals(report));
    }
  }

  @Test
  void countsEveryVersionOnceAcrossPages() {
    try (var catalog = new CatalogFixture()) {
      catalog.createBucket("aaa");
      catalog.sql(
          """
          INSERT INTO version (version_id, bucket_id, key, seq, size_bytes, etag, headers, metadata,
                               created, segments, part_sizes, deleted_seq)
          SELECT md5(n::text)::uuid, bucket_id, n, n, n, '', '{}', '{}', now(), 1, '{}',
                 CASE WHEN n > 7000 THEN n END
            FROM bucket, generate_series(1, 7100) n
          """);
      // Every version has a placement of its own, except for the first ones, which have no segment.
      catalog.sql(
          """
          INSERT INTO segment (write_id, owner_id, partition_id, ordinal, at_offset, size_bytes, k, m,
                               footer_bytes, footer_sha256, shard_sha256, shard_bytes)
          SELECT version_id, version_id, 0, 0, 0, size_bytes, 1, 1, 0, '', '', 1
            FROM version WHERE seq BETWEEN 100 AND 7000;
          INSERT INTO location
          SELECT write_id, 0, write_id, 'o0', size_bytes, NULL, 0, 1, 'durable' FROM segment
          """);
      var report = catalog.call(CatalogContract.GET_DURABILITY, new GetDurability());
      assertThat(report.bytes()).isEqualTo(7_000L * 7_001 / 2);
      assertThat(report.buckets().getFirst().objectsByRedundancy()).isEqualTo(Map.of("-1", 7_000L));
      assertThat(catalog.call(CatalogRegistryContract.COUNT_USAGE, new CountUsage()).origins())
          .containsExactly(new OriginUsage("o0", new SpaceUsage(6_901, 0, 6_901)));
    }
  }

  private static Future<DurabilityReport> startBlockedQuery(
      CatalogFixture catalog, Connection lockHolder, DurabilityReportQuery query)
      throws SQLException {
    lockHolder.setAutoCommit(false);
    try (var lock = lockHolder.createStatement()) {
      lock.execute("LOCK TABLE origin IN ACCESS EXCLUSIVE MODE");
    }
    var response = query.get(new GetDurability());
    catalog.awaitLockWaiters(1);
    return response;
  }
}
