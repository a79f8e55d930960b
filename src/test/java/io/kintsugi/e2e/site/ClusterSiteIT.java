package io.kintsugi.e2e.site;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.RunningSite;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.JsonObject;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;

/// Makes a cluster the primary, then the replica, and kills the node that copies (F3, F6).
@ExtendWith(NodeLogs.class)
@Tag("long")
class ClusterSiteIT {
  private static final Duration TIMEOUT = Duration.ofSeconds(45);
  private static final String CATCH_UP =
      "replication status --wait --timeout " + TIMEOUT.toSeconds() + "s";

  private final Map<String, byte[]> expected = new TreeMap<>();

  @TempDir private Path root;

  @Test
  void clusterHandsOverAndKeepsFollowingAfterLosingTheLeaseHolder() throws Exception {
    try (var single = new RunningSite(root.resolve("single"));
        var cluster = new RunningCluster(root)) {
      cluster.start(3, "n1", "n2", "n3").awaitOriginsUp(9);
      awaitRole(cluster.node("n1"), "none");
      var holder = cluster.leaseHolder("import");
      var endpoint = cluster.nodesExcept(holder).getFirst();
      var writer = cluster.nodesExcept(holder).getLast();
      try (var store = new NodeS3Client(writer.s3Url())) {
        store.createBucket("data");
        write(store, "before-join");
        var invitation = runCommand(writer, "replication invite --endpoint " + endpoint.s3Url());
        assertThat(single.role()).isEqualTo("none");
        var join = JsonObject.of("invitation", invitation.out().strip());
        single.rest().post(RunningSite.API + "/join", join.encode());
        single.runCommand(CATCH_UP);
        write(store, "after-join");
        runCommand(writer, CATCH_UP);
        assertContent(single.store());

        write(store, "before-switch");
        runCommand(endpoint, "replication demote");
        cluster.nodesExcept().forEach(ClusterSiteIT::assertReadOnly);
        single.runCommand("replication promote --endpoint " + single.endpoint());
        cluster.nodesExcept().forEach(ClusterSiteIT::assertReadOnly);
        write(single.store(), "after-switch");
        runCommand(writer, CATCH_UP);

        assertThat(cluster.leaseHolder("import")).isEqualTo(holder);
        write(single.store(), "before-kill");
        cluster.node(holder).killJvm();
        write(single.store(), "after-kill");
        single.s3().deleteObject(r -> r.bucket("data").key("before-join/0"));
        expected.remove("before-join/0");

        awaitRole(writer, "replica");
        runCommand(writer, CATCH_UP);
        cluster.nodesExcept(holder).forEach(ClusterSiteIT::assertReadOnly);
        assertContent(store);
        assertContent(single.store());
      }
    }
  }

  private void write(NodeS3Client store, String prefix) {
    for (int i = 0; i < 3; i++) {
      var body = NodeS3Client.randomBytes(expected.size(), 1_000 + i * 300_000);
      store.put("data", prefix + "/" + i, body);
      expected.put(prefix + "/" + i, body);
    }
  }

  private void assertContent(NodeS3Client store) {
    assertThat(store.client().listObjectsV2(r -> r.bucket("data")).contents())
        .map(S3Object::key)
        .containsExactlyElementsOf(expected.keySet());
    expected.forEach((key, body) -> assertThat(store.get("data", key)).as(key).isEqualTo(body));
  }

  private static void assertReadOnly(RunningNode node) {
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThatThrownBy(() -> store.put("data", "refused", new byte[1]), "PUT on %s", node.name())
          .isInstanceOf(S3Exception.class)
          .hasMessageContaining("read-only");
    }
  }

  /// The status is unavailable while no node holds the lease.
  private static void awaitRole(RunningNode node, String role) {
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          var status = runCommand(node, "replication status --json").json();
          assertThat(status.path("role").asText()).isEqualTo(role);
        });
  }

  private static CliResult runCommand(RunningNode node, String arguments) {
    var result = CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), arguments.split(" ", -1));
    assertThat(result.code()).as("%s on %s: %s", arguments, node.name(), result).isZero();
    return result;
  }
}
