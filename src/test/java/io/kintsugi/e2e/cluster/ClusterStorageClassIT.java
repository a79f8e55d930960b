package io.kintsugi.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.tool.cli.CliResult;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.services.s3.model.S3Object;

/// Moves data into a class that has one origin on each of three nodes.
@Tag("long")
class ClusterStorageClassIT {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final List<Integer> SIZES = List.of(1_000, 100_000, 400_000, 9_000_000);

  private static void run(RunningNode node, String command) {
    var result = CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), command.split(" ", -1));
    assertThat(result.code()).as("%s: %s", command, result).isZero();
  }

  @Test
  void movedDataSurvivesTheLossOfANode(@TempDir Path root) throws Exception {
    try (var cluster = new RunningCluster(root)) {
      cluster.start(3, "n1", "n2", "n3");
      cluster.awaitOriginsUp(9);
      var first = cluster.node("n1");
      var origins =
          first
              .rest()
              .get("/api/v1/origins")
              .path("origins")
              .valueStream()
              .map(origin -> origin.path("id").asText())
              .filter(id -> id.endsWith("disk-1"))
              .collect(Collectors.joining(" "));
      run(first, "classes create fast " + origins + " --layout 2+1");

      try (var store = new NodeS3Client(cluster.node("n2").s3Url())) {
        store.createBucket("moving");
        SIZES.forEach(
            size -> store.put("moving", "key-" + size, NodeS3Client.randomBytes(size, size)));
        run(
            cluster.node("n3"),
            "buckets set moving --storage-class fast --accept-risk weaker-class");
        await()
            .atMost(TIMEOUT)
            .untilAsserted(() ->
                assertThat(store.client().listObjectsV2(r -> r.bucket("moving")).contents())
                    .hasSameSizeAs(SIZES)
                    .extracting(S3Object::storageClassAsString)
                    .containsOnly("fast"));

        cluster.node("n3").killJvm();
        cluster.awaitTakeoverFrom("n3");

        for (int size : SIZES) {
          assertThat(store.get("moving", "key-" + size))
              .isEqualTo(NodeS3Client.randomBytes(size, size));
        }
      }
    }
  }
}
