package io.kintsugi.common.sql;

/// The statements that error messages ask a database administrator to run, indented for display.
final class PgSetupSql {
  private PgSetupSql() {}

  static String createRoleAndDatabase(PgConnectionConfig address) {
    return "  CREATE ROLE %s LOGIN PASSWORD 'PASSWORD' IN ROLE pg_read_all_stats;\n%s"
        .formatted(quote(address.user()), createDatabase(address));
  }

  static String createDatabase(PgConnectionConfig address) {
    return "  CREATE DATABASE %s OWNER %s TEMPLATE template0 ENCODING 'UTF8' LOCALE 'C';"
        .formatted(quote(address.database()), quote(address.user()));
  }

  static String grantOnDatabase(String privilege, PgConnectionConfig address) {
    return "  GRANT %s ON DATABASE %s TO %s;"
        .formatted(privilege, quote(address.database()), quote(address.user()));
  }

  static String grantStatistics(String role) {
    return "GRANT pg_read_all_stats TO " + quote(role) + ";";
  }

  static String quote(String identifier) {
    return identifier.matches("[a-z_][a-z0-9_]*")
        ? identifier
        : '"' + identifier.replace("\"", "\"\"") + '"';
  }
}
