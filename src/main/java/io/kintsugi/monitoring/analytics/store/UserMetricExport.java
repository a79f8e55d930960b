package io.kintsugi.monitoring.analytics.store;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.MetricCursor;
import io.kintsugi.contract.analytics.AnalyticsContract.MetricPage;
import io.kintsugi.contract.analytics.AnalyticsContract.PartitionHistory;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.monitoring.analytics.store.PartitionCommand.RestoreRows;
import java.nio.ByteBuffer;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// Exports the metrics that users have written to a partition, one page per log entry, as
/// [RestoreRows] commands.
///
/// Pages follow the order of arrival, which is also the order on disk. Raw samples come first, then
/// minutes and then hours, so data that is rolled up during an export is met again.
final class UserMetricExport {
  private static final List<Long> STEPS =
      List.of(0L, PartitionTables.MINUTE_MILLIS, PartitionTables.HOUR_MILLIS);
  private static final int MAX_ROWS = SeriesCollector.MAX_BYTES / RestoreRows.POINT_BYTES;

  private UserMetricExport() {}

  static MetricPage run(Connection connection, MetricCursor from) throws SQLException {
    var schema = PartitionTables.schemaOf(from.partition());
    long step = STEPS.get(from.resolution());
    var source =
        step == 0
            ? "SELECT series_id, ts, received, 0 AS bucket, 1 AS n, value AS total, value AS low, value AS high FROM "
                + schema
                + ".samples"
            : "FROM " + schema + ".rollups WHERE step = " + step;
    // The bound on `received` keeps DuckDB from grouping and sorting all later rows for each page.
    var sql =
        String.format(
            Locale.ROOT,
            """
            WITH later AS NOT MATERIALIZED (
              FROM (%1$s) JOIN (SELECT id AS series_id, fingerprint FROM %2$s.series
                                 WHERE NOT starts_with(metric, '%3$s')) USING (series_id)
              WHERE received >= %4$d)
            SELECT series_id, ts, received, bucket, sum(n)::BIGINT, sum(total), low, high FROM later
             WHERE received <= coalesce(
                     (SELECT received FROM later WHERE received > %4$d ORDER BY 1 LIMIT 1 OFFSET %6$d),
                     %7$d)
             GROUP BY received, fingerprint, series_id, ts, bucket, low, high
             ORDER BY received, fingerprint, ts, bucket, low, high LIMIT %6$d OFFSET %5$d
            """,
            source,
            schema,
            AnalyticsContract.SYSTEM_PREFIX,
            from.receivedMillis(),
            from.offset(),
            MAX_ROWS,
            Long.MAX_VALUE);
    var collector = new SeriesCollector(connection, schema, false);
    long values = 0;
    long received = from.receivedMillis();
    long offset = from.offset();
    try (var statement = connection.createStatement();
        var rows = statement.executeQuery(sql)) {
      while (rows.next()) {
        var point = ByteBuffer.allocate(RestoreRows.POINT_BYTES);
        point.putLong(rows.getLong(2)).putLong(rows.getLong(3)).putInt(rows.getInt(4));
        point.putLong(rows.getLong(5)).putDouble(rows.getDouble(6));
        point.putDouble(rows.getDouble(7)).putDouble(rows.getDouble(8));
        if (!collector.add(rows.getInt(1), point.array())) {
          break;
        }
        values += rows.getLong(5);
        offset = rows.getLong(3) == received ? offset + 1 : 1;
        received = rows.getLong(3);
      }
    }
    var entry = new RestoreRows(Math.toIntExact(step), collector.toList()).encode();
    return new MetricPage(
        new PartitionHistory(from.partition(), values, InlineBytes.of(entry)),
        values == 0
            ? startOfNext(from)
            : new MetricCursor(from.partition(), from.resolution(), received, offset));
  }

  private static @Nullable MetricCursor startOfNext(MetricCursor ended) {
    if (ended.resolution() + 1 < STEPS.size()) {
      return new MetricCursor(ended.partition(), ended.resolution() + 1, 0, 0);
    }
    return ended.partition() + 1 < AnalyticsContract.PARTITIONS
        ? new MetricCursor(ended.partition() + 1, 0, 0, 0)
        : null;
  }
}
