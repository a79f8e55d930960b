package io.kintsugi.common.sql;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;

/// Renders the schema reference. The structure comes from a database. The introduction and the
/// descriptions are written by hand and are carried over from the previous version of the page.
final class SchemaReference {
  private static final String COLUMN_HEADER = "| Column | Type | Default | Description |";
  private static final Pattern COLUMN_ROW = Pattern.compile("(?m)^\\| `(\\w+)` \\|.*\\|(.*)\\|$");

  /// Tables and views, with those of the catalog first and without a schema prefix.
  private static final String TABLES =
      """
      SELECT c.oid::regclass::text, n.nspname,
             CASE WHEN c.relkind = 'v' THEN 'View' WHEN c.relpersistence = 'u' THEN 'Unlogged' END
        FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
       WHERE c.relkind IN ('r', 'p', 'v', 'm') AND c.relname <> 'flyway_schema_history'
         AND n.nspname NOT IN ('pg_catalog', 'information_schema')
       ORDER BY n.nspname <> 'public', n.nspname, c.relname
      """;

  private static final String COLUMNS =
      """
      SELECT attname,
             replace(format_type(atttypid, atttypmod), 'timestamp with time zone', 'timestamptz')
               || CASE WHEN attnotnull THEN '' ELSE ', nullable' END,
             CASE WHEN attidentity <> '' THEN 'identity'
                  ELSE coalesce('`' || pg_get_expr(adbin, adrelid) || '`', '') END
        FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
       WHERE attrelid = ?::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum
      """;

  private static final String CONSTRAINTS =
      """
      SELECT pg_get_constraintdef(oid, true) FROM pg_constraint
       WHERE conrelid = ?::regclass AND contype IN ('p', 'u', 'f', 'c', 'x')
       ORDER BY strpos('pufcx', contype::text), conname
      """;

  /// Leaves out the indexes that implement a constraint.
  private static final String INDEXES =
      """
      SELECT CASE WHEN indisunique THEN 'Unique index' ELSE 'Index' END, relname,
             regexp_replace(pg_get_indexdef(indexrelid, 0, true), '^.*? USING ', '')
        FROM pg_index JOIN pg_class c ON c.oid = indexrelid
       WHERE indrelid = ?::regclass AND NOT EXISTS (
             SELECT FROM pg_constraint WHERE conindid = indexrelid AND conrelid = indrelid)
       ORDER BY relname
      """;

  private static final String TRIGGERS =
      """
      SELECT regexp_replace(replace(pg_get_triggerdef(oid, true), 'CREATE ', ''), '[[:space:]]+', ' ', 'g')
        FROM pg_trigger
       WHERE tgrelid = ?::regclass AND NOT tgisinternal ORDER BY tgname
      """;

  private final String introduction;

  /// Keyed by `table` or `table:column`.
  private final Map<String, String> descriptions = new HashMap<>();

  private final List<String> undescribedTables = new ArrayList<>();

  SchemaReference(String page) {
    introduction = page.split("(?m)^## ", 2)[0];
    var sections = page.split("(?m)^### ", -1);
    for (var section : List.of(sections).subList(1, sections.length)) {
      var table = section.substring(0, section.indexOf('\n'));
      descriptions.put(
          table, section.substring(table.length(), section.indexOf(COLUMN_HEADER)).strip());
      COLUMN_ROW
          .matcher(section)
          .results()
          .forEach(row -> descriptions.put(table + ":" + row.group(1), row.group(2).strip()));
    }
  }

  /// Returns the tables for which [#render] found no description.
  List<String> undescribedTables() {
    return undescribedTables;
  }

  String render(Connection connection) throws SQLException {
    var page = new StringBuilder(introduction);
    var schema = "";
    for (var table : query(connection, TABLES)) {
      if (!table[1].equals(schema)) {
        schema = table[1];
        page.append("## Schema `" + schema + "`\n\n");
      }
      page.append(renderTable(connection, table[0], table[2])).append('\n');
    }
    return page.toString().strip() + "\n";
  }

  private String renderTable(Connection connection, String table, String kind) throws SQLException {
    var lines = new ArrayList<>(List.of("### " + table, ""));
    var description = descriptions.getOrDefault(table, "");
    if (description.isEmpty()) {
      undescribedTables.add(table);
    }
    lines.addAll(List.of(description, "", COLUMN_HEADER, "|---|---|---|---|"));
    for (var column : query(connection, COLUMNS, table)) {
      var text = descriptions.getOrDefault(table + ":" + column[0], "");
      lines.add("| `%s` | %s | %s | %s |".formatted(column[0], column[1], column[2], text));
    }
    lines.add("");
    if (!kind.isEmpty()) {
      lines.add("- " + kind);
    }
    query(connection, CONSTRAINTS, table).forEach(row -> lines.add("- `" + row[0] + "`"));
    for (var index : query(connection, INDEXES, table)) {
      lines.add("- %s `%s`: `%s`".formatted(index[0], index[1], index[2].replace("btree ", "")));
    }
    query(connection, TRIGGERS, table).forEach(row -> lines.add("- `" + row[0] + "`"));
    // Casts of literals only repeat the type of the column.
    return String.join("\n", lines)
            .replaceAll("'::(timestamp with time zone|\\w+(\\[])?)", "'")
            .strip()
        + "\n";
  }

  /// Returns the rows as text, with the empty string for null.
  private static List<String[]> query(Connection connection, String sql, String... parameters)
      throws SQLException {
    try (var statement = connection.prepareStatement(sql)) {
      for (int i = 0; i < parameters.length; i++) {
        statement.setString(i + 1, parameters[i]);
      }
      var rows = new ArrayList<String[]>();
      try (var result = statement.executeQuery()) {
        while (result.next()) {
          var row = new String[result.getMetaData().getColumnCount()];
          for (int i = 0; i < row.length; i++) {
            row[i] = Objects.toString(result.getString(i + 1), "");
          }
          rows.add(row);
        }
      }
      return rows;
    }
  }
}
