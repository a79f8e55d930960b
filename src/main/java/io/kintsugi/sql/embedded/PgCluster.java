package io.kintsugi.sql.embedded;

import io.kintsugi.sql.DatabaseSetupException;
import io.kintsugi.sql.DatabaseSetupException.Code;
import io.kintsugi.sql.OwnerOnlyFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Initializes a PostgreSQL database cluster (a PGDATA directory) and starts and stops its server.
/// The caller must hold the data directory lock.
final class PgCluster {
  private static final Logger LOG = LoggerFactory.getLogger(PgCluster.class);

  private static final int PAUSE_MILLIS = 50;
  private static final int RECOGNISE_PAUSES_MAX = 10_000 / PAUSE_MILLIS;
  // WAL replay after a crash can take minutes.
  private static final int READY_PAUSES_MAX = 600_000 / PAUSE_MILLIS;
  private static final int MEMORY_PAUSES_MAX = 15_000 / PAUSE_MILLIS;
  private static final int PORTS_MAX = 5;
  private static final int FAST_SECONDS = 30;
  private static final int IMMEDIATE_SECONDS = 10;

  private final PgHome home;
  private final PgTools tools;

  private PgCluster(PgHome home, PgTools tools) {
    this.home = home;
    this.tools = tools;
  }

  /// Opens the cluster, unpacking the binaries and running `initdb` if necessary.
  static PgCluster open(EmbeddedPgConfig setup, PgHome home, String user) throws IOException {
    OwnerOnlyFiles.createDirectory(setup.binariesRoot());
    var binaries = PgBinaries.in(setup.binariesRoot().toRealPath());
    OwnerOnlyFiles.deleteLeftovers(home.root(), PgHome.DRAFT_PREFIX);
    var owner = home.hasDatabase() ? OwnerOnlyFiles.owner(home.directory()) : null;
    var account = HostCapabilities.account(owner, setup.namespaces(), binaries, home.root());
    var cluster = new PgCluster(home, new PgTools(binaries, home.root(), account));
    cluster.requirePrograms();
    if (owner == null) {
      cluster.init(user);
    }
    cluster.requireVersion();
    return cluster;
  }

  /// Waits until the server is either ready or known not to be running. Invalidates a stale
  /// `postmaster.pid`.
  PostmasterState settle() throws IOException {
    var unknown = 0;
    for (var pauses = 0; pauses < READY_PAUSES_MAX; pauses++) {
      var seen = PostmasterState.observe(home.directory());
      switch (seen) {
        case PostmasterState.Absent _ -> {
          return seen;
        }
        case PostmasterState.Stale(var why) -> {
          LOG.info("Invalidating stale postmaster.pid directory={} {}", home.directory(), why);
          PostmasterState.disown(home.directory());
          return seen;
        }
        case PostmasterState.Live(_, _, var status) when status == PostmasterState.Status.READY -> {
          return seen;
        }
        case PostmasterState.Live _ -> pause();
        case PostmasterState.Unknown(var why) -> {
          if (++unknown > RECOGNISE_PAUSES_MAX) {
            throw unrecognised(why);
          }
          pause();
        }
      }
    }
    throw new DatabaseSetupException(
        Code.START_TIMEOUT,
        "PostgreSQL did not become ready in " + home.directory(),
        home.logSince(0));
  }

  /// Returns true only if the server is certainly not running.
  boolean isDead() throws IOException {
    var seen = PostmasterState.observe(home.directory());
    return seen instanceof PostmasterState.Absent || seen instanceof PostmasterState.Stale;
  }

  /// Starts the stopped server on a free port and returns that port.
  int start() throws IOException {
    return start(home.freePort(), 1);
  }

  /// Starts the stopped server on the given port, without falling back to another.
  void start(int port) throws IOException {
    start(port, PORTS_MAX);
  }

  private int start(int first, int tried) throws IOException {
    int port = first;
    int ports = tried;
    for (var pauses = 0; ; pauses++) {
      home.keepPort(port);
      var begin = home.openLog(tools.account());
      var outcome = tools.start(home.directory(), home.log(), port);
      if (outcome.succeeded()) {
        return port;
      }
      var words = home.logSince(begin);
      if (PostmasterState.observe(home.directory()) instanceof PostmasterState.Live) {
        // pg_ctl timed out, most likely during WAL replay.
        LOG.info("Waiting for PostgreSQL to become ready directory={}", home.directory());
        if (settle() instanceof PostmasterState.Live(_, var livePort, _)) {
          return livePort;
        }
        throw startFailed(home.logSince(begin));
      }
      if (words.contains("Address already in use") && ports++ < PORTS_MAX) {
        port = home.otherPort();
      } else if (words.contains("pre-existing shared memory block") && pauses < MEMORY_PAUSES_MAX) {
        // Backends of a killed server still hold its shared memory. Wait for them to exit.
        pause();
        settle();
      } else {
        throw startFailed(words.isEmpty() ? outcome.output() : words);
      }
    }
  }

  /// Stops this cluster's server if it is running. Never signals any other process.
  void stop() throws IOException {
    if (!(PostmasterState.observe(home.directory()) instanceof PostmasterState.Live)) {
      return;
    }
    var fast = tools.stop(home.directory(), PgTools.Stop.FAST, FAST_SECONDS);
    if (!(PostmasterState.observe(home.directory()) instanceof PostmasterState.Live)) {
      return;
    }
    LOG.warn("Fast shutdown of PostgreSQL failed, the next start will replay the WAL output={}", fast.output());
    var immediate = tools.stop(home.directory(), PgTools.Stop.IMMEDIATE, IMMEDIATE_SECONDS);
    if (PostmasterState.observe(home.directory()) instanceof PostmasterState.Live(var pid, _, _)) {
      throw new DatabaseSetupException(
          Code.STOP_FAILED,
          "Cannot stop PostgreSQL (process " + pid + "): " + immediate.output(),
          home.logSince(0));
    }
  }

  private void requirePrograms() throws IOException {
    var version = tools.version();
    if (!version.output().equals("postgres (PostgreSQL) " + PgBinaries.VERSION)) {
      throw new DatabaseSetupException(
          Code.UNSUPPORTED_PLATFORM,
          "Cannot run the embedded PostgreSQL as " + tools.account() + ": " + version.output(),
          "Give that account execute permission on all parent directories, or use --postgres to connect to an external server.");
    }
  }

  private void requireVersion() throws IOException {
    var major = Files.readString(home.directory().resolve("PG_VERSION")).strip();
    if (!PgBinaries.VERSION.startsWith(major + ".")) {
      throw new DatabaseSetupException(
          Code.WRONG_VERSION,
          "The database was created by PostgreSQL " + major + ", but the embedded version is " + PgBinaries.VERSION,
          "Migrate it to a new data directory with pg_dumpall, or use the Kintsugi version that created it.");
    }
  }

  /// Runs `initdb` in a temporary directory and renames that on success.
  private void init(String user) throws IOException {
    if (Files.exists(home.directory()) && !isEmpty(home.directory())) {
      throw new DatabaseSetupException(
          Code.NOT_A_DATABASE,
          home.directory() + " is neither empty nor a PostgreSQL database",
          "Move the directory elsewhere. Its contents were not modified.");
    }
    var draft = Files.createTempDirectory(home.root(), PgHome.DRAFT_PREFIX);
    var secret = Files.createTempFile(home.root(), PgHome.DRAFT_PREFIX, ".secret");
    try {
      Files.writeString(secret, home.password() + "\n");
      if (tools.account() instanceof PgOsAccount.Other(var uid, _)) {
        OwnerOnlyFiles.giveTo(uid, draft);
        OwnerOnlyFiles.giveTo(uid, secret);
      }
      var outcome = tools.init(draft, secret, user);
      if (!outcome.succeeded()) {
        throw new DatabaseSetupException(
            Code.INIT_FAILED, "initdb failed with exit code " + outcome.exitCode(), outcome.output());
      }
      OwnerOnlyFiles.publish(draft, home.directory());
      LOG.info("Database initialized directory={} account={}", home.directory(), tools.account());
    } finally {
      Files.deleteIfExists(secret);
      OwnerOnlyFiles.deleteTree(draft);
    }
  }

  private static boolean isEmpty(Path directory) throws IOException {
    try (var entries = Files.list(directory)) {
      return entries.findAny().isEmpty();
    }
  }

  private static void pause() throws IOException {
    LockSupport.parkNanos(PAUSE_MILLIS * 1_000_000L);
    if (Thread.currentThread().isInterrupted()) {
      throw new IOException("interrupted");
    }
  }

  private DatabaseSetupException startFailed(String words) {
    return new DatabaseSetupException(
        Code.START_FAILED, "PostgreSQL did not start in " + home.directory(), words);
  }

  private DatabaseSetupException unrecognised(String why) {
    return new DatabaseSetupException(
        Code.OWNER_UNKNOWN,
        "Cannot determine whether the server for " + home.directory() + " is still running: " + why,
        "Run the node as the user who started that process, or stop the process.");
  }
}
