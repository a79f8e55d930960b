package io.kintsugi.catalog.recovery;

import static io.kintsugi.contract.catalog.CatalogJournalContract.CREATE_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.TRUNCATE_CHANGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.catalog.CatalogFixture;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.CreateSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.TruncateChanges;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.stream.Stream;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests snapshots and truncations that need several statements.
class SnapshotRepositoryIT {
  private static final int ROWS = 60_000;

  @Test
  @DisplayName("G1: a slow snapshot contains exactly the rows that existed when it started")
  void slowSnapshotIsConsistent() throws SQLException {
    try (var catalog = new CatalogFixture();
        var holder = catalog.connect();
        var lock = holder.createStatement()) {
      catalog.createBucket("aaa");
      var session = catalog.openSession();
      catalog.put(session, "aaa", "early");
      lock.execute(
          "INSERT INTO garbage_shard SELECT gen_random_uuid(), 0, gen_random_uuid(), 'o1', 'x',"
              + " repeat('p', 600), 1, now() FROM generate_series(1, %d)".formatted(ROWS));
      long before = catalog.sql("SELECT seq FROM change_sequence");
      // The tables after `policy` are copied only when this lock is released.
      holder.setAutoCommit(false);
      lock.execute("LOCK TABLE policy IN ACCESS EXCLUSIVE MODE");
      var pending = catalog.bus.request(CREATE_SNAPSHOT, new CreateSnapshot());
      catalog.awaitLockWaiters(1);
      catalog.put(session, "aaa", "late");
      holder.commit();
      var snapshot = CatalogFixture.await(pending);

      assertThat(snapshot.seq()).isEqualTo(before);
      assertThat(snapshot.rows()).isEqualTo(catalog.sql("SELECT max(number) FROM snapshot_row"));
      assertThat(countCopied(catalog, "garbage_shard", "true")).isEqualTo(ROWS);
      assertThat(countCopied(catalog, "object", "body ->> 'key' = 'early'")).isOne();
      assertThat(countCopied(catalog, "object", "body ->> 'key' = 'late'")).isZero();
    }
  }

  @Test
  void replacedSnapshotHasNoRows() {
    try (var catalog = new CatalogFixture()) {
      catalog.createBucket("aaa");
      var first = catalog.call(CREATE_SNAPSHOT, new CreateSnapshot());
      var read = new ReadSnapshot(first.snapshotId(), 0, 100, 1 << 20);
      assertThat(catalog.call(CatalogJournalContract.READ_SNAPSHOT, read).rows()).isNotEmpty();
      catalog.call(CREATE_SNAPSHOT, new CreateSnapshot());
      assertThat(catalog.call(CatalogJournalContract.READ_SNAPSHOT, read).rows()).isEmpty();
    }
  }

  private static long countCopied(CatalogFixture catalog, String table, String condition) {
    return catalog.sql(
        "SELECT count(*) FROM snapshot_row WHERE table_name = '%s' AND %s"
            .formatted(table, condition));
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
  void schemaReferenceMarksExactlyTheTablesInSnapshots() throws IOException {
    var page = Files.readString(Path.of("docs/reference/schema.md")).replace('\n', ' ');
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
