package io.kintsugi.monitoring.analytics.store;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.monitoring.analytics.store.PartitionCommand.Batch;
import io.kintsugi.monitoring.analytics.store.PartitionCommand.Restore;
import io.kintsugi.monitoring.analytics.store.PartitionCommand.RestoreRows;
import io.kintsugi.monitoring.analytics.store.PartitionCommand.RollUp;
import io.kintsugi.monitoring.analytics.store.PartitionCommand.SeriesPoints;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.SequencedSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.duckdb.DuckDBConnection;
import org.jspecify.annotations.Nullable;

/// The tables of one partition, and the only writer to them. All methods block.
///
/// A log entry and its index are committed in one transaction, so an entry that is replayed after a
/// crash is recognized and skipped. A batch that a retry has put in the log twice is recognized by
/// its id. After any failure the instance must be discarded, because its caches may be ahead of the
/// tables.
public final class PartitionTables {
  static final int MAX_SERIES = 50_000;
  static final int MAX_SERIES_PER_KEY = 10_000;
  private static final int REMEMBERED_BATCHES = 20_000;
  static final long MINUTE_MILLIS = 60_000;
  static final long HOUR_MILLIS = 3_600_000;
  private static final List<String> TABLES = List.of("series", "samples", "rollups", "entries");

  private static final String CREATE =
      """
      CREATE SCHEMA IF NOT EXISTS $p;
      CREATE TABLE IF NOT EXISTS $p.series
        (id INTEGER, fingerprint BIGINT, metric VARCHAR, tags MAP(VARCHAR, VARCHAR));
      CREATE TABLE IF NOT EXISTS $p.samples
        (series_id INTEGER, ts BIGINT, value DOUBLE, received BIGINT);
      CREATE TABLE IF NOT EXISTS $p.rollups
        (series_id INTEGER, ts BIGINT, step INTEGER, bucket INTEGER, n BIGINT, total DOUBLE,
         low DOUBLE, high DOUBLE, received BIGINT);
      CREATE TABLE IF NOT EXISTS $p.entries (log_index BIGINT, batch_id VARCHAR);
      """;

  /// Roll-ups keep the histogram bucket, so percentiles stay as accurate as on raw samples.
  private static final String ROLL_UP =
      """
      INSERT INTO $p.rollups
        SELECT series_id, ts // $minute * $minute, $minute, $bucket, count(*), sum(value),
               min(value), max(value), max(received)
          FROM $p.samples WHERE received < %1$d GROUP BY 1, 2, 4 ORDER BY 1, 2;
      DELETE FROM $p.samples WHERE received < %1$d;
      INSERT INTO $p.rollups
        SELECT series_id, ts // $hour * $hour, $hour, bucket, sum(n), sum(total), min(low),
               max(high), max(received)
          FROM $p.rollups WHERE step = $minute AND received < %2$d GROUP BY 1, 2, 4 ORDER BY 1, 2;
      DELETE FROM $p.rollups WHERE (step = $minute AND received < %2$d) OR received < %3$d;
      DELETE FROM $p.series WHERE id NOT IN
        (SELECT series_id FROM $p.samples UNION SELECT series_id FROM $p.rollups);
      DELETE FROM $p.entries WHERE log_index < (SELECT min(log_index) FROM
        (SELECT log_index FROM $p.entries WHERE batch_id IS NOT NULL
          ORDER BY log_index DESC LIMIT $remembered));
      """
          .replace("$minute", "" + MINUTE_MILLIS)
          .replace("$hour", "" + HOUR_MILLIS)
          .replace("$remembered", "" + REMEMBERED_BATCHES)
          .replace("$bucket", PartitionScan.BUCKET);

  /// Turns the rows that a restore has staged with step 0 into roll-ups, unless their hour has
  /// data.
  private static final String MERGE_RESTORED =
      """
      INSERT INTO $p.rollups
        SELECT series_id, ts, $hour, $bucket, n, total, low, high, received
          FROM (SELECT *, total / n AS value FROM $p.rollups WHERE step = 0) staged
          ANTI JOIN (SELECT series_id, ts // $hour * $hour AS ts FROM $p.samples
                     UNION SELECT series_id, ts // $hour * $hour FROM $p.rollups WHERE step > 0) stored
          USING (series_id, ts) ORDER BY 1, 2;
      DELETE FROM $p.rollups WHERE step = 0;
      """
          .replace("$hour", "" + HOUR_MILLIS)
          .replace("$bucket", PartitionScan.BUCKET);

  /// Selects the staged rows that the partition has at no other resolution. A roll-up has absorbed
  /// everything in its interval that arrived before its own `received`. The step is `%1$d`.
  private static final String NOT_ABSORBED =
      """
      (SELECT r.* FROM (FROM $p.rollups WHERE step = 0) r
         ANTI JOIN (FROM $p.rollups WHERE step = $minute AND step > %1$d) m
           ON m.series_id = r.series_id AND m.ts = r.ts // $minute * $minute
          AND m.received >= r.received
         ANTI JOIN (FROM $p.rollups WHERE step = $hour AND step > %1$d) h
           ON h.series_id = r.series_id AND h.ts = r.ts // $hour * $hour
          AND h.received >= r.received)
      """
          .replace("$minute", "" + MINUTE_MILLIS)
          .replace("$hour", "" + HOUR_MILLIS);

  /// Adds the staged samples that are missing. They arrived between `%2$d` and `%3$d`.
  private static final String MERGE_SAMPLES =
      """
      INSERT INTO $p.samples
        FROM (SELECT series_id, ts, low, received FROM (SELECT *, unnest(range(n)) FROM $staged)
              EXCEPT ALL FROM $p.samples WHERE received BETWEEN %2$d AND %3$d) ORDER BY 4, 1, 2;
      DELETE FROM $p.rollups WHERE step = 0;
      """
          .replace("$staged", NOT_ABSORBED);

  /// Adds the staged roll-ups that are missing, unless the partition has what they were made of.
  private static final String MERGE_ROLL_UPS =
      """
      INSERT INTO $p.rollups
        SELECT s.series_id, s.ts, %1$d, s.bucket, s.n, s.total, s.low, s.high, s.received
          FROM $staged s
          ANTI JOIN (FROM $p.rollups WHERE step = %1$d AND received BETWEEN %2$d AND %3$d) same
            USING (series_id, ts, bucket, received)
          ANTI JOIN (SELECT series_id, ts, received FROM $p.samples WHERE received <= %3$d
                     UNION ALL SELECT series_id, ts, received FROM $p.rollups
                      WHERE step > 0 AND step < %1$d AND received <= %3$d) finer
            ON finer.series_id = s.series_id AND finer.ts // %1$d * %1$d = s.ts
           AND finer.received <= s.received
         ORDER BY 9, 1, 2;
      DELETE FROM $p.rollups WHERE step = 0;
      """
          .replace("$staged", NOT_ABSORBED);

  private final DuckDBConnection connection;
  private final String schema;
  private final Map<Long, Integer> seriesIds = new ConcurrentHashMap<>();
  private final Map<String, Integer> seriesCounts = new ConcurrentHashMap<>();
  private final SequencedSet<String> recentBatches = new LinkedHashSet<>();
  private int nextSeriesId;
  private long appliedIndex;

  PartitionTables(DuckDBConnection connection, int partition) throws SQLException {
    this.connection = connection;
    schema = schemaOf(partition);
    try {
      execute(CREATE);
      loadCaches();
    } catch (SQLException e) {
      connection.close();
      throw e;
    }
  }

  static String schemaOf(int partition) {
    return "partition_" + partition;
  }

  private void execute(String sql) throws SQLException {
    try (var statement = connection.createStatement()) {
      statement.execute(sql.replace("$p.", schema + ".").replace("$p;", schema + ";"));
    }
  }

  private void loadCaches() throws SQLException {
    seriesIds.clear();
    seriesCounts.clear();
    recentBatches.clear();
    nextSeriesId = 0;
    appliedIndex = -1;
    try (var statement = connection.createStatement()) {
      try (var rows =
          statement.executeQuery("SELECT id, fingerprint, metric FROM " + schema + ".series")) {
        while (rows.next()) {
          rememberSeries(rows.getInt(1), rows.getLong(2), rows.getString(3));
        }
      }
      try (var rows = statement.executeQuery("FROM " + schema + ".entries ORDER BY log_index")) {
        while (rows.next()) {
          rememberEntry(rows.getLong(1), rows.getString(2));
        }
      }
    }
  }

  private void rememberSeries(int id, long fingerprint, String key) {
    seriesIds.put(fingerprint, id);
    seriesCounts.merge(key, 1, Integer::sum);
    nextSeriesId = Math.max(nextSeriesId, id + 1);
  }

  private void rememberEntry(long index, @Nullable String batchId) {
    appliedIndex = index;
    if (batchId != null
        && recentBatches.add(batchId)
        && recentBatches.size() > REMEMBERED_BATCHES) {
      recentBatches.removeFirst();
    }
  }

  public synchronized long appliedIndex() {
    return appliedIndex;
  }

  /// Throws INVALID_REQUEST if the batch would exceed a series limit. Batches that are checked at
  /// the same time can together exceed it.
  public void requireRoomFor(Batch batch) {
    var added = new HashMap<String, Integer>();
    int total = seriesIds.size();
    for (var series : batch.series()) {
      var key = series.key();
      // No limit may end Kintsugi's own history, on which the forecasts depend.
      if (seriesIds.containsKey(series.fingerprint())
          || key.startsWith(AnalyticsContract.SYSTEM_PREFIX)) {
        continue;
      }
      if (seriesCounts.getOrDefault(key, 0) + added.merge(key, 1, Integer::sum)
          > MAX_SERIES_PER_KEY) {
        throw tooManySeries(key, "it would have more than " + MAX_SERIES_PER_KEY);
      }
      if (++total > MAX_SERIES) {
        throw tooManySeries(key, "its partition would have more than " + MAX_SERIES);
      }
    }
  }

  private static KintsugiException tooManySeries(String key, String reason) {
    return new KintsugiException(
        FailureCode.INVALID_REQUEST,
        "Cannot store metric \"%s\": %s series. Keep unbounded values such as ids out of keys and tags."
            .formatted(key, reason),
        Map.of("field", "tags", "constraint", "must not exceed the series limit"));
  }

  public synchronized void apply(long index, byte[] entry) throws IOException, SQLException {
    if (index <= appliedIndex) {
      return;
    }
    switch (PartitionCommand.decode(entry)) {
      case Batch batch -> {
        if (!recentBatches.contains(batch.id())) {
          connection.setAutoCommit(false);
          append(batch);
          commit(index, batch.id());
        }
      }
      case Restore(var series) -> {
        connection.setAutoCommit(false);
        stage(series);
        execute(MERGE_RESTORED);
        commit(index, null);
      }
      case RestoreRows rows -> {
        connection.setAutoCommit(false);
        merge(rows);
        commit(index, null);
      }
      case RollUp(long raw, long minutes, long hours) -> {
        connection.setAutoCommit(false);
        execute(String.format(Locale.ROOT, ROLL_UP, raw, minutes, hours));
        commit(index, null);
        loadCaches();
      }
    }
  }

  private void stage(List<SeriesPoints> restored) throws SQLException {
    addMissingSeries(restored);
    try (var rows = connection.createAppender(schema, "rollups")) {
      for (var series : restored) {
        int id = requireNonNull(seriesIds.get(series.fingerprint()));
        for (var points = series.points(); points.hasRemaining(); ) {
          long startMillis = points.getInt() * HOUR_MILLIS;
          rows.beginRow().append(id).append(startMillis).append(0).append(0);
          rows.append((long) points.getInt()).append(points.getDouble());
          rows.append(points.getDouble()).append(points.getDouble()).append(startMillis).endRow();
        }
      }
      rows.flush();
    }
  }

  private void merge(RestoreRows restored) throws SQLException {
    addMissingSeries(restored.series());
    var arrivals = new LongSummaryStatistics();
    try (var rows = connection.createAppender(schema, "rollups")) {
      for (var series : restored.series()) {
        int id = requireNonNull(seriesIds.get(series.fingerprint()));
        for (var points = series.points(); points.hasRemaining(); ) {
          rows.beginRow().append(id).append(points.getLong()).append(0);
          long receivedMillis = points.getLong();
          arrivals.accept(receivedMillis);
          rows.append(points.getInt()).append(points.getLong()).append(points.getDouble());
          rows.append(points.getDouble()).append(points.getDouble());
          rows.append(receivedMillis).endRow();
        }
      }
      rows.flush();
    }
    int step = restored.stepMillis();
    var sql = step == 0 ? MERGE_SAMPLES : MERGE_ROLL_UPS;
    execute(String.format(Locale.ROOT, sql, step, arrivals.getMin(), arrivals.getMax()));
  }

  private void addMissingSeries(List<SeriesPoints> all) throws SQLException {
    var added = all.stream().filter(one -> !seriesIds.containsKey(one.fingerprint())).toList();
    if (!added.isEmpty()) {
      try (var rows = connection.createAppender(schema, "series")) {
        for (var series : added) {
          rows.beginRow().append(nextSeriesId).append(series.fingerprint());
          rows.append(series.key()).append(series.tags()).endRow();
          rememberSeries(nextSeriesId, series.fingerprint(), series.key());
        }
        // Unlike close, flush reports errors.
        rows.flush();
      }
    }
  }

  private void append(Batch batch) throws SQLException {
    addMissingSeries(batch.series());
    try (var rows = connection.createAppender(schema, "samples")) {
      for (var series : batch.series()) {
        int id = requireNonNull(seriesIds.get(series.fingerprint()));
        for (var points = series.points(); points.hasRemaining(); ) {
          rows.beginRow().append(id).append(points.getLong()).append(points.getDouble());
          rows.append(batch.receivedMillis()).endRow();
        }
      }
      rows.flush();
    }
  }

  private void commit(long index, @Nullable String batchId) throws SQLException {
    try (var rows = connection.createAppender(schema, "entries")) {
      rows.beginRow().append(index).append(batchId).endRow().flush();
    }
    connection.commit();
    connection.setAutoCommit(true);
    rememberEntry(index, batchId);
  }

  /// Copies the partition, which must be applied up to `index`, to a new DuckDB file.
  public synchronized void exportTo(Path file, long index) throws SQLException {
    if (index > appliedIndex) {
      connection.setAutoCommit(false);
      commit(index, null);
    }
    withAttached(file, "", forEachTable("CREATE TABLE $copy.$table AS FROM $p.$table;"));
  }

  /// Replaces the partition's content with that of a file written by [#exportTo].
  public synchronized void importFrom(Path file) throws SQLException {
    var copy = forEachTable("DELETE FROM $p.$table; INSERT INTO $p.$table FROM $copy.$table;");
    withAttached(file, " (READ_ONLY)", "BEGIN;" + copy + "COMMIT;");
    loadCaches();
  }

  public synchronized void clear() throws SQLException {
    execute("BEGIN;" + forEachTable("DELETE FROM $p.$table;") + "COMMIT;");
    loadCaches();
  }

  private void withAttached(Path file, String options, String sql) throws SQLException {
    var alias = schema + "_snapshot";
    try (var statement = connection.createStatement()) {
      statement.execute(
          "ATTACH '%s' AS %s%s".formatted(file.toString().replace("'", "''"), alias, options));
    }
    try {
      execute(sql.replace("$copy", alias));
      if (options.isEmpty()) {
        execute("CHECKPOINT " + alias);
      }
    } finally {
      execute("DETACH " + alias);
    }
  }

  private static String forEachTable(String sql) {
    return TABLES.stream().map(table -> sql.replace("$table", table)).collect(Collectors.joining());
  }

  synchronized void close() throws SQLException {
    connection.close();
  }
}
