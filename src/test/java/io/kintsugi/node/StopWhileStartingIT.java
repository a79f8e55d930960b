package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.sql.PgConnectionConfig;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests SIGTERM while startup is waiting for the database.
class StopWhileStartingIT {

  @Test
  @Timeout(120)
  void sigtermCancelsStartupAndStopsPostgres(@TempDir Path data) throws Exception {
    try (var node = RunningNode.start(data)) {
      node.killJvm();
      var address =
          PgConnectionConfig.parse(Files.readString(data.resolve("postgres.uri")).strip());
      try (var connection =
              DriverManager.getConnection(address.jdbcUrl(), address.user(), address.password());
          var sql = connection.createStatement()) {
        sql.execute("BEGIN; LOCK flyway_schema_history");
        node.beginRestart();
        while (!hasLockWaiter(sql)) {
          Thread.sleep(50);
        }

        node.terminate();
      }

      assertThat(data.resolve("postgres/data/postmaster.pid")).doesNotExist();
    }
  }

  @Test
  @Timeout(120)
  void waitsForAnExternalDatabaseUntilSigterm(@TempDir Path data) throws Exception {
    try (var node = RunningNode.beginStart(data, "postgres://user:secret@127.0.0.1:1/db")) {
      await()
          .forever()
          .until(() -> !node.isAlive() || node.logTail().contains("Waiting for the database"));
      assertThat(node.isAlive()).as(node.logTail()).isTrue();
      node.terminate();
      assertThat(node.exitCode()).isEqualTo(143);
      assertThat(node.logTail()).contains("refused").doesNotContain("secret");
    }
  }

  private static boolean hasLockWaiter(Statement sql) throws SQLException {
    try (var rows = sql.executeQuery("SELECT FROM pg_locks WHERE NOT granted")) {
      return rows.next();
    }
  }
}
