package io.kintsugi.sql.embedded;

import io.kintsugi.sql.DataDirectoryLock;
import io.kintsugi.sql.DatabaseSetupException;
import io.kintsugi.sql.DatabaseSetupException.Code;
import io.kintsugi.sql.PgConnectionConfig;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs a PostgreSQL server as a separate process under `<data>/postgres`.
///
/// The server listens on loopback only, requires a password and uses durable commit settings. If
/// the node is killed, the server keeps running and is adopted on the next start. All methods block
/// and must not be called on an event loop.
public final class EmbeddedPgServer {
  private static final Logger LOG = LoggerFactory.getLogger(EmbeddedPgServer.class);
  private static final String USER = "kintsugi";
  private static final String DATABASE = "kintsugi";
  private static final String MAINTENANCE_DATABASE = "postgres";

  /// The size of one WAL segment.
  private static final long MIN_FREE_BYTES = 16 << 20;

  /// SQLSTATE returned when another session created the database first.
  private static final String DUPLICATE_DATABASE = "42P04";

  private static final long CHECK_INTERVAL_NANOS = 1_000_000_000L;
  private static final long RESTART_BACKOFF_NANOS = 10_000_000_000L;

  private final DataDirectoryLock lock;
  private final PgCluster cluster;
  private final PgConnectionConfig address;
  private final boolean adopted;
  private final AtomicBoolean stopped = new AtomicBoolean();
  private volatile @Nullable Thread watchdog;

  private EmbeddedPgServer(
      DataDirectoryLock lock, PgCluster cluster, PgConnectionConfig address, boolean adopted) {
    this.lock = lock;
    this.cluster = cluster;
    this.address = address;
    this.adopted = adopted;
  }

  /// Locks the data directory, starts or adopts its server and verifies the server's settings.
  /// Throws [DatabaseSetupException] on failure.
  public static EmbeddedPgServer start(Path dataDir) {
    return start(EmbeddedPgConfig.of(dataDir));
  }

  public static EmbeddedPgServer start(EmbeddedPgConfig config) {
    var lock = DataDirectoryLock.acquire(config.dataDir());
    try {
      return startOrAdopt(config, lock);
    } catch (IOException | RuntimeException failure) {
      lock.close();
      throwIfDiskFull(config.dataDir(), failure);
      if (failure instanceof RuntimeException unchecked) {
        throw unchecked;
      }
      throw new DatabaseSetupException(
          Code.FILE_ERROR,
          "Cannot start the embedded PostgreSQL in " + config.dataDir() + ": " + failure,
          "",
          failure);
    }
  }

  /// On a full disk PostgreSQL cannot write its log, so its own error is missing or misleading.
  private static void throwIfDiskFull(Path dataDir, Exception failure) {
    long freeBytes = dataDir.toFile().getUsableSpace();
    if (freeBytes < MIN_FREE_BYTES) {
      throw new DatabaseSetupException(
          Code.FILE_ERROR,
          "Cannot start PostgreSQL: the disk of data directory "
              + dataDir
              + " is full, "
              + freeBytes
              + " bytes are free",
          "Free at least "
              + (MIN_FREE_BYTES >> 20)
              + " MiB and start again. Do not delete anything in postgres/data.",
          failure);
    }
  }

  public PgConnectionConfig address() {
    return address;
  }

  /// Returns whether the server was left running by a previous node process.
  public boolean adopted() {
    return adopted;
  }

  /// Restarts the server whenever it exits unexpectedly (for example, after an OOM kill), until
  /// [#stop] is called.
  public void startWatchdog() {
    watchdog =
        Thread.ofPlatform()
            .daemon()
            .name("postgres-watch")
            .start(() -> {
              while (!stopped.get()) {
                LockSupport.parkNanos(
                    restartIfDead() ? CHECK_INTERVAL_NANOS : RESTART_BACKOFF_NANOS);
              }
            });
  }

  /// Returns false if a restart was needed and failed.
  private synchronized boolean restartIfDead() {
    try {
      if (stopped.get() || !cluster.isDead()) {
        return true;
      }
      LOG.error("PostgreSQL exited unexpectedly, restarting address={}", address);
      cluster.awaitStableState();
      cluster.start(address.port());
      LOG.info("PostgreSQL restarted address={}", address);
      return true;
    } catch (IOException | RuntimeException failure) {
      LOG.error("Failed to restart PostgreSQL error={}", failure.toString());
      return false;
    }
  }

  /// Stops the server within a bounded time, aborting open sessions, and releases the data
  /// directory. Idempotent.
  public void stop() {
    if (!stopped.compareAndSet(false, true)) {
      return;
    }
    var thread = watchdog;
    if (thread != null) {
      // The watchdog may be waiting for WAL replay.
      thread.interrupt();
    }
    try {
      stopCluster();
    } catch (IOException failure) {
      throw new DatabaseSetupException(
          Code.STOP_FAILED, "Cannot stop PostgreSQL: " + failure, "", failure);
    } finally {
      lock.close();
    }
  }

  private synchronized void stopCluster() throws IOException {
    cluster.stop();
    LOG.info("PostgreSQL stopped address={}", address);
  }

  /// Releases the lock but leaves the server running, to simulate a node crash in tests.
  void abandon() {
    if (stopped.compareAndSet(false, true)) {
      lock.close();
    }
  }

  private static EmbeddedPgServer startOrAdopt(EmbeddedPgConfig config, DataDirectoryLock lock)
      throws IOException {
    var home = PgHome.open(config.dataDir());
    var cluster = PgCluster.open(config, home, USER);
    var password = home.loadOrCreatePassword();
    if (cluster.awaitStableState() instanceof PostmasterState.Live(var pid, var port, _)) {
      var address = new PgConnectionConfig("127.0.0.1", port, DATABASE, USER, password);
      var violations = checkSettings(address, home.databaseDir());
      if (violations.isEmpty()) {
        home.savePort(port);
        LOG.info("Adopted running PostgreSQL address={} pid={}", address, pid);
        return new EmbeddedPgServer(lock, cluster, address, true);
      }
      LOG.warn("Replacing PostgreSQL left by a previous run pid={} violations={}", pid, violations);
      cluster.stop();
      cluster.awaitStableState();
    }
    var address = new PgConnectionConfig("127.0.0.1", cluster.start(), DATABASE, USER, password);
    requireSafeSettings(cluster, address, home.databaseDir());
    LOG.info("PostgreSQL started address={} version={}", address, PgBinaries.VERSION);
    return new EmbeddedPgServer(lock, cluster, address, false);
  }

  private static void requireSafeSettings(
      PgCluster cluster, PgConnectionConfig address, Path directory) throws IOException {
    List<String> violations;
    try {
      violations = checkSettings(address, directory);
    } catch (IOException | RuntimeException failure) {
      cluster.stop();
      throw failure;
    }
    if (!violations.isEmpty()) {
      cluster.stop();
      throw new DatabaseSetupException(
          Code.UNSAFE_SETTINGS,
          "PostgreSQL has unsafe settings: " + String.join("; ", violations),
          "Check ALTER ROLE and ALTER DATABASE overrides, and pg_hba.conf in " + directory + ".");
    }
  }

  /// Returns the reasons why the server must not be used; a failed query counts as one.
  private static List<String> checkSettings(PgConnectionConfig address, Path directory)
      throws IOException {
    try {
      createDatabase(address);
      try (var connection = address.connect()) {
        return PgSettings.findViolations(connection, directory);
      }
    } catch (SQLException failure) {
      return List.of("cannot query settings: " + failure.getMessage());
    }
  }

  private static void createDatabase(PgConnectionConfig address) throws SQLException {
    var existsQuery = "SELECT 1 FROM pg_database WHERE datname = '" + DATABASE + "'";
    try (var connection = address.withDatabase(MAINTENANCE_DATABASE).connect();
        var statement = connection.createStatement()) {
      try (var rows = statement.executeQuery(existsQuery)) {
        if (rows.next()) {
          return;
        }
      }
      statement.execute("CREATE DATABASE " + DATABASE);
    } catch (SQLException failure) {
      if (!DUPLICATE_DATABASE.equals(failure.getSQLState())) {
        throw failure;
      }
    }
  }
}
