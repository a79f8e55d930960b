package io.kintsugi.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.ClusterClients;
import io.kintsugi.e2e.support.RunningCluster;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Cuts the node that runs the journal off from its peers, but not from the database or its clients
/// (F3). It changes routing rules, so only `bin/torture scenarios` runs it, in its own network
/// namespace.
class ClusterPartitionScenario {
  @TempDir private Path root;

  @Test
  void isolatedNodeGivesUpItsLeasesAndRejoins() throws Exception {
    var network = new NetworkPartitioner(root);
    try (var cluster = new RunningCluster(root)) {
      cluster.start(4, "n1", "n2", "n3").awaitOriginsUp(12);
      var victim = cluster.leaseHolder("journal");
      int port = cluster.membershipPort(victim);
      try (var clients = ClusterClients.start("data", cluster.nodesExcept())) {
        network.isolate(port);
        cluster.awaitTakeoverFrom(victim);
        assertThat(cluster.node(victim).rest().expectError("GET", "/readyz", 503))
            .contains("unavailable", "fewer than half");
        clients.awaitProgress();
        network.reconnect(port);
        cluster.awaitOriginsUp(12);
        clients.awaitProgress();
        clients.stopAndVerify("partition", cluster.nodesExcept());
      }
    }
  }
}
