package io.kintsugi.metadata.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.RemapPriorities;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.origin.CatalogOutageContract;
import io.kintsugi.contract.origin.CatalogOutageContract.FindNeededOrigins;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.CountUsage;
import io.kintsugi.contract.origin.CatalogRegistryContract.DropOrigin;
import io.kintsugi.contract.origin.CatalogRegistryContract.EnqueueMoves;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.risk.AcceptedRisks;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests that the catalog's work for a failed disk does not grow with the number of segments.
class FailedDiskCostIT {
  private final CatalogFixture catalog = new CatalogFixture();

  /// Adds a version of 1,000 parts, each with copies on o0 and o1. The origin o2 is empty.
  @BeforeEach
  void addVersion() {
    catalog.createBucket("backups");
    catalog.sql(
        """
        INSERT INTO origin SELECT 'o' || n, 'local', '/', 'ready', 'aa' FROM generate_series(0, 2) n;
        INSERT INTO version SELECT md5('0')::uuid, bucket_id, 'k', 1, 1000, '', NULL, '{}', '{}',
                                   now(), 1000, '{}' FROM bucket;
        INSERT INTO segment SELECT md5(i::text)::uuid, md5('0')::uuid, 0, i, i, 1, 1, 1, 0, '', '', i
          FROM generate_series(0, 999) i;
        INSERT INTO location SELECT write_id, n, write_id, 'o' || n, 'aa', NULL, 0, ordinal, 'durable'
          FROM segment, generate_series(0, 1) n
        """);
    count();
  }

  @AfterEach
  void close() {
    catalog.close();
  }

  private void count() {
    catalog.call(CatalogRegistryContract.COUNT_USAGE, new CountUsage());
  }

  private void assertCountersExact() {
    assertThat(catalog.sql("SELECT count(*) FROM (" + CounterAudit.MISMATCHES + ") m")).isZero();
  }

  private void assertReadsFewLocations(Runnable action) {
    assertThat(catalog.rowsRead("location", action)).isLessThan(50);
  }

  private static String damage(int part) {
    return """
    WITH t AS (INSERT INTO heal_task (write_id, cause, priority, mode, redundancy)
               VALUES (md5('%d')::uuid, 'scan', 1, 'Background', 0) RETURNING *)
    INSERT INTO heal_damage SELECT task_id, 0, write_id, 'o0', 'MISSING', false, '', 0 FROM t
    """
        .formatted(part);
  }

  private static SaveOriginRow replace(String id) {
    return new SaveOriginRow(id, OriginKind.LOCAL, "/", OriginLifecycle.READY, "bb", "aa", false);
  }

  @Test
  void changedPartIsCountedWithoutTheOthers() {
    for (var change :
        List.of(
            damage(7),
            "UPDATE location SET origin_id = 'o2' WHERE length IN (7, 8) AND shard_index = 0",
            "UPDATE heal_task SET state = 'done'; UPDATE segment SET verified = now() WHERE ordinal = 7",
            "UPDATE segment SET live = false WHERE ordinal = 8",
            "DELETE FROM location WHERE length = 8")) {
      catalog.sql(change);
      assertReadsFewLocations(this::count);
      assertCountersExact();
    }
    for (var change :
        List.of(
            damage(0) + ";" + damage(9),
            "SELECT 1 FROM reset_counters()",
            "UPDATE segment SET owner_id = write_id WHERE ordinal = 9",
            "DELETE FROM location; DELETE FROM segment; DELETE FROM version")) {
      catalog.sql(change);
      count();
      assertCountersExact();
    }
    assertThat(catalog.sql("SELECT count(*) FROM counted_segment")).isZero();
  }

  @Test
  void countByThePreviousReleaseDiscardsTheSharesOfSegments() {
    catalog.sql("UPDATE counted_owner SET segments = segments");
    assertThat(catalog.sql("SELECT count(*) FROM counted_segment")).isZero();

    catalog.sql(damage(7));
    count();

    assertCountersExact();
    assertThat(catalog.sql("SELECT count(*) FROM counted_segment")).isEqualTo(1_000);
  }

  @Test
  void replacementReadsOnlySegmentsAtRisk() {
    Runnable refused =
        () ->
            assertThat(catalog.expectFailure(CatalogOriginContract.SAVE_ORIGIN_ROW, replace("o1")))
                .hasMessageContaining(": 1 segments would be lost");
    catalog.sql(damage(7));
    assertReadsFewLocations(refused);
    count();
    assertReadsFewLocations(refused);
    catalog.sql("SELECT 1 FROM reset_counters()");
    refused.run();
    count();

    assertReadsFewLocations(
        () -> catalog.call(CatalogOriginContract.SAVE_ORIGIN_ROW, replace("o0")));
    assertThat(catalog.expectFailure(CatalogOriginContract.SAVE_ORIGIN_ROW, replace("o1")))
        .hasMessageContaining("1000 segments would be lost");
  }

  @Test
  void outageDrainAndRemovalAreDecidedFromTheCounters() {
    var out = new FindNeededOrigins(List.of("o0", "o2"));
    var drain = new EnqueueMoves(HealCause.DRAIN, List.of("o2"), List.of(), 10, null);
    Runnable refused =
        () ->
            assertThat(
                    catalog.expectFailure(
                        CatalogRegistryContract.DROP_ORIGIN,
                        new DropOrigin("o0", AcceptedRisks.NONE)))
                .hasMessageContaining("1000 segments");

    assertReadsFewLocations(() -> {
      assertThat(catalog.call(CatalogOutageContract.FIND_NEEDED_ORIGINS, out).originIds())
          .containsExactly("o0");
      assertThat(catalog.call(CatalogRegistryContract.ENQUEUE_MOVES, drain).waiting()).isZero();
      catalog.call(CatalogRegistryContract.DROP_ORIGIN, new DropOrigin("o2", AcceptedRisks.NONE));
      refused.run();
    });

    catalog.sql("SELECT 1 FROM queue_recount(array_fill(gen_random_uuid(), ARRAY[100001]))");
    refused.run();
    assertThat(catalog.call(CatalogOutageContract.FIND_NEEDED_ORIGINS, out).originIds()).hasSize(2);
  }

  @Test
  void unchangedPrioritiesLeaveTheQueueUnread() {
    catalog.sql(damage(7));
    var same = new RemapPriorities(Priority.EMERGENCY, Priority.HIGH, Priority.NORMAL);
    Runnable start = () -> catalog.call(CatalogHealContract.REMAP_PRIORITIES, same);

    assertThat(catalog.rowsRead("heal_task", start)).isZero();
  }
}
