package io.kintsugi.common.sql;

import io.kintsugi.common.sql.DatabaseSetupException.Code;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.FormatMismatch;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import org.flywaydb.core.Flyway;
import org.flywaydb.core.api.FlywayException;
import org.flywaydb.core.api.callback.BaseCallback;
import org.flywaydb.core.api.callback.Context;
import org.flywaydb.core.api.callback.Event;
import org.flywaydb.core.api.configuration.FluentConfiguration;
import org.flywaydb.core.api.output.MigrateResult;
import org.flywaydb.core.extensibility.Plugin;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/// Applies the Flyway migrations on the class path. All methods block.
public final class SchemaMigrator {
  private static final Logger LOG = LoggerFactory.getLogger(SchemaMigrator.class);
  private static final String LOCATION = "classpath:db/catalog";
  private static final int CONNECT_RETRIES = 2;
  private static final int CONNECT_DELAY_SECONDS = 1;

  /// The statements of running nodes queue behind a migration that waits for a table, so it gives
  /// up and tries again. Autovacuum yields only after one second.
  private static final String LIMIT_LOCK_WAIT = "SET lock_timeout = '2s'";

  private static final Duration LOCK_RETRY_DELAY = Duration.ofSeconds(3);

  private SchemaMigrator() {}

  /// Loads the JDBC driver and Flyway's plugins, which needs no database.
  public static void warmUp() {
    var _ = DriverManager.getDrivers();
    var _ = Flyway.configure().getPluginRegister().getInstancesOf(Plugin.class);
  }

  /// Applies pending migrations and returns their count. Concurrent nodes are serialized by
  /// Flyway's lock. Fails with UNREACHABLE, MIGRATION_FAILED or SCHEMA_TOO_NEW.
  public static int migrate(PgConnectionConfig address) {
    int applied = migrate(address, LOCATION);
    requireSupportedLevel(address);
    attachJournaledTables(address);
    return applied;
  }

  static int migrate(PgConnectionConfig address, String location) {
    return migrate(address, flyway(address, location));
  }

  /// Returns whether the database has the store format of an earlier release. Only reads, and
  /// returns false if it cannot, as before the first start.
  public static boolean isOutdated(PgConnectionConfig address) {
    try (var connection = address.connect();
        var statement = connection.createStatement();
        var rows = statement.executeQuery("SELECT store_format FROM database_identity")) {
      return rows.next() && rows.getInt(1) < FormatMismatch.CURRENT;
    } catch (SQLException _) {
      return false;
    }
  }

  /// The schema of the next release is still usable, which lets a node restart or roll back during
  /// an upgrade. A newer schema has no pending migration, so nothing has been written yet.
  private static void requireSupportedLevel(PgConnectionConfig address) {
    try (var connection = address.connect();
        var statement = connection.createStatement();
        var rows = statement.executeQuery("SELECT level FROM database_identity")) {
      if (rows.next() && CompatibilityLevel.isTooOld(CompatibilityLevel.CURRENT, rows.getInt(1))) {
        throw new DatabaseSetupException(
            Code.SCHEMA_TOO_NEW,
            "The schema of %s has compatibility level %d, and this build has level %d. A node can go back by one release only; install the newest release that has used this database."
                .formatted(address, rows.getInt(1), CompatibilityLevel.CURRENT),
            "");
      }
    } catch (SQLException failure) {
      throw describe(address, failure);
    }
  }

  /// Creates a feature's own schema if necessary and applies the migrations in `db/<schema>`. The
  /// catalog must have been migrated.
  public static int migrateSchema(PgConnectionConfig address, String schema) {
    int applied = migrate(address, flyway(address, "classpath:db/" + schema).schemas(schema));
    attachJournaledTables(address);
    return applied;
  }

  /// Starts journaling newly declared tables, and fills them if a rebuild has restored their rows.
  /// Runs after all migrations, because those rows may have columns that a later one adds. Then it
  /// upgrades the rows of earlier releases.
  private static void attachJournaledTables(PgConnectionConfig address) {
    try (var connection = address.connect(/* readTimeoutSeconds= */ 0);
        var statement = connection.createStatement()) {
      statement.execute("SELECT attach_journaled_tables()");
      statement.execute("SELECT run_upgrade_steps()");
    } catch (SQLException failure) {
      throw describe(address, failure);
    }
  }

  private static int migrate(PgConnectionConfig address, FluentConfiguration flyway) {
    try {
      var result = migrateWhenTablesAreFree(flyway.load());
      boolean upgraded = result.migrationsExecuted > 0 && result.initialSchemaVersion != null;
      LOG.atLevel(upgraded ? Level.INFO : Level.DEBUG)
          .log(
              "Schema is up to date database={} schema={} applied={} version={}",
              address,
              flyway.getSchemas().length == 0 ? "catalog" : flyway.getSchemas()[0],
              result.migrationsExecuted,
              result.targetSchemaVersion == null
                  ? result.initialSchemaVersion
                  : result.targetSchemaVersion);
      return result.migrationsExecuted;
    } catch (FlywayException failure) {
      throw describe(address, failure);
    }
  }

  private static MigrateResult migrateWhenTablesAreFree(Flyway flyway) {
    while (true) {
      try {
        return flyway.migrate();
      } catch (FlywayException failure) {
        if (!isLockConflict(failure) || Thread.currentThread().isInterrupted()) {
          throw failure;
        }
        LOG.warn("Migration is waiting for a table that another transaction uses");
        LockSupport.parkNanos(LOCK_RETRY_DELAY.toNanos());
      }
    }
  }

  /// Matches a lock timeout and a deadlock.
  private static boolean isLockConflict(@Nullable Throwable failure) {
    return failure instanceof SQLException sqlException
        ? String.valueOf(sqlException.getSQLState()).matches("55P03|40P01")
        : failure != null && isLockConflict(failure.getCause());
  }

  private static DatabaseSetupException describe(PgConnectionConfig address, Exception failure) {
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof SQLException sqlException && isConnectionFailure(sqlException)) {
        return unreachable(address, sqlException, failure);
      }
    }
    var refusal = DatabaseRequirements.explainRefusal(address, failure);
    if (refusal != null) {
      return refusal;
    }
    var damage = DatabaseDamage.describe(failure);
    if (damage != null) {
      return new DatabaseSetupException(
          Code.DAMAGED,
          "The database " + address + " is damaged: " + damage,
          "Start the node with a new, empty database and run 'kintsugi rebuild-catalog'.",
          failure);
    }
    return new DatabaseSetupException(
        Code.MIGRATION_FAILED,
        "Cannot migrate the schema of " + address + ": " + failure.getMessage(),
        "The migrations of this schema were rolled back. Remove the cause and start again.",
        failure);
  }

  /// Describes a failure to connect.
  public static DatabaseSetupException unreachable(
      PgConnectionConfig address, SQLException reason, Exception cause) {
    var failure = PgConnectionFailure.of(address, reason);
    return new DatabaseSetupException(Code.UNREACHABLE, failure.problem(), failure.remedy(), cause);
  }

  /// Matches connection and authentication errors, an unknown database, too many connections and a
  /// server that is starting or stopping.
  private static boolean isConnectionFailure(SQLException failure) {
    return String.valueOf(failure.getSQLState()).matches("(08|28|3D|533|57P).*");
  }

  private static final class MigrationCallback extends BaseCallback {
    private static final String READ_COMMITTED =
        "SET default_transaction_isolation = 'read committed'";

    @Override
    public boolean supports(Event event, Context context) {
      return event == Event.AFTER_CONNECT
          || event == Event.BEFORE_EACH_MIGRATE
          || event == Event.AFTER_EACH_MIGRATE;
    }

    @Override
    public void handle(Event event, Context context) {
      if (event == Event.AFTER_EACH_MIGRATE) {
        CrashPoint.UPGRADE_MIGRATING.hit();
        return;
      }
      try (var statement = context.getConnection().createStatement()) {
        statement.execute(event == Event.AFTER_CONNECT ? READ_COMMITTED : LIMIT_LOCK_WAIT);
      } catch (SQLException failure) {
        throw new FlywayException(failure);
      }
    }
  }

  private static FluentConfiguration flyway(PgConnectionConfig address, String location) {
    return Flyway.configure()
        .dataSource(address.jdbcUrl(), address.user(), address.password())
        .locations(location)
        .failOnMissingLocations(true)
        .validateMigrationNaming(true)
        // One transaction, so that a failure leaves the schema of the previous release.
        .group(true)
        // The compatibility level decides whether a newer schema may be used.
        .ignoreMigrationPatterns("*:future")
        .callbacks(new MigrationCallback())
        .connectRetries(CONNECT_RETRIES)
        .connectRetriesInterval(CONNECT_DELAY_SECONDS)
        // Wait indefinitely, since the session of a killed node may still hold the lock.
        .lockRetryCount(-1)
        .loggers("slf4j");
  }
}
