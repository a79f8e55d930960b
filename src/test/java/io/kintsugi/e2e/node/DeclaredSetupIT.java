package io.kintsugi.e2e.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.tool.cli.CliResult;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;

/// Tests the declared set-up over the restarts of a real node.
@ExtendWith(NodeLogs.class)
@Tag("long")
class DeclaredSetupIT {
  private static final byte[] CONTENT = "content".getBytes(UTF_8);

  @TempDir private Path temp;

  @Test
  void setupExistsOnceTheNodeIsReadyAndFollowsTheFile() throws Exception {
    var config = declare("photos", "readwrite", "hunter2-one");
    var data = temp.resolve("data");
    var flags = new String[] {"--origins=3", "--config=" + config};
    try (var node = RunningNode.start(data, flags)) {
      try (var s3 = s3(node, "hunter2-one")) {
        s3.put("photos", "k", CONTENT);
        assertThat(s3.client().getBucketVersioning(r -> r.bucket("photos")).statusAsString())
            .isEqualTo("Enabled");
      }

      node.terminate();
      declare("logs", "readwrite", "hunter2-two");
      node.restart();
      try (var old = s3(node, "hunter2-one");
          var s3 = s3(node, "hunter2-two")) {
        assertThat(s3.get("photos", "k")).isEqualTo(CONTENT);
        s3.put("logs", "k", CONTENT);
        assertThatThrownBy(() -> old.get("photos", "k")).hasMessageContaining("403");
      }

      // The node starts although it is fenced, and finds the unknown policy only after the rebuild.
      node.terminate();
      TestPostgres.remove(data.resolve("postgres"));
      TestPostgres.installTemplate(data);
      RunningNode.forgetDatabase(data);
      declare("logs", "later", "hunter2-three");
      node.restart();
      var url = Map.of("KINTSUGI_URL", node.httpUrl());
      assertThat(CliResult.run(url, "rebuild-catalog").code()).isZero();
      try (var rest = new RestTestClient(URI.create(node.httpUrl()).getPort());
          var s3 = s3(node, "hunter2-three")) {
        await().until(() -> node.logTail().contains("Policy later does not exist"));
        assertThat(rest.get("/readyz").json().getString("reason")).contains("declared set-up");
        var policy =
            Files.writeString(
                temp.resolve("policy"),
                "{\"Statement\":{\"Effect\":\"Allow\",\"Action\":\"s3:GetObject\",\"Resource\":\"*\"}}");
        assertThat(
                CliResult.run(url, "users", "policies", "set", "later", policy.toString()).code())
            .isZero();
        await().until(() -> rest.get("/readyz").status() == 200);
        assertThat(s3.get("logs", "k")).isEqualTo(CONTENT);
        assertThatThrownBy(() -> s3.put("logs", "k", CONTENT)).hasMessageContaining("403");
      }
      assertThat(node.outputLines()).noneMatch(line -> line.contains("hunter2"));
    }

    declare("logs", "unknown", "hunter2-four");
    var failed =
        RunningNode.runExpectingFailure(
            temp, "--data=" + data, "--http-port=0", "--s3-port=0", flags[0], flags[1]);
    assertThat(failed.exitCode()).isNotZero();
    assertThat(failed.lines())
        .anyMatch(line -> line.contains("declared set-up: Policy unknown does not exist"))
        .noneMatch(line -> line.contains("hunter2"));
  }

  @Test
  void nodesThatStartTogetherApplyItOnceTheClusterIsFounded() throws Exception {
    var config =
        Files.writeString(
            declare("photos", "readwrite", "hunter2-one"),
            """
            [[storage_classes]]
            name = "fast"
            origins = ["n1-disk-1", "n2-disk-1"]

            [[buckets]]
            name = "photos"
            storage_class = "fast"
            """,
            StandardOpenOption.APPEND);
    var flags = List.of("--origins=2", "--config=" + config);
    try (var cluster = new RunningCluster(temp).start(flags, "n1", "n2")) {
      for (var name : List.of("n1", "n2")) {
        var node = cluster.node(name);
        await()
            .atMost(Duration.ofMinutes(2))
            .until(() -> node.rest().readiness().contains("\"ready\""));
        try (var s3 = s3(node, "hunter2-one")) {
          assertThat(s3.client().getBucketVersioning(r -> r.bucket("photos")).statusAsString())
              .isEqualTo("Enabled");
          s3.put("photos", name, CONTENT);
        }
      }
      assertThat(cluster.query("SELECT DISTINCT origin_id FROM location"))
          .containsExactlyInAnyOrder("n1-disk-1", "n2-disk-1");
      assertThat(cluster.query("SELECT id FROM access.credential WHERE user_name = 'app'"))
          .containsExactly("app");
    }
  }

  private Path declare(String bucket, String policy, String secret) throws IOException {
    return Files.writeString(
        temp.resolve("setup.toml"),
        """
        [[buckets]]
        name = "%s"
        versioning = true

        [[users]]
        name = "app"
        policies = ["%s"]
        keys = [{secret_key = "%s"}]
        """
            .formatted(bucket, policy, secret));
  }

  private static NodeS3Client s3(RunningNode node, String secret) {
    return new NodeS3Client(
        node.s3Url(), StaticCredentialsProvider.create(AwsBasicCredentials.create("app", secret)));
  }
}
