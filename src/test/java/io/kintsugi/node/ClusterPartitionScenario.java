package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.NetworkInterface;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Cuts the node that runs the journal off from its peers, but not from the database or its clients
/// (F3). It changes routing rules, so only `bin/torture cluster` runs it, in its own network
/// namespace.
class ClusterPartitionScenario {
  @TempDir private Path root;

  @Test
  void isolatedNodeGivesUpItsLeasesAndRejoins() throws Exception {
    assertThat(NetworkInterface.networkInterfaces())
        .as("interfaces of a private network namespace")
        .allMatch(device -> device.getName().equals("lo"));
    // Rules can precede the local routing table only after it has been moved.
    ip("rule add pref 100 lookup local");
    ip("rule del pref 0");
    try (var cluster = new RunningCluster(root)) {
      cluster.start(4, "n1", "n2", "n3").awaitOriginsUp(12);
      var victim = cluster.leaseHolder("journal");
      int port = cluster.membershipPort(victim);
      var rule = "pref 10 ipproto tcp dport %d-%d blackhole".formatted(port, port + 1);
      try (var clients = ClusterClients.start("data", cluster.nodesExcept())) {
        ip("rule add " + rule);
        // Established connections keep their route until the cache is flushed.
        ip("route flush cache");
        cluster.awaitTakeoverFrom(victim);
        assertThat(cluster.node(victim).rest().expectError("GET", "/readyz", 503))
            .contains("unavailable");
        clients.awaitProgress();
        ip("rule del " + rule);
        cluster.awaitOriginsUp(12);
        clients.awaitProgress();
        clients.stopAndVerify("partition", cluster.nodesExcept());
      }
    }
  }

  private void ip(String arguments) throws Exception {
    new CommandRunner(root).runChecked(("ip " + arguments).split(" ", -1));
  }
}
