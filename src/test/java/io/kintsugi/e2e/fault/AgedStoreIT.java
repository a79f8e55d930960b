package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.testing.generator.StoreShape;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// The small version of [AgedStoreScenario]. It compares what a node holds and reads on two stores,
/// of which one has ten times the objects, parts, versions and days.
@ExtendWith(NodeLogs.class)
@Tag("long")
class AgedStoreIT {
  private static final StoreShape SMALL = new StoreShape(1_000, 2, 50, 3, 200, 2);
  private static final StoreShape LARGE = new StoreShape(10_000, 2, 500, 3, 2_000, 20);
  private static final int ADDED_SEGMENTS = 11_700;

  /// A busy connection reports its statistics once a second.
  private static final Duration SAMPLE_TIME = Duration.ofSeconds(2);

  private static final String ROWS_READ =
      """
      SELECT sum(seq_tup_read + (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes WHERE relid = t.relid))
        FROM pg_stat_user_tables t
       WHERE relname IN ('object', 'version', 'segment', 'location', 'counted_owner', 'audit_entry')
      """;

  private record Costs(long heapObjects, long tableBytes, long dashboardRows) {}

  @Test
  void costsDoNotFollowTheSizeOfTheStore(@TempDir Path first, @TempDir Path second)
      throws Exception {
    Costs small;
    try (var store = new AgedStore(first, SMALL, RunningNode.verticlesWithoutAnalytics())) {
      age(store);
      small = measure(store);
      assertJournalRestoresTheSameRows(store);
    }
    try (var store = new AgedStore(second, LARGE, RunningNode.verticlesWithoutAnalytics())) {
      age(store);
      // The checks that follow a start read the whole store once.
      await()
          .atMost(Duration.ofMinutes(1))
          .untilAsserted(() -> {
            var large = measure(store);
            assertThat(large.heapObjects() - small.heapObjects())
                .as("added objects on the heap")
                .isLessThan(ADDED_SEGMENTS / 2);
            assertThat(large.dashboardRows() - small.dashboardRows())
                .as("added rows that the dashboard reads")
                .isLessThan(ADDED_SEGMENTS / 2);
            assertThat((large.tableBytes() - small.tableBytes()) / ADDED_SEGMENTS)
                .as("bytes per object")
                .isLessThan(3_000);
          });
      store.checkRequests();
    }
  }

  private static void age(AgedStore store) throws Exception {
    store.prepare();
    store.generate();
    store.start();
    store.awaitCounted();
    loadDashboard(store);
  }

  private static Costs measure(AgedStore store) throws Exception {
    long heapObjects =
        Pattern.compile("\\d+: +(\\d+) ")
            .matcher(store.node().classHistogram())
            .results()
            .mapToLong(match -> Long.parseLong(match.group(1)))
            .sum();
    long firstRows = countDashboardRows(store);
    long rows = Math.min(firstRows, countDashboardRows(store));
    var costs = new Costs(heapObjects, store.objectTableBytes(), rows);
    System.out.println(costs);
    return costs;
  }

  private static long countDashboardRows(AgedStore store) throws Exception {
    long before = store.queryNumber(ROWS_READ);
    long endNanos = System.nanoTime() + SAMPLE_TIME.toNanos();
    int loads = 0;
    do {
      loadDashboard(store);
      loads++;
    } while (System.nanoTime() < endNanos);
    return (store.queryNumber(ROWS_READ) - before) / loads;
  }

  private static void loadDashboard(AgedStore store) throws Exception {
    for (var path :
        DashboardRequests.ofCatalogPages().values().stream()
            .flatMap(List::stream)
            .distinct()
            .toList()) {
      store.node().rest().text(path);
    }
  }

  /// Shows that the generated journal and tables agree, by replaying all changes.
  private static void assertJournalRestoresTheSameRows(AgedStore store) throws Exception {
    var hashes = hashTables(store);
    var counts = store.countRows();
    assertThat(store.journalBytes(/* snapshots= */ true)).isZero();

    store.recover();
    store.start();

    assertThat(store.countRows()).isEqualTo(counts);
    assertThat(hashTables(store)).isEqualTo(hashes);
  }

  private static Map<String, Long> hashTables(AgedStore store) throws Exception {
    var hashes = new HashMap<String, Long>();
    for (var table : AgedStore.OBJECT_TABLES) {
      hashes.put(
          table,
          store.queryNumber(
              "SELECT sum(hashtext((to_jsonb(r) - 'bucket_id')::text)) FROM " + table + " r"));
    }
    return hashes;
  }
}
