package io.kintsugi.analytics.store;

import static java.util.Objects.requireNonNull;

import io.kintsugi.analytics.store.PartitionCommand.Restore;
import io.kintsugi.analytics.store.PartitionCommand.SeriesPoints;
import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.PartitionHistory;
import io.kintsugi.core.bus.InlineBytes;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/// Summarizes Kintsugi's own history in one partition by hour, as a [Restore] command. It takes the
/// newest hours that fit in one log entry.
final class HistoryExport {
  private static final int MAX_BYTES = 1_900_000;
  private static final int SERIES_HEADER_BYTES = 16;

  private record Series(long fingerprint, String key, Map<String, String> tags) {
    /// Returns an upper bound: a character takes at most three bytes, and a length two.
    int encodedBytes() {
      return SERIES_HEADER_BYTES
          + 3 * key.length()
          + tags.entrySet().stream()
              .mapToInt(tag -> 4 + 3 * (tag.getKey().length() + tag.getValue().length()))
              .sum();
    }
  }

  private HistoryExport() {}

  static PartitionHistory run(Connection connection, int partition) throws SQLException {
    var schema = PartitionTables.schemaOf(partition);
    var series = readSeries(connection, schema);
    var points = new TreeMap<Integer, ByteArrayOutputStream>();
    var sql =
        String.format(
            Locale.ROOT,
            """
            SELECT series_id, ts // %2$d, sum(n)::INTEGER, sum(total), min(low), max(high)
              FROM (SELECT series_id, ts, n, total, low, high FROM %1$s.rollups
                    UNION ALL SELECT series_id, ts, 1, value, value, value FROM %1$s.samples)
              WHERE series_id IN (SELECT id FROM %1$s.series WHERE starts_with(metric, '%3$s'))
              GROUP BY 1, 2 ORDER BY 2 DESC, 1 LIMIT %4$d
            """,
            schema,
            PartitionTables.HOUR_MILLIS,
            AnalyticsContract.SYSTEM_PREFIX,
            MAX_BYTES / Restore.POINT_BYTES);
    long count = 0;
    try (var statement = connection.createStatement();
        var rows = statement.executeQuery(sql)) {
      for (int bytes = 0; rows.next(); count++) {
        int id = rows.getInt(1);
        bytes += Restore.POINT_BYTES;
        bytes += points.containsKey(id) ? 0 : requireNonNull(series.get(id)).encodedBytes();
        if (bytes > MAX_BYTES) {
          break;
        }
        var point = ByteBuffer.allocate(Restore.POINT_BYTES);
        point.putInt(Math.toIntExact(rows.getLong(2))).putInt(rows.getInt(3));
        point
            .putDouble(rows.getDouble(4))
            .putDouble(rows.getDouble(5))
            .putDouble(rows.getDouble(6));
        points.computeIfAbsent(id, _ -> new ByteArrayOutputStream()).writeBytes(point.array());
      }
    }
    var exported = new ArrayList<SeriesPoints>();
    points.forEach((id, bytes) -> {
      var one = requireNonNull(series.get(id));
      exported.add(
          new SeriesPoints(
              one.fingerprint(), one.key(), one.tags(), ByteBuffer.wrap(bytes.toByteArray())));
    });
    return new PartitionHistory(partition, count, InlineBytes.of(new Restore(exported).encode()));
  }

  private static Map<Integer, Series> readSeries(Connection connection, String schema)
      throws SQLException {
    var series = new HashMap<Integer, Series>();
    var sql =
        "SELECT id, fingerprint, metric, tags FROM %s.series WHERE starts_with(metric, '%s')"
            .formatted(schema, AnalyticsContract.SYSTEM_PREFIX);
    try (var statement = connection.createStatement();
        var rows = statement.executeQuery(sql)) {
      while (rows.next()) {
        var tags = new HashMap<String, String>();
        ((Map<?, ?>) rows.getObject(4))
            .forEach((name, value) -> tags.put(String.valueOf(name), String.valueOf(value)));
        series.put(rows.getInt(1), new Series(rows.getLong(2), rows.getString(3), tags));
      }
    }
    return series;
  }
}
