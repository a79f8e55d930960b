package io.kintsugi.e2e.encryption;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.ExpectedObjects;
import io.kintsugi.e2e.support.ExpectedObjects.Content;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RotationClient;
import io.kintsugi.e2e.support.RunningCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Rotates the cluster key of three nodes while one of them is away.
@ExtendWith(NodeLogs.class)
@Tag("long")
class ClusterKeyRotationIT {
  private static final String BUCKET = "rotated";

  @TempDir private Path root;
  private final ExpectedObjects expected = new ExpectedObjects(BUCKET);

  @Test
  void nodeThatMissedTheRotationFetchesTheNewKeyAndServesEverything() throws Exception {
    var config = Files.writeString(root.resolve("kintsugi.toml"), "[gc]\ngrace = '1s'\n");
    try (var cluster =
        new RunningCluster(root)
            .start(List.of("--origins", "2", "--config", config.toString()), "n1", "n2", "n3")) {
      try (var store = new NodeS3Client(cluster.node("n1").s3Url())) {
        store.createBucket(BUCKET);
      }
      writeAndRead(cluster, "n1", "n3");
      cluster.node("n3").killJvm();
      cluster.awaitTakeoverFrom("n3");

      var copy = new RotationClient(cluster.node("n1")).rotate(root.resolve("copy.key"));
      var rotation = new RotationClient(cluster.node("n2"));
      var confirmed = rotation.confirm(copy);
      assertThat(confirmed.out()).as("%s", confirmed).contains("Keep the former key until");
      writeAndRead(cluster, "n1", "n2");

      cluster.node("n3").restart();
      cluster.awaitOriginsUp(6);
      writeAndRead(cluster, "n3", "n1");
      assertThat(rotation.run("retire").code()).isZero();
      rotation.awaitRetired();

      writeAndRead(cluster, "n2", "n3");
      for (var name : cluster.names()) {
        assertThat(cluster.data(name).resolve("cluster.key")).hasSameTextualContentAs(copy);
      }
    }
  }

  private void writeAndRead(RunningCluster cluster, String writer, String reader) {
    try (var store = new NodeS3Client(cluster.node(writer).s3Url())) {
      for (int size : List.of(900, 400_000)) {
        expected.put(store, "key-" + expected.size(), new Content(expected.size(), List.of(size)));
      }
    }
    try (var store = new NodeS3Client(cluster.node(reader).s3Url())) {
      assertThat(expected.findMismatches(store)).isEmpty();
    }
  }
}
