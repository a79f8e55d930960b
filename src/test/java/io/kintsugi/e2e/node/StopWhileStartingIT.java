package io.kintsugi.e2e.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.storage.driver.FaultyTcpProxy;
import io.kintsugi.storage.driver.FaultyTcpProxy.FaultMode;
import io.vertx.core.Vertx;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests a startup that waits for the database, and SIGTERM during it.
@Tag("long")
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
      awaitDatabaseWarning(node);
      node.terminate();
      assertThat(node.exitCode()).isEqualTo(143);
      assertThat(node.logTail()).contains("refused").doesNotContain("secret");
    }
  }

  @Test
  @Timeout(180)
  void startsOverStaleFilesOnceTheDatabaseIsUp(@TempDir Path data) throws Exception {
    for (var name : List.of("format-5", "postgres.uri", "origin-owner", "cluster.key.draft")) {
      Files.createFile(data.resolve(name));
    }
    Files.writeString(data.resolve("node.lock"), "process 1\n");
    var database = TestPostgres.freshCatalog();
    var vertx = Vertx.vertx();
    try {
      var link = new FaultyTcpProxy(vertx, database.port());
      link.setMode(FaultMode.RESET);
      var address =
          new PgConnectionConfig(
              "127.0.0.1",
              link.endpoint().getPort(),
              database.database(),
              database.user(),
              database.password());
      try (var node = RunningNode.beginStart(data, address.revealUri())) {
        awaitDatabaseWarning(node);
        link.setMode(FaultMode.NONE);
        node.awaitReady();

        new NodeDatabase(data).execute("DROP SCHEMA public, access CASCADE");
        for (var path : List.of("/api/v1/buckets", "/api/v1/users")) {
          assertThatThrownBy(() -> node.rest().get(path))
              .hasMessageContainingAll("lost its tables", "503");
        }
        await()
            .untilAsserted(() ->
                assertThat(node.rest().get("/admin/catalog").toString())
                    .contains("behind", "lost its tables"));
      }
    } finally {
      vertx.close().await();
    }
  }

  private static void awaitDatabaseWarning(RunningNode node) {
    await()
        .forever()
        .until(() -> !node.isAlive() || node.logTail().contains("Waiting for the database"));
    assertThat(node.isAlive()).as(node.logTail()).isTrue();
  }

  private static boolean hasLockWaiter(Statement sql) throws SQLException {
    try (var rows = sql.executeQuery("SELECT FROM pg_locks WHERE NOT granted")) {
      return rows.next();
    }
  }
}
