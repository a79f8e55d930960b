package io.kintsugi.monitoring.alert.store;

import io.kintsugi.core.JsonCodec;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlClient;
import io.vertx.sqlclient.templates.SqlTemplate;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Conversions between Java values and the columns of the `alert` schema.
final class AlertRows {
  private static final Pattern UUID_TEXT =
      Pattern.compile("\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}");

  private AlertRows() {}

  /// Maps a malformed id to the nil UUID, which matches no row.
  static UUID uuid(String id) {
    return UUID_TEXT.matcher(id).matches() ? UUID.fromString(id) : new UUID(0, 0);
  }

  static @Nullable OffsetDateTime timestamp(@Nullable Instant time) {
    return time == null ? null : time.atOffset(ZoneOffset.UTC);
  }

  static Instant instant(Row row, String column) {
    return row.getOffsetDateTime(column).toInstant();
  }

  static @Nullable Instant optionalInstant(Row row, String column) {
    return row.getValue(column) == null ? null : instant(row, column);
  }

  static JsonObject json(Map<String, String> labels) {
    return new JsonObject(new HashMap<String, Object>(labels));
  }

  static Map<String, String> labels(Row row, String column) {
    return row.getJsonObject(column).stream()
        .collect(Collectors.toMap(Map.Entry::getKey, label -> String.valueOf(label.getValue())));
  }

  static JsonObject document(Record value) {
    return new JsonObject(JsonCodec.encodeToString(value));
  }

  static <T> T document(Row row, String column, Class<T> type) {
    return JsonCodec.decode(row.getJsonObject(column).encode(), type);
  }

  static <T> Future<List<T>> query(
      SqlClient client, String sql, Map<String, Object> parameters, Function<Row, T> mapper) {
    return SqlTemplate.forQuery(client, sql)
        .mapTo(mapper::apply)
        .execute(parameters)
        .map(AlertRows::toList);
  }

  private static <T> List<T> toList(RowSet<T> rows) {
    return rows.stream().toList();
  }

  /// Returns whether any row was affected.
  static Future<Boolean> update(SqlClient client, String sql, Map<String, Object> parameters) {
    return SqlTemplate.forUpdate(client, sql)
        .execute(parameters)
        .map(result -> result.rowCount() > 0);
  }

  static Future<Void> batch(SqlClient client, String sql, List<Map<String, Object>> parameters) {
    return parameters.isEmpty()
        ? Future.succeededFuture()
        : SqlTemplate.forUpdate(client, sql).executeBatch(parameters).mapEmpty();
  }
}
