package io.kintsugi.metadata.catalog.recovery;

import static io.kintsugi.contract.catalog.CatalogJournalContract.BEGIN_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.CREATE_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_FENCE;
import static io.kintsugi.contract.catalog.CatalogJournalContract.TRUNCATE_CHANGES;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.PgPoolFactory;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.CreateSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogJournalContract.TruncateChanges;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.metadata.catalog.CatalogFixture;
import io.kintsugi.metadata.catalog.CatalogSnapshots;
import io.kintsugi.metadata.catalog.CatalogSnapshots.Snapshot;
import io.kintsugi.metadata.catalog.db.CatalogRollbackDetector;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests snapshots and truncations that need several statements.
class SnapshotRepositoryIT {
  private static final int ROWS = 3_000;
  private static final String READER =
      " FROM pg_stat_activity WHERE datname = current_database() AND state = 'idle in transaction'";

  @Test
  @DisplayName("G1: a slow snapshot contains exactly the rows that existed when it started")
  void slowSnapshotIsConsistent() {
    try (var catalog = startWithGarbage()) {
      var session = catalog.openSession();
      catalog.put(session, "aaa", "early");
      long before = catalog.sql("SELECT seq FROM change_sequence");

      var snapshot =
          CatalogSnapshots.take(
              catalog,
              400,
              () -> {
                catalog.put(session, "aaa", "late");
                catalog.sql("DELETE FROM garbage_shard WHERE random() < 0.3");
                catalog.sql("UPDATE garbage_shard SET length = 2");
                catalog.sql("VACUUM (TRUNCATE false) garbage_shard");
              });

      assertThat(snapshot.seq()).isEqualTo(before);
      assertThat(column(snapshot, "object", "key")).containsExactly("early");
      assertThat(column(snapshot, "garbage_shard", "write_id"))
          .hasSize(ROWS)
          .doesNotHaveDuplicates();
      assertThat(column(snapshot, "garbage_shard", "length")).containsOnly(1);
      assertThat(catalog.sql("SELECT count(*)" + READER)).isZero();
    }
  }

  @Test
  @DisplayName("G1: vacuum reuses the space of rows that a running snapshot still has to return")
  void snapshotDoesNotHoldBackVacuum() throws SQLException {
    try (var catalog = new CatalogFixture();
        var late = catalog.connect();
        var statement = late.createStatement()) {
      var insert =
          "INSERT INTO garbage_shard SELECT gen_random_uuid(), 0, gen_random_uuid(), 'o1', 'x',"
              + " repeat('p', 1000), i, now() FROM generate_series(1, ";
      catalog.sql(insert + "8000) i");
      var expected = CatalogSnapshots.take(catalog).rows();
      var horizons = new HashSet<Long>();
      late.setAutoCommit(false);

      var request = readFirstPage(catalog);
      // An abandoned snapshot leaves records of changes that precede the next one.
      statement.execute("UPDATE garbage_shard SET length = length");
      late.commit();
      statement.execute("UPDATE garbage_shard SET length = -1 WHERE length = 7999");
      var snapshot =
          CatalogSnapshots.take(
              catalog,
              500,
              () -> {
                assertThatCode(late::commit).doesNotThrowAnyException();
                catalog.sql("DELETE FROM garbage_shard WHERE random() < 0.1");
                catalog.sql("VACUUM (TRUNCATE false) garbage_shard");
                catalog.sql(insert + "500) i");
                catalog.sql("UPDATE garbage_shard SET length = 0 WHERE random() < 0.1");
                horizons.add(catalog.sql("SELECT max(backend_xmin::text::bigint)" + READER));
              });

      assertFails(catalog, request, "replaced");
      assertThat(snapshot.rows()).hasSameSizeAs(expected);
      assertThat(new HashSet<>(snapshot.rows()).containsAll(expected)).isTrue();
      assertThat(horizons).hasSizeGreaterThan(3);
      catalog.sql("DELETE FROM garbage_shard");
      assertThat(catalog.sql("SELECT count(*) FROM snapshot_change")).isZero();
      assertThat(
              catalog.sql(
                  "SELECT count(*) FROM pg_trigger WHERE tgname = 'record_for_snapshot' AND tgrelid = ANY ('{%s}'::regclass[])"
                      .formatted(String.join(",", SnapshotRepository.TABLES))))
          .isEqualTo(SnapshotRepository.TABLES.size());
    }
  }

  @Test
  @DisplayName("G1: an interrupted snapshot never returns its last page")
  void interruptedSnapshotFails() throws SQLException {
    try (var catalog = startWithGarbage();
        var migration = catalog.connect();
        var statement = migration.createStatement()) {
      var crashed = readFirstPage(catalog);
      assertThat(catalog.sql("SELECT count(pg_terminate_backend(pid, 60000))" + READER)).isOne();
      assertFails(catalog, crashed, "");
      assertFails(catalog, crashed, "");

      var replaced = readFirstPage(catalog);
      var repeated = readFirstPage(catalog);
      assertFails(catalog, replaced, "replaced");
      catalog.call(READ_SNAPSHOT, repeated);
      assertFails(catalog, repeated, "in order");

      var overtaken = readFirstPage(catalog);
      var migrated =
          catalog.vertx.executeBlocking(
              () -> statement.execute("ALTER TABLE tree_object ADD x int"));
      catalog.awaitLockWaiters(1);
      assertFails(catalog, overtaken, "migration");
      CatalogFixture.await(migrated.map("done"));

      assertThat(column(CatalogSnapshots.take(catalog), "garbage_shard", "length")).hasSize(ROWS);

      readFirstPage(catalog);
      catalog.call(SET_FENCE, new SetFence(FenceCode.REBUILDING, "test", null));
      catalog.call(BEGIN_REBUILD, new BeginRebuild(false));
      await().until(() -> catalog.sql("SELECT count(*)" + READER) == 0);
    }
  }

  @Test
  void snapshotOutlastsTheSessionsIdleTimeoutButNotItsOwn() {
    try (var catalog = startWithGarbage()) {
      var settings = Map.of("idle_in_transaction_session_timeout", "1s");
      var pool =
          new PgPoolFactory(catalog.vertx, catalog.address)
              .open("test", 1, settings, Duration.ofMinutes(1), Future::succeededFuture);
      var time = new SimulatedTime(null);
      var cursor =
          new SnapshotCursor(new Database(pool, time, new CatalogRollbackDetector()), time);
      long id = CatalogFixture.await(cursor.open()).snapshotId();
      await()
          .until(() ->
              catalog.sql(
                      "SELECT count(*)" + READER + " AND state_change < now() - interval '1.2s'")
                  == 1);
      CatalogFixture.await(cursor.read(new ReadSnapshot(id, 0, 10, 1 << 20)));

      time.advance(SnapshotCursor.IDLE_TIMEOUT);

      await().until(() -> catalog.sql("SELECT count(*)" + READER) == 0);
      assertThatThrownBy(() -> CatalogFixture.await(cursor.read(new ReadSnapshot(id, 10, 10, 1))))
          .hasMessageContaining("too long");
    }
  }

  private static CatalogFixture startWithGarbage() {
    var catalog = new CatalogFixture();
    catalog.createBucket("aaa");
    catalog.sql(
        "INSERT INTO garbage_shard SELECT gen_random_uuid(), 0, gen_random_uuid(), 'o1', 'x',"
            + " 'p', 1, now() FROM generate_series(1, %d)".formatted(ROWS));
    return catalog;
  }

  /// Returns the request for the second page.
  private static ReadSnapshot readFirstPage(CatalogFixture catalog) {
    long id = catalog.call(CREATE_SNAPSHOT, new CreateSnapshot()).snapshotId();
    var page = catalog.call(READ_SNAPSHOT, new ReadSnapshot(id, 0, 10_000, 10_000));
    assertThat(page.rows().stream().mapToInt(row -> row.rowJson().length()).sum())
        .isBetween(8_500, 10_000);
    return new ReadSnapshot(id, requireNonNull(page.nextAfter()), 100, 1 << 20);
  }

  private static void assertFails(CatalogFixture catalog, ReadSnapshot request, String reason) {
    var failure = catalog.expectFailure(READ_SNAPSHOT, request);
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(failure.text()).contains(reason);
  }

  private static List<Object> column(Snapshot snapshot, String table, String column) {
    return snapshot.rows().stream()
        .filter(row -> row.table().equals(table))
        .map(row -> new JsonObject(row.rowJson()).getValue(column))
        .toList();
  }

  @Test
  void truncatesChangesAcrossSeveralBatches() {
    try (var catalog = new CatalogFixture()) {
      catalog.sql(
          "WITH a AS (INSERT INTO change (seq, kind, body) SELECT i, 'x', '{}'"
              + " FROM generate_series(1001, 31000) i RETURNING 1) SELECT count(*) FROM a");
      catalog.call(TRUNCATE_CHANGES, new TruncateChanges(30_990));
      assertThat(catalog.sql("SELECT count(*) FROM change")).isEqualTo(10);
      assertThat(catalog.sql("SELECT min(seq) FROM change")).isEqualTo(30_991);
    }
  }

  @Test
  void trimmingKeepsAWindowOfBytesAndReturnsTheSpaceOfABacklog() {
    try (var catalog = new CatalogFixture()) {
      catalog.sql(
          "INSERT INTO change (seq, kind, body) SELECT i, 'x', to_json(repeat('x', 1900))"
              + " FROM generate_series(1001, 31000) i");
      catalog.call(TRUNCATE_CHANGES, new TruncateChanges(2_000, true));
      assertThat(catalog.sql("SELECT min(seq) FROM change")).isEqualTo(2_001);

      catalog.call(TRUNCATE_CHANGES, new TruncateChanges(30_999, true));
      assertThat(catalog.sql("SELECT count(*) FROM change"))
          .isBetween(8_700L, 8_900L)
          .isEqualTo(catalog.sql("SELECT 31001 - min(seq) FROM change"));
      assertThat(catalog.sql("SELECT pg_relation_size('change')")).isLessThan(20L << 20);
    }
  }

  @Test
  void schemaReferenceMarksExactlyTheTablesInSnapshots() throws IOException {
    var page = Files.readString(Path.of("docs/contributing/schema.md")).replace('\n', ' ');
    var marked =
        Stream.of(page.split(" ### ", -1))
            .skip(1)
            .filter(section -> section.contains("n journal snapshots."))
            .map(section -> section.substring(0, section.indexOf(' ')));
    assertThat(marked)
        .as("The tables whose description ends with 'In journal snapshots.'")
        .containsExactlyInAnyOrderElementsOf(SnapshotRepository.TABLES);
  }
}
