package io.kintsugi.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.sql.SchemaMigrator;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.testing.OlderStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests that the commands refuse what a development build has stored, and leave it unchanged.
@Tag("smoke")
class OlderStoreIT {
  @TempDir Path directory;

  @Test
  void dataDirectoryAndDisksAreRefusedUnchanged() throws Exception {
    var data = OlderStore.writeDataDirectory(directory.resolve("old"));
    var disk = data.resolve("origins/disk-1").toString();
    var fresh = directory.resolve("new").toString();
    var unmarked = OlderStore.writeOrigin(directory.resolve("unmarked"));
    Files.delete(unmarked.resolve("kintsugi-origin.json"));
    var format2 = OlderStore.writeUnmarkedFormat2Origin(directory.resolve("format-2"));
    var before = OlderStore.fingerprint(directory);

    assertRefused(run("--data", data.toString()));
    assertRefused(run("serve", "--data", fresh, directory.resolve("blank").toString(), disk));
    assertRefused(run("recover", "--data", fresh, disk));
    assertRefused(run("recover", "--data", fresh, unmarked.toString()));
    assertRefused(run("serve", "--data", fresh, format2.toString()));
    assertRefused(RunningNode.checkConfig(directory, List.of("--data", fresh, disk)));

    assertThat(OlderStore.fingerprint(directory)).isEqualTo(before);
  }

  @Test
  void externalDatabaseIsRefusedUnchanged() throws Exception {
    var database = TestPostgres.freshDatabase();
    try (var connection = database.connect();
        var statement = connection.createStatement()) {
      statement.execute(
          "CREATE TABLE flyway_schema_history AS SELECT '1' AS version, 'catalog' AS description");

      assertRefused(run("--data", directory.toString(), "--postgres", database.revealUri()));

      var tables =
          statement.executeQuery(
              "SELECT string_agg(relname || ' ' || n_tup_upd, ',') FROM pg_stat_user_tables");
      assertThat(tables.next()).isTrue();
      assertThat(tables.getString(1)).isEqualTo("flyway_schema_history 0");
    }
  }

  @Test
  void databaseOfFormat2IsRefused() throws Exception {
    var database = TestPostgres.freshCatalog();
    try (var connection = database.connect();
        var statement = connection.createStatement()) {
      statement.execute("ALTER TABLE database_identity DROP store_format");
    }
    assertThatThrownBy(() -> SchemaMigrator.migrate(database))
        .hasMessageContainingAll("OLDER_FORMAT", "older store format 2");
  }

  private RunningNode.ExitResult run(String... flags) throws Exception {
    return RunningNode.runExpectingFailure(directory, flags);
  }

  private static void assertRefused(RunningNode.ExitResult result) {
    assertThat(String.join("\n", result.lines())).contains("OLDER_FORMAT", "kintsugi import");
    assertThat(result.exitCode()).isEqualTo(1);
  }
}
