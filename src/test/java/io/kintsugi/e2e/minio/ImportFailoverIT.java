package io.kintsugi.e2e.minio;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.testing.ScriptedS3Source;
import io.kintsugi.tool.cli.CliResult;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Kills the node that runs an import, which another node then completes (F3, F6).
@ExtendWith(NodeLogs.class)
@Tag("long")
class ImportFailoverIT {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  @TempDir private Path root;

  @Test
  void anotherNodeContinuesTheImport() throws Exception {
    try (var source = new ScriptedS3Source();
        var cluster = new RunningCluster(root)) {
      var bucket = source.bucket("data").versioned();
      for (int i = 0; i < 9; i++) {
        bucket.add(
            "key-" + i / 3, UUID.randomUUID().toString(), NodeS3Client.randomBytes(i, 200_000));
      }
      var stalled = bucket.entries.get(7);
      stalled.fault = ScriptedS3Source.Fault.STALL;
      cluster.start(3, "n1", "n2", "n3").awaitOriginsUp(9);
      var victim =
          await()
              .atMost(TIMEOUT)
              .ignoreExceptions()
              .until(() -> cluster.leaseHolder("import"), Objects::nonNull);
      var survivor = cluster.nodesExcept(victim).getFirst();
      var environment =
          Map.of(
              "KINTSUGI_URL", survivor.httpUrl(),
              "KINTSUGI_SOURCE_ACCESS_KEY", ScriptedS3Source.ACCESS_KEY,
              "KINTSUGI_SOURCE_SECRET_KEY", ScriptedS3Source.SECRET_KEY);
      var started = CliResult.run(environment, "import", "start", "--detach", source.url());
      assertThat(started.code()).as("%s", started).isZero();
      await().atMost(TIMEOUT).until(() -> stalled.stalled);

      cluster.node(victim).killJvm();
      stalled.fault = ScriptedS3Source.Fault.NONE;

      await()
          .atMost(TIMEOUT)
          .until(() ->
              CliResult.run(environment, "import", "status", "import-1").out().contains(": idle"));
      var verified = CliResult.run(environment, "import", "verify", "import-1");
      assertThat(verified.out()).contains("compared 9 versions", "0 errors");
      try (var store = new NodeS3Client(survivor.s3Url())) {
        assertThat(store.client().listObjectVersions(r -> r.bucket("data")).versions())
            .extracting(version -> version.versionId())
            .containsExactlyElementsOf(bucket.listed().stream().map(entry -> entry.id).toList());
      }
    }
  }
}
