package io.kintsugi.common.sql.embedded;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.common.sql.DatabaseSetupException;
import io.kintsugi.common.sql.DatabaseSetupException.Code;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Initializes a PostgreSQL database cluster (a PGDATA directory) and starts and stops its server.
/// The caller must hold the data directory lock.
final class PgCluster {
  private static final Logger LOG = LoggerFactory.getLogger(PgCluster.class);

  private static final int POLL_INTERVAL_MILLIS = 50;
  private static final int MAX_IDENTIFY_POLLS = 10_000 / POLL_INTERVAL_MILLIS;
  // WAL replay after a crash can take minutes.
  private static final int MAX_READY_POLLS = 600_000 / POLL_INTERVAL_MILLIS;
  private static final int MAX_SHARED_MEMORY_POLLS = 15_000 / POLL_INTERVAL_MILLIS;
  private static final int MAX_PORT_ATTEMPTS = 5;
  private static final int FAST_STOP_SECONDS = 30;
  private static final int IMMEDIATE_STOP_SECONDS = 10;

  private static final int MAX_SHORTAGE_POLLS = 100;

  /// What replaces damaged configuration files. The command line has all settings that matter.
  private static final Map<String, String> DEFAULT_CONFIGURATION =
      Map.of(
          "postgresql.conf", "",
          "postgresql.auto.conf", "",
          "pg_ident.conf", "",
          "pg_hba.conf", "host all all 127.0.0.1/32 scram-sha-256\n");

  private final PgHome home;
  private final PgTools tools;

  private PgCluster(PgHome home, PgTools tools) {
    this.home = home;
    this.tools = tools;
  }

  /// Opens the cluster, running `initdb` if necessary.
  static PgCluster open(EmbeddedPgConfig config, PgHome home, String user) throws IOException {
    var binaries = config.binaries();
    requireRunnable(
        new PgTools(binaries, home.root(), new PgOsAccount.CurrentUser()),
        "Install glibc 2.34, libstdc++ 12 and OpenSSL 3 or later versions");
    OwnerOnlyFiles.deleteByPrefix(home.root(), PgHome.TEMP_PREFIX);
    var owner = home.isDatabaseDirEmpty() ? null : OwnerOnlyFiles.ownerUid(home.databaseDir());
    var account =
        HostCapabilities.selectAccount(owner, config.useNamespaces(), binaries, home.root());
    var cluster = new PgCluster(home, new PgTools(binaries, home.root(), account));
    requireRunnable(
        cluster.tools, "Give " + account + " execute permission on all parent directories");
    if (owner == null) {
      cluster.init(user);
    }
    cluster.requireMatchingVersion();
    home.restorePermissions(account);
    return cluster;
  }

  PgBinaries binaries() {
    return tools.binaries();
  }

  /// Waits until the server is either ready or known not to be running. Invalidates a stale
  /// `postmaster.pid`.
  PostmasterState awaitStableState() throws IOException {
    var unknownPolls = 0;
    for (var polls = 0; polls < MAX_READY_POLLS; polls++) {
      var state = PostmasterState.inspect(home.databaseDir());
      switch (state) {
        case PostmasterState.Absent _ -> {
          return state;
        }
        case PostmasterState.Stale(var reason) -> {
          LOG.info(
              "Invalidating stale postmaster.pid directory={} reason={}",
              home.databaseDir(),
              reason);
          PostmasterState.invalidatePid(home.databaseDir());
          return state;
        }
        case PostmasterState.Live(_, _, var status) when status == PostmasterState.Status.READY -> {
          return state;
        }
        case PostmasterState.Live _ -> pause();
        case PostmasterState.Unknown(var reason) -> {
          if (++unknownPolls > MAX_IDENTIFY_POLLS) {
            throw ownerUnknown(reason);
          }
          pause();
        }
      }
    }
    throw new DatabaseSetupException(
        Code.START_TIMEOUT,
        "PostgreSQL did not become ready in " + home.databaseDir(),
        home.readLogTail(0));
  }

  /// Returns true only if the server is certainly not running.
  boolean isDead() throws IOException {
    var state = PostmasterState.inspect(home.databaseDir());
    return state instanceof PostmasterState.Absent || state instanceof PostmasterState.Stale;
  }

  /// Starts the stopped server on a free port and returns that port.
  int start() throws IOException {
    return start(home.choosePort(), 1);
  }

  /// Starts the stopped server on the given port, without falling back to another.
  void start(int port) throws IOException {
    start(port, MAX_PORT_ATTEMPTS);
  }

  private int start(int initialPort, int initialPortAttempts) throws IOException {
    int port = initialPort;
    int portAttempts = initialPortAttempts;
    boolean configurationReset = false;
    boolean recoveryRepeated = false;
    var damage = new PgShutdownSeal(home).findDamage();
    if (damage != null) {
      throw damaged(damage);
    }
    for (var polls = 0; ; polls++) {
      home.savePort(port);
      var logOffset = home.prepareLog(tools.account());
      var result = tools.start(home.databaseDir(), home.logFile(), port);
      if (result.succeeded()) {
        return port;
      }
      var logTail = home.readLogTail(logOffset);
      if (PostmasterState.inspect(home.databaseDir()) instanceof PostmasterState.Live) {
        // pg_ctl timed out, most likely during WAL replay.
        LOG.info("Waiting for PostgreSQL to become ready directory={}", home.databaseDir());
        if (awaitStableState() instanceof PostmasterState.Live(_, var livePort, _)) {
          return livePort;
        }
        throw startFailed(home.readLogTail(logOffset));
      }
      var output = logTail.isEmpty() ? result.output() : logTail;
      var condition = PgLogDiagnosis.findHostCondition(output);
      if (logTail.contains("Address already in use") && portAttempts++ < MAX_PORT_ATTEMPTS) {
        port = home.findFreePort();
      } else if (logTail.contains("pre-existing shared memory block")
          && polls < MAX_SHARED_MEMORY_POLLS) {
        // Backends of a killed server still hold its shared memory. Wait for them to exit.
        pause();
        awaitStableState();
      } else if (condition != null && condition.passing() && polls < MAX_SHORTAGE_POLLS) {
        pause();
        awaitStableState();
      } else if (PgLogDiagnosis.hasBadConfiguration(output) && !configurationReset) {
        resetConfiguration();
        configurationReset = true;
      } else if (logTail.contains(" 58P02 FATAL:") && !recoveryRepeated) {
        // The server was killed while it rolled back the creation of an unlogged table, as after a
        // killed migration. The first recovery fails on a leftover file, and the second removes it.
        recoveryRepeated = true;
      } else {
        throw startFailed(output);
      }
    }
  }

  /// Replaces the configuration files, and keeps the previous ones with the suffix `.damaged`.
  private void resetConfiguration() throws IOException {
    LOG.warn(
        "Replacing unusable PostgreSQL configuration files, keeping them as *.damaged directory={}",
        home.databaseDir());
    for (var entry : DEFAULT_CONFIGURATION.entrySet()) {
      var file = home.databaseDir().resolve(entry.getKey());
      if (Files.exists(file)) {
        OwnerOnlyFiles.renameDurably(file, file.resolveSibling(entry.getKey() + ".damaged"));
      }
      OwnerOnlyFiles.write(file, entry.getValue());
      if (tools.account() instanceof PgOsAccount.OtherUser(var uid, _)) {
        OwnerOnlyFiles.chown(uid, file);
      }
    }
  }

  /// Gives the stopped database the password in the password file.
  void resetPassword(String user) throws IOException {
    LOG.warn("Resetting the database password, because its file was lost or changed");
    var script = Files.createTempFile(home.root(), PgHome.TEMP_PREFIX, ".secret");
    try {
      Files.writeString(
          script, "ALTER ROLE %s PASSWORD '%s'\n".formatted(user, home.loadOrCreatePassword()));
      var result = tools.runStandalone(home.databaseDir(), script);
      if (!result.succeeded()) {
        throw PgLogDiagnosis.findHostCondition(result.output()) == null
            ? damaged("cannot set the password: " + result.output())
            : startFailed(result.output());
      }
    } finally {
      Files.deleteIfExists(script);
    }
  }

  /// Stops this cluster's server if it is running. Never signals any other process.
  void stop() throws IOException {
    if (!(PostmasterState.inspect(home.databaseDir()) instanceof PostmasterState.Live)) {
      return;
    }
    var fast = tools.stop(home.databaseDir(), PgTools.ShutdownMode.FAST, FAST_STOP_SECONDS);
    if (!(PostmasterState.inspect(home.databaseDir()) instanceof PostmasterState.Live)) {
      return;
    }
    LOG.warn(
        "Fast shutdown of PostgreSQL failed, the next start will replay the WAL output={}",
        fast.output());
    var immediate =
        tools.stop(home.databaseDir(), PgTools.ShutdownMode.IMMEDIATE, IMMEDIATE_STOP_SECONDS);
    if (PostmasterState.inspect(home.databaseDir())
        instanceof PostmasterState.Live(var pid, _, _)) {
      throw new DatabaseSetupException(
          Code.STOP_FAILED,
          "Cannot stop PostgreSQL (process " + pid + "): " + immediate.output(),
          home.readLogTail(0));
    }
  }

  /// Records the state of the files if the server has shut down cleanly.
  void seal() {
    try {
      if (PostmasterState.inspect(home.databaseDir()) instanceof PostmasterState.Absent) {
        new PgShutdownSeal(home).write();
      }
    } catch (IOException | UncheckedIOException failure) {
      LOG.warn("Cannot record the state of the database files error={}", failure.toString());
    }
  }

  private static void requireRunnable(PgTools tools, String remedy) throws IOException {
    var version = tools.version();
    if (!version.succeeded()) {
      throw new DatabaseSetupException(
          Code.UNSUPPORTED_PLATFORM,
          "Cannot run the embedded PostgreSQL: " + version.output(),
          remedy + ", or use --postgres to connect to an external server.");
    }
  }

  private void requireMatchingVersion() throws IOException {
    if (!home.hasDatabase()) {
      throw Files.exists(home.databaseDir().resolve("global"))
              || Files.exists(home.databaseDir().resolve("base"))
          ? damaged("PG_VERSION is missing")
          : new DatabaseSetupException(
              Code.NOT_A_DATABASE,
              home.databaseDir() + " is neither empty nor a PostgreSQL database",
              "Move the directory elsewhere. Its contents were not modified.");
    }
    var major = Files.readString(home.databaseDir().resolve("PG_VERSION"), ISO_8859_1).strip();
    if (!major.matches("[0-9]{2}")) {
      throw damaged("PG_VERSION is unreadable");
    }
    int order = major.compareTo(tools.binaries().majorVersion());
    if (order != 0) {
      throw new DatabaseSetupException(
          order < 0 ? Code.OLD_VERSION : Code.WRONG_VERSION,
          "The database was created by PostgreSQL %s, but the embedded version is %s"
              .formatted(major, tools.binaries().version()),
          order < 0
              ? ""
              : "Use a build with that PostgreSQL, or run `kintsugi recover` with a new data directory.");
    }
  }

  /// Runs `initdb` in a temporary directory and renames that on success.
  private void init(String user) throws IOException {
    var tempDir = Files.createTempDirectory(home.root(), PgHome.TEMP_PREFIX);
    var passwordFile = Files.createTempFile(home.root(), PgHome.TEMP_PREFIX, ".secret");
    try {
      Files.writeString(passwordFile, ScramVerifier.of(home.loadOrCreatePassword()) + "\n");
      if (tools.account() instanceof PgOsAccount.OtherUser(var uid, _)) {
        OwnerOnlyFiles.chown(uid, tempDir);
        OwnerOnlyFiles.chown(uid, passwordFile);
      }
      var result = tools.init(tempDir, passwordFile, user);
      if (!result.succeeded()) {
        throw new DatabaseSetupException(
            Code.INIT_FAILED, "initdb failed with exit code " + result.exitCode(), result.output());
      }
      OwnerOnlyFiles.renameDurably(tempDir, home.databaseDir());
      LOG.info("Database initialized directory={}", home.databaseDir());
    } finally {
      Files.deleteIfExists(passwordFile);
      OwnerOnlyFiles.deleteRecursively(tempDir);
    }
  }

  private static void pause() throws IOException {
    LockSupport.parkNanos(POLL_INTERVAL_MILLIS * 1_000_000L);
    if (Thread.currentThread().isInterrupted()) {
      throw new IOException("interrupted");
    }
  }

  private DatabaseSetupException startFailed(String logTail) {
    var damage = PgLogDiagnosis.findStartDamage(logTail);
    if (damage != null) {
      return damaged(damage);
    }
    return new DatabaseSetupException(
        Code.START_FAILED,
        "PostgreSQL did not start in " + home.databaseDir(),
        PgLogDiagnosis.appendRemedy(logTail, logTail));
  }

  static DatabaseSetupException damaged(String damage) {
    return new DatabaseSetupException(Code.DAMAGED, damage, "");
  }

  private DatabaseSetupException ownerUnknown(String reason) {
    return new DatabaseSetupException(
        Code.OWNER_UNKNOWN,
        "Cannot determine whether the server for %s is still running: %s"
            .formatted(home.databaseDir(), reason),
        "Run the node as the user who started that process, or stop the process.");
  }
}
