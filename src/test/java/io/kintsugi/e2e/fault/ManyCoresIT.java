package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.ClusterClients;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Runs a node that sees 16 cores, so that concurrent requests for a key meet different instances
/// of `s3` and `object`, with their own caches and write sessions (F2).
@ExtendWith(NodeLogs.class)
@Tag("long")
class ManyCoresIT {
  private static final int CORES = 16;
  private static final int CLIENT_GROUPS = CORES / 2;
  private static final int ROUNDS = Integer.getInteger("kintsugi.rounds", 1);

  @Test
  void historiesAreLinearizableOnSixteenEventLoops(@TempDir Path data) throws Exception {
    var machine = List.of("-XX:ActiveProcessorCount=" + CORES, "-Xmx4g");
    try (var node = RunningNode.start(data, List.of(), machine)) {
      assertThat(node.rest().get("/admin/verticles").findPath("verticles"))
          .filteredOn(verticle -> verticle.path("instances").asInt() == CORES)
          .extracting(verticle -> verticle.path("name").asText())
          .containsExactly("object", "s3");
      try (var clients = ClusterClients.start("data", Collections.nCopies(CLIENT_GROUPS, node))) {
        for (int round = 0; round < ROUNDS; round++) {
          clients.awaitProgress();
        }
        clients.stopAndVerify("no fault", List.of(node));
      }
      assertThat(node.rest().deepScanIssues()).isEmpty();
    }
  }
}
