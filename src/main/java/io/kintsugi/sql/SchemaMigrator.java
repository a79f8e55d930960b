package io.kintsugi.sql;

import io.kintsugi.sql.DatabaseSetupException.Code;
import java.sql.DriverManager;
import java.sql.SQLException;
import org.flywaydb.core.Flyway;
import org.flywaydb.core.api.FlywayException;
import org.flywaydb.core.api.configuration.FluentConfiguration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Applies the Flyway migrations on the class path. All methods block.
public final class SchemaMigrator {
  private static final Logger LOG = LoggerFactory.getLogger(SchemaMigrator.class);
  private static final String LOCATION = "classpath:db/migration";
  private static final int CONNECT_RETRIES = 2;
  private static final int CONNECT_DELAY_SECONDS = 1;

  private SchemaMigrator() {}

  /// Applies pending migrations and returns their count. Concurrent nodes are serialized by
  /// Flyway's lock. Fails with UNREACHABLE or MIGRATION_FAILED.
  public static int migrate(PgConnectionConfig address) {
    int applied = migrate(address, LOCATION);
    attachJournaledTables(address);
    return applied;
  }

  static int migrate(PgConnectionConfig address, String location) {
    return migrate(address, flyway(address, location));
  }

  /// Returns whether [#migrate] would change the schema. Does not write to the database.
  public static boolean hasPendingMigrations(PgConnectionConfig address) {
    try {
      return flyway(address, LOCATION).load().info().pending().length > 0;
    } catch (FlywayException failure) {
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
  /// Runs after all migrations, because those rows may have columns that a later one adds.
  private static void attachJournaledTables(PgConnectionConfig address) {
    try (var connection =
            DriverManager.getConnection(address.jdbcUrl(), address.user(), address.password());
        var statement = connection.createStatement()) {
      statement.execute("SELECT attach_journaled_tables()");
    } catch (SQLException failure) {
      throw describe(address, failure);
    }
  }

  private static int migrate(PgConnectionConfig address, FluentConfiguration flyway) {
    try {
      var result = flyway.load().migrate();
      LOG.info(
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

  private static DatabaseSetupException describe(PgConnectionConfig address, Exception failure) {
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof SQLException sqlException && isConnectionFailure(sqlException)) {
        return unreachable(address, sqlException, failure);
      }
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
        "A failed migration is rolled back. If the schema is newer than this version, upgrade"
            + " Kintsugi.",
        failure);
  }

  /// Describes a failure to connect.
  public static DatabaseSetupException unreachable(
      PgConnectionConfig address, SQLException reason, Exception cause) {
    return new DatabaseSetupException(
        Code.UNREACHABLE,
        "Cannot connect to " + address + ": " + reason.getMessage(),
        "Check that the server is running and that the host, user, password and database are"
            + " correct (--postgres, KINTSUGI_POSTGRES).",
        cause);
  }

  /// Matches connection and authentication errors, an unknown database, too many connections and a
  /// server that is starting or stopping.
  private static boolean isConnectionFailure(SQLException failure) {
    return String.valueOf(failure.getSQLState()).matches("(08|28|3D|533|57P).*");
  }

  private static FluentConfiguration flyway(PgConnectionConfig address, String location) {
    return Flyway.configure()
        .dataSource(address.jdbcUrl(), address.user(), address.password())
        .locations(location)
        .failOnMissingLocations(true)
        .validateMigrationNaming(true)
        // Fail on future migrations: an old version must not write to a newer schema.
        .ignoreMigrationPatterns(new String[0])
        .connectRetries(CONNECT_RETRIES)
        .connectRetriesInterval(CONNECT_DELAY_SECONDS)
        // Wait indefinitely, since the session of a killed node may still hold the lock.
        .lockRetryCount(-1)
        .loggers("slf4j");
  }
}
