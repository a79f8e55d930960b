package io.kintsugi.metadata.catalog.db;

import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Converts query results to lists, and optional columns to values.
public final class SqlRows {
  private SqlRows() {}

  /// Returns the mapped rows as a mutable list.
  public static <T> List<T> map(RowSet<Row> rows, Function<Row, T> mapper) {
    var values = new ArrayList<T>(rows.size());
    for (var row : rows) {
      values.add(mapper.apply(row));
    }
    return values;
  }

  /// Returns the first column of each row.
  public static List<String> strings(RowSet<Row> rows) {
    return map(rows, row -> row.getString(0));
  }

  public static List<Long> longs(RowSet<Row> rows) {
    return map(rows, row -> row.getLong(0));
  }

  public static List<UUID> uuids(RowSet<Row> rows) {
    return map(rows, row -> row.getUUID(0));
  }

  public static @Nullable Instant instantOrNull(Row row, String column) {
    var time = row.getOffsetDateTime(column);
    return time == null ? null : time.toInstant();
  }

  /// Returns a `uuid` column as 32 hex digits.
  public static @Nullable String hexOrNull(Row row, String column) {
    var id = row.getUUID(column);
    return id == null ? null : SqlIds.hex(id);
  }
}
