package io.kintsugi.metadata.backup;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.joining;

import io.kintsugi.contract.metadata.BackupContract.TableRows;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.backup.BackupArchive.SchemaDump;
import io.kintsugi.metadata.backup.BackupArchive.TableDump;
import io.kintsugi.metadata.backup.BackupScope.AddMissing;
import io.kintsugi.metadata.backup.BackupScope.Delegated;
import io.kintsugi.metadata.backup.BackupScope.MergeLog;
import io.kintsugi.metadata.backup.BackupScope.Omit;
import io.kintsugi.metadata.backup.BackupScope.Overwrite;
import io.kintsugi.metadata.backup.BackupScope.Planned;
import io.kintsugi.metadata.backup.BackupScope.Replace;
import io.kintsugi.metadata.backup.BackupScope.TableRule;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;

/// Dumps and restores the tables of one feature within the caller's transaction. All methods block.
///
/// Rows are stored as JSON objects, so a backup from before a migration that added a column is
/// restored with that column's default. Names from a backup reach SQL only after they have been
/// found in the database.
final class SchemaTables {
  private static final int MAX_LOG_ROWS = 100_000;

  /// For the column `target`, whose text tenants choose, and which therefore may not compress.
  private static final int MAX_LOG_BYTES = 6 << 20;

  private static final String LIST_COLUMNS =
      "SELECT attname FROM pg_attribute WHERE attrelid = ?::regclass AND attnum > 0 AND NOT attisdropped AND ";

  private final Connection connection;
  private final BackupScope scope;
  private final String schema;

  SchemaTables(Connection connection, BackupScope scope) throws SQLException {
    this.connection = connection;
    this.scope = scope;
    schema = scope.feature().equals(BackupScope.CATALOG) ? connection.getSchema() : scope.feature();
  }

  /// Returns false if the feature has never run on this database.
  boolean exists() throws SQLException {
    return !strings("SELECT 1 WHERE to_regclass(?) IS NOT NULL", qualify("flyway_schema_history"))
        .isEmpty();
  }

  private int version() throws SQLException {
    var sql =
        "SELECT coalesce(max(split_part(version, '.', 1)::int), 0) FROM "
            + qualify("flyway_schema_history");
    return Integer.parseInt(strings(sql).getFirst());
  }

  private List<String> tableNames() throws SQLException {
    return strings("SELECT tablename FROM pg_tables WHERE schemaname = ? ORDER BY 1", schema)
        .stream()
        .filter(table -> !(scope.ruleFor(table) instanceof Omit))
        .toList();
  }

  SchemaDump dump() throws SQLException {
    var tables = new ArrayList<TableDump>();
    for (var table : tableNames()) {
      var rows =
          scope.ruleFor(table) instanceof MergeLog(var order, var source)
              ? """
              (SELECT t, sum(octet_length(target)) OVER (ORDER BY place, (%2$s) DESC) AS bytes FROM (
                 SELECT t, *, row_number() OVER (PARTITION BY %3$s ORDER BY (%2$s) DESC) AS place
                   FROM %1$s t ORDER BY place, (%2$s) DESC LIMIT %4$s) ranked) kept WHERE bytes <= %5$s
              """
                  .formatted(qualify(table), order, source, MAX_LOG_ROWS, MAX_LOG_BYTES)
              : qualify(table) + " t";
      var result = strings("SELECT count(*), coalesce(json_agg(t), '[]') FROM " + rows);
      tables.add(new TableDump(table, Long.parseLong(result.get(0)), result.get(1)));
    }
    return new SchemaDump(scope.feature(), version(), tables);
  }

  TableRule ruleFor(String table) {
    return scope.ruleFor(table);
  }

  /// Checks that the schema can take the tables, and makes concurrent changes wait until the
  /// transaction has ended. Reads continue.
  void lock(SchemaDump dump) throws SQLException {
    if (dump.version() > version()) {
      throw BackupArchive.newerVersion(
          "schema %s has version %s".formatted(dump.feature(), dump.version()));
    }
    var known = tableNames();
    for (var table : dump.tables()) {
      if (!known.contains(table.name())) {
        throw incompatible("table " + table.name());
      }
      if (!(scope.ruleFor(table.name()) instanceof Delegated)) {
        update("LOCK TABLE " + qualify(table.name()) + " IN EXCLUSIVE MODE");
      }
    }
  }

  /// Restores the locked tables that are not [Planned], and adds their differences to the plan.
  /// Returns the number of rows written to each.
  List<TableRows> restore(SchemaDump dump, RestorePlan plan) throws SQLException {
    var comparisons = new LinkedHashMap<String, TableComparison>();
    for (var table : dump.tables()) {
      var listing = scope.listingOf(table.name());
      if (listing.isPresent() && !(scope.ruleFor(table.name()) instanceof Delegated)) {
        comparisons.put(
            table.name(), new TableComparison(listing.get(), normalize(table), read(table.name())));
      }
    }
    replace(
        dump.tables().stream()
            .filter(table ->
                scope.ruleFor(table.name()) instanceof Replace
                    || scope.ruleFor(table.name()) instanceof Overwrite)
            .toList());
    var written = new ArrayList<TableRows>();
    for (var table : dump.tables()) {
      var name = dump.feature() + "." + table.name();
      switch (scope.ruleFor(table.name())) {
        case AddMissing missing -> written.add(new TableRows(name, addMissing(table, missing)));
        case MergeLog log -> written.add(new TableRows(name, merge(table, log)));
        case Replace _, Overwrite _ -> written.add(new TableRows(name, table.rows()));
        case Planned _, Delegated _, Omit _ -> {}
      }
    }
    for (var comparison : comparisons.entrySet()) {
      comparison.getValue().addTo(plan, read(comparison.getKey()));
    }
    return written;
  }

  /// Compares a table with the backup, unless that lacks it.
  Optional<TableComparison> compare(SchemaDump dump, String name) throws SQLException {
    var table = dump.find(name);
    return table.isEmpty()
        ? Optional.empty()
        : Optional.of(
            new TableComparison(
                scope.listingOf(name).orElseThrow(), normalize(table.get()), read(name)));
  }

  /// Returns the rows of a table as a JSON array.
  String read(String table) throws SQLException {
    return strings("SELECT coalesce(json_agg(t), '[]') FROM " + qualify(table) + " t").getFirst();
  }

  /// Returns saved rows as [#read] would, whatever time zone they were written in.
  private String normalize(TableDump table) throws SQLException {
    var sql =
        "SELECT coalesce(json_agg(t), '[]') FROM json_populate_recordset(NULL::%s, ?::json) t"
            .formatted(qualify(table.name()));
    return strings(sql, table.json()).getFirst();
  }

  /// Inserts rows, or changes some columns of those that exist.
  void upsert(String table, String key, List<String> updatedColumns, List<JsonObject> rows)
      throws SQLException {
    var assignments =
        updatedColumns.stream()
            .map(column -> quote(column) + " = excluded." + quote(column))
            .collect(joining(", "));
    var onConflict =
        " ON CONFLICT (%s) DO %s"
            .formatted(quote(key), assignments.isEmpty() ? "NOTHING" : "UPDATE SET " + assignments);
    // Rows of an earlier release have fewer columns, and get the defaults of the others.
    for (var alike : rows.stream().collect(groupingBy(JsonObject::fieldNames)).values()) {
      var dump = new TableDump(table, alike.size(), new JsonArray(alike).encode());
      update(insertStatement(dump, columns(dump)) + onConflict, dump.json());
    }
  }

  void delete(String table, String keyExpression, String key) throws SQLException {
    update("DELETE FROM %s WHERE %s = ?".formatted(qualify(table), keyExpression), key);
  }

  private void replace(List<TableDump> tables) throws SQLException {
    var deletes = new ArrayList<String>();
    var overwritten = new ArrayList<String>();
    var inserts = new ArrayList<String>();
    var rows = new ArrayList<String>();
    for (var table : tables) {
      if (scope.ruleFor(table.name()) instanceof Overwrite(var key, var keepCondition)) {
        deletes.add(
            "DELETE FROM %1$s WHERE NOT (%2$s) OR %3$s IN (SELECT %3$s FROM json_populate_recordset(NULL::%1$s, ?::json))"
                .formatted(qualify(table.name()), keepCondition, key));
        overwritten.add(table.json());
      } else {
        deletes.add("DELETE FROM " + qualify(table.name()));
      }
      if (table.rows() > 0) {
        inserts.add(insertStatement(table, columns(table)));
        rows.add(table.json());
      }
    }
    runAsOneStatement(deletes, overwritten.toArray(String[]::new));
    runAsOneStatement(inserts, rows.toArray(String[]::new));
    for (var table : tables) {
      for (var column : identityColumns(table)) {
        // Only moves forward, because a rollback does not undo setval.
        strings(
            "SELECT setval(s, greatest(nextval(s), (SELECT max(%s) FROM %s))) FROM pg_get_serial_sequence(?, ?) s"
                .formatted(quote(column), qualify(table.name())),
            qualify(table.name()),
            column);
      }
    }
  }

  /// Foreign keys are checked at the end of a statement, so the order of the tables is irrelevant.
  private void runAsOneStatement(List<String> statements, String... parameters)
      throws SQLException {
    var steps = new ArrayList<String>();
    for (var statement : statements) {
      steps.add("step%s AS (%s)".formatted(steps.size(), statement));
    }
    if (!steps.isEmpty()) {
      strings("WITH " + String.join(", ", steps) + " SELECT 1", parameters);
    }
  }

  private long addMissing(TableDump table, AddMissing rule) throws SQLException {
    return table.rows() == 0
        ? 0
        : update(
            insertStatement(table, columns(table))
                + " WHERE "
                + rule.condition()
                + " ON CONFLICT DO NOTHING",
            table.json());
  }

  private long merge(TableDump table, MergeLog rule) throws SQLException {
    if (table.rows() == 0) {
      return 0;
    }
    var columns = new ArrayList<>(columns(table));
    columns.removeAll(identityColumns(table));
    long added =
        update(
            insertStatement(table, columns)
                + " ORDER BY "
                + rule.order()
                + " ON CONFLICT DO NOTHING",
            table.json());
    if (added > 0) {
      var name = qualify(table.name());
      var kept = quoteAll(strings(LIST_COLUMNS + "attidentity = ''", name));
      update(
          "WITH moved AS (DELETE FROM %1$s RETURNING *) INSERT INTO %1$s (%2$s) SELECT %2$s FROM moved ORDER BY %3$s"
              .formatted(name, kept, rule.order()));
    }
    return added;
  }

  private String insertStatement(TableDump table, List<String> columns) {
    return "INSERT INTO %1$s (%2$s) OVERRIDING SYSTEM VALUE SELECT %2$s FROM json_populate_recordset(NULL::%1$s, ?::json)"
        .formatted(qualify(table.name()), quoteAll(columns));
  }

  /// Returns the columns that the backup has for a table with rows.
  private List<String> columns(TableDump table) throws SQLException {
    var existing = strings(LIST_COLUMNS + "true", qualify(table.name()));
    var saved = strings("SELECT json_object_keys(?::json -> 0)", table.json());
    for (var column : saved) {
      if (!existing.contains(column)) {
        throw incompatible("column " + table.name() + "." + column);
      }
    }
    return saved;
  }

  private List<String> identityColumns(TableDump table) throws SQLException {
    return strings(LIST_COLUMNS + "attidentity <> ''", qualify(table.name()));
  }

  private KintsugiException incompatible(String what) {
    return KintsugiException.conflict(
        "Cannot restore: schema %s has no %s. Restore with the version of Kintsugi that made the backup."
            .formatted(scope.feature(), what));
  }

  private String qualify(String table) {
    return quote(schema) + "." + quote(table);
  }

  private static String quoteAll(List<String> names) {
    return names.stream().map(SchemaTables::quote).collect(joining(", "));
  }

  private static String quote(String name) {
    return '"' + name.replace("\"", "\"\"") + '"';
  }

  /// Returns all values of the result, row by row.
  List<String> strings(String sql, String... parameters) throws SQLException {
    try (var statement = connection.prepareStatement(sql);
        var rows = bind(statement, parameters).executeQuery()) {
      var values = new ArrayList<String>();
      while (rows.next()) {
        for (int column = 1; column <= rows.getMetaData().getColumnCount(); column++) {
          values.add(rows.getString(column));
        }
      }
      return values;
    }
  }

  private long update(String sql, String... parameters) throws SQLException {
    try (var statement = connection.prepareStatement(sql)) {
      return bind(statement, parameters).executeLargeUpdate();
    }
  }

  private static PreparedStatement bind(PreparedStatement statement, String... parameters)
      throws SQLException {
    for (int i = 0; i < parameters.length; i++) {
      statement.setString(i + 1, parameters[i]);
    }
    return statement;
  }
}
