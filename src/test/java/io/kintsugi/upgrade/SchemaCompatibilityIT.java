package io.kintsugi.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.upgrade.PreviousRelease.Incompatibility;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Checks that the previous release can use the schema that this build migrates to (F3).
@Tag("smoke")
class SchemaCompatibilityIT {
  /// A `rule` is a constraint or unique index, and its key lists the columns that it restricts.
  private static final String DESCRIBE =
      """
      WITH own AS (
        SELECT c.oid, c.oid::regclass::text AS name FROM pg_class c
         WHERE relkind IN ('r', 'p', 'v', 'm') AND relname <> 'flyway_schema_history'
           AND relnamespace::regnamespace::text NOT IN ('pg_catalog', 'information_schema')
      ), rule (relation, columns, name, definition) AS (
        SELECT conrelid, conkey, conname, pg_get_constraintdef(oid, true) FROM pg_constraint
         WHERE contype IN ('c', 'f', 'x')
        UNION ALL
        SELECT indrelid, indkey::int2[], relname,
               regexp_replace(pg_get_indexdef(indexrelid, 0, true), '^.*? USING btree', 'UNIQUE')
          FROM pg_index JOIN pg_class c ON c.oid = indexrelid WHERE indisunique
      )
      SELECT 'table ' || name, '' FROM own
      UNION ALL
      SELECT 'column ' || name || '.' || attname, format_type(atttypid, atttypmod) ||
             CASE WHEN NOT attnotnull THEN ', nullable'
                  WHEN atthasdef OR attidentity <> '' THEN ', default' ELSE ', required' END
        FROM own JOIN pg_attribute ON attrelid = own.oid WHERE attnum > 0 AND NOT attisdropped
      UNION ALL
      SELECT format('rule %s on %s (%s)', rule.name, own.name,
                    (SELECT string_agg(attname, ',' ORDER BY attnum) FROM pg_attribute
                      WHERE attrelid = relation AND attnum = ANY (columns))), definition
        FROM own JOIN rule ON relation = own.oid
      UNION ALL
      SELECT 'function ' || oid::regprocedure::text, pg_get_function_result(oid) FROM pg_proc
       WHERE pronamespace::regnamespace::text NOT IN ('pg_catalog', 'information_schema')
      UNION ALL
      SELECT 'migration ' || location || script, checksum::text FROM (
        SELECT '' AS location, * FROM flyway_schema_history
        UNION ALL SELECT 'access/', * FROM access.flyway_schema_history
        UNION ALL SELECT 'alert/', * FROM alert.flyway_schema_history) history
       WHERE checksum IS NOT NULL
      """;

  private static PgConnectionConfig database;

  @BeforeAll
  static void migrate() throws Exception {
    database = TestPostgres.freshDatabaseWithAllSchemas();
  }

  @Test
  void previousReleaseCanUseTheCurrentSchema() throws Exception {
    try (var connection = database.connect()) {
      PreviousRelease.assertCompatible(
          "schema.txt", describe(connection), SchemaCompatibilityIT::compare);
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          CREATE TABLE t (id int PRIMARY KEY)                   |
          CREATE INDEX ON node (version)                        |
          ALTER TABLE node ADD x int CHECK (x > 0)              |
          ALTER TABLE node ADD x int NOT NULL DEFAULT 0         |
          ALTER TABLE node ALTER running SET DEFAULT true       |
          ALTER TABLE node ADD x int NOT NULL                   | column node.x is new and required
          ALTER TABLE node DROP running                         | column node.running was removed
          ALTER TABLE node ALTER running TYPE text              | column node.running changed
          ALTER TABLE node ALTER address SET NOT NULL           | column node.address changed
          ALTER TABLE node ALTER running DROP NOT NULL          | column node.running changed
          CREATE UNIQUE INDEX u ON node (address)               | rule u on node (address) is new
          ALTER TABLE node DROP CONSTRAINT node_pkey            | rule node_pkey on node (name) was removed
          DROP FUNCTION attach_journaled_tables                 | function attach_journaled_tables() was removed
          """)
  void findsExactlyTheIncompatibleMigrations(String sql, @Nullable String expected)
      throws SQLException {
    try (var connection = database.connect();
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      var before = describe(connection);
      statement.execute(sql);
      assertThat(compare(before, describe(connection)).stream().map(Incompatibility::change))
          .isEqualTo(expected == null ? List.of() : List.of(expected));
      connection.rollback();
    }
  }

  private static Map<String, String> describe(Connection connection) throws SQLException {
    var entries = new TreeMap<String, String>();
    try (var statement = connection.createStatement();
        var rows = statement.executeQuery(DESCRIBE)) {
      while (rows.next()) {
        entries.put(rows.getString(1), rows.getString(2).replaceAll("\\s+", " "));
      }
    }
    return entries;
  }

  private static List<Incompatibility> compare(
      Map<String, String> previous, Map<String, String> current) {
    var found = new ArrayList<Incompatibility>();
    previous.forEach((key, before) -> {
      var after = current.get(key);
      if (key.startsWith("migration ") && !before.equals(after)) {
        found.add(new Incompatibility(key + " was edited", "Restore it, and add a new migration."));
      } else if (after == null) {
        found.add(
            new Incompatibility(
                key + " was removed",
                "The previous release may still use it. Stop using it now, and drop it in the next"
                    + " release. A rename is an addition followed by a removal."));
      } else if (!key.equals("level")
          && !after.equals(before)
          && !after.equals(before.replace(", required", ", default"))) {
        found.add(
            new Incompatibility(
                key + " changed",
                "It was '%s' and is '%s'. The previous release must be able to read and write every"
                        .formatted(before, after)
                    + " row. Add a column instead."));
      }
    });
    current.forEach((key, definition) -> {
      if (previous.containsKey(key)) {
        return;
      }
      if (key.startsWith("column ")
          && definition.endsWith(", required")
          && previous.containsKey("table " + key.substring(7, key.lastIndexOf('.')))) {
        found.add(
            new Incompatibility(
                key + " is new and required",
                "The previous release inserts rows without it. Make it nullable or add a default."));
      } else if (key.startsWith("rule ") && restrictsExistingColumn(key, previous)) {
        found.add(
            new Incompatibility(
                key + " is new",
                "The previous release may violate it. Obey it now, and add it in the next release."));
      }
    });
    return found;
  }

  private static boolean restrictsExistingColumn(String rule, Map<String, String> previous) {
    var words = List.of(rule.split("[ (,)]+", 0));
    var table = words.get(3);
    // An index on an expression names no column.
    return words.size() == 4
        ? previous.containsKey("table " + table)
        : words.stream()
            .skip(4)
            .anyMatch(name -> previous.containsKey("column " + table + "." + name));
  }
}
