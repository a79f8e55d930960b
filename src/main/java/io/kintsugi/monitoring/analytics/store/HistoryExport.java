package io.kintsugi.monitoring.analytics.store;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.PartitionHistory;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.monitoring.analytics.store.PartitionCommand.Restore;
import java.nio.ByteBuffer;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Locale;

/// Summarizes Kintsugi's own history in one partition by hour, as a [Restore] command. It takes the
/// newest hours that fit in one log entry.
final class HistoryExport {
  private HistoryExport() {}

  static PartitionHistory run(Connection connection, int partition) throws SQLException {
    var schema = PartitionTables.schemaOf(partition);
    var collector = new SeriesCollector(connection, schema, true);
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
            SeriesCollector.MAX_BYTES / Restore.POINT_BYTES);
    long count = 0;
    try (var statement = connection.createStatement();
        var rows = statement.executeQuery(sql)) {
      for (; rows.next(); count++) {
        var point = ByteBuffer.allocate(Restore.POINT_BYTES);
        point.putInt(Math.toIntExact(rows.getLong(2))).putInt(rows.getInt(3));
        point
            .putDouble(rows.getDouble(4))
            .putDouble(rows.getDouble(5))
            .putDouble(rows.getDouble(6));
        if (!collector.add(rows.getInt(1), point.array())) {
          break;
        }
      }
    }
    return new PartitionHistory(
        partition, count, InlineBytes.of(new Restore(collector.toList()).encode()));
  }
}
