package io.kintsugi.e2e.node;

import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that periodic work does not keep a node active, and that changes and faults wake it.
@Tag("long")
@ExtendWith(NodeLogs.class)
class IdleNodeIT {
  private static final String IDLE = "Node is idle";
  private static final String ACTIVE = "Node is active";

  @Test
  void becomesIdleAndWakesForChangeAndForLostDisk(@TempDir Path data) throws Exception {
    var config = new JsonObject(RunningNode.verticlesWithoutAnalytics());
    var verticles = config.getJsonObject("verticles");
    verticles.getJsonObject("member").put("config", new JsonObject().put("idleAfterMillis", 3_000));
    verticles.getJsonObject("gc").put("config", new JsonObject().put("periodMillis", 300));
    var file = Files.writeString(data.resolve("soon-idle.json"), config.encode());
    try (var node =
            RunningNode.start(
                data, "--verticles", file.toString(), "--log-levels", "member=debug");
        var store = new NodeS3Client(node.s3Url())) {
      awaitLog(node, 0, IDLE);
      // Outlasts a normal registration, and the slower renewal that follows.
      await()
          .during(Duration.ofSeconds(45))
          .atMost(Duration.ofSeconds(60))
          .pollInterval(Duration.ofSeconds(1))
          .until(() -> node.rest().text("/api/v1/nodes").contains("\"state\":\"up\""));

      int mark = node.outputLines().size();
      store.createBucket("idle");
      awaitLog(node, awaitLog(node, mark, ACTIVE), IDLE);

      mark = node.outputLines().size();
      try (var disks = Files.list(data.resolve("origins"))) {
        Files.move(disks.findFirst().orElseThrow(), data.resolve("pulled"));
      }
      awaitLog(node, mark, "cause=" + OriginContract.ORIGIN_CHANGED.address());
    }
  }

  /// Returns the index of the first line from `start` on that contains the text.
  private static int awaitLog(RunningNode node, int start, String text) {
    return await(text)
        .atMost(Duration.ofSeconds(90))
        .until(
            () -> {
              var lines = node.outputLines();
              for (int i = start; i < lines.size(); i++) {
                if (lines.get(i).contains(text)) {
                  return i;
                }
              }
              return -1;
            },
            index -> index >= 0);
  }
}
