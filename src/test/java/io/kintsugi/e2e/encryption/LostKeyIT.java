package io.kintsugi.e2e.encryption;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests startup when the cluster key is missing and no origin is reachable (G1).
@ExtendWith(NodeLogs.class)
class LostKeyIT {
  @Test
  void doesNotGenerateKeyWhenCatalogHasOrigins(@TempDir Path data) throws Exception {
    try (var node = RunningNode.start(data, "--origins", "1")) {
      node.terminate();
      var key = data.resolve("cluster.key");
      Files.move(key, data.resolve("kept.key"));
      // Simulates unmounted or remote origins.
      Files.move(data.resolve("origins"), data.resolve("away"));

      var result =
          RunningNode.runExpectingFailure(data, "--data", data.toString(), "--origins", "1");

      assertThat(result.exitCode()).as(String.join("\n", result.lines())).isEqualTo(1);
      assertThat(result.lines().getLast()).contains("cluster key").contains("Restore it");
      assertThat(key).doesNotExist();
    }
  }
}
