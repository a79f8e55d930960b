package io.kintsugi.monitoring.analytics.store;

import io.kintsugi.common.host.HostEnvironment;
import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.Aggregates;
import io.kintsugi.contract.analytics.AnalyticsContract.LatestQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.LatestSamples;
import io.kintsugi.contract.analytics.AnalyticsContract.MetricCursor;
import io.kintsugi.contract.analytics.AnalyticsContract.MetricPage;
import io.kintsugi.contract.analytics.AnalyticsContract.PartitionHistory;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.duckdb.DuckDBConnection;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A worker's DuckDB file, which has one schema per partition. All methods block.
public final class SampleDatabase implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(SampleDatabase.class);
  private static final Duration MAX_EXTRACTION_TIME = Duration.ofMinutes(1);

  private final DuckDBConnection root;
  private final List<PartitionTables> partitions = new ArrayList<>();

  /// Opens or creates the file.
  ///
  /// @param memoryBytes DuckDB's limit, beyond which it spills to disk
  public SampleDatabase(Path file, long memoryBytes, Instant now) throws SQLException {
    var settings = new Properties();
    settings.setProperty("memory_limit", memoryBytes + "B");
    settings.setProperty("threads", "" + Math.min(4, Runtime.getRuntime().availableProcessors()));
    settings.setProperty("autoinstall_known_extensions", "false");
    settings.setProperty("autoload_known_extensions", "false");
    settings.setProperty("jdbc_stream_results", "true");
    try {
      // The driver would take a semicolon in the path for the start of options.
      root = DuckDBConnection.newConnection("jdbc:duckdb:" + file, false, null, settings);
    } finally {
      deleteExtractedLibraries(now);
    }
    try {
      for (int partition = 0; partition < AnalyticsContract.PARTITIONS; partition++) {
        partitions.add(new PartitionTables(root.duplicate(), partition));
      }
    } catch (SQLException e) {
      close();
      throw e;
    }
  }

  /// Unless the build has unpacked the 70 MB library, the driver extracts it at every start and
  /// deletes it only at a clean exit. A loaded library no longer needs its file, so this deletes
  /// the copy of this process, and those of processes that were killed before they could.
  private static void deleteExtractedLibraries(Instant now) {
    var directory = HostEnvironment.temporaryDirectory();
    var maps = Path.of("/proc/self/maps");
    try (var copies = Files.newDirectoryStream(directory, "libduckdb_java[0-9]*.so")) {
      var mapped = Files.exists(maps) ? Files.readString(maps, StandardCharsets.ISO_8859_1) : "";
      for (var copy : copies) {
        var file = copy.toFile();
        boolean abandoned = file.lastModified() < now.minus(MAX_EXTRACTION_TIME).toEpochMilli();
        if ((abandoned || mapped.contains(file.getName())) && !file.delete()) {
          LOG.debug("Cannot delete extracted library file={}", file);
        }
      }
    } catch (IOException e) {
      LOG.debug("Cannot list extracted libraries", e);
    }
  }

  public PartitionTables partition(int partition) {
    return partitions.get(partition);
  }

  /// Runs a query on one consistent view of the given partitions.
  public Aggregates aggregate(
      List<Integer> selected, AggregateQuery query, QueryCancellation cancellation)
      throws SQLException {
    var builder = new AggregateBuilder(query);
    try (var connection = root.duplicate()) {
      connection.setAutoCommit(false);
      for (int partition : selected) {
        new PartitionScan(PartitionTables.schemaOf(partition), query, cancellation)
            .run(connection, builder);
      }
    } catch (SQLException e) {
      // DuckDB reports an interruption like any other failure.
      cancellation.check();
      throw e;
    }
    return builder.build();
  }

  public LatestSamples latest(int partition, LatestQuery query) throws SQLException {
    try (var connection = root.duplicate()) {
      return LatestSampleScan.run(connection, partition, query);
    }
  }

  public PartitionHistory exportHistory(int partition) throws SQLException {
    try (var connection = root.duplicate()) {
      connection.setAutoCommit(false);
      return HistoryExport.run(connection, partition);
    }
  }

  public MetricPage exportUserMetrics(MetricCursor from) throws SQLException {
    try (var connection = root.duplicate()) {
      connection.setAutoCommit(false);
      return UserMetricExport.run(connection, from);
    }
  }

  @Override
  public void close() throws SQLException {
    try (root) {
      for (var tables : partitions) {
        tables.close();
      }
    }
  }
}
