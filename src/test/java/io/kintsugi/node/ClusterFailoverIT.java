package io.kintsugi.node;

import static org.awaitility.Awaitility.await;

import io.kintsugi.sql.PgConnectionConfig;
import io.kintsugi.sql.TestPostgres;
import io.kintsugi.sql.embedded.EmbeddedPgServer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.sql.SQLException;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Kills the primary database under three nodes and promotes its synchronous standby (F3).
@Tag("long")
class ClusterFailoverIT {
  @TempDir private Path root;
  @TempDir private Path primaryData;
  @TempDir private Path standbyData;

  @Test
  void nodesFollowThePromotedStandby() throws Exception {
    TestPostgres.installTemplate(primaryData);
    TestPostgres.installTemplate(standbyData);
    var primary = EmbeddedPgServer.start(primaryData);
    var standby = startStandby(primary.address());
    // The standby comes first, so the nodes must skip it at startup.
    var uri =
        primary.address().revealUri().replace("@", "@127.0.0.1:" + standby.address().port() + ",");
    try (var cluster = new RunningCluster(root, PgConnectionConfig.parse(uri))) {
      cluster.start(4, "n1", "n2", "n3").awaitOriginsUp(12);
      try (var clients = ClusterClients.start("data", cluster.nodesExcept())) {
        killPrimary();
        execute(standby.address(), "SELECT pg_promote()");
        clients.awaitProgress();
        clients.stopAndVerify("database failover", cluster.nodesExcept());
      }
    } finally {
      standby.stop();
      primary.stop();
      TestPostgres.unlinkBinaries(primaryData);
      TestPostgres.unlinkBinaries(standbyData);
    }
  }

  /// Both servers begin as copies of the same stopped one, which makes a base backup unnecessary.
  private EmbeddedPgServer startStandby(PgConnectionConfig primary) throws Exception {
    var directory = standbyData.resolve("postgres/data");
    Files.createFile(directory.resolve("standby.signal"));
    Files.writeString(
        directory.resolve("postgresql.auto.conf"),
        "primary_conninfo = 'host=127.0.0.1 port=%d user=%s password=%s'%n"
            .formatted(primary.port(), primary.user(), primary.password()),
        StandardOpenOption.APPEND);
    var standby = EmbeddedPgServer.start(standbyData);
    execute(primary, "ALTER SYSTEM SET synchronous_standby_names = '*'");
    execute(primary, "SELECT pg_reload_conf()");
    await("synchronous replication")
        .atMost(Duration.ofMinutes(1))
        .until(() -> execute(primary, "SELECT FROM pg_stat_replication WHERE sync_state = 'sync'"));
    return standby;
  }

  private void killPrimary() throws Exception {
    var pid = Files.readAllLines(primaryData.resolve("postgres/data/postmaster.pid")).getFirst();
    var postmaster = ProcessHandle.of(Long.parseLong(pid.strip())).orElseThrow();
    var children = postmaster.descendants().toList();
    postmaster.destroyForcibly();
    children.forEach(ProcessHandle::destroyForcibly);
  }

  /// Returns whether the statement produced a row.
  private static boolean execute(PgConnectionConfig server, String sql) throws SQLException {
    try (var connection = server.connect();
        var statement = connection.createStatement()) {
      return statement.execute(sql) && statement.getResultSet().next();
    }
  }
}
