package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogWorkloadContract.ADD_MEASUREMENT;
import static io.kintsugi.contract.catalog.CatalogWorkloadContract.GET_WORKLOAD;
import static io.kintsugi.contract.catalog.CatalogWorkloadContract.MeasuredActivity.DEEP_SCAN;
import static io.kintsugi.contract.catalog.CatalogWorkloadContract.MeasuredActivity.REBUILD;
import static io.kintsugi.contract.catalog.CatalogWorkloadContract.POOL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogWorkloadContract.GetWorkload;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.Measurement;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.PoolWorkload;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.ShardVolume;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/// Tests the amounts of work and the rates from which durations are estimated.
class CatalogWorkloadIT {
  private static final ShardVolume ALL = new ShardVolume(60, 0, 60 * 5_100);

  private static void awaitWorkload(CatalogFixture catalog, Consumer<PoolWorkload> check) {
    await()
        .ignoreExceptions()
        .atMost(Duration.ofSeconds(30))
        .untilAsserted(() -> check.accept(catalog.call(GET_WORKLOAD, new GetWorkload())));
  }

  @Test
  void countsWorkThatIsNotQueuedAndMeasuresRepairsWithoutPauses() {
    try (var catalog = new CatalogFixture(JsonObject.of("counterPauseMillis", 50))) {
      catalog.createBucket("photos");
      catalog.sql(
          "INSERT INTO origin SELECT 'o' || n, 'local', n, 'ready', '%s' FROM generate_series(0, 2) n"
              .formatted(CatalogFixture.ORIGIN_INCARNATION));
      var session = catalog.openSession();
      for (int i = 0; i < ALL.files(); i++) {
        catalog.put(session, "photos", "key" + i);
      }
      catalog.sql("INSERT INTO origin_outage VALUES ('o0', now(), true, true)");
      awaitWorkload(
          catalog,
          workload -> {
            assertThat(workload.stored()).containsEntry("o0", ALL);
            assertThat(workload.toRebuild()).as("without a backfill").isEqualTo(ShardVolume.NONE);
          });

      catalog.sql("UPDATE origin SET incarnation = '00000000000000bb' WHERE origin_id = 'o0'");
      catalog.sql("INSERT INTO origin_drain VALUES ('o1', 'running')");
      // Two runs of three seconds, a minute apart.
      catalog.sql(
          """
          INSERT INTO heal_task (write_id, state, cause, priority, mode, redundancy, outcome,
                                 created, claimed, completed)
          SELECT write_id, 'done', 'scan', 0, 'Background', 0, 'healed', at, at, at + interval '3 s'
            FROM (SELECT write_id, now() - (5 + row_number() OVER () % 2 * 60) * interval '1 s' AS at
                    FROM segment) s
          """);
      catalog.call(ADD_MEASUREMENT, new Measurement(DEEP_SCAN, "o2", 800, 100));
      catalog.call(ADD_MEASUREMENT, new Measurement(DEEP_SCAN, "o2", 100, 600));
      awaitWorkload(
          catalog,
          workload -> {
            assertThat(workload.toRebuild()).isEqualTo(ALL);
            assertThat(workload.toDrain()).isEqualTo(ALL);
            assertThat(workload.measurements())
                .containsExactlyInAnyOrder(
                    new Measurement(DEEP_SCAN, "o2", 500, 650),
                    new Measurement(REBUILD, POOL, (double) ALL.workBytes(REBUILD), 6));
          });
    }
  }
}
