package io.kintsugi.sql.embedded;

import io.kintsugi.common.OwnerOnlyFiles;
import io.kintsugi.sql.DatabaseSetupException;
import io.kintsugi.sql.DatabaseSetupException.Code;
import java.io.IOException;
import java.nio.file.Files;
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

  private final PgHome home;
  private final PgTools tools;

  private PgCluster(PgHome home, PgTools tools) {
    this.home = home;
    this.tools = tools;
  }

  /// Opens the cluster, unpacking the binaries and running `initdb` if necessary.
  static PgCluster open(EmbeddedPgConfig config, PgHome home, String user) throws IOException {
    OwnerOnlyFiles.createDirectory(config.binariesRoot());
    var binaries = PgBinaries.ensureUnpacked(config.binariesRoot().toRealPath());
    OwnerOnlyFiles.deleteByPrefix(home.root(), PgHome.TEMP_PREFIX);
    var owner = home.hasDatabase() ? OwnerOnlyFiles.ownerUid(home.databaseDir()) : null;
    var account =
        HostCapabilities.selectAccount(owner, config.useNamespaces(), binaries, home.root());
    var cluster = new PgCluster(home, new PgTools(binaries, home.root(), account));
    cluster.requireRunnableBinaries();
    if (owner == null) {
      cluster.init(user);
    }
    cluster.requireMatchingVersion();
    return cluster;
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
      if (logTail.contains("Address already in use") && portAttempts++ < MAX_PORT_ATTEMPTS) {
        port = home.findFreePort();
      } else if (logTail.contains("pre-existing shared memory block")
          && polls < MAX_SHARED_MEMORY_POLLS) {
        // Backends of a killed server still hold its shared memory. Wait for them to exit.
        pause();
        awaitStableState();
      } else {
        throw startFailed(logTail.isEmpty() ? result.output() : logTail);
      }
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

  private void requireRunnableBinaries() throws IOException {
    var version = tools.version();
    if (!version.output().equals("postgres (PostgreSQL) " + PgBinaries.VERSION)) {
      throw new DatabaseSetupException(
          Code.UNSUPPORTED_PLATFORM,
          "Cannot run the embedded PostgreSQL as " + tools.account() + ": " + version.output(),
          "Give that account execute permission on all parent directories, or use --postgres to"
              + " connect to an external server.");
    }
  }

  private void requireMatchingVersion() throws IOException {
    var major = Files.readString(home.databaseDir().resolve("PG_VERSION")).strip();
    if (!PgBinaries.VERSION.startsWith(major + ".")) {
      throw new DatabaseSetupException(
          Code.WRONG_VERSION,
          "The database was created by PostgreSQL "
              + major
              + ", but the embedded version is "
              + PgBinaries.VERSION,
          "Migrate it to a new data directory with pg_dumpall, or use the Kintsugi version that"
              + " created it.");
    }
  }

  /// Runs `initdb` in a temporary directory and renames that on success.
  private void init(String user) throws IOException {
    if (!home.isDatabaseDirEmpty()) {
      throw new DatabaseSetupException(
          Code.NOT_A_DATABASE,
          home.databaseDir() + " is neither empty nor a PostgreSQL database",
          "Move the directory elsewhere. Its contents were not modified.");
    }
    var tempDir = Files.createTempDirectory(home.root(), PgHome.TEMP_PREFIX);
    var passwordFile = Files.createTempFile(home.root(), PgHome.TEMP_PREFIX, ".secret");
    try {
      Files.writeString(passwordFile, home.loadOrCreatePassword() + "\n");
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
      LOG.info("Database initialized directory={} account={}", home.databaseDir(), tools.account());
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
    return new DatabaseSetupException(
        Code.START_FAILED, "PostgreSQL did not start in " + home.databaseDir(), logTail);
  }

  private DatabaseSetupException ownerUnknown(String reason) {
    return new DatabaseSetupException(
        Code.OWNER_UNKNOWN,
        "Cannot determine whether the server for "
            + home.databaseDir()
            + " is still running: "
            + reason,
        "Run the node as the user who started that process, or stop the process.");
  }
}
