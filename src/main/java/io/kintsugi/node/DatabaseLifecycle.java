package io.kintsugi.node;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.SecretFile;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.sql.DataDirectoryLock;
import io.kintsugi.common.sql.DatabaseIntegrityCheck.Depth;
import io.kintsugi.common.sql.DatabaseRequirements;
import io.kintsugi.common.sql.DatabaseSetupException;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.embedded.EmbeddedPgServer;
import io.vertx.core.Future;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Holds a node's data directory and its database, which is the embedded server or an external one.
/// All methods block.
final class DatabaseLifecycle {
  private static final Logger LOG = LoggerFactory.getLogger(DatabaseLifecycle.class);

  private final NodeConfig config;
  private final @Nullable DataDirectoryLock lock;
  private final @Nullable EmbeddedPgServer embedded;

  /// Locks the data directory and starts the embedded server. The caller must [#close] the result.
  DatabaseLifecycle(NodeConfig config) {
    this.config = config;
    // The embedded server acquires the lock itself.
    lock = config.postgresUri() == null ? null : DataDirectoryLock.acquire(config.dataDir());
    embedded = lock == null ? EmbeddedPgServer.start(config.dataDir()) : null;
  }

  PgConnectionConfig address() {
    return PgConnectionConfig.parse(uri());
  }

  private String uri() {
    return embedded == null ? requireNonNull(config.postgresUri()) : embedded.address().revealUri();
  }

  @Nullable EmbeddedPgServer embedded() {
    return embedded;
  }

  /// Returns the damage that has been found in the embedded database.
  @Nullable String damage() {
    return embedded == null ? null : embedded.damage();
  }

  /// Records the address for the operator's tools, and checks the settings of an external server.
  void checkServer() {
    SecretFile.write(config.dataDir().resolve("postgres.uri"), uri() + "\n");
    if (address().isOpenToInterception()) {
      LOG.warn(
          "The database server is not authenticated, so anyone who can intercept the connection can"
              + " control the store. Add ?sslmode=verify-full to its URI.");
    }
    if (embedded == null) {
      DatabaseRequirements.enforce(address());
    }
  }

  /// Checks the embedded database unless it is new, and leaves its large tables to the catalog.
  /// Only an offline node reads them here, and refuses to start on a damaged database.
  void checkIntegrity(boolean offline, Future<Void> cancelled) {
    if (embedded != null) {
      var server = embedded;
      var depth = offline ? Depth.PAGES : Depth.STARTUP;
      if (!server.created()) {
        StartupPrerequisites.runUnlessCancelled(() -> server.checkIntegrity(depth), cancelled);
      }
      if (offline && embedded.damage() != null) {
        throw new StartupException("The database is damaged");
      }
      embedded.startWatchdog();
    }
  }

  /// Returns `failure`, or the damage that probably caused it.
  RuntimeException explain(RuntimeException failure) {
    var damage = damage();
    return damage == null
        ? failure
        : new DatabaseSetupException(
            DatabaseSetupException.Code.DAMAGED,
            damage,
            "Run 'kintsugi recover' to set the database aside and rebuild it.",
            failure);
  }

  void close() {
    if (embedded != null) {
      embedded.stop();
    }
    if (lock != null) {
      lock.close();
    }
  }
}
