package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SlowPut;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.exception.SdkException;

/// Moves the clock forward and backward by hours during writes, grace periods, leases, heals and
/// scans (T18).
///
/// PostgreSQL's clock is authoritative, so a jump is simulated by shifting all stored timestamps
/// the opposite way. The change log is excluded because it is not ordered by time.
@ExtendWith(NodeLogs.class)
@Tag("long")
class ClockSkewIT {
  private static final String BUCKET = "timeless";
  private static final int FILE_BYTES = 1_700_000;
  private static final int SMALL_BYTES = 30_000;
  private static final int OK = 200;
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  @TempDir private Path data;
  private final Map<String, byte[]> expected = new HashMap<>();
  private RunningNode node;

  @BeforeEach
  void start() throws Exception {
    var config = Files.writeString(data.resolve("kintsugi.toml"), "[gc]\ngrace = \"24h\"\n");
    node = RunningNode.start(data, "--config", config.toString());
  }

  @AfterEach
  void stop() {
    node.close();
  }

  @Test
  @DisplayName("T18: clock jumps cause no data loss and no early garbage collection")
  void clockJumpsCauseNoDataLossOrEarlyGc() throws Exception {
    Set<Path> garbage;
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(BUCKET);
      put(store, "file", 1, FILE_BYTES);
      put(store, "small", 2, SMALL_BYTES);
      put(store, "overwritten", 3, FILE_BYTES);
      put(store, "deleted", 4, FILE_BYTES);
      var before = files();
      put(store, "overwritten", 5, FILE_BYTES);
      delete(store, "deleted");
      garbage = new TreeSet<>(before);
      garbage.removeAll(liveFiles());
      assertThat(garbage).hasSizeGreaterThan(10);
    }

    shiftClockDuringPut(5);
    assertAllReadable();
    assertThat(files()).as("garbage 5 hours into a 24-hour grace period").containsAll(garbage);

    shiftClock(-10);
    runGcPass();
    Files.delete(liveFiles().iterator().next());
    assertAllReadable();
    node.killJvm();
    node.restart();
    assertAllReadable();
    node.rest().awaitScan(node.rest().startScan("Deep"));
    assertThat(node.rest().deepScanIssues()).as("issues with the clock 5 hours behind").isEmpty();
    assertThat(files()).as("garbage with a future timestamp").containsAll(garbage);

    shiftClock(35);
    await("garbage older than the grace period is deleted")
        .atMost(TIMEOUT)
        .ignoreExceptions()
        .untilAsserted(() -> {
          runGcPass();
          assertThat(files()).doesNotContainAnyElementsOf(garbage);
        });
    assertAllReadable();
    assertThat(files()).containsAll(liveFiles());
    // A write rejected during a jump may have left orphan shards.
    assertThat(node.rest().deepScanIssues())
        .as("issues after 30 hours")
        .allMatch(issue -> issue.contains("OrphanShards"));
  }

  @Test
  @DisplayName("T18: scans and leases continue after a run with the clock ten years ahead")
  void clockThatWasAheadPostponesNothing() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(BUCKET);
      put(store, "small", 1, SMALL_BYTES);
    }
    node.killJvm();
    shiftClock(-87_600);
    node.restart();
    var database = new NodeDatabase(data);
    await("a periodic scan")
        .atMost(TIMEOUT)
        .until(() -> !node.rest().get("/admin/scan").required("scans").isEmpty());
    await("the sessions of the killed process can expire")
        .atMost(TIMEOUT)
        .until(() ->
            database
                .query(
                    "SELECT session_id FROM write_session WHERE closed IS NULL AND lease_until > now() + interval '1 hour'")
                .isEmpty());
    assertAllReadable();
  }

  /// The jump expires the write session's lease. The PUT must either succeed or leave no object.
  private void shiftClockDuringPut(int hours) throws Exception {
    var body = NodeS3Client.randomBytes(6, FILE_BYTES);
    int status =
        SlowPut.put(
            node.s3Url(),
            BUCKET,
            "slow",
            body,
            () -> {
              shiftClock(hours);
              runGcPass();
            });
    try (var store = new NodeS3Client(node.s3Url())) {
      if (status == OK) {
        expected.put("slow", body);
      } else {
        assertThat(store.find(BUCKET, "slow")).isNull();
      }
    }
  }

  /// Also asserts that writes work and that the last write wins, regardless of the clock.
  private void assertAllReadable() {
    try (var store = new NodeS3Client(node.s3Url())) {
      await("a write under a new session")
          .atMost(TIMEOUT)
          .ignoreExceptionsInstanceOf(SdkException.class)
          .until(() -> {
            put(store, "rewritten", expected.size() + System.nanoTime(), SMALL_BYTES);
            return true;
          });
      // Every writer and every origin has its own session and learns of its expiry separately, so
      // one successful write does not show that all of them were replaced.
      await("an overwrite under new sessions")
          .atMost(TIMEOUT)
          .ignoreExceptionsMatching(
              failure -> String.valueOf(failure.getMessage()).contains("write session expired"))
          .until(() -> {
            put(store, "rewritten", System.nanoTime(), SMALL_BYTES);
            return true;
          });
      for (var object : expected.entrySet()) {
        assertThat(store.get(BUCKET, object.getKey()))
            .as(object.getKey())
            .isEqualTo(object.getValue());
      }
      assertThat(store.find(BUCKET, "deleted")).isNull();
    }
  }

  private void put(NodeS3Client store, String key, long seed, int bytes) {
    var body = NodeS3Client.randomBytes(seed, bytes);
    store.put(BUCKET, key, body);
    expected.put(key, body);
  }

  private void delete(NodeS3Client store, String key) {
    store.client().deleteObject(d -> d.bucket(BUCKET).key(key));
    expected.remove(key);
  }

  /// Runs one complete garbage collection pass. `last_pass` cannot identify it: that field has a
  /// resolution of one second, and two passes can finish within the same second.
  private void runGcPass() throws Exception {
    // A request made during a pass does not start another one.
    awaitCollectorIdle();
    node.rest().post("/api/v1/gc/run", "{}");
    awaitCollectorIdle();
  }

  private void awaitCollectorIdle() {
    await("garbage collector idle")
        .atMost(TIMEOUT)
        .until(() -> !node.rest().get("/api/v1/gc").required("running").asBoolean());
  }

  private void shiftClock(int hours) throws Exception {
    var statements =
        new NodeDatabase(data)
            .query(
                "SELECT 'UPDATE ' || c.table_name || ' SET ' || string_agg(c.column_name || ' = '"
                    + " || c.column_name || ' - interval ''"
                    + hours
                    + " hours''', ', ') FROM information_schema.columns c"
                    + " JOIN information_schema.tables t USING (table_schema, table_name)"
                    + " WHERE c.table_schema = current_schema() AND t.table_type = 'BASE TABLE'"
                    + " AND c.data_type = 'timestamp with time zone' AND c.table_name <> 'change'"
                    + " GROUP BY c.table_name");
    assertThat(statements).hasSizeGreaterThan(8);
    await("timestamps shifted")
        .atMost(TIMEOUT)
        .ignoreExceptionsInstanceOf(SQLException.class)
        .until(() -> {
          update(statements);
          return true;
        });
  }

  private void update(List<String> statements) throws Exception {
    var address = PgConnectionConfig.parse(Files.readString(data.resolve("postgres.uri")).strip());
    try (var connection =
            DriverManager.getConnection(address.jdbcUrl(), address.user(), address.password());
        var statement = connection.createStatement()) {
      connection.setAutoCommit(false);
      for (var update : statements) {
        statement.executeUpdate(update);
      }
      connection.commit();
    }
  }

  private Set<Path> files() throws Exception {
    return new TreeSet<>(new NodeShardFiles(data).sizes().keySet());
  }

  private Set<Path> liveFiles() throws Exception {
    var names =
        Set.copyOf(
            new NodeDatabase(data)
                .query(
                    "SELECT replace(write_id::text, '-', '') || '.'"
                        + " || lpad(shard_index::text, 2, '0') || '.'"
                        + " || replace(attempt_id::text, '-', '')"
                        + " FROM location JOIN segment USING (write_id)"
                        + " WHERE live AND container IS NULL"));
    return files().stream()
        .filter(file -> names.contains(file.getFileName().toString()))
        .collect(Collectors.toCollection(TreeSet::new));
  }
}
