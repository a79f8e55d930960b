package io.kintsugi.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.config.SecretFile;
import io.kintsugi.common.sql.CompatibilityLevel;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests that a misconfigured node is refused with a clear message and changes nothing (F3).
@Tag("long")
class ClusterJoinIT {
  private static final String STATE =
      """
      SELECT (name, generation, location)::text FROM node
      UNION ALL SELECT (name, holder, epoch)::text FROM lease
      UNION ALL SELECT origin_id FROM origin ORDER BY 1
      """;

  @TempDir static Path root;
  private static RunningCluster cluster;

  @BeforeAll
  static void start() throws Exception {
    cluster = new RunningCluster(root);
    var node = cluster.startUnfounded(List.of("--origins", "3"), "n1").node("n1");
    assertThat(node.rest().expectError("GET", "/readyz", 503)).contains("kintsugi cluster found");
    assertThat(cluster.query("SELECT seq FROM change_sequence")).containsExactly("0");
    assertThat(node.data().resolve("origins/disk-1/" + OriginMarker.FILE_NAME)).doesNotExist();
    assertThat(node.rest().post("/api/v1/cluster/found", "{}").path("created").asBoolean())
        .isTrue();
  }

  @Test
  void foundingAgainChangesNothing() throws Exception {
    var node = cluster.node("n1");
    var store = node.rest().post("/api/v1/cluster/found", "{}");
    assertThat(store.path("created").asBoolean()).isFalse();
    assertThat(node.rest().text("/readyz")).contains("ready");
    await()
        .untilAsserted(() ->
            assertThat(node.data().resolve("store-id"))
                .hasContent(store.path("cluster_id").asText()));
  }

  private static void writeForeignMarker(Path disk) throws Exception {
    var marker = new OriginMarker("0ther", "a", "0".repeat(16), Instant.EPOCH, false, null);
    Files.write(
        Files.createDirectories(disk).resolve(OriginMarker.FILE_NAME),
        marker.encode(ClusterKey.parse("5a".repeat(32))));
  }

  @Test
  void refusesDisksOfAnotherStore() throws Exception {
    writeForeignMarker(cluster.data("used").resolve("origins/disk-1"));
    var store = cluster.query("SELECT cluster_id FROM cluster").getFirst();
    assertRefused(
        "used",
        "belong to store 0ther, but the database holds store " + store,
        cluster.flags("used", "--origins", "2"));
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  private static void assertRefused(String directory, String message, String... flags)
      throws Exception {
    var before = cluster.query(STATE);
    var origins = cluster.data(directory).resolve("origins");
    var filesBefore = listFiles(origins);
    var all = new ArrayList<>(List.of("--data", cluster.data(directory).toString()));
    all.addAll(List.of(flags));
    var result = RunningNode.runExpectingFailure(root, all.toArray(String[]::new));
    assertThat(result.exitCode()).isEqualTo(1);
    assertThat(result.lines().getLast()).startsWith("kintsugi: Cannot start").contains(message);
    assertThat(cluster.query(STATE)).isEqualTo(before);
    assertThat(listFiles(origins)).isEqualTo(filesBefore);
  }

  private static List<Path> listFiles(Path directory) throws Exception {
    if (Files.notExists(directory)) {
      return List.of();
    }
    try (var files = Files.walk(directory)) {
      return files.sorted().toList();
    }
  }

  @Test
  void findsPeersThroughDnsAndLeavesWhenDisksOfAnotherStoreAppear(@TempDir Path otherRoot)
      throws Exception {
    try (var other = new RunningCluster(otherRoot)) {
      other.start(1, "a");
      var address = "127.0.0.2:" + other.membershipPort("a");
      other.add("b", "--origins", "1", "--cluster-address", address, "--peers", "dns:localhost");
      other.awaitOriginsUp(2);

      writeForeignMarker(other.data("b").resolve("origins/disk-1"));
      await()
          .atMost(Duration.ofMinutes(1))
          .until(() -> other.query("SELECT name FROM node WHERE running").equals(List.of("a")));
      assertThat(other.node("b").logTail()).contains("belong to store 0ther");
    }
  }

  @Test
  void refusesDuplicateName() throws Exception {
    assertRefused("twin", "with this name is running", cluster.flags("twin", "--node", "n1"));
  }

  @Test
  void refusesWrongOrMissingKey() throws Exception {
    var flags = cluster.flags("key");
    var keyFile = cluster.data("key").resolve("cluster.key");
    SecretFile.write(keyFile, "5a".repeat(32));
    assertRefused("key", "cluster key does not verify this store", flags);
    Files.delete(keyFile);
    assertRefused("key", "has no cluster key", flags);
  }

  @Test
  void refusesForeignCertificate() throws Exception {
    ClusterCertificates.issue(root.resolve("foreign-certs"), List.of("foreign"));
    var certs = root.resolve("foreign-certs/foreign").toString();
    assertRefused(
        "foreign", "another authority", cluster.flags("foreign", "--cluster-certs", certs));
  }

  @Test
  void refusesAnotherDatabaseAndLeavesItEmpty() throws Exception {
    var other = TestPostgres.freshDatabase();
    var flags = cluster.flags("elsewhere", "--postgres", other.revealUri());
    assertRefused("elsewhere", "node n1 uses another database", flags);
    try (var connection = other.connect();
        var tables = connection.getMetaData().getTables(null, "public", "%", null)) {
      assertThat(tables.next()).isFalse();
    }
  }

  @Test
  void refusesNodeThatIsTwoReleasesAheadOrBehind() throws Exception {
    try {
      cluster.query("UPDATE node SET level = level + 2 RETURNING name");
      assertRefused("old", "too old to run beside", cluster.flags("old"));
      cluster.query("UPDATE node SET level = level - 4 RETURNING name");
      assertRefused("new", "Stop all nodes, then start", cluster.flags("new"));
    } finally {
      cluster.query("UPDATE node SET level = " + CompatibilityLevel.CURRENT + " RETURNING name");
    }
  }

  @Test
  void refusesSchemaThatIsTwoReleasesAhead() throws Exception {
    cluster.query("UPDATE database_identity SET level = level + 2 RETURNING level");
    try {
      assertRefused("rolled-back", "go back by one release only", cluster.flags("rolled-back"));
    } finally {
      cluster.query("UPDATE database_identity SET level = level - 2 RETURNING level");
    }
  }

  @Test
  void refusesSingleNodeOnTheClustersDatabase() throws Exception {
    var uri = Files.readString(cluster.data("n1").resolve("postgres.uri")).strip();
    assertRefused("single", "must all be started with", "--node", "single", "--postgres", uri);
  }
}
