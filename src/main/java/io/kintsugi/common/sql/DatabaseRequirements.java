package io.kintsugi.common.sql;

import static io.kintsugi.common.sql.PgSetupSql.quote;

import io.kintsugi.common.config.CheckFinding;
import io.kintsugi.common.sql.DatabaseSetupException.Code;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Properties;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.postgresql.PGConnection;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Checks that an external server, its database and the node's role are fit for Kintsugi, and says
/// how to correct them. It only reads. All methods block.
public final class DatabaseRequirements {
  static final String READ_ONLY_REMEDY =
      "Turn default_transaction_read_only off for the server, the database and the role.";

  private static final Logger LOG = LoggerFactory.getLogger(DatabaseRequirements.class);

  /// The first version with `pg_current_xact_id`.
  private static final int MIN_VERSION = 13;

  private static final int MIN_TESTED_VERSION = 15;
  private static final int READ_TIMEOUT_SECONDS = 10;
  private static final int MAX_LISTED_OBJECTS = 3;

  /// A missing privilege, a read-only transaction, and no schema to create tables in.
  private static final String REFUSED_STATEMENT = "42501|25006|3F000";

  /// The schemas of the features that have their own.
  private static final String FEATURE_SCHEMAS = "'access', 'alert'";

  /// Returns a statement for each object of another role, except those of extensions.
  private static final String LIST_FOREIGN_OBJECTS =
      """
      SELECT format('ALTER %%s OWNER TO %%I;', name, current_user) FROM (
          SELECT 1, oid, oid, nspowner, format('SCHEMA %%I', nspname) FROM pg_namespace
           WHERE nspname IN (%1$s)
        UNION ALL
          SELECT 2, oid, relnamespace, relowner, 'TABLE ' || oid::regclass FROM pg_class
           WHERE relkind IN ('r', 'p', 'v')
        UNION ALL
          SELECT 3, oid, pronamespace, proowner, 'ROUTINE ' || oid::regprocedure FROM pg_proc
      ) o (rank, id, namespace, owner, name) JOIN pg_namespace n ON n.oid = namespace
       WHERE nspname IN (current_schema(), %1$s) AND NOT pg_has_role(owner, 'USAGE')
         AND NOT EXISTS (SELECT FROM pg_depend WHERE objid = id AND deptype = 'e')
       ORDER BY rank, name
      """
          .formatted(FEATURE_SCHEMAS);

  private static final String LIST_TABLES =
      """
      SELECT relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
       WHERE nspname = current_schema() AND relkind IN ('r', 'p', 'v')
         AND NOT EXISTS (SELECT FROM pg_depend WHERE objid = c.oid AND deptype = 'e')
       ORDER BY 1
      """;

  private static final String CONNECTION_LIMIT =
      """
      SELECT least(current_setting('max_connections')::int
                     - current_setting('superuser_reserved_connections')::int,
                   nullif(rolconnlimit, -1), nullif(datconnlimit, -1))
        FROM pg_roles, pg_database WHERE rolname = current_user AND datname = current_database()
      """;

  private final PgConnectionConfig address;
  private final Connection connection;
  private final List<CheckFinding> findings = new ArrayList<>();
  private boolean catalogExists;

  private DatabaseRequirements(PgConnectionConfig address, Connection connection) {
    this.address = address;
    this.connection = connection;
  }

  private static DatabaseRequirements inspect(PgConnectionConfig address, int nodes) {
    try (var connection = address.connect(READ_TIMEOUT_SECONDS)) {
      var requirements = new DatabaseRequirements(address, connection);
      requirements.checkServer();
      requirements.checkPrivileges();
      requirements.checkConnections(nodes);
      return requirements;
    } catch (SQLException e) {
      throw SchemaMigrator.unreachable(address, e, e);
    }
  }

  /// Returns the errors and warnings for a cluster of this many nodes. Fails with UNREACHABLE.
  static List<CheckFinding> check(PgConnectionConfig address, int nodes) {
    return inspect(address, nodes).findings;
  }

  /// Fails with UNSUITABLE instead of creating a catalog in a database that is unfit. A database
  /// that already has one may work until its next migration, so its faults are only logged.
  public static void enforce(PgConnectionConfig address) {
    var requirements = inspect(address, 1);
    var refusal = requirements.catalogExists ? null : requirements.toException(null);
    if (refusal != null) {
      throw refusal;
    }
    requirements.findings.forEach(
        finding -> LOG.warn("The database needs attention problem=\"{}\"", finding.text()));
  }

  /// Returns an exception that says what to grant if the server has refused a statement, and null
  /// for any other failure.
  public static @Nullable DatabaseSetupException explainRefusal(
      PgConnectionConfig address, Throwable failure) {
    var refusal =
        Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
            .filter(cause ->
                cause instanceof SQLException sql
                    && String.valueOf(sql.getSQLState()).matches(REFUSED_STATEMENT))
            .reduce((_, deeper) -> deeper);
    if (refusal.isEmpty()) {
      return null;
    }
    var explained = inspect(address, 1).toException(failure);
    return explained != null
        ? explained
        : new DatabaseSetupException(
            Code.UNSUITABLE,
            "Cannot use %s: %s".formatted(address, refusal.get().getMessage()),
            "Role %s must own the database and everything in it.".formatted(address.user()),
            failure);
  }

  private @Nullable DatabaseSetupException toException(@Nullable Throwable cause) {
    var errors =
        findings.stream()
            .filter(CheckFinding::isError)
            .map(CheckFinding::text)
            .collect(Collectors.joining("\n"));
    return errors.isEmpty()
        ? null
        : new DatabaseSetupException(Code.UNSUITABLE, "Cannot use " + address + ".", errors, cause);
  }

  private void checkServer() throws SQLException {
    int version = connection.getMetaData().getDatabaseMajorVersion();
    if (version < MIN_TESTED_VERSION) {
      var text = "PostgreSQL %d is %s. Use version %d or later.";
      findings.add(
          version < MIN_VERSION
              ? CheckFinding.error(text.formatted(version, "too old", MIN_TESTED_VERSION))
              : CheckFinding.warning(text.formatted(version, "untested", MIN_TESTED_VERSION)));
    }
    var encoding = queryText("SHOW server_encoding");
    if (!encoding.equals("UTF8")) {
      addError(
          "The database has the encoding %s, but object keys need UTF8. Create it again:\n%s"
              .formatted(encoding, PgSetupSql.createDatabase(address)));
    }
    if (isTrue("current_setting('transaction_read_only')::boolean")) {
      addError("The database is read-only. " + READ_ONLY_REMEDY);
    }
    if (!isTrue("current_setting('fsync')::boolean")
        || queryText("SHOW synchronous_commit").equals("off")) {
      findings.add(
          CheckFinding.warning(
              "A crash of the database server loses acknowledged writes. Turn fsync and"
                  + " synchronous_commit on."));
    }
  }

  private void checkPrivileges() throws SQLException {
    var tables = queryList(LIST_TABLES);
    catalogExists = tables.contains("flyway_schema_history");
    if (!catalogExists && !tables.isEmpty()) {
      addError(
          "The database holds tables of another application, such as %s. Give Kintsugi its own."
              .formatted(tables.getFirst()));
    }
    // There is no current schema if the role may not use any on its search path.
    if (!isTrue("has_schema_privilege(current_schema(), 'CREATE')")) {
      var schema = quote(queryText("SELECT coalesce(current_schema(), 'public')"));
      addError(
          "Role %s may not create tables. Run as a superuser in database %s:\n  GRANT USAGE, CREATE ON SCHEMA %s TO %s;"
              .formatted(address.user(), address.database(), schema, quote(address.user())));
    }
    if (!isTrue(
        "has_database_privilege(current_database(), 'CREATE') OR ARRAY[%s]::name[] <@ ARRAY(SELECT nspname FROM pg_namespace)"
            .formatted(FEATURE_SCHEMAS))) {
      addError(
          "Role %s may not create schemas. Run as a superuser:\n%s"
              .formatted(address.user(), PgSetupSql.grantOnDatabase("CREATE", address)));
    }
    var transfers = catalogExists ? queryList(LIST_FOREIGN_OBJECTS) : List.<String>of();
    if (!transfers.isEmpty()) {
      addError(
          "Role %s does not own %d objects of the database. Run as a superuser in database %s:\n  %s%s"
              .formatted(
                  address.user(),
                  transfers.size(),
                  address.database(),
                  transfers.stream().limit(MAX_LISTED_OBJECTS).collect(Collectors.joining("\n  ")),
                  transfers.size() > MAX_LISTED_OBJECTS
                      ? "\nThe guide \"Use an external database\" has a statement for all of them."
                      : ""));
    }
    if (!isTrue("pg_has_role('pg_read_all_stats', 'USAGE')")) {
      findings.add(
          CheckFinding.warning(
              "Role %s cannot see the state of standbys. Run as a superuser:\n  %s"
                  .formatted(address.user(), PgSetupSql.grantStatistics(address.user()))));
    }
  }

  private void checkConnections(int nodes) throws SQLException {
    int limit = Integer.parseInt(queryText(CONNECTION_LIMIT));
    int needed = nodes * PgPoolFactory.CONNECTIONS_PER_NODE;
    if (limit < needed) {
      findings.add(
          CheckFinding.warning(
              "The database allows %d connections, but up to %d are needed. Raise max_connections, or the CONNECTION LIMIT of the role or database."
                  .formatted(limit, needed)));
    }
    // A pooler makes up the process id that it announces, because its server connection changes.
    if (!isTrue("pg_backend_pid() = " + connection.unwrap(PGConnection.class).getBackendPID())) {
      findings.add(
          keepsSessionSettings()
              ? CheckFinding.warning(
                  "The database is behind a proxy. Each connection must keep its own session, with"
                      + " its settings, locks and prepared statements.")
              : CheckFinding.error(
                  "The database is behind a connection pooler such as PgBouncer, which does not pass"
                      + " session settings on. Connect to PostgreSQL directly."));
    }
  }

  /// The node's pools pass their settings when they connect.
  private boolean keepsSessionSettings() {
    var properties = new Properties();
    properties.setProperty("options", "-c random_page_cost=1.25");
    try (var probe = address.connect(READ_TIMEOUT_SECONDS, properties);
        var statement = probe.createStatement();
        var rows = statement.executeQuery("SHOW random_page_cost")) {
      return rows.next() && rows.getString(1).equals("1.25");
    } catch (SQLException e) {
      LOG.debug("The proxy refuses session settings", e);
      return false;
    }
  }

  private void addError(String text) {
    findings.add(CheckFinding.error(text));
  }

  private boolean isTrue(String condition) throws SQLException {
    return !queryList("SELECT 'true' WHERE " + condition).isEmpty();
  }

  private String queryText(String sql) throws SQLException {
    return queryList(sql).getFirst();
  }

  private List<String> queryList(String sql) throws SQLException {
    try (var statement = connection.createStatement();
        var rows = statement.executeQuery(sql)) {
      var values = new ArrayList<String>();
      while (rows.next()) {
        values.add(rows.getString(1));
      }
      return values;
    }
  }
}
