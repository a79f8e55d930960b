package io.kintsugi.common.sql.embedded;

import com.sun.management.OperatingSystemMXBean;
import io.kintsugi.core.MemoryBudgets;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/// Required settings of the embedded server, which are applied and verified on every start.
final class PgSettings {
  /// Passed on the command line, so configuration files cannot override them.
  private static final Map<String, String> STARTUP_SETTINGS = startupSettings();

  /// These spare the disk of an idle node, whose heartbeats would otherwise be flushed one by one
  /// and rewrite their whole pages every five minutes. They are not verified, because a server is
  /// safe without them.
  private static final String TUNING = " -c wal_writer_delay=10s -c checkpoint_timeout=30min";

  /// The default needs a writable `/dev/shm` with free space.
  static final String SHARED_MEMORY = "dynamic_shared_memory_type=sysv";

  /// Fixed when the database is created.
  private static final Map<String, String> INITDB_SETTINGS =
      Map.of("data_checksums", "on", "server_encoding", "UTF8");

  private PgSettings() {}

  private static Map<String, String> startupSettings() {
    var settings = new LinkedHashMap<String, String>();
    settings.put("fsync", "on");
    settings.put("synchronous_commit", "on");
    settings.put("full_page_writes", "on");
    settings.put("listen_addresses", "127.0.0.1");
    settings.put("unix_socket_directories", "");
    settings.put("password_encryption", "scram-sha-256");
    settings.put("max_connections", "150");
    settings.put("jit", "off");
    settings.put("log_checkpoints", "off");
    settings.put("log_line_prefix", PgLogDiagnosis.LINE_PREFIX);
    return settings;
  }

  /// Returns the `-o` argument for pg_ctl, which passes it through a shell.
  static String options(int port) {
    // The time zone is not verified, because each client may set its own.
    return STARTUP_SETTINGS.entrySet().stream()
        .map(setting -> "-c " + setting.getKey() + "='" + setting.getValue() + "'")
        .collect(
            Collectors.joining(
                " ",
                "",
                TUNING
                    + memoryOptions()
                    + " -c "
                    + SHARED_MEMORY
                    + " -c TimeZone=UTC -c log_timezone=UTC -c port="
                    + port));
  }

  /// Not verified either, so that a running server is adopted after the machine's size has changed.
  private static String memoryOptions() {
    var system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
    long megabytes = MemoryBudgets.PROCESS.offHeapDatabaseBytes(system.getTotalMemorySize()) >> 20;
    return " -c shared_buffers=%sMB -c work_mem=%sMB -c maintenance_work_mem=%sMB"
        .formatted(
            megabytes, Math.clamp(megabytes / 64, 4, 64), Math.clamp(megabytes / 4, 32, 1024));
  }

  /// Describes every setting that differs from its required value.
  static List<String> findViolations(Connection connection, Path directory, PgBinaries binaries)
      throws SQLException, IOException {
    var violations = new ArrayList<String>();
    for (var settings : List.of(STARTUP_SETTINGS, INITDB_SETTINGS)) {
      for (var setting : settings.entrySet()) {
        compare(
            setting.getKey(), setting.getValue(), show(connection, setting.getKey()), violations);
      }
    }
    var version = show(connection, "server_version").split(" ", 2)[0];
    compare("server_version", binaries.version(), version, violations);
    var reportedDir = Path.of(show(connection, "data_directory"));
    compare("data_directory", resolve(directory), resolve(reportedDir), violations);
    // A server loads modules from the installation that started it, which may be removed later.
    var programs = queryString(connection, "SELECT setting FROM pg_config WHERE name = 'BINDIR'");
    compare(
        "program",
        resolve(binaries.program("postgres")),
        resolve(Path.of(programs, "postgres")),
        violations);
    var collationQuery = "SELECT datcollate FROM pg_database WHERE datname = current_database()";
    compare("collation", "C", queryString(connection, collationQuery), violations);
    // Trust or cleartext authentication would expose the database to any local process.
    var weakAuthQuery =
        "SELECT count(*) FROM pg_hba_file_rules WHERE auth_method IS DISTINCT FROM 'scram-sha-256'";
    compare(
        "lines of pg_hba.conf without SCRAM",
        "0",
        queryString(connection, weakAuthQuery),
        violations);
    return violations;
  }

  /// Fails unless the server can load the modules that the schema and the integrity check use.
  static void loadModules(Connection connection) throws SQLException {
    try (var statement = connection.createStatement()) {
      for (var module : List.of("plpgsql", "amcheck", "pageinspect")) {
        statement.execute("LOAD '$libdir/" + module + "'");
      }
    }
  }

  private static String resolve(Path path) throws IOException {
    return (Files.exists(path) ? path.toRealPath() : path).toString();
  }

  private static void compare(
      String name, String expected, String actual, List<String> violations) {
    if (!actual.equals(expected)) {
      violations.add(name + " is '" + actual + "', must be '" + expected + "'");
    }
  }

  private static String show(Connection connection, String name) throws SQLException {
    return queryString(connection, "SHOW " + name);
  }

  private static String queryString(Connection connection, String query) throws SQLException {
    try (var statement = connection.createStatement();
        var rows = statement.executeQuery(query)) {
      return rows.next() ? String.valueOf(rows.getString(1)) : "";
    }
  }
}
