package io.kintsugi.common.sql.embedded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.common.sql.DatabaseIntegrityCheck;
import io.kintsugi.common.sql.DatabaseIntegrityCheck.Depth;
import io.kintsugi.common.sql.DatabaseSetupException;
import io.kintsugi.common.sql.DatabaseSetupException.Code;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.TestPostgres;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/// Tests the embedded server with kill -9 of the node or server, partial directories, a second node
/// and different owners. The heal queue must survive all of them (A7).
class EmbeddedPgServerIT {
  @TempDir Path temp;

  private EmbeddedPgConfig config = EmbeddedPgConfig.of(Path.of(""));
  private final List<EmbeddedPgServer> servers = new ArrayList<>();

  @BeforeEach
  void setUp() {
    // The space exercises shell quoting in pg_ctl.
    config = EmbeddedPgConfig.of(temp.resolve("my data"));
  }

  @AfterEach
  void stopServers() throws IOException {
    servers.forEach(EmbeddedPgServer::stop);
    if (Files.exists(directory())
        && PostmasterState.inspect(directory()) instanceof PostmasterState.Live(var pid, _, _)) {
      kill(pid);
      throw new AssertionError("a server was left running");
    }
  }

  @Test
  void preservesDataPortAndPasswordAcrossRestart() throws Exception {
    var first = start();
    write(first, "kept");
    first.stop();
    first.stop();
    assertThat(PostmasterState.inspect(directory())).isInstanceOf(PostmasterState.Absent.class);

    var second = start();
    assertThat(second.adopted()).isFalse();
    assertThat(second.created()).isFalse();
    assertThat(second.address()).isEqualTo(first.address());
    assertThat(read(second)).containsExactly("kept");
  }

  @Test
  void usesSafeSettingsAndRequiresPassword() throws Exception {
    var server = start();
    for (var name : List.of("fsync", "synchronous_commit", "full_page_writes", "data_checksums")) {
      assertThat(query(server, "SHOW " + name)).as(name).containsExactly("on");
    }
    assertThat(query(server, "SHOW listen_addresses")).containsExactly("127.0.0.1");
    assertThat(query(server, "SHOW unix_socket_directories")).containsExactly("");
    assertThat(query(server, "SHOW server_encoding")).containsExactly("UTF8");
    assertThat(query(server, "SELECT rolpassword FROM pg_authid WHERE rolname = 'kintsugi'").get(0))
        .startsWith("SCRAM-SHA-256$1:");

    var valid = server.address();
    var invalid =
        new PgConnectionConfig(valid.host(), valid.port(), valid.database(), valid.user(), "wrong");
    assertThatThrownBy(invalid::connect)
        .isInstanceOfSatisfying(
            SQLException.class, f -> assertThat(f.getSQLState()).isEqualTo("28P01"));
  }

  @Test
  void neverLeaksPassword() throws Exception {
    var appender = new ListAppender<ILoggingEvent>();
    var root = (Logger) LoggerFactory.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME);
    var appLogger = (Logger) LoggerFactory.getLogger("io.kintsugi");
    appender.start();
    root.addAppender(appender);
    appLogger.setLevel(Level.TRACE);
    try {
      var server = start(config);
      var password = server.address().password();
      assertThat(password).hasSizeGreaterThanOrEqualTo(32);
      server.stop();
      server = start();
      assertThat(appender.list).isNotEmpty();
      assertThat(appender.list)
          .allSatisfy(event -> assertThat(event.getFormattedMessage()).doesNotContain(password));
      assertThat(server.address().toString()).doesNotContain(password);
      assertThat(Files.readString(home().resolve("server.log"))).doesNotContain(password);
      for (var file : List.of("cmdline", "environ")) {
        assertThat(Files.readString(Path.of("/proc/" + pid() + "/" + file)))
            .doesNotContain(password);
      }
      for (var file : List.of("password", "port")) {
        assertThat(
                PosixFilePermissions.toString(Files.getPosixFilePermissions(home().resolve(file))))
            .isEqualTo("rw-------");
      }
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(home())))
          .isEqualTo("rwx------");
      try (var entries = Files.list(home())) {
        assertThat(entries.map(entry -> entry.getFileName().toString()))
            .containsExactlyInAnyOrder(
                "data", "format-5", "password", "port", "server.log", "shutdown-seal");
      }
    } finally {
      root.detachAppender(appender);
      appLogger.setLevel(null);
    }
  }

  @Test
  void watchdogRestartsKilledServer() throws Exception {
    var server = start();
    write(server, "kept");
    server.startWatchdog();
    // PostgreSQL would refuse to start with these permissions.
    Files.setPosixFilePermissions(directory(), PosixFilePermissions.fromString("rwxrwx---"));
    kill(pid());
    await()
        .ignoreExceptions()
        .untilAsserted(() -> assertThat(read(server)).containsExactly("kept"));
    server.stop();
    assertThat(PostmasterState.inspect(directory())).isInstanceOf(PostmasterState.Absent.class);
  }

  @Test
  void startsAfterServerWasKilledDuringAMigration() throws Exception {
    var first = start();
    try (var migration = first.address().connect();
        var statement = migration.createStatement()) {
      statement.execute("BEGIN; CREATE UNLOGGED TABLE unfinished (id integer)");
      write(first, "kept");
      kill(pid());
    }
    first.abandon();

    var second = start();
    assertThat(second.adopted()).isFalse();
    assertThat(read(second)).containsExactly("kept");
  }

  @Test
  void adoptsServerAfterNodeCrash() throws Exception {
    var first = start();
    write(first, "kept");
    var pid = pid();
    first.abandon();

    var second = start();
    assertThat(second.adopted()).isTrue();
    assertThat(pid()).isEqualTo(pid);
    assertThat(read(second)).containsExactly("kept");
    second.stop();
    assertThat(start().adopted()).isFalse();
  }

  @Test
  void replacesRunningServerWithFsyncOff() throws Exception {
    var first = start();
    write(first, "kept");
    first.stop();
    var port = Files.readString(home().resolve("port")).strip();
    var account = HostCapabilities.selectAccount(owner(), true, config.binaries(), home());
    var tools = new PgTools(config.binaries(), home(), account);
    var log = "--log=" + home().resolve("server.log");
    var options = "--options=-c fsync=off -c unix_socket_directories='' -c port=" + port;
    assertThat(
            tools.run(30, "pg_ctl", "--pgdata=" + directory(), log, options, "start").succeeded())
        .isTrue();
    var pid = pid();

    var second = start();
    assertThat(second.adopted()).isFalse();
    assertThat(pid()).isNotEqualTo(pid);
    assertThat(query(second, "SHOW fsync")).containsExactly("on");
    assertThat(read(second)).containsExactly("kept");
  }

  @Test
  void ignoresUnrelatedProcessWithReusedPid() throws Exception {
    var first = start();
    write(first, "kept");
    kill(pid());
    first.abandon();
    var unrelatedProcess = new ProcessBuilder("sleep", "120").start();
    try {
      var file = directory().resolve(PostmasterState.PID_FILE);
      var text = Files.readString(file);
      Files.writeString(file, unrelatedProcess.pid() + text.substring(text.indexOf('\n')));

      var second = start();
      assertThat(read(second)).containsExactly("kept");
      second.stop();
      assertThat(unrelatedProcess.isAlive()).isTrue();
    } finally {
      unrelatedProcess.destroyForcibly();
    }
  }

  @Test
  void startsWithEmptyPidFile() throws Exception {
    start().stop();
    Files.createFile(directory().resolve(PostmasterState.PID_FILE));
    OwnerOnlyFiles.chown(owner(), directory().resolve(PostmasterState.PID_FILE));
    assertThat(query(start(), "SELECT 1")).containsExactly("1");
  }

  @Test
  void recoversFromInterruptedInitdb() throws Exception {
    Files.createDirectories(home().resolve("initializing-456/base"));
    Files.writeString(home().resolve("initializing-456/PG_VERSION"), "17\n");
    Files.writeString(home().resolve("initializing-7.secret"), "old");

    var server = start();

    assertThat(server.created()).isTrue();
    assertThat(query(server, "SELECT 1")).containsExactly("1");
    assertThat(home().resolve("initializing-456")).doesNotExist();
    assertThat(home().resolve("initializing-7.secret")).doesNotExist();
  }

  @Test
  void loadsItsOwnLibrariesButOpenSslOfTheSystem() throws Exception {
    start();
    var own = config.binaries().libraries().toRealPath().toString();
    var mapped = Files.readAllLines(Path.of("/proc/" + pid() + "/maps"));
    assertThat(mapped)
        .filteredOn(line -> line.contains("/libicuuc"))
        .isNotEmpty()
        .allMatch(line -> line.contains(own));
    assertThat(mapped)
        .filteredOn(line -> line.contains("/libssl"))
        .isNotEmpty()
        .noneMatch(line -> line.contains(own));
  }

  @Test
  void explainsWhyProgramsCannotRun() throws Exception {
    assertThatThrownBy(() -> PgBinaries.read(temp))
        .hasMessageContainingAll(temp.toString(), "--postgres");

    start().stop();
    var broken = new PgBinaries(temp, config.binaries().version());
    Files.createDirectories(broken.program("postgres").getParent());
    Files.copy(config.binaries().program("postgres"), broken.program("postgres"));
    Files.writeString(broken.libraries().resolve("libssl.so.3"), "");
    config = new EmbeddedPgConfig(config.dataDir(), broken, true);
    assertFails(Code.UNSUPPORTED_PLATFORM).hasMessageContainingAll("libssl.so.3", "OpenSSL 3");
  }

  @Test
  void refusesInstallationPathThatShellWouldChange() {
    for (var name : List.of("a$b", "a\"b", "a;b", "a:b", "a\\b", "a`b")) {
      assertThatThrownBy(() -> PgBinaries.read(temp.resolve(name)))
          .hasMessageContaining("Move Kintsugi");
    }
  }

  @Test
  void refusesDataPathThatPostgresCannotHold() {
    for (var name : List.of("a\nb", ("x".repeat(200) + "/").repeat(5))) {
      assertThatThrownBy(() -> start(EmbeddedPgConfig.of(temp.resolve(name))))
          .hasMessageContaining("does not support the path");
    }
  }

  @Test
  void restartsServerOfAnotherInstallation() throws Exception {
    var first = start(withCopiedInstallation());
    write(first, "kept");
    first.abandon();

    var second = start();
    assertThat(second.adopted()).isFalse();
    assertThat(read(second)).containsExactly("kept");
  }

  @Test
  void stopsServerWhoseInstallationWasMoved() throws Exception {
    var first = start(withCopiedInstallation());
    write(first, "kept");
    Files.move(temp.resolve("installation"), temp.resolve("moved"));
    first.checkIntegrity(Depth.STARTUP);
    assertThat(first.damage()).isNull();
    first.stop();

    assertThat(PostmasterState.inspect(directory())).isInstanceOf(PostmasterState.Absent.class);
    assertThat(read(start())).containsExactly("kept");
  }

  @Test
  void tellsIncompleteInstallationFromDamage() throws Exception {
    config = withCopiedInstallation();
    var first = start();
    write(first, "kept");
    first.stop();
    var major = config.binaries().majorVersion();
    var modules = config.binaries().libraries().resolve("postgresql", major, "lib");
    var shared = temp.resolve("installation/share/postgresql/" + major);
    var aside = temp.resolve("aside");

    for (var file :
        List.of(modules.resolve("amcheck.so"), modules.resolve("plpgsql.so"), modules, shared)) {
      Files.move(file, aside);
      assertFails(Code.START_FAILED).hasMessageContaining("Install Kintsugi again");
      if (Files.isRegularFile(aside)) {
        Files.createFile(file);
        assertFails(Code.START_FAILED).hasMessageContaining("Install Kintsugi again");
        Files.delete(file);
      }
      Files.move(aside, file);
    }
    assertThat(read(start())).containsExactly("kept");
  }

  private EmbeddedPgConfig withCopiedInstallation() throws Exception {
    var copy = temp.resolve("installation");
    var source = config.binaries().directory().toString();
    assertThat(new ProcessBuilder("cp", "-a", source, copy.toString()).start().waitFor()).isZero();
    return new EmbeddedPgConfig(config.dataDir(), PgBinaries.read(copy), true);
  }

  @Test
  void rejectsSecondStartInSameDirectory() throws Exception {
    var server = start();
    assertFails(Code.DATA_IN_USE).hasMessageContaining(config.dataDir().toString());
    assertThat(query(server, "SELECT 1")).containsExactly("1");
  }

  @Test
  void choosesAnotherPortWhenSavedPortIsInUse() throws Exception {
    var first = start();
    first.stop();
    var port = first.address().port();
    try (var _ = new ServerSocket(port, 1, InetAddress.getByAddress(new byte[] {127, 0, 0, 1}))) {
      var second = start();
      assertThat(second.address().port()).isNotEqualTo(port);
      assertThat(query(second, "SELECT 1")).containsExactly("1");
    }
  }

  @Test
  void rejectsNonDurableSettings() throws Exception {
    var first = start();
    query(first, "ALTER SYSTEM SET fsync = off");
    first.stop();
    var second = start();
    assertThat(query(second, "SHOW fsync")).containsExactly("on");
    query(second, "ALTER ROLE kintsugi SET synchronous_commit = off");
    second.stop();
    assertFails(Code.UNSAFE_SETTINGS).hasMessageContaining("synchronous_commit is 'off'");
    assertThat(PostmasterState.inspect(directory())).isInstanceOf(PostmasterState.Absent.class);
  }

  @Test
  void runsAsDatabaseOwner() throws Exception {
    // Without namespaces, root creates the database under another account; other users own it
    // themselves.
    var first = start(new EmbeddedPgConfig(config.dataDir(), config.binaries(), false));
    write(first, "kept");
    var owner = owner();
    assertThat(owner).isNotZero();
    first.stop();

    var second = start();
    assertThat(owner()).isEqualTo(owner);
    assertThat(Files.getAttribute(Path.of("/proc/" + pid()), "unix:uid")).isEqualTo(owner);
    assertThat(read(second)).containsExactly("kept");
    kill(pid());
    second.abandon();
    assertThat(read(start())).containsExactly("kept");
  }

  @Test
  void reportsMissingControlFileAsDamage() throws Exception {
    start().stop();
    var control = directory().resolve("global/pg_control");
    Files.move(control, temp.resolve("pg_control"));
    assertFails(Code.DAMAGED).hasMessageContaining("pg_control");
    Files.move(temp.resolve("pg_control"), control);
    assertThat(query(start(), "SELECT 1")).containsExactly("1");
  }

  @Test
  void leavesNonDatabaseDirectoryUntouched() throws Exception {
    Files.createDirectories(directory());
    Files.writeString(directory().resolve("letter"), "dear");
    assertFails(Code.NOT_A_DATABASE);
    assertThat(directory().resolve("letter")).hasContent("dear");
  }

  @Test
  void tellsOtherMajorVersionsFromDamage() throws Exception {
    TestPostgres.copy(TestPostgres.template(), config.dataDir());
    Files.writeString(directory().resolve("PG_VERSION"), "13\n");
    assertFails(Code.OLD_VERSION).hasMessageContaining("PostgreSQL 13");
    Files.writeString(directory().resolve("PG_VERSION"), "99\n");
    assertFails(Code.WRONG_VERSION).hasMessageContaining("99");
    Files.delete(directory().resolve("PG_VERSION"));
    assertFails(Code.DAMAGED).hasMessageContaining("PG_VERSION");
  }

  @Test
  void repairsPasswordConfigurationAndPidFileInPlace() throws Exception {
    var first = start();
    write(first, "kept");
    first.stop();
    var garbage = new byte[] {-1, -2, '=', '=', 0, '\n'};
    Files.write(home().resolve("password"), garbage);
    Files.write(home().resolve("port"), garbage);
    Files.write(directory().resolve("postgresql.conf"), garbage);
    Files.write(directory().resolve(PostmasterState.PID_FILE), garbage);
    OwnerOnlyFiles.chown(owner(), directory().resolve(PostmasterState.PID_FILE));
    Files.delete(directory().resolve("pg_hba.conf"));

    assertThat(read(start())).containsExactly("kept");
    assertThat(directory().resolve("postgresql.conf.damaged")).hasBinaryContent(garbage);
  }

  @Test
  void reportsDamagedControlWalAndTransactionFiles() throws Exception {
    TestPostgres.copy(TestPostgres.template(), config.dataDir());
    List<Path> files;
    try (var wal = Files.list(directory().resolve("pg_wal"))) {
      files = new ArrayList<>(wal.filter(Files::isRegularFile).sorted().limit(1).toList());
    }
    files.add(directory().resolve("global/pg_control"));
    files.add(directory().resolve("pg_xact/0000"));
    for (var file : files) {
      var intact = Files.readAllBytes(file);
      Files.write(file, new byte[intact.length]);
      assertFails(Code.DAMAGED);
      Files.write(file, intact);
    }
  }

  @Test
  @Tag("long")
  void integrityCheckOfOneTableMayOutlastTheUsualReadTimeout() throws Exception {
    var server = start();
    query(server, "CREATE TABLE numbers AS SELECT 1 n");
    query(server, "CREATE INDEX ON numbers (n)");
    try (var blocker = server.address().connect();
        var statement = blocker.createStatement()) {
      statement.execute("SET idle_in_transaction_session_timeout = '65s'");
      statement.execute("BEGIN; LOCK TABLE numbers");
      assertThat(DatabaseIntegrityCheck.findDamage(server.address(), Depth.COMPLETE, false))
          .isNull();
    }
  }

  @Test
  void integrityCheckFindsWhatChecksumsMiss() throws Exception {
    var server = start();
    query(server, "CREATE TABLE numbers AS SELECT n FROM generate_series(1, 1000) n");
    query(server, "CREATE UNIQUE INDEX ON numbers (n)");
    var file =
        directory().resolve(query(server, "SELECT pg_relation_filepath('numbers')").getFirst());
    assertThat(DatabaseIntegrityCheck.findDamage(server.address(), Depth.COMPLETE, false)).isNull();
    server.stop();
    var intact = Files.readAllBytes(file);
    var zeroed = intact.clone();
    Arrays.fill(zeroed, 8192, 2 * 8192, (byte) 0);

    for (var content : List.of(zeroed, Arrays.copyOf(intact, 8192))) {
      Files.write(file, content);
      // As after a crash.
      Files.delete(home().resolve("shutdown-seal"));
      server = start();
      server.checkIntegrity(Depth.STARTUP);
      assertThat(server.damage()).contains("numbers has lost rows");
      server.stop();
    }
  }

  @Test
  void checkAtStartupSkipsLargeTables() throws Exception {
    var server = start();
    query(server, "CREATE TABLE large (n int)");
    var path = query(server, "SELECT pg_relation_filepath('large')").getFirst();
    try (var file = new RandomAccessFile(directory().resolve(path).toFile(), "rw")) {
      file.writeBytes("rot");
      file.setLength(DatabaseIntegrityCheck.STARTUP_BYTES);
    }

    assertThat(DatabaseIntegrityCheck.findDamage(server.address(), Depth.STARTUP, false)).isNull();
    assertThat(DatabaseIntegrityCheck.findDamage(server.address(), Depth.PAGES, false))
        .contains("invalid page");
  }

  /// Starts from a copy of the template, because `initdb` is slow.
  private EmbeddedPgServer start() {
    if (!Files.exists(config.dataDir())) {
      try {
        TestPostgres.copy(TestPostgres.template(), config.dataDir());
      } catch (IOException failure) {
        throw new UncheckedIOException(failure);
      }
    }
    return start(config);
  }

  private EmbeddedPgServer start(EmbeddedPgConfig serverConfig) {
    var server = EmbeddedPgServer.start(serverConfig);
    servers.add(server);
    return server;
  }

  private org.assertj.core.api.AbstractThrowableAssert<?, ?> assertFails(Code code) {
    return assertThatThrownBy(this::start)
        .isInstanceOfSatisfying(
            DatabaseSetupException.class, failure -> assertThat(failure.code()).isEqualTo(code));
  }

  private Path home() {
    return config.dataDir().resolve("postgres");
  }

  private Path directory() {
    return home().resolve("data");
  }

  private int owner() throws IOException {
    return (int) Files.getAttribute(directory(), "unix:uid");
  }

  private long pid() throws IOException {
    return Long.parseLong(
        Files.readAllLines(directory().resolve(PostmasterState.PID_FILE)).getFirst());
  }

  /// Does not wait, so the next start may encounter a zombie.
  private static void kill(long pid) {
    ProcessHandle.of(pid).orElseThrow().destroyForcibly();
  }

  private static void write(EmbeddedPgServer server, String value) throws SQLException {
    query(server, "CREATE TABLE IF NOT EXISTS words (word text)");
    query(server, "INSERT INTO words VALUES ('" + value + "')");
  }

  private static List<String> read(EmbeddedPgServer server) throws SQLException {
    return query(server, "SELECT word FROM words");
  }

  private static List<String> query(EmbeddedPgServer server, String query) throws SQLException {
    try (var connection = server.address().connect();
        var statement = connection.createStatement()) {
      var values = new ArrayList<String>();
      if (statement.execute(query)) {
        for (var rows = statement.getResultSet(); rows.next(); ) {
          values.add(String.valueOf(rows.getString(1)));
        }
      }
      return values;
    }
  }
}
