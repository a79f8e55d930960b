package io.kintsugi.testing.generator;

import static io.kintsugi.testing.generator.JdbcStatements.execute;
import static io.kintsugi.testing.generator.JdbcStatements.query;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.analytics.AnalyticsContract;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;

/// Adds what a node records over time. Each day has 200 audit entries, 100 finished heals, 10 heal
/// requests, 20 resolved alerts, and a scan with 100 issues. None of them has been purged yet.
final class HistoryGenerator {
  private HistoryGenerator() {}

  static void addRecords(Connection catalog, int days) throws SQLException {
    execute(
        catalog,
        // The scans repeat a real one, whose definition and state are documents.
        """
        CREATE FUNCTION pg_temp.times(per_day int) RETURNS SETOF timestamptz LANGUAGE sql AS $$
          SELECT generate_series(now() - interval '%d days', now() - interval '1 second',
                                 interval '1 day' / per_day) $$;
        INSERT INTO access.audit_entry
          (id, time, node, user_name, credential_id, protocol, client, action, target, outcome)
        SELECT gen_random_uuid(), at, 'generated', 'admin', 'generated', 'rest', '192.0.2.1',
               'putBucket', '/api/v1/buckets/generated', 'OK' FROM pg_temp.times(200) at;
        INSERT INTO heal_task (write_id, state, cause, priority, mode, redundancy, attempt,
                               completed_attempt, outcome, created, due, claimed, completed)
        SELECT gen_random_uuid(), 'done', 'scan', 1, 'Background', 2, 1, 1, 'healed', at, at, at, at
          FROM pg_temp.times(100) at;
        INSERT INTO heal_request (bucket, key, priority, mode, max_retries, status, created, ended)
        SELECT 'generated', at, 1, 'Background', 3, 'Completed', at, at FROM pg_temp.times(10) at;
        INSERT INTO alert.alert (id, rule, state, severity, source, title, message, action, labels,
                                 no_data, created_at, fired_at, resolved_at)
        SELECT gen_random_uuid(), 'OriginDegraded', 'resolved', 'warning', 'storage',
               'An origin is degraded', 'It is slow.', 'Check it.', '{}', false, at, at, at
          FROM pg_temp.times(20) at;
        WITH added AS (
          INSERT INTO scan (definition, priority, status, state, created, ended, issues)
          SELECT definition, priority, status, state, at, at, '{0,100,0,0}'
            FROM (SELECT * FROM scan WHERE status = 'Completed' LIMIT 1) real, pg_temp.times(1) at
          RETURNING scan_id, ended)
        INSERT INTO scan_issue
          (scan_id, type, severity, bucket, object, version_id, write_id, description, detected)
        SELECT scan_id, 'MISSING_SHARDS', 1, 'generated', n, md5(n::text), md5(n::text),
               'A shard is missing', ended FROM added, generate_series(1, 100) n;
        ANALYZE access.audit_entry, heal_task, heal_request, alert.alert, scan, scan_issue
        """
            .formatted(days));
  }

  /// Extends every series in a stopped worker's DuckDB file into the past.
  static void addSamples(Path file, int days) throws SQLException {
    long endMillis = Instant.now().truncatedTo(ChronoUnit.HOURS).toEpochMilli();
    long rows = 0;
    try (var connection = DriverManager.getConnection("jdbc:duckdb:" + file)) {
      for (int partition = 0; partition < AnalyticsContract.PARTITIONS; partition++) {
        var schema = "partition_" + partition;
        execute(
            connection,
            // Follows the default retention: samples for 7 days, minutes until day 14, hours until
            // day 400. Every fourth series varies; the others are 0, as most of a node's are.
            """
            CREATE OR REPLACE TEMP MACRO points(first_day, last_day, millis) AS TABLE
              SELECT id, ts, millis AS step,
                     CASE WHEN id %% 4 = 0 THEN 1 + hash(id, ts) %% 1000 ELSE 0 END::DOUBLE AS v
                FROM %1$s.series,
                     range(%2$d - least(%3$d, first_day) * 86400000::BIGINT,
                           %2$d - least(%3$d, last_day) * 86400000::BIGINT, millis) times(ts);
            INSERT INTO %1$s.rollups
              SELECT id, ts, step, CASE WHEN v = 0 THEN 0 ELSE ceil(ln(v) / ln(1.0099)) + 100000 END,
                     step // 60000, v * (step // 60000), v, v, ts
                FROM (FROM points(400, 14, 3600000) UNION ALL FROM points(14, 7, 60000))
               ORDER BY ts // 3600000, id, ts;
            INSERT INTO %1$s.samples SELECT id, ts, v, ts FROM points(7, 0, 60000) ORDER BY ts, id
            """
                .formatted(schema, endMillis, days));
        for (var table : List.of(".samples", ".rollups")) {
          rows +=
              Long.parseLong(
                  query(connection, "SELECT count(*) FROM " + schema + table).getFirst());
        }
      }
    }
    assertThat(rows).as("metric samples").isPositive();
    System.out.printf("Loaded %,d metric samples and roll-ups%n", rows);
  }
}
