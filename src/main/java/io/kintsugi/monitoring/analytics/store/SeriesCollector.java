package io.kintsugi.monitoring.analytics.store;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.monitoring.analytics.store.PartitionCommand.SeriesPoints;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Groups exported points by series, up to the size of one log entry. All methods block.
final class SeriesCollector {
  static final int MAX_BYTES = 1_900_000;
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

  private final Map<Integer, Series> series = new HashMap<>();
  private final Map<Integer, ByteArrayOutputStream> points = new TreeMap<>();
  private int sizeBytes;

  /// Reads either Kintsugi's own series or those of users.
  SeriesCollector(Connection connection, String schema, boolean system) throws SQLException {
    var sql =
        "SELECT id, fingerprint, metric, tags FROM %s.series WHERE starts_with(metric, '%s') = %s"
            .formatted(schema, AnalyticsContract.SYSTEM_PREFIX, system);
    try (var statement = connection.createStatement();
        var rows = statement.executeQuery(sql)) {
      while (rows.next()) {
        var tags = new HashMap<String, String>();
        ((Map<?, ?>) rows.getObject(4))
            .forEach((name, value) -> tags.put(String.valueOf(name), String.valueOf(value)));
        series.put(rows.getInt(1), new Series(rows.getLong(2), rows.getString(3), tags));
      }
    }
  }

  /// Adds an encoded point, or returns false if the entry is full.
  boolean add(int seriesId, byte[] point) {
    sizeBytes += point.length;
    if (!points.containsKey(seriesId)) {
      sizeBytes += requireNonNull(series.get(seriesId)).encodedBytes();
    }
    if (sizeBytes > MAX_BYTES) {
      return false;
    }
    points.computeIfAbsent(seriesId, _ -> new ByteArrayOutputStream()).writeBytes(point);
    return true;
  }

  List<SeriesPoints> toList() {
    var collected = new ArrayList<SeriesPoints>();
    points.forEach((id, bytes) -> {
      var one = requireNonNull(series.get(id));
      collected.add(
          new SeriesPoints(
              one.fingerprint(), one.key(), one.tags(), ByteBuffer.wrap(bytes.toByteArray())));
    });
    return collected;
  }
}
