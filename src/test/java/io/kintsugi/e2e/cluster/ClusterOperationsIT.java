package io.kintsugi.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.ClusterClients;
import io.kintsugi.e2e.support.NodeRestClient;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningCluster;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests what an operator does to a cluster: restarts, roles, and replacing nodes (F3).
@Tag("long")
class ClusterOperationsIT {
  private static final Duration TIMEOUT = Duration.ofMinutes(3);
  private static final byte[] LARGE = NodeS3Client.randomBytes(1, 3_000_000);

  @TempDir private Path root;

  @Test
  void rollingRestartLosesNothing() throws Exception {
    try (var cluster = new RunningCluster(root)) {
      cluster.start(4, "n1", "n2", "n3").awaitOriginsUp(12);
      for (var name : List.of("n1", "n2", "n3")) {
        try (var clients = ClusterClients.start("during-" + name, cluster.nodesExcept(name))) {
          cluster.node(name).terminate();
          assertThat(cluster.query("SELECT holder FROM lease")).noneMatch(h -> h.startsWith(name));
          clients.awaitProgress();
          cluster.node(name).restart();
          cluster.awaitOriginsUp(12);
          clients.stopAndVerify("restart of " + name, cluster.nodesExcept());
        }
      }
    }
  }

  @Test
  void lostNodeIsReplacedAndAnotherIsDrained() throws Exception {
    try (var cluster = new RunningCluster(root)) {
      cluster.start(4, "n1", "n2", "n3").awaitOriginsUp(12);
      var rest = cluster.node("n1").rest();
      try (var clients = ClusterClients.start("data", cluster.nodesExcept("n2", "n3"))) {
        assertThat(rest.expectError("DELETE", "/api/v1/nodes/n3", 409)).contains("is running");
        cluster.node("n3").killJvm();
        cluster.add("n4", "--origins", "4");
        awaitDown(rest, "n3");
        assertThat(rest.expectError("DELETE", "/api/v1/nodes/n3", 409)).contains("\"risk\"");
        assertThat(rest.delete("/api/v1/nodes/n3?force=true").path("origins")).hasSize(4);
        clients.awaitProgress();
        clients.stopAndVerify("node replaced", cluster.nodesExcept("n3"));
        rest.awaitFullRedundancy(TIMEOUT);

        cluster.add("n5", "--origins", "4");
        assertThat(rest.post("/api/v1/nodes/n2/drain", "{}").path("origins_draining").asInt())
            .isEqualTo(4);
        for (int disk = 1; disk <= 4; disk++) {
          var path = "/api/v1/origins/n2-disk-" + disk + "/drain";
          await(path)
              .atMost(TIMEOUT)
              .untilAsserted(() -> {
                var drain = rest.get(path);
                assertThat(drain.path("state").asText()).as("%s", drain).isEqualTo("drained");
              });
        }
        cluster.node("n2").terminate();
        awaitDown(rest, "n2");
        assertThat(rest.delete("/api/v1/nodes/n2").path("shards_lost").asLong()).isZero();
        assertThat(rest.get("/api/v1/nodes").findValuesAsText("name"))
            .containsExactly("n1", "n4", "n5");
        cluster.node("n1").killJvm();
        clients.stopAndVerify("only new nodes left", cluster.nodesExcept("n1", "n2", "n3"));
      }
    }
  }

  @Test
  void disksOfLostNodesServeInOtherNodesWithoutRebuild() throws Exception {
    try (var cluster = new RunningCluster(root)) {
      cluster.start(2, "n1", "n2", "n3").awaitOriginsUp(6);
      var rest = cluster.node("n1").rest();
      try (var store = new NodeS3Client(cluster.node("n1").s3Url())) {
        store.createBucket("data");
        store.put("data", "large", LARGE);
        var shards = "SELECT attempt_id || origin_id FROM location ORDER BY 1";
        var written = cluster.query(shards);

        cluster.node("n3").killJvm();
        cluster.forget("n3");
        var disks = Files.createDirectories(cluster.data("n4").resolve("origins"));
        Files.move(cluster.data("n3").resolve("origins/disk-1"), disks.resolve("disk-1"));
        var loose = Files.move(cluster.data("n3").resolve("origins/disk-2"), root.resolve("loose"));
        var n4 = cluster.add("n4", "--origins", "1");
        var disk =
            JsonObject.of("id", "x", "kind", "local", "path", loose.toString(), "node", "n2");
        assertThat(rest.post("/api/v1/origins", disk.encode()).path("id").asText())
            .isEqualTo("n3-disk-2");
        awaitDown(rest, "n3");
        assertThat(rest.delete("/api/v1/nodes/n3").path("origins")).isEmpty();
        cluster.awaitOriginsUp(6);
        awaitNodeTolerance(rest, 0);

        cluster.node("n2").killJvm();
        cluster.forget("n2");
        awaitDown(rest, "n2");
        assertThat(rest.delete("/api/v1/nodes/n2?force=true").path("origins")).hasSize(3);
        rest.post("/api/v1/origins", disk.put("node", "n4").encode());
        assertThat(store.get("data", "large")).isEqualTo(LARGE);
        cluster.add("n2", "--origins", "2");
        cluster.awaitOriginsUp(6);
        awaitNodeTolerance(rest, 1);
        assertThat(cluster.query(shards)).isEqualTo(written);
        assertThat(cluster.node("n2").rest().readiness()).contains("ready");

        n4.killJvm();
        assertThat(store.get("data", "large")).isEqualTo(LARGE);
      }
    }
  }

  private static void awaitNodeTolerance(NodeRestClient rest, int nodes) {
    await("node tolerance")
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          var report = rest.get("/api/v1/durability");
          assertThat(report.at("/buckets/0/survives_node_losses").asInt(-1))
              .as("%s", report)
              .isEqualTo(nodes);
        });
  }

  private static void awaitDown(NodeRestClient rest, String name) {
    await(name + " down")
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(rest.get("/api/v1/nodes").path("nodes"))
                .filteredOn(node -> node.path("state").asText().equals("down"))
                .extracting(node -> node.path("name").asText())
                .containsExactly(name));
  }

  @Test
  void storageGatewayAndHealRunOnSeparateNodes() throws Exception {
    try (var cluster = new RunningCluster(root)) {
      cluster.addWithVerticles("storage", 8, "journal", "gc", "scan", "object", "tree");
      var gateway = cluster.addWithVerticles("gateway", 0, "access", "rest", "s3");
      var rest = gateway.rest();
      try (var store = new NodeS3Client(gateway.s3Url())) {
        store.createBucket("data");
        store.put("data", "large", LARGE);
        Files.delete(findShard(cluster.data("storage")));
        assertThat(rest.awaitScan(rest.startScan("Deep")).path("issues")).hasSize(1);
        assertThat(store.get("data", "large")).isEqualTo(LARGE);

        cluster.addWithVerticles("healer", 0, "heal");
        assertThat(rest.deepScanIssues()).isEmpty();
        assertThat(cluster.leaseHolder("heal-planner")).isEqualTo("healer");

        cluster.node("storage").terminate();
        assertThat(rest.get("/status/health").at("/subsystems/journal/error_message").asText())
            .contains("no reachable node runs the journal");
      }
    }
  }

  private static Path findShard(Path data) throws Exception {
    try (var files = Files.walk(data.resolve("origins"))) {
      return files
          .filter(file -> file.toString().contains("/objects/") && Files.isRegularFile(file))
          .findFirst()
          .orElseThrow();
    }
  }

  @Test
  void treeIsWrittenAndReadThroughEveryNode() throws Exception {
    try (var cluster = new RunningCluster(root)) {
      cluster.start(2, "n1");
      var owner = cluster.add("n2", "--origins", "2");
      var files = Files.createDirectory(root.resolve("files"));
      owner
          .rest()
          .post(
              "/api/v1/origins",
              "{\"id\":\"files\",\"origin_type\":\"local\",\"role\":\"files\",\"path\":\"%s\"}"
                  .formatted(files));
      owner
          .rest()
          .put("/api/v1/trees/tree", "{\"sources\":[{\"origin\":\"files\"}],\"writes\":true}");
      try (var first = new NodeS3Client(cluster.node("n1").s3Url());
          var second = new NodeS3Client(owner.s3Url())) {
        await()
            .atMost(TIMEOUT)
            .ignoreExceptions()
            .untilAsserted(() -> second.put("tree", "a", LARGE));
        assertThat(first.get("tree", "a")).isEqualTo(LARGE);
        first.put("tree", "a", new byte[] {1});
        assertThat(second.get("tree", "a")).containsExactly(1);
        cluster.node("n1").terminate();
        second.put("tree", "b", LARGE);
        assertThat(files.resolve("b")).hasBinaryContent(LARGE);
      }
    }
  }

  @Test
  void databaseAndOneNodeAreLostAndTheRestIsRebuilt() throws Exception {
    try (var cluster = new RunningCluster(root)) {
      cluster.start(4, "n1", "n2", "n3").awaitOriginsUp(12);
      for (var name : List.of("n2", "n3")) {
        var disk =
            JsonObject.of(
                "id",
                "added-" + name,
                "origin_type",
                "local",
                "path",
                root.resolve("added-" + name).toString());
        cluster.node(name).rest().post("/api/v1/origins", disk.encode());
      }
      cluster.awaitOriginsUp(14);
      try (var store = new NodeS3Client(cluster.node("n1").s3Url())) {
        store.createBucket("data");
        store.put("data", "large", LARGE);
        store.put("data", "deleted", new byte[10]);
        store.client().deleteObject(b -> b.bucket("data").key("deleted"));
      }
    }
    try (var cluster = new RunningCluster(root)) {
      cluster.start(4, "n2", "n3");
      for (var node : cluster.nodesExcept()) {
        try (var store = new NodeS3Client(node.s3Url())) {
          assertThatThrownBy(() -> store.createBucket("new")).hasMessageContaining("is fenced");
        }
        assertThat(node.rest().expectError("GET", "/readyz", 503)).contains("fenced (lost)");
        assertThat(node.rest().expectError("POST", "/api/v1/cluster/found", "{}", 409))
            .contains("rebuild-catalog");
      }
      var rest = cluster.nodesExcept(cluster.leaseHolder("journal")).getFirst().rest();
      rest.post("/admin/catalog/rebuild", "{}");
      await("rebuild")
          .atMost(TIMEOUT)
          .untilAsserted(() -> {
            var catalog = rest.get("/admin/catalog");
            assertThat(catalog.path("state").asText()).as("%s", catalog).isEqualTo("ready");
          });
      awaitDown(rest, "n1");
      await("disks of the lost node")
          .atMost(TIMEOUT)
          .untilAsserted(
              () -> assertThat(rest.get("/api/v1/nodes").at("/nodes/0/origins")).hasSize(4));
      assertThat(rest.delete("/api/v1/nodes/n1?force=true").path("origins")).hasSize(4);
      cluster.awaitOriginsUp(10);
      for (var node : cluster.nodesExcept()) {
        try (var store = new NodeS3Client(node.s3Url())) {
          assertThat(store.get("data", "large")).isEqualTo(LARGE);
          assertThat(store.find("data", "deleted")).isNull();
        }
      }
    }
  }
}
