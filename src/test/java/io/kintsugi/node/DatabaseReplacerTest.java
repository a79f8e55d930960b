package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.NodeOptions;
import io.kintsugi.common.sql.DatabaseSetupException;
import io.kintsugi.common.sql.DatabaseSetupException.Code;
import io.kintsugi.common.sql.embedded.PgDirectoryArchiver;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import picocli.CommandLine;

/// Tests when the embedded database may be set aside, and what the operator sees otherwise.
class DatabaseReplacerTest {
  @TempDir private Path data;
  private NodeConfig config;
  private Path database;

  @BeforeEach
  void setUp() throws IOException {
    var options = new NodeOptions();
    new CommandLine(options).parseArgs("--data", data.toString());
    config = options.resolve(Map.of());
    database = data.resolve("postgres/data");
    createDatabase();
  }

  @ParameterizedTest
  @EnumSource(names = {"DAMAGED", "OLD_VERSION"})
  void keepsDatabaseWithoutJournal(Code code) throws IOException {
    assertThatThrownBy(() -> failStart(code))
        .hasMessageContainingAll("no journal", "move the directory 'postgres' away");
    assertThat(database).isNotEmptyDirectory();
    assertThat(setAside()).isEmpty();
  }

  @Test
  void keepsFourthDatabaseUntilAnOldOneIsRemoved() throws IOException {
    new DatabaseReplacer(config).recordInService();
    for (int i = 0; i < 3; i++) {
      failStart(Code.DAMAGED);
      createDatabase();
    }
    assertThatThrownBy(() -> failStart(Code.DAMAGED))
        .hasMessageContainingAll("3 databases", "remove " + data.resolve("postgres/set-aside-*"));
    assertThat(database).isNotEmptyDirectory();

    Files.move(setAside().getFirst(), data.resolve("removed"));
    failStart(Code.DAMAGED);
    assertThat(database).doesNotExist();
  }

  @Test
  void keepsDatabaseWithoutSpaceForAnotherUnlessRecoveryIsRequested() throws IOException {
    new DatabaseReplacer(config).recordInService();
    try (var sparse = new RandomAccessFile(database.resolve("base/1").toFile(), "rw")) {
      sparse.setLength(Files.getFileStore(data).getTotalSpace());
    }
    assertThatThrownBy(() -> failStart(Code.DAMAGED))
        .hasMessageContainingAll("MiB in " + data.resolve("postgres"), "Free that much space");
    assertThat(database).isNotEmptyDirectory();

    new DatabaseReplacer(config).replaceAfterFailedStart(failure(Code.DAMAGED), true);
    assertThat(setAside()).hasSize(1);
  }

  @Test
  void keepsNewDatabaseWhenTheOldOneIsRemovedBeforeTheNextStart() throws IOException {
    new DatabaseReplacer(config).replaceAfterFailedStart(failure(Code.DAMAGED), true);
    createDatabase();
    Files.move(setAside().getFirst(), data.resolve("removed"));

    new DatabaseReplacer(config).prepareStart();

    assertThat(database).isNotEmptyDirectory();
    assertThat(setAside()).isEmpty();
  }

  private void createDatabase() throws IOException {
    Files.createDirectories(database.resolve("base"));
  }

  private void failStart(Code code) {
    new DatabaseReplacer(config).replaceAfterFailedStart(failure(code), false);
  }

  private static DatabaseSetupException failure(Code code) {
    return new DatabaseSetupException(code, "unusable", "");
  }

  private List<Path> setAside() throws IOException {
    return new PgDirectoryArchiver(data).list();
  }
}
