package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.storage.driver.ExternalS3Server;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.sync.RequestBody;

/// Tests a node with six local and two S3 origins (B1).
@ExtendWith({NodeLogs.class, SimulatedHardware.class})
@Tag("long")
class S3OriginsIT {
  private static final String BUCKET = "mixed";
  private static final int LARGE_BYTES = 1_700_000;
  private static final int SMALL_BYTES = 20_000;
  private static final int OBJECTS = 6;

  @TempDir private static Path temp;
  private static ExternalS3Server server;
  private static RunningNode node;

  @BeforeAll
  static void start() throws Exception {
    server = ExternalS3Server.startS3Proxy(Files.createDirectories(temp.resolve("server")));
    var data = Files.createDirectories(temp.resolve("data"));
    var key = Files.writeString(temp.resolve("access"), ExternalS3Server.ACCESS_KEY + "\n");
    var secret = Files.writeString(temp.resolve("secret"), ExternalS3Server.SECRET_KEY + "\n");
    var toml =
        new StringBuilder(
            "[health]\nunhealthy_threshold = 2\n[health.per_origin_thresholds]\nlocal = 4\n\n");
    for (int i = 1; i <= 6; i++) {
      toml.append(
          "[[origins]]\nid = \"disk-%d\"\nkind = \"local\"\npath = \"%s\"\n\n"
              .formatted(i, data.resolve("origins/disk-" + i)));
    }
    for (int i = 1; i <= 2; i++) {
      toml.append(
          """
          [[origins]]
          id = "cloud-%d"
          kind = "s3"
          endpoint = "%s"
          bucket = "%s"
          prefix = "cloud-%d"
          path_style = true
          access_key_file = "%s"
          secret_key_file = "%s"

          """
              .formatted(i, server.endpoint(), ExternalS3Server.BUCKET, i, key, secret));
    }
    var file = Files.writeString(temp.resolve("kintsugi.toml"), toml);
    node = RunningNode.start(data, "--config", file.toString());
  }

  @AfterAll
  static void stop() throws Exception {
    node.close();
    server.close();
  }

  private static List<Path> shardsOnS3() throws Exception {
    try (var files = Files.walk(server.bucketDirectory())) {
      return files
          .filter(path -> path.getFileName().toString().matches("[0-9a-f]{32}\\.[0-9]{2}\\..*"))
          .toList();
    }
  }

  @Test
  void appliesFailureThresholdPerOriginKind() throws Exception {
    for (var threshold : Map.of("disk-1", 4, "cloud-1", 2).entrySet()) {
      var health = node.rest().get("/api/v1/origins/" + threshold.getKey() + "/health");
      assertThat(health.path("fall").asInt()).as(health.toString()).isEqualTo(threshold.getValue());
    }
  }

  @Test
  void storesScansAndHealsShardsOnS3() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(BUCKET);
      for (int i = 0; i < OBJECTS; i++) {
        store.put(BUCKET, "large-" + i, NodeS3Client.randomBytes(i, LARGE_BYTES));
        store.put(BUCKET, "small-" + i, NodeS3Client.randomBytes(100 + i, SMALL_BYTES));
      }
      node.rest().awaitFullRedundancy();
      assertThat(shardsOnS3()).hasSizeGreaterThanOrEqualTo(2 * OBJECTS);
      assertAllReadable(store);
      assertThat(node.rest().deepScanIssues()).isEmpty();
      assertExhaustedBudgetStopsScansButNotClients(store);

      var lost = shardsOnS3().stream().limit(3).toList();
      for (var shard : lost) {
        Files.delete(shard);
      }
      assertThat(node.rest().deepScanIssues()).as("found").isNotEmpty();
      await("healed")
          .atMost(Duration.ofSeconds(60))
          .untilAsserted(() -> assertThat(node.rest().deepScanIssues()).isEmpty());
      assertThat(shardsOnS3()).hasSizeGreaterThanOrEqualTo(2 * OBJECTS);
      assertNormalScanOnlyListsAndFindsAnOverwrite();
      assertAllReadable(store);
    }
    assertThat(node.logTail())
        .doesNotContain("Signature=", ExternalS3Server.SECRET_KEY + "/", "Failed to plan remote");
  }

  private static JsonNode scan(String mode) throws Exception {
    return node.rest().awaitScan(node.rest().startScan(mode));
  }

  private static long backgroundTraffic(String field) throws Exception {
    long total = 0;
    for (var origin : node.rest().get("/api/v1/origins").path("origins")) {
      total += origin.path("traffic").path("background_" + field).asLong();
    }
    return total;
  }

  /// Includes the S3 origins that other tests have added.
  private static Map<String, Long> backgroundRequestsByOrigin() throws Exception {
    var requests = new TreeMap<String, Long>();
    for (var origin : node.rest().get("/api/v1/origins").path("origins")) {
      if (origin.hasNonNull("traffic")) {
        requests.put(
            origin.path("id").asText(), origin.at("/traffic/background_requests").asLong());
      }
    }
    return requests;
  }

  private static void assertNormalScanOnlyListsAndFindsAnOverwrite() throws Exception {
    // Parallel tasks can ask an origin out of order, and each time it then lists once more.
    node.rest().put("/admin/policy/scan", "{\"concurrent_scanners\": 1}");
    // The counter also has the requests of the heals before, which can outlast the last scan.
    node.rest().awaitFullRedundancy();
    var last = new AtomicLong();
    await("no background requests")
        .during(Duration.ofSeconds(2))
        .atMost(Duration.ofSeconds(60))
        .until(() -> backgroundTraffic("requests"), count -> last.getAndSet(count) == count);
    var requestsBefore = backgroundRequestsByOrigin();
    long bytes = backgroundTraffic("downloaded_bytes");
    assertThat(bytes).as("read by the deep scan").isPositive();
    assertThat(scan("Normal").path("complete").asBoolean()).isTrue();
    // An origin lists its shards and, if it has any, its packs. It reads its marker after each.
    assertThat(backgroundRequestsByOrigin())
        .containsKeys("cloud-1", "cloud-2")
        .allSatisfy((id, requests) ->
            assertThat(requests - requestsBefore.getOrDefault(id, 0L)).as(id).isIn(2L, 4L));
    assertThat(backgroundTraffic("downloaded_bytes")).isEqualTo(bytes);

    var shard = shardsOnS3().getFirst();
    var content = Files.readAllBytes(shard);
    content[content.length / 2] ^= 1;
    var credentials =
        StaticCredentialsProvider.create(
            AwsBasicCredentials.create(ExternalS3Server.ACCESS_KEY, ExternalS3Server.SECRET_KEY));
    try (var cloud = new NodeS3Client(server.endpoint().toString(), credentials)) {
      cloud
          .client()
          .putObject(
              put ->
                  put.bucket(ExternalS3Server.BUCKET)
                      .key(server.bucketDirectory().relativize(shard).toString()),
              RequestBody.fromBytes(content));
    }
    assertThat(scan("Normal").path("issues")).hasSize(1);
    node.rest().awaitFullRedundancy();
  }

  private static void assertExhaustedBudgetStopsScansButNotClients(NodeS3Client store)
      throws Exception {
    node.rest().patch("/api/v1/origins/cloud-1", "{\"monthly_download\": 1}");
    await()
        .untilAsserted(() ->
            assertThat(node.rest().get("/api/v1/origins/cloud-1").path("flags").toString())
                .contains("budget-exhausted"));
    var scan = scan("Deep");
    assertThat(scan.path("complete").asBoolean()).isFalse();
    assertThat(scan.path("unreachable_origins").toString()).contains("cloud-1");
    assertAllReadable(store);
    node.rest().patch("/api/v1/origins/cloud-1", "{\"monthly_download\": -1}");
  }

  @Test
  @DisplayName("B1: an unused prefix can be added as an origin at runtime")
  void addsOriginWithNewPrefix() throws Exception {
    var created =
        node.rest().post("/api/v1/origins", s3Definition("cloud-3", ExternalS3Server.BUCKET));
    assertThat(created.path("marker").asText()).as(created.toString()).isEqualTo("ours");
    assertThat(created.path("note").asText())
        .contains("Existing data will move", "It is encrypted");
    assertThat(created.path("checks").toString())
        .contains("written in", "case-sensitive", "versioning", "lifecycle");
    assertWarnsOnlyAboutUnencryptedOrigin();
    var missingBucket = s3Definition("cloud-4", "nowhere");
    assertThat(node.rest().expectError("POST", "/api/v1/origins", missingBucket, 503))
        .contains("cloud-4");
  }

  private void assertWarnsOnlyAboutUnencryptedOrigin() throws Exception {
    assertThat(node.rest().get("/api/v1/durability").path("warnings")).isEmpty();
    var plain =
        s3Definition("cloud-plain", ExternalS3Server.BUCKET)
            .replaceFirst("\\{", "{\"encrypt_at_rest\": false, \"write_enabled\": false,");
    assertThat(node.rest().post("/api/v1/origins", plain).path("note").asText())
        .contains("not encrypted");
    var durability = node.rest().get("/api/v1/durability");
    assertThat(durability.at("/warnings/0").asText())
        .contains("cloud-plain")
        .doesNotContain("cloud-3");
    assertThat(durability.path("unencrypted_origins").toString())
        .contains("disk-1", "cloud-plain")
        .doesNotContain("cloud-3");
    assertThat(
            node.rest()
                .expectError(
                    "PATCH", "/api/v1/origins/cloud-plain", "{\"encrypt_at_rest\": true}", 400))
        .contains("drain this one");
  }

  private static String s3Definition(String id, String bucket) {
    return """
    {"id": "%s", "origin_type": "s3", "endpoint": "%s", "bucket": "%s", "prefix": "%s",
     "path_style": true, "credentials": {"access_key": "%s", "secret_key": "%s"}}
    """
        .formatted(
            id,
            server.endpoint(),
            bucket,
            id,
            ExternalS3Server.ACCESS_KEY,
            ExternalS3Server.SECRET_KEY);
  }

  private static void assertAllReadable(NodeS3Client store) {
    for (int i = 0; i < OBJECTS; i++) {
      assertThat(store.get(BUCKET, "large-" + i))
          .isEqualTo(NodeS3Client.randomBytes(i, LARGE_BYTES));
      assertThat(store.get(BUCKET, "small-" + i))
          .isEqualTo(NodeS3Client.randomBytes(100 + i, SMALL_BYTES));
    }
  }
}
