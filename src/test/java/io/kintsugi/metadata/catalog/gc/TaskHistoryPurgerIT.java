package io.kintsugi.metadata.catalog.gc;

import static io.kintsugi.contract.catalog.CatalogGcContract.RETIRE_SEGMENTS;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.ACQUIRE_LEASE;
import static io.kintsugi.contract.catalog.CatalogLeaseContract.GC_LEASE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogGcContract.RetireSegments;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.metadata.catalog.CatalogFixture;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the retention of heal and scan history.
class TaskHistoryPurgerIT {
  @Test
  @DisplayName(
      "Heal tasks and scan issues are purged after 30 days unless they are open or referenced")
  void purgesHistoryOlderThanThirtyDays() {
    try (var catalog = new CatalogFixture()) {
      catalog.sql(
          "INSERT INTO heal_task (write_id, state, cause, priority, mode, redundancy, completed)"
              + " SELECT gen_random_uuid(), CASE WHEN i > 3 THEN 'done' ELSE 'open' END, 'scan', 1,"
              + " 'Background', 1, CASE WHEN i > 3 THEN now() - i * interval '1 day' END"
              + " FROM generate_series(1, 12000) i");
      catalog.sql(
          "INSERT INTO heal_damage SELECT task_id, 0, gen_random_uuid(), 'o1', 'MISSING',"
              + " false, 'gone', 0 FROM heal_task");
      catalog.sql(
          "INSERT INTO heal_request (bucket, key, priority, mode, max_retries, status, ended)"
              + " VALUES ('b', 'old', 1, 'x', 1, 'Completed', now() - interval '40 days'),"
              + " ('b', 'open', 1, 'x', 1, NULL, NULL)");
      catalog.sql(
          "INSERT INTO heal_request_task SELECT request_id, 5000 FROM heal_request"
              + " WHERE key = 'open'");
      catalog.sql(
          "INSERT INTO scan (definition, priority, status, ended, issues) VALUES"
              + " ('{}', 1, 'Completed', now() - interval '40 days', '{0,1,0,0}'),"
              + " ('{}', 1, 'Completed', now(), '{0,1,0,0}')");
      catalog.sql(
          "INSERT INTO scan_issue (scan_id, type, severity, bucket, object, version_id,"
              + " write_id, description, detected)"
              + " SELECT scan_id, 'x', 1, 'b', 'o', '', '', 'd', now() FROM scan");
      var epoch = catalog.call(ACQUIRE_LEASE, new AcquireLease(GC_LEASE, "me")).epoch();
      int requests = 1;
      while (catalog.call(RETIRE_SEGMENTS, new RetireSegments(epoch, 100, false)).more()) {
        requests++;
      }
      assertThat(requests).isEqualTo(3);
      assertThat(catalog.sql("SELECT count(*) FROM heal_task")).isEqualTo(30);
      assertThat(catalog.sql("SELECT count(*) FROM heal_damage")).isEqualTo(30);
      assertThat(catalog.sql("SELECT count(*) FROM heal_task WHERE task_id = 5000")).isOne();
      assertThat(catalog.sql("SELECT count(*) FROM heal_request WHERE key = 'old'")).isZero();
      assertThat(catalog.sql("SELECT count(*) FROM scan_issue")).isOne();
      assertThat(catalog.sql("SELECT count(*) FROM scan")).isEqualTo(2);

      catalog.sql(
          "INSERT INTO scan (definition, priority, status, ended)"
              + " SELECT CASE i WHEN 500 THEN 'deep' ELSE '{}' END, 1, 'Completed',"
              + " now() - interval '40 days' FROM generate_series(1, 1000) i");
      catalog.call(RETIRE_SEGMENTS, new RetireSegments(epoch, 100, false));
      assertThat(catalog.sql("SELECT count(*) FROM scan"))
          .as("the newest 100, the last deep one, and the one that has not expired")
          .isEqualTo(102);
    }
  }
}
