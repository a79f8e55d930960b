package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Runs three nodes with four disks each and takes away the one that runs the journal (F3).
class ClusterIT {
  private static final List<String> NAMES = List.of("n1", "n2", "n3");
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  @TempDir static Path root;
  private static RunningCluster cluster;

  @BeforeAll
  static void start() {
    cluster = new RunningCluster(root);
    cluster.start(4, NAMES.toArray(String[]::new));
    awaitAllOriginsUp();
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  private static List<RunningNode> nodesExcept(String excluded) {
    return NAMES.stream().filter(name -> !name.equals(excluded)).map(cluster::node).toList();
  }

  private static void awaitAllOriginsUp() {
    for (var node : nodesExcept("")) {
      await("all origins up")
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(node.rest().get("/api/v1/nodes").path("nodes"))
                  .filteredOn(row -> row.path("origins_up").asInt() == 4)
                  .hasSize(3));
    }
  }

  private static ClusterClients startClients(String bucket, List<RunningNode> gateways) {
    try (var store = new NodeS3Client(gateways.getFirst().s3Url())) {
      store.createBucket(bucket);
    }
    var clients = new ClusterClients(bucket, gateways);
    clients.awaitProgress();
    return clients;
  }

  private static void awaitTakeoverFrom(String victim) throws Exception {
    long startNanos = System.nanoTime();
    for (var lease : List.of("journal", "scan", "gc", "heal-planner", "tree-writer")) {
      await("takeover of " + lease)
          .atMost(TIMEOUT)
          .until(() -> !List.of("", victim).contains(cluster.leaseHolder(lease)));
    }
    System.err.println("Takeover took " + (System.nanoTime() - startNanos) / 1_000_000 + " ms");
  }

  @Test
  void killedNodeLosesNothingAndIsHealedAfterItsReturn() throws Exception {
    var victim = cluster.leaseHolder("journal");
    var survivors = nodesExcept(victim);
    try (var clients = startClients("killed", nodesExcept(""))) {
      cluster.node(victim).killJvm();
      awaitTakeoverFrom(victim);
      clients.awaitProgress();
      clients.stopAndVerify("kill -9", survivors);
      cluster.node(victim).restart();
      awaitAllOriginsUp();
      clients.stopAndVerify("after restart", List.of(cluster.node(victim)));
    }
    assertThat(cluster.node(victim).rest().deepScanIssues()).isEmpty();
  }

  @Test
  void pausedNodeLosesItsLeasesAndRejoins() throws Exception {
    var victim = cluster.leaseHolder("journal");
    var survivors = nodesExcept(victim);
    try (var clients = startClients("paused", survivors)) {
      cluster.node(victim).freeze();
      try {
        awaitTakeoverFrom(victim);
        clients.awaitProgress();
      } finally {
        cluster.node(victim).thaw();
      }
      awaitAllOriginsUp();
      clients.awaitProgress();
      clients.stopAndVerify("SIGSTOP", nodesExcept(""));
    }
    assertThat(cluster.leaseHolder("journal")).isNotEqualTo(victim);
  }
}
