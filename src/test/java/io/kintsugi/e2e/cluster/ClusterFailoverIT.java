package io.kintsugi.e2e.cluster;

import io.kintsugi.e2e.support.ClusterClients;
import io.kintsugi.e2e.support.RunningCluster;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Kills the primary database under three nodes and promotes its synchronous standby (F3).
@Tag("long")
class ClusterFailoverIT {
  @TempDir private Path root;
  @TempDir private Path primaryData;
  @TempDir private Path standbyData;

  @Test
  void nodesFollowThePromotedStandby() throws Exception {
    try (var database = new ReplicatedPostgres(primaryData, standbyData);
        var cluster = new RunningCluster(root, database.address())) {
      cluster.start(4, "n1", "n2", "n3").awaitOriginsUp(12);
      try (var clients = ClusterClients.start("data", cluster.nodesExcept())) {
        database.killPrimary();
        database.promoteStandby();
        clients.awaitProgress();
        clients.stopAndVerify("database failover", cluster.nodesExcept());
      }
    }
  }
}
