package io.kintsugi.sql;

import io.kintsugi.sql.DatabaseSetupException.Code;
import java.sql.SQLException;
import org.flywaydb.core.Flyway;
import org.flywaydb.core.api.FlywayException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The schema, brought up to date from the scripts on the class path. Blocking.
public final class SchemaMigrator {
  private static final Logger LOG = LoggerFactory.getLogger(SchemaMigrator.class);
  private static final String LOCATION = "classpath:db/migration";
  private static final int CONNECT_RETRIES = 2;
  private static final int CONNECT_DELAY_SECONDS = 1;

  private SchemaMigrator() {}

  /// Applies what is missing and answers how many scripts that were. Several nodes may do it at
  /// once: one works, the others wait.
  public static int apply(PgConnectionConfig address) {
    return apply(address, LOCATION);
  }

  static int apply(PgConnectionConfig address, String location) {
    try {
      var result = flyway(address, location).migrate();
      LOG.info(
          "schema up to date database={} applied={} version={}",
          address,
          result.migrationsExecuted,
          result.targetSchemaVersion == null
              ? result.initialSchemaVersion
              : result.targetSchemaVersion);
      return result.migrationsExecuted;
    } catch (FlywayException failure) {
      for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
        if (cause instanceof SQLException said && isAtTheDoor(said)) {
          throw new DatabaseSetupException(
              Code.UNREACHABLE,
              address + " lets nobody in: " + said.getMessage(),
              "See that the server runs, and that address, user, password and database are right (--postgres, KINTSUGI_POSTGRES).",
              failure);
        }
      }
      throw new DatabaseSetupException(
          Code.MIGRATION_FAILED,
          "the schema of " + address + " could not be brought up to date: " + failure.getMessage(),
          "A script that failed has left nothing behind. A schema that is newer than this program needs the newer program.",
          failure);
    }
  }

  /// No connection, no such user or database, no room for one more, or not up yet.
  private static boolean isAtTheDoor(SQLException failure) {
    return String.valueOf(failure.getSQLState()).matches("(08|28|3D|533|57P).*");
  }

  private static Flyway flyway(PgConnectionConfig address, String location) {
    return Flyway.configure()
        .dataSource(address.jdbcUrl(), address.user(), address.password())
        .locations(location)
        .failOnMissingLocations(true)
        .validateMigrationNaming(true)
        // Not even a script of the future is ignored: an old program must not write to a schema
        // that it does not know.
        .ignoreMigrationPatterns(new String[0])
        .connectRetries(CONNECT_RETRIES)
        .connectRetriesInterval(CONNECT_DELAY_SECONDS)
        // What a killed process had begun, its server ends first, however long that takes.
        .lockRetryCount(-1)
        .loggers("slf4j")
        .load();
  }
}
