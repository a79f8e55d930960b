package io.kintsugi.e2e.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Changes the configuration file of a running node (F14).
class ConfigReloadIT {
  private static final byte[] CONTENT = NodeS3Client.randomBytes(1, 1_000_000);
  private static final String JSON_LOGS = "[log]\nformat = \"json\"\n";
  private static final String TREE = "/api/v1/trees/tree";

  @TempDir Path directory;

  private String origins(String... ids) {
    var toml = new StringBuilder();
    for (var id : ids) {
      toml.append("[[origins]]\nid = \"%s\"\npath = \"%s\"\n".formatted(id, directory.resolve(id)));
    }
    return toml.toString();
  }

  private String writeConfig(String toml) throws IOException {
    var staged = Files.writeString(directory.resolve("staged.toml"), JSON_LOGS + toml);
    return Files.move(staged, directory.resolve("kintsugi.toml"), StandardCopyOption.ATOMIC_MOVE)
        .toString();
  }

  private static List<JsonObject> logged(RunningNode node, String event) {
    return node.outputLines().stream()
        .filter(line -> line.startsWith("{") && line.contains(event))
        .map(JsonObject::new)
        .toList();
  }

  private static JsonObject awaitLogged(RunningNode node, String event, int count) {
    await().atMost(Duration.ofMinutes(1)).until(() -> logged(node, event).size() >= count);
    return logged(node, event).getLast();
  }

  private static List<String> originIds(RunningNode node) throws Exception {
    return node.rest().get("/api/v1/origins").path("origins").findValuesAsText("id");
  }

  /// Returns the reason why the directory is refused as a file origin.
  private static String addTree(RunningNode node, Path path) throws Exception {
    var origin =
        JsonObject.of("id", "x", "kind", "local", "role", "files", "path", path.toString());
    return node.rest().expectError("POST", "/api/v1/origins", origin.encode(), 409);
  }

  @Test
  @Tag("smoke")
  void watchAppliesOriginsAndSettings() throws Exception {
    var file = writeConfig(origins("a", "b", "c"));
    try (var node = RunningNode.start(directory.resolve("data"), "--config", file, "--watch");
        var s3 = new NodeS3Client(node.s3Url())) {
      var rest = node.rest();
      s3.createBucket("before");
      s3.put("before", "key", CONTENT);
      var settings =
          """
          [server]
          hosts = ["127.0.0.1"]
          [gc]
          grace = "1h"
          [cache]
          content_cache_gb = 1
          metadata_cache_mb = 1
          [pool]
          strategy = "LeastLoaded"
          [health]
          per_origin_thresholds = { local = 4 }
          [origin_access]
          allowed_roots = ["/mnt/none"]
          [[users]]
          name = "app"
          policies = ["readonly"]
          keys = [{secret_key = "app-secret"}]
          """;

      Files.createDirectories(directory.resolve("used/photos"));
      writeConfig(settings + origins("a", "b", "c", "d", "used"));
      assertThat(awaitLogged(node, "Reload failed", 1).getString("cause"))
          .contains("origin used", "not empty");
      assertThat(originIds(node)).containsExactly("a", "b", "c");
      assertThat(rest.get("/api/v1/pool").toString()).doesNotContain("LeastLoaded");

      writeConfig(settings + origins("a", "b", "d", "e"));
      assertThat(awaitLogged(node, "Configuration reloaded", 1).getString("applied"))
          .contains(
              "origins", "pool", "gc.grace", "cache.content_cache_gb", "health.unhealthy_threshold")
          .doesNotContain("server");
      assertThat(awaitLogged(node, "after a restart", 1).getString("settings"))
          .isEqualTo("[server.hosts]");
      assertThat(originIds(node)).containsExactly("a", "b", "d", "e", "c");
      assertThat(rest.get("/api/v1/pool").toString()).contains("LeastLoaded");
      assertThat(rest.get("/api/v1/origins/a/health").path("fall").asInt()).isEqualTo(4);
      assertThat(rest.get("/api/v1/gc").path("grace_ms").asLong()).isEqualTo(3_600_000);
      assertThat(rest.get("/api/v1/cache").toString()).contains("1000000000");
      assertThat(addTree(node, directory.resolve("used"))).contains("allowed_roots");
      assertThat(addTree(node, directory.resolve("data/postgres"))).contains("data directory");
      assertThat(rest.get("/api/v1/audit?search=reload").toString()).contains("gc.grace");
      s3.createBucket("after");
      assertThat(rest.get("/api/v1/buckets/after").toString()).contains("LeastLoaded");
      s3.put("after", "key", CONTENT);
      assertThat(s3.get("before", "key")).isEqualTo(CONTENT);
      assertThat(rest.get("/api/v1/keys").toString()).contains("\"declared\":true", "\"active\"");

      writeConfig(origins("a", "b", "c", "d", "e"));
      awaitLogged(node, "Configuration reloaded", 2);
      assertThat(logged(node, "No longer declared").getFirst().getString("target"))
          .isEqualTo("accessKey=app user=app");
      assertThat(rest.get("/api/v1/keys").toString())
          .contains("\"declared\":false", "\"state\":\"disabled\"");
      assertThat(rest.get("/api/v1/gc").path("grace_ms").asLong()).isEqualTo(300_000);
      assertThat(s3.get("after", "key")).isEqualTo(CONTENT);
      rest.awaitFullRedundancy();
      assertThat(rest.deepScanIssues()).isEmpty();
    }
  }

  @Test
  @Tag("long")
  void deletedOriginsAreDownWhileTheyAreInUse() throws Exception {
    Files.createDirectories(directory.resolve("f1"));
    Files.createDirectories(directory.resolve("f2"));
    var role = "role = \"files\"\n";
    var remaining = origins("a", "b", "f1") + role;
    var file = writeConfig(remaining + origins("c", "f2") + role);
    try (var node = RunningNode.start(directory.resolve("data"), "--config", file, "--watch");
        var s3 = new NodeS3Client(node.s3Url())) {
      s3.createBucket("bucket");
      s3.put("bucket", "key", CONTENT);
      node.rest().put(TREE, "{\"sources\": [{\"origin\": \"f1\"}, {\"origin\": \"f2\"}]}");
      writeConfig(remaining);
      awaitLogged(node, "--accept-risk unreadable-data", 1);
      assertThat(node.rest().get("/api/v1/origins/f2").path("health").asText())
          .isEqualTo("healthy");
    }
    try (var node = RunningNode.start(directory.resolve("data"), "--config", file, "--watch")) {
      var rest = node.rest();
      assertDeletedOriginsAreDown(node);
      assertThat(rest.expectError("POST", "/api/v1/origins/c/replace", 404))
          .contains("mark-lost c");
      assertThat(rest.expectError("DELETE", "/api/v1/origins/c", 409)).contains("mark-lost c");
      assertThat(rest.expectError("POST", "/api/v1/origins/f1/leave-safe-mode", 404))
          .contains("holds no shards");

      rest.put(TREE, "{\"sources\": [{\"origin\": \"f1\"}]}");
      writeConfig(remaining + origins("d"));
      awaitLogged(node, "Configuration reloaded", 1);
      rest.post("/api/v1/origins/c/mark-lost", "");
      await()
          .atMost(Duration.ofMinutes(2))
          .untilAsserted(() -> assertThat(originIds(node)).containsExactly("a", "b", "d", "f1"));
      assertThat(rest.get("/status/health").at("/subsystems/origins/error_message").asText())
          .doesNotContain("configuration");
      rest.delete("/api/v1/origins/c");
      await()
          .atMost(Duration.ofMinutes(1))
          .untilAsserted(
              () -> assertThat(rest.text("/metrics")).doesNotContainPattern("origin_up.*} 0"));
    }
  }

  private static void assertDeletedOriginsAreDown(RunningNode node) throws Exception {
    var rest = node.rest();
    assertThat(originIds(node)).containsExactly("a", "b", "f1", "c", "f2");
    var health = rest.get("/status/health").at("/subsystems/origins");
    assertThat(health.path("status").asText()).isEqualTo("Degraded");
    assertThat(health.path("error_message").asText())
        .contains("c is not in the configuration", "f2 is not in the configuration");
    assertThat(rest.get(TREE).at("/sources/1/problem").asText())
        .contains("not in the configuration");
    await()
        .atMost(Duration.ofMinutes(1))
        .untilAsserted(() ->
            assertThat(rest.text("/metrics"))
                .containsPattern("kintsugi_origin_up\\{.*origin=\"c\"} 0")
                .containsPattern("kintsugi_origin_up\\{.*origin=\"f2\"} 0"));
  }

  @Test
  @Tag("long")
  void hangupAddsDiskToProductionNode() throws Exception {
    var file = writeConfig(origins("a", "b", "c"));
    // A process inherits an ignored SIGHUP, as under nohup.
    var prefix = List.of("env", "--default-signal=HUP");
    String[] flags = {"serve", "--config", file, "--listen", "127.0.0.1"};
    try (var node = RunningNode.start(directory.resolve("data"), prefix, flags)) {
      writeConfig(origins("a", "b", "c", "d") + "password = \"inline-secret\"\n");
      node.signal("HUP");
      awaitLogged(node, "Reload failed", 1);

      writeConfig(origins("a", "b", "c", "d"));
      node.signal("HUP");
      assertThat(awaitLogged(node, "Configuration reloaded", 1).getString("applied"))
          .isEqualTo("[origins]");
      assertThat(directory.resolve("d/kintsugi-origin.json")).exists();
      assertThat(node.outputLines())
          .noneMatch(line -> line.contains("inline-secret") || line.contains("after a restart"));
    }
  }
}
