package io.kintsugi.e2e.cluster;

import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.common.sql.embedded.EmbeddedPgServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/// A PostgreSQL primary with a synchronous standby.
final class ReplicatedPostgres implements AutoCloseable {
  private final Path primaryData;
  private final EmbeddedPgServer primary;
  private final EmbeddedPgServer standby;
  private List<ProcessHandle> frozen = List.of();

  ReplicatedPostgres(Path primaryData, Path standbyData) throws Exception {
    this.primaryData = primaryData;
    TestPostgres.installTemplate(primaryData);
    TestPostgres.installTemplate(standbyData);
    primary = EmbeddedPgServer.start(primaryData);
    standby = startStandby(primary.address(), standbyData);
  }

  /// Both servers begin as copies of the same stopped one, which makes a base backup unnecessary.
  private static EmbeddedPgServer startStandby(PgConnectionConfig primary, Path data)
      throws Exception {
    var directory = data.resolve("postgres/data");
    Files.createFile(directory.resolve("standby.signal"));
    Files.writeString(
        directory.resolve("postgresql.auto.conf"),
        "primary_conninfo = 'host=127.0.0.1 port=%d user=%s password=%s'%n"
            .formatted(primary.port(), primary.user(), primary.password()),
        StandardOpenOption.APPEND);
    var standby = EmbeddedPgServer.start(data);
    execute(primary, "ALTER SYSTEM SET synchronous_standby_names = '*'");
    execute(primary, "SELECT pg_reload_conf()");
    await("synchronous replication")
        .atMost(Duration.ofMinutes(1))
        .until(() -> execute(primary, "SELECT FROM pg_stat_replication WHERE sync_state = 'sync'"));
    return standby;
  }

  /// Names both servers. The standby comes first, so the nodes must skip it at startup.
  PgConnectionConfig address() {
    return PgConnectionConfig.parse(
        primary.address().revealUri().replace("@", "@127.0.0.1:" + standby.address().port() + ","));
  }

  /// Runs a statement on the primary, as a superuser.
  void executeOnPrimary(String database, String sql) throws SQLException {
    execute(primary.address().withDatabase(database), sql);
  }

  void stopStandby() {
    standby.stop();
  }

  void killPrimary() throws IOException {
    primaryProcesses().forEach(ProcessHandle::destroyForcibly);
  }

  /// Suspends the primary for good. Like a host that lost power, it closes no connection.
  void freezePrimary() throws Exception {
    frozen = primaryProcesses();
    var command = new ArrayList<>(List.of("kill", "-STOP"));
    frozen.forEach(process -> command.add(Long.toString(process.pid())));
    new ProcessBuilder(command).start().waitFor();
  }

  void promoteStandby() throws SQLException {
    execute(standby.address(), "SELECT pg_promote()");
  }

  private List<ProcessHandle> primaryProcesses() throws IOException {
    var pid = Files.readAllLines(primaryData.resolve("postgres/data/postmaster.pid")).getFirst();
    var postmaster = ProcessHandle.of(Long.parseLong(pid.strip())).orElseThrow();
    return Stream.concat(Stream.of(postmaster), postmaster.descendants()).toList();
  }

  /// Returns whether the statement produced a row.
  private static boolean execute(PgConnectionConfig server, String sql) throws SQLException {
    try (var connection = server.connect();
        var statement = connection.createStatement()) {
      return statement.execute(sql) && statement.getResultSet().next();
    }
  }

  @Override
  public void close() throws IOException {
    frozen.forEach(ProcessHandle::destroyForcibly);
    standby.stop();
    primary.stop();
  }
}
