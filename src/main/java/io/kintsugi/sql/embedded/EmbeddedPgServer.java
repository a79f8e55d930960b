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

/// A PostgreSQL server of the node's own, under `<data>/postgres`.
///
/// It listens on loopback only, asks for a password, and runs with settings under which a commit
/// that was acknowledged survives. It outlives a killed node; the next start adopts it. Everything
/// here blocks, so nothing of it belongs on an event loop.
public final class EmbeddedPgServer {
  private static final Logger LOG = LoggerFactory.getLogger(EmbeddedPgServer.class);
  private static final String USER = "kintsugi";
  private static final String DATABASE = "kintsugi";
  private static final String FIRST_DATABASE = "postgres";

  /// What the server's log grows by at once.
  private static final long ROOM_BYTES = 16 << 20;

  /// SQL state of a database that another session has made in the meantime.
  private static final String DUPLICATE_DATABASE = "42P04";

  private static final long LOOK_NANOS = 1_000_000_000L;
  private static final long TRY_AGAIN_NANOS = 10_000_000_000L;

  private final DataDirectoryLock lock;
  private final PgCluster cluster;
  private final PgConnectionConfig address;
  private final boolean adopted;
  private final AtomicBoolean stopped = new AtomicBoolean();
  private volatile @Nullable Thread watch;

  private EmbeddedPgServer(
      DataDirectoryLock lock, PgCluster cluster, PgConnectionConfig address, boolean adopted) {
    this.lock = lock;
    this.cluster = cluster;
    this.address = address;
    this.adopted = adopted;
  }

  /// Locks the data directory, and returns when its server accepts connections and is proven to run
  /// with safe settings. Fails with [DatabaseSetupException].
  public static EmbeddedPgServer start(Path dataDir) {
    return start(EmbeddedPgConfig.of(dataDir));
  }

  public static EmbeddedPgServer start(EmbeddedPgConfig setup) {
    var lock = DataDirectoryLock.take(setup.dataDir());
    try {
      return started(setup, lock);
    } catch (IOException | RuntimeException failure) {
      lock.close();
      requireRoom(setup.dataDir(), failure);
      if (failure instanceof RuntimeException known) {
        throw known;
      }
      throw new DatabaseSetupException(
          Code.FILE_ERROR,
          "the embedded PostgreSQL under " + setup.dataDir() + ": " + failure,
          "",
          failure);
    }
  }

  /// On a full disk programs say nothing, or what leads astray: their words find no room either.
  private static void requireRoom(Path dataDir, Exception failure) {
    long free = dataDir.toFile().getUsableSpace();
    if (free < ROOM_BYTES) {
      throw new DatabaseSetupException(
          Code.FILE_ERROR,
          "PostgreSQL does not start: the disk of the data directory "
              + dataDir
              + " is full, "
              + free
              + " bytes are free",
          "Make room there for "
              + (ROOM_BYTES >> 20)
              + " MiB at least, and start again. Remove nothing below postgres/data.",
          failure);
    }
  }

  /// How to reach it.
  public PgConnectionConfig address() {
    return address;
  }

  /// Whether it was already running, left behind by a node that died.
  public boolean adopted() {
    return adopted;
  }

  /// Starts the server again whenever it has ended by itself, as when the system ran out of memory:
  /// until this is stopped.
  public void keepAlive() {
    watch =
        Thread.ofPlatform()
            .daemon()
            .name("postgres-watch")
            .start(() -> {
              while (!stopped.get()) {
                LockSupport.parkNanos(revived() ? LOOK_NANOS : TRY_AGAIN_NANOS);
              }
            });
  }

  /// Whether it runs, or may.
  private synchronized boolean revived() {
    try {
      if (stopped.get() || !cluster.isDead()) {
        return true;
      }
      LOG.error("postgres has ended by itself, and is started again address={}", address);
      cluster.settle();
      cluster.start(address.port());
      LOG.info("postgres started again address={}", address);
      return true;
    } catch (IOException | RuntimeException failure) {
      LOG.error("postgres does not start: {}", failure.toString());
      return false;
    }
  }

  /// Stops the server and gives the data directory free. Sessions are broken off; bounded.
  public void stop() {
    if (!stopped.compareAndSet(false, true)) {
      return;
    }
    var watching = watch;
    if (watching != null) {
      // It may be waiting for a server that replays its log.
      watching.interrupt();
    }
    try {
      end();
    } catch (IOException failure) {
      throw new DatabaseSetupException(
          Code.STOP_FAILED, "PostgreSQL could not be stopped: " + failure, "", failure);
    } finally {
      lock.close();
    }
  }

  private synchronized void end() throws IOException {
    cluster.stop();
    LOG.info("postgres stopped address={}", address);
  }

  /// Forgets the server but lets it run, as the death of this process would.
  void abandon() {
    if (stopped.compareAndSet(false, true)) {
      lock.close();
    }
  }

  private static EmbeddedPgServer started(EmbeddedPgConfig setup, DataDirectoryLock lock)
      throws IOException {
    var home = PgHome.in(setup.dataDir());
    var cluster = PgCluster.open(setup, home, USER);
    var password = home.password();
    if (cluster.settle() instanceof PostmasterState.Live(var pid, var port, _)) {
      var address = new PgConnectionConfig("127.0.0.1", port, DATABASE, USER, password);
      var objections = objections(address, home.directory());
      if (objections.isEmpty()) {
        home.keepPort(port);
        LOG.info("postgres adopted address={} pid={}", address, pid);
        return new EmbeddedPgServer(lock, cluster, address, true);
      }
      LOG.warn("postgres of an earlier life is replaced pid={} because={}", pid, objections);
      cluster.stop();
      cluster.settle();
    }
    var address = new PgConnectionConfig("127.0.0.1", cluster.start(), DATABASE, USER, password);
    requireSafe(cluster, address, home.directory());
    LOG.info("postgres started address={} version={}", address, PgBinaries.VERSION);
    return new EmbeddedPgServer(lock, cluster, address, false);
  }

  private static void requireSafe(PgCluster cluster, PgConnectionConfig address, Path directory)
      throws IOException {
    List<String> objections;
    try {
      objections = objections(address, directory);
    } catch (IOException | RuntimeException failure) {
      cluster.stop();
      throw failure;
    }
    if (!objections.isEmpty()) {
      cluster.stop();
      throw new DatabaseSetupException(
          Code.UNSAFE_SETTINGS,
          "PostgreSQL runs with settings that are not safe: " + String.join("; ", objections),
          "Look for ALTER ROLE, ALTER DATABASE and pg_hba.conf in " + directory + ".");
    }
  }

  /// Why this server is not the one that is wanted; a server that cannot be asked is not.
  private static List<String> objections(PgConnectionConfig address, Path directory)
      throws IOException {
    try {
      createDatabase(address);
      try (var connection = address.connect()) {
        return PgSettings.differences(connection, directory);
      }
    } catch (SQLException failure) {
      return List.of("it cannot be asked: " + failure.getMessage());
    }
  }

  private static void createDatabase(PgConnectionConfig address) throws SQLException {
    var exists = "SELECT 1 FROM pg_database WHERE datname = '" + DATABASE + "'";
    try (var connection = address.withDatabase(FIRST_DATABASE).connect();
        var statement = connection.createStatement()) {
      try (var rows = statement.executeQuery(exists)) {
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
