package io.kintsugi.monitoring.analytics.store;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.LatestQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.LatestSamples;
import io.kintsugi.contract.analytics.AnalyticsContract.Sample;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Map;

/// Reads the newest sample of each user-defined series in one partition.
final class LatestSampleScan {
  private LatestSampleScan() {}

  /// Among samples with the same time, the one stored last wins. The result has the first series of
  /// every key before the second of any, so that the limit hides no key behind a larger one.
  static LatestSamples run(Connection connection, int partition, LatestQuery query)
      throws SQLException {
    var sql =
        """
        WITH selected AS (
          SELECT id, metric, tags FROM %1$s.series
           WHERE NOT starts_with(metric, $1::VARCHAR)
             AND ($2::VARCHAR = '' OR list_contains(string_split($2::VARCHAR, ','), metric))),
        latest AS (
          SELECT series_id, max(ts) AS ts, arg_max(value, (ts::HUGEINT << 64) + seq) AS value
            FROM (SELECT series_id, ts, value, rowid + 1 AS seq FROM %1$s.samples
                  UNION ALL SELECT series_id, ts, total / n, 0 FROM %1$s.rollups)
           WHERE ts >= %2$d AND ts < %3$d AND series_id IN (SELECT id FROM selected)
           GROUP BY series_id)
        SELECT metric, value, ts, tags, count(*) OVER ()
          FROM latest JOIN selected ON id = series_id
         ORDER BY row_number() OVER (PARTITION BY metric ORDER BY id), metric LIMIT %4$d
        """
            .formatted(
                PartitionTables.schemaOf(partition),
                query.fromMillis(),
                query.toMillis(),
                LatestSamples.MAX_SERIES);
    var samples = new ArrayList<Sample>();
    long total = 0;
    try (var statement = connection.prepareStatement(sql)) {
      statement.setString(1, AnalyticsContract.SYSTEM_PREFIX);
      statement.setString(2, String.join(",", query.keys()));
      try (var rows = statement.executeQuery()) {
        while (rows.next()) {
          var tags = new HashMap<String, String>();
          ((Map<?, ?>) rows.getObject(4))
              .forEach((name, value) -> tags.put(String.valueOf(name), String.valueOf(value)));
          samples.add(new Sample(rows.getString(1), rows.getDouble(2), rows.getLong(3), tags));
          total = rows.getLong(5);
        }
      }
    }
    return new LatestSamples(samples, total - samples.size(), false);
  }
}
