package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogJournalContract.AWAIT_JOURNAL;
import static io.kintsugi.contract.catalog.CatalogJournalContract.BEGIN_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.CREATE_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.FINISH_REBUILD;
import static io.kintsugi.contract.catalog.CatalogJournalContract.LOAD_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_SNAPSHOT;
import static io.kintsugi.contract.catalog.CatalogJournalContract.REPLAY_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.RESTORE_TABLES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_FENCE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.AwaitJournal;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.CreateSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.FinishRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.LoadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.RestoreTables;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.core.FailureCode;
import io.vertx.core.json.JsonObject;
import java.sql.SQLException;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests that declared tables enter the change log and are restored from it.
class JournaledTablesIT {
  private static final String CREATE_TABLES =
      """
      CREATE SCHEMA zoo;
      CREATE TABLE zoo.keeper (name text PRIMARY KEY, photo bytea, hired timestamptz, seen int);
      CREATE TABLE zoo.animal (
        keeper text REFERENCES zoo.keeper ON DELETE CASCADE, name text, food text[],
        PRIMARY KEY (keeper, name));
      """;

  private static final String DECLARE_TABLES =
      """
      SELECT declare_journaled_table('zoo.keeper', '{seen}');
      SELECT declare_journaled_table('zoo.animal');
      SELECT attach_journaled_tables();
      """;

  private final CatalogFixture original = new CatalogFixture();
  private final CatalogFixture fenced = new CatalogFixture(new JsonObject().put("journal", true));

  @AfterEach
  void close() {
    original.close();
    fenced.close();
  }

  @Test
  void rebuildFromChangesOrSnapshotReplacesTheRows() throws SQLException {
    addOrigin(original);
    execute(original, CREATE_TABLES + "INSERT INTO zoo.keeper VALUES ('early');" + DECLARE_TABLES);
    execute(
        original,
        """
        INSERT INTO zoo.keeper VALUES ('ann', '\\x00ff', now()), ('bob', null, null);
        INSERT INTO zoo.animal VALUES ('ann', 'lost', null);
        TRUNCATE zoo.animal;
        INSERT INTO zoo.animal SELECT 'ann', 'ant' || i, '{leaf}' FROM generate_series(1, 1200) i;
        INSERT INTO zoo.animal VALUES ('bob', 'bee', null);
        """);
    var before = changes(original, 0);
    var snapshot = original.call(CREATE_SNAPSHOT, new CreateSnapshot());
    var rows =
        original.call(READ_SNAPSHOT, new ReadSnapshot(snapshot.snapshotId(), 0, 10_000, 1 << 28));
    execute(
        original,
        """
        DELETE FROM zoo.keeper WHERE name = 'bob';
        UPDATE zoo.animal SET name = 'queen', food = '{}' WHERE name = 'ant1';
        """);
    var after = changes(original, snapshot.seq());
    assertThat(after).hasSize(4);
    execute(fenced, CREATE_TABLES + DECLARE_TABLES + "INSERT INTO zoo.keeper VALUES ('stale')");

    fenced.call(BEGIN_REBUILD, new BeginRebuild(true));
    replay(before);
    replay(after);
    restoreTables();
    assertThat(dump(fenced)).isEqualTo(dump(original));

    execute(fenced, "DELETE FROM zoo.keeper");
    fenced.call(BEGIN_REBUILD, new BeginRebuild(true));
    fenced.call(LOAD_SNAPSHOT, new LoadSnapshot(rows.rows(), snapshot.seq()));
    replay(after);
    restoreTables();
    assertThat(dump(fenced)).isEqualTo(dump(original));
    assertThat(fenced.sql("SELECT count(*) FROM pending_row_change")).isZero();

    execute(original, "UPDATE zoo.keeper SET seen = 1");
    assertThat(changes(original, after.getLast().seq())).isEmpty();
  }

  @Test
  void tableThatIsCreatedAfterTheRebuildGetsItsRowsAndDefaultsForNewColumns() throws SQLException {
    addOrigin(original);
    execute(original, CREATE_TABLES + DECLARE_TABLES + "INSERT INTO zoo.keeper VALUES ('ann')");
    fenced.call(BEGIN_REBUILD, new BeginRebuild(true));
    replay(changes(original, 0));
    restoreTables();

    execute(
        fenced,
        CREATE_TABLES + "ALTER TABLE zoo.keeper ADD age int NOT NULL DEFAULT 7;" + DECLARE_TABLES);

    assertThat(fenced.sql("SELECT age FROM zoo.keeper WHERE name = 'ann'")).isEqualTo(7);
    execute(fenced, "ALTER TABLE zoo.keeper DROP photo");
    assertThatThrownBy(this::restoreTables).hasMessageContaining("unknown columns photo");
  }

  @Test
  void rowsWithDifferentColumnsAreRestoredAndThoseWithoutParentAreSkipped() throws SQLException {
    execute(
        fenced,
        CREATE_TABLES
            + """
            INSERT INTO journaled_row SELECT 'zoo.' || t, body::jsonb - 'seen', body::jsonb FROM (VALUES
              ('keeper', '{"name": "ann"}'), ('keeper', '{"name": "bob", "seen": 1}'),
              ('animal', '{"keeper": "ann", "name": "ant"}'),
              ('animal', '{"keeper": "lost", "name": "bee"}')) v(t, body);
            """
            + DECLARE_TABLES);
    assertThat(dump(fenced)).contains("(ann,,,)", "(bob,,,1)", "ant").doesNotContain("bee");
  }

  @Test
  void rowsThatTheJournalPredatesSurviveTheRebuildAndAreJournaledAfterIt() throws SQLException {
    addOrigin(original);
    addOrigin(original, "second");
    var journal = changes(original, 0);
    replay(journal.subList(0, 1));
    execute(fenced, CREATE_TABLES + "INSERT INTO zoo.keeper VALUES ('ann');" + DECLARE_TABLES);
    assertThat(changes(fenced, 1)).as("changes while fenced").isEmpty();

    fenced.call(BEGIN_REBUILD, new BeginRebuild(true));
    replay(journal);
    restoreTables();
    fenced.call(FINISH_REBUILD, new FinishRebuild());
    fenced.call(SET_FENCE, new SetFence(FenceCode.READY, null, null));

    assertThat(dump(fenced)).contains("ann");
    assertThat(changes(fenced, journal.size())).anyMatch(c -> c.bodyJson().contains("ann"));
  }

  @Test
  void storeWithoutOriginsStaysAtChangeZeroAndWaitsForNoJournal() throws SQLException {
    execute(fenced, CREATE_TABLES + DECLARE_TABLES + "INSERT INTO zoo.keeper VALUES ('ann')");
    assertThat(fenced.expectFailure(AWAIT_JOURNAL, new AwaitJournal()).code())
        .isEqualTo(FailureCode.UNAVAILABLE);
    fenced.call(SET_FENCE, new SetFence(FenceCode.READY, null, null));

    fenced.call(AWAIT_JOURNAL, new AwaitJournal());
    assertThat(changes(fenced, 0)).isEmpty();

    addOrigin(fenced);
    assertThat(changes(fenced, 0)).anyMatch(change -> change.bodyJson().contains("ann"));
  }

  private void replay(List<Change> changes) {
    fenced.call(REPLAY_CHANGES, new ReplayChanges(changes, false));
  }

  private void restoreTables() {
    fenced.call(RESTORE_TABLES, new RestoreTables(CatalogJournalContract.NO_EPOCH));
  }

  private static void addOrigin(CatalogFixture catalog) {
    addOrigin(catalog, "first");
  }

  private static void addOrigin(CatalogFixture catalog, String id) {
    catalog.call(
        CatalogOriginContract.SAVE_ORIGIN_ROW,
        new SaveOriginRow(
            id,
            OriginKind.LOCAL,
            "/" + id,
            OriginLifecycle.NEW,
            CatalogFixture.ORIGIN_INCARNATION,
            null,
            false));
  }

  private static List<Change> changes(CatalogFixture catalog, long afterSeq) {
    return catalog.call(READ_CHANGES, new ReadChanges(afterSeq, 10_000, 1 << 28)).changes();
  }

  private static void execute(CatalogFixture catalog, String sql) throws SQLException {
    try (var connection = catalog.connect();
        var statement = connection.createStatement()) {
      statement.execute(sql);
    }
  }

  private static String dump(CatalogFixture catalog) throws SQLException {
    try (var connection = catalog.connect();
        var statement = connection.createStatement();
        var rows =
            statement.executeQuery(
                "SELECT string_agg(r, ' ' ORDER BY r) FROM (SELECT k::text AS r FROM zoo.keeper k"
                    + " UNION ALL SELECT a::text FROM zoo.animal a) rows")) {
      rows.next();
      return String.valueOf(rows.getString(1));
    }
  }
}
