package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.sql.PgConnectionConfig;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests SIGTERM while startup is blocked on a database lock.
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

  private static boolean hasLockWaiter(Statement sql) throws SQLException {
    try (var rows = sql.executeQuery("SELECT FROM pg_locks WHERE NOT granted")) {
      return rows.next();
    }
  }
}
