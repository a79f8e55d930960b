package io.kintsugi.common.sql.embedded;

import io.kintsugi.common.sql.DataDirectoryLock;
import io.kintsugi.common.sql.DatabaseIntegrityCheck;
import io.kintsugi.common.sql.DatabaseSetupException;
import io.kintsugi.common.sql.DatabaseSetupException.Code;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.core.diagnostics.CrashPoint;
import java.io.IOException;
import java.nio.file.Files;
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

  private static final String INVALID_PASSWORD = "28P01";

  /// Internal errors, a missing file, and a missing database, schema or object.
  private static final String DAMAGE_AT_LOGIN = "XX.*|58.*|3D000|3F000|42P01|42883|42704|55000";

  /// A step that runs while the server is stopped.
  public interface DirectoryChange {
    void run() throws IOException;
  }

  private enum Provenance {
    CREATED,
    RESTARTED,
    ADOPTED
  }

  private final EmbeddedPgConfig config;
  private final DataDirectoryLock lock;
  private final PgHome home;
  private final PgConnectionConfig address;
  private final Provenance provenance;
  private final AtomicBoolean stopped = new AtomicBoolean();
  private PgCluster cluster;
  private PgLogMonitor log;
  private volatile @Nullable String damage;
  private volatile @Nullable Thread watchdog;

  private EmbeddedPgServer(
      EmbeddedPgConfig config,
      DataDirectoryLock lock,
      PgHome home,
      PgCluster cluster,
      PgConnectionConfig address,
      Provenance provenance) {
    this.config = config;
    this.lock = lock;
    this.home = home;
    this.cluster = cluster;
    this.address = address;
    this.provenance = provenance;
    log = new PgLogMonitor(home.logFile());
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
          "Check that its file system is writable and that its files belong to the node's user.",
          failure);
    }
  }

  /// On a full disk PostgreSQL cannot write its log, so its own error is missing or misleading.
  private static void throwIfDiskFull(Path dataDir, Exception failure) {
    long freeBytes = dataDir.toFile().getUsableSpace();
    if (freeBytes < MIN_FREE_BYTES) {
      throw new DatabaseSetupException(
          Code.FILE_ERROR,
          "Cannot start PostgreSQL: the disk of data directory %s is full, %s bytes are free"
              .formatted(dataDir, freeBytes),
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
    return provenance == Provenance.ADOPTED;
  }

  /// Returns whether this start has created the database.
  public boolean created() {
    return provenance == Provenance.CREATED;
  }

  /// Looks for damage. The result is reported by [#damage].
  public void checkIntegrity(DatabaseIntegrityCheck.Depth depth) {
    LOG.debug("Checking the database for damage");
    try {
      recordDamage(DatabaseIntegrityCheck.findDamage(address, depth, false));
    } catch (SQLException failure) {
      // The check uses nothing but the system catalogs.
      if (isDamageAtLogin(failure)) {
        recordDamage(failure.getMessage());
      } else {
        LOG.warn("Cannot check the database for damage error={}", failure.toString());
      }
    }
  }

  private static boolean isDamageAtLogin(SQLException failure) {
    return String.valueOf(failure.getSQLState()).matches(DAMAGE_AT_LOGIN)
        && PgLogDiagnosis.findHostCondition(failure.toString()) == null;
  }

  /// Returns the first damage that was found in the database, or null.
  public synchronized @Nullable String damage() {
    try {
      recordDamage(damage == null ? log.poll(System.nanoTime()) : null);
    } catch (IOException failure) {
      LOG.debug("Cannot read the PostgreSQL log", failure);
    }
    return damage;
  }

  private void recordDamage(@Nullable String found) {
    if (damage == null && found != null) {
      damage = found.lines().findFirst().orElse(found);
    }
  }

  /// Stops the server, lets `setAside` move its directory, and starts a new database at the same
  /// address.
  public synchronized void replaceDatabase(DirectoryChange setAside) throws IOException {
    try {
      cluster.stop();
    } catch (IOException | DatabaseSetupException failure) {
      LOG.warn("PostgreSQL did not stop cleanly error={}", failure.toString());
    }
    new PgDirectoryArchiver(config.dataDir()).stopServer();
    setAside.run();
    cluster = PgCluster.open(config, PgHome.open(config.dataDir()), USER);
    cluster.start(address.port());
    requireSafeSettings(cluster, address, home);
    CrashPoint.REPAIR_CREATED.hit();
    log = new PgLogMonitor(home.logFile());
    damage = null;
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
      if (home.isDatabaseDirEmpty()) {
        throw PgCluster.damaged("its directory has vanished");
      }
      cluster = PgCluster.open(config, home, USER);
      cluster.awaitStableState();
      cluster.start(address.port());
      LOG.info("PostgreSQL restarted address={}", address);
      return true;
    } catch (IOException | RuntimeException failure) {
      LOG.error("Failed to restart PostgreSQL error={}", failure.toString());
      if (failure instanceof DatabaseSetupException setup && setup.code() == Code.DAMAGED) {
        recordDamage(setup.problem());
      }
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
    if (Files.exists(config.binaries().program("pg_ctl"))) {
      cluster.stop();
    } else {
      // The installation was moved or removed while the node ran.
      new PgDirectoryArchiver(config.dataDir()).stopServer();
    }
    cluster.seal();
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
    var provenance = home.isDatabaseDirEmpty() ? Provenance.CREATED : Provenance.RESTARTED;
    if (provenance == Provenance.CREATED) {
      // A server can outlive its directory.
      new PgDirectoryArchiver(config.dataDir()).stopServer();
    }
    var cluster = PgCluster.open(config, home, USER);
    var password = home.loadOrCreatePassword();
    if (cluster.awaitStableState() instanceof PostmasterState.Live(var pid, var port, _)) {
      var address = new PgConnectionConfig("127.0.0.1", port, DATABASE, USER, password);
      List<String> violations;
      try {
        violations = checkSettings(cluster, address, home.databaseDir());
      } catch (SQLException failure) {
        violations = List.of("cannot query settings: " + failure.getMessage());
      }
      if (violations.isEmpty()) {
        home.savePort(port);
        LOG.info("Adopted running PostgreSQL address={} pid={}", address, pid);
        return new EmbeddedPgServer(config, lock, home, cluster, address, Provenance.ADOPTED);
      }
      LOG.warn("Replacing PostgreSQL left by a previous run pid={} violations={}", pid, violations);
      cluster.stop();
      cluster.awaitStableState();
    }
    var address = new PgConnectionConfig("127.0.0.1", cluster.start(), DATABASE, USER, password);
    if (rejectsPassword(address)) {
      cluster.stop();
      cluster.resetPassword(USER);
      cluster.start(address.port());
    }
    requireSafeSettings(cluster, address, home);
    LOG.info("PostgreSQL started address={} version={}", address, config.binaries().version());
    return new EmbeddedPgServer(config, lock, home, cluster, address, provenance);
  }

  private static boolean rejectsPassword(PgConnectionConfig address) {
    try (var _ = address.withDatabase(MAINTENANCE_DATABASE).connect()) {
      return false;
    } catch (SQLException failure) {
      return INVALID_PASSWORD.equals(failure.getSQLState());
    }
  }

  private static void requireSafeSettings(
      PgCluster cluster, PgConnectionConfig address, PgHome home) throws IOException {
    var directory = home.databaseDir();
    var log = new PgLogMonitor(home.logFile());
    List<String> violations;
    try {
      violations = checkSettings(cluster, address, directory);
    } catch (SQLException failure) {
      cluster.stop();
      var damage = isDamageAtLogin(failure) ? failure.getMessage() : log.poll(System.nanoTime());
      throw damage != null
          ? PgCluster.damaged(damage)
          : new DatabaseSetupException(
              Code.START_FAILED,
              "Cannot query PostgreSQL: " + failure.getMessage(),
              PgLogDiagnosis.appendRemedy(home.readLogTail(0), failure.toString()),
              failure);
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

  /// Returns the reasons why the server must not be used.
  private static List<String> checkSettings(
      PgCluster cluster, PgConnectionConfig address, Path directory)
      throws IOException, SQLException {
    createDatabase(address);
    try (var connection = address.connect()) {
      PgSettings.loadModules(connection);
      return PgSettings.findViolations(connection, directory, cluster.binaries());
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
