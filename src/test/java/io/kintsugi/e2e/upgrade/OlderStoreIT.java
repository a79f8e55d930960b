package io.kintsugi.e2e.upgrade;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.config.CheckFinding;
import io.kintsugi.common.sql.DatabaseChecker;
import io.kintsugi.common.sql.SchemaMigrator;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.testing.OlderStore;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.flywaydb.core.Flyway;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests that the commands refuse what an earlier build has stored, and leave it unchanged.
@Tag("smoke")
class OlderStoreIT {
  @TempDir Path directory;

  @Test
  void dataDirectoryAndDisksAreRefusedUnchanged() throws Exception {
    var data = OlderStore.writeDataDirectory(directory.resolve("old"));
    var disk = data.resolve("origins/disk-1").toString();
    var fresh = directory.resolve("new").toString();
    var before = OlderStore.fingerprint(directory);

    assertRefused(run("--data", data.toString()));
    assertRefused(run("serve", "--data", fresh, directory.resolve("blank").toString(), disk));
    assertRefused(run("recover", "--data", fresh, disk));
    assertRefused(RunningNode.checkConfig(directory, List.of("--data", fresh, disk)));

    assertThat(OlderStore.fingerprint(directory)).isEqualTo(before);
  }

  @Test
  void databaseWithAnotherBaselineIsRefused() throws Exception {
    var database = TestPostgres.freshCatalog();
    try (var connection = database.connect();
        var statement = connection.createStatement()) {
      statement.execute("UPDATE flyway_schema_history SET checksum = 1 WHERE version = '1'");
    }
    assertThatThrownBy(() -> SchemaMigrator.migrate(database))
        .hasMessageContaining("MIGRATION_FAILED");
  }

  /// Nothing but the database shows the release if the node's data directory is new.
  @Test
  @Tag("long")
  void databaseOfAReleaseIsNotUpgradedByACheckOrADryRun() throws Exception {
    var database = TestPostgres.freshDatabase();
    Flyway.configure()
        .dataSource(database.jdbcUrl(), database.user(), database.password())
        .locations("db/catalog")
        .target("1")
        .load()
        .migrate();
    var store = FixtureStore.unpack(FixtureStore.ARCHIVES.resolve("1.0.0-rc.2.zip"), directory);
    var flags =
        List.of(
            "--dry-run",
            "--postgres",
            database.revealUri(),
            "--key-file=" + store.clusterKey(),
            "" + store.origin("plain-1"));

    assertThat(DatabaseChecker.check(database, 1, Duration.ofSeconds(30)))
        .contains(CheckFinding.UPGRADE);
    assertThat(RunningNode.recover(directory.resolve("data"), flags).lines())
        .anyMatch(line -> line.contains("A dry run would upgrade"));
    assertThat(SchemaMigrator.isOutdated(database)).isTrue();
  }

  private RunningNode.ExitResult run(String... flags) throws Exception {
    return RunningNode.runExpectingFailure(directory, flags);
  }

  private static void assertRefused(RunningNode.ExitResult result) {
    assertThat(String.join("\n", result.lines())).contains("OLDER_FORMAT", "kintsugi import");
    assertThat(result.exitCode()).isEqualTo(1);
  }
}
