package io.kintsugi.e2e.recovery;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.tool.cli.CliResult;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.services.s3.model.LifecycleRule;

/// Backs up a node with the CLI, changes and loses parts of it, and restores them (F11).
@ExtendWith(NodeLogs.class)
@Tag("smoke")
class BackupIT {
  private static final String SCAN_POLICY = "/admin/policy/scan";
  private static final String VERTICLES = Path.of("verticles.json").toAbsolutePath().toString();
  private static final String AGGREGATE = "/aggregate?metric=queue&agg=count,avg,p95";

  @TempDir private Path data;
  @TempDir private Path scratch;
  private final Map<String, String> environment = new HashMap<>();

  @Test
  @DisplayName("F11: a restore brings back policies, rules and metrics, but no revoked credential")
  void restoresSettingsAndMetrics() throws Exception {
    backUpAndRestore("--verticles", VERTICLES);
  }

  @Test
  @Tag("long")
  void needsNoSuperuserOfAnExternalDatabase() throws Exception {
    var database = TestPostgres.freshDatabaseOfOrdinaryRole();
    backUpAndRestore("--verticles", VERTICLES, "--postgres", database.revealUri());
  }

  private void backUpAndRestore(String... flags) throws Exception {
    var backup = scratch.resolve("node.backup");
    try (var node = RunningNode.start(data, flags)) {
      environment.put("KINTSUGI_URL", node.httpUrl());
      confirmKeyCopy();
      populate(node);
      var token = cli("tokens add --user viewer").path("token").asText();
      var revoked = cli("tokens add --user viewer");
      var metrics = aggregate(node);
      assertThat(run("backup create " + backup).out())
          .containsPattern("Samples of user metrics +3\\n");
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(backup)))
          .isEqualTo("rw-------");
      assertThat(run("backup create " + backup).err()).contains("already exists");
      assertThat(runAs(token, "backup create --force " + backup).err()).contains("FORBIDDEN");
      assertThat(runAs(token, "backup restore " + backup).err()).contains("FORBIDDEN");

      cli("tokens remove " + revoked.path("id").asText());
      var later = cli("tokens add --user viewer").path("token").asText();
      undoSettings(node);
      node.terminate();
      Files.move(data.resolve("analytics"), scratch.resolve("lost"));
      node.restart();
      environment.put("KINTSUGI_URL", node.httpUrl());
      awaitAnalytics(node);
      requireRefusalOfDamagedFiles(backup);
      assertThat(cli("backup restore --dry-run " + backup).path("changed_policies").toString())
          .isEqualTo(
              "[\"scan\",\"bucket-policy/photos\",\"bucket-policy/private\",\"retention/photos\",\"retention/private\"]");
      assertThat(node.rest().get(SCAN_POLICY).path("concurrent_scanners").asInt()).isEqualTo(5);

      var refused = run("backup restore " + backup);
      assertThat(refused.out()).containsPattern("bucket-policy +photos +missing +restore, widens");
      assertThat(refused.err()).contains("Nothing was changed", "--accept-risk wider-access");

      assertThat(run("backup restore --keep-restrictions " + backup).out())
          .containsPattern("expiry-policy +photos +changed +restored")
          .containsPattern("bucket-quota +photos +changed +restored +max_bytes: 2.0 GB now, 1.0 GB")
          .containsPattern("user-quota +viewer +changed +restored")
          .containsPattern("bucket-policy +private +only here +removed")
          .containsPattern("bucket-policy +photos +missing +kept")
          .containsPattern("bucket +reused +changed +kept +another bucket");
      assertThat(cli("buckets show photos").at("/quota/max_bytes").asLong())
          .isEqualTo(1_000_000_000);
      assertThat(cli("buckets show photos").at("/soft_delete/seconds").asLong()).isEqualTo(604_800);
      assertThat(run("users list").out()).doesNotContainPattern("viewer .*(admin|staff)");
      cli("backup restore --accept-risk wider-access " + backup);
      assertThat(run("users groups list").out()).contains("staff", "viewer", "readonly");

      assertThat(runAs(token, "status").code()).isZero();
      assertThat(runAs(later, "status").code()).isZero();
      assertThat(runAs(revoked.path("token").asText(), "status").err()).contains("AUTH_ERROR");
      assertThat(run("status").out()).doesNotContain("Reminder");
      assertThat(aggregate(node)).isEqualTo(metrics).contains("30");
      assertThat(node.rest().get("/api/v1/monitoring/rules/HealStalled").path("threshold").asInt())
          .isEqualTo(9);
      assertThat(cli("system audit").toString())
          .containsSubsequence("restoreBackup", "createBackup");
      assertThat(cli("expiry show --bucket photos").path("rules")).hasSize(1);
      assertThat(cli("expiry show --bucket private").path("rules")).isEmpty();
      assertThat(cli("expiry show --bucket reused").path("rules")).isEmpty();
      try (var store = new NodeS3Client(node.s3Url())) {
        await()
            .ignoreExceptions()
            .untilAsserted(() -> {
              assertThat(node.rest().get(SCAN_POLICY).path("concurrent_scanners").asInt())
                  .isEqualTo(4);
              assertThat(store.client().getBucketPolicy(get -> get.bucket("photos")).policy())
                  .contains("photos/*");
            });
      }
      assertThat(cli("backup restore " + backup).path("differences").findValuesAsText("action"))
          .containsOnly("keep");
    }
  }

  private void confirmKeyCopy() throws Exception {
    assertThat(run("status").out()).contains("Reminder", data.resolve("cluster.key").toString());
    var copy = Files.writeString(scratch.resolve("copy"), "0".repeat(64));
    assertThat(run("cluster-key confirm " + copy).err()).contains("not this store's cluster key");
    Files.writeString(copy, "0".repeat(63));
    assertThat(run("cluster-key confirm " + copy).err()).contains("is not a cluster key");
    assertThat(run("cluster-key confirm " + data.resolve("cluster.key")).err())
        .contains("not a copy");
    assertThat(cli("cluster-key").path("copy_confirmed").asBoolean()).isFalse();
    Files.writeString(copy, Files.readString(data.resolve("cluster.key")));
    cli("cluster-key confirm " + copy);
    cli("cluster-key confirm");
  }

  private void populate(RunningNode node) throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket("private");
      for (var bucket : List.of("photos", "reused")) {
        store.createBucket(bucket);
        store.client().putBucketPolicy(put -> put.bucket(bucket).policy(publicReadPolicy(bucket)));
        cli("expiry add old --bucket " + bucket + " --prefix tmp/ --set expire_after=30d");
      }
    }
    cli("policy scan --set concurrent_scanners=4");
    node.rest()
        .put(
            "/api/v1/buckets/photos", "{\"quota\":{\"max_bytes\":\"1GB\"},\"soft_delete\":\"7d\"}");
    fillFirstPageOfPolicies(node);
    node.rest().patch("/api/v1/monitoring/rules/HealStalled", "{\"threshold\":9}");
    cli("users add viewer --permission monitoring:read --quota 1GB");
    cli("users groups add staff --member viewer --policy readonly");
    awaitAnalytics(node);
    try (var http = HttpClient.newHttpClient()) {
      for (int value = 10; value <= 30; value += 10) {
        var sample = BodyPublishers.ofString("{\"key\":\"queue\",\"value\":" + value + "}");
        var request = HttpRequest.newBuilder(URI.create(node.httpUrl() + "/metrics")).POST(sample);
        assertThat(http.send(request.build(), BodyHandlers.discarding()).statusCode())
            .isLessThan(300);
      }
    }
  }

  /// Moves the policies of the other buckets into a further part of the backup.
  private static void fillFirstPageOfPolicies(RunningNode node) {
    var rules =
        IntStream.range(0, 250)
            .mapToObj(i ->
                LifecycleRule.builder()
                    .id("r" + i)
                    .status("Enabled")
                    .filter(f -> f.prefix(i + "x".repeat(1_000)))
                    .expiration(e -> e.days(1))
                    .build())
            .toList();
    try (var store = new NodeS3Client(node.s3Url())) {
      for (var bucket : List.of("large-a", "large-b")) {
        store.createBucket(bucket);
        store
            .client()
            .putBucketLifecycleConfiguration(
                put -> put.bucket(bucket).lifecycleConfiguration(c -> c.rules(rules)));
      }
    }
  }

  private static String publicReadPolicy(String bucket) {
    return """
    {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*",
    "Action":"s3:GetObject","Resource":"arn:aws:s3:::%s/*"}]}
    """
        .formatted(bucket);
  }

  private static String aggregate(RunningNode node) throws Exception {
    var result = AdminApiClient.readTree(node.rest().text(AGGREGATE));
    return result.findValues("count") + " " + result.findValues("p95");
  }

  private void undoSettings(RunningNode node) throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      store.client().deleteBucketPolicy(delete -> delete.bucket("photos"));
      store.client().deleteBucket(delete -> delete.bucket("reused"));
      store.createBucket("reused");
      store
          .client()
          .putBucketPolicy(put -> put.bucket("private").policy(publicReadPolicy("private")));
    }
    cli("expiry add oops --bucket private --prefix a --set expire_after=1d");
    cli("expiry remove old --bucket photos");
    cli("policy scan --set concurrent_scanners=5");
    cli("users set viewer --permission admin --quota 5GB");
    cli("users groups remove staff");
    node.rest().put("/api/v1/buckets/photos", "{\"quota\":{\"max_bytes\":\"2GB\"}}");
    cli("buckets set photos --soft-delete 1d --confirm-purge");
    node.rest().patch("/api/v1/monitoring/rules/HealStalled", "{\"threshold\":7}");
  }

  private void requireRefusalOfDamagedFiles(Path backup) throws Exception {
    var lines = Files.readAllLines(backup);
    assertThat(lines).as("a part each for policies, metrics and the rest").hasSize(6);
    var damaged = scratch.resolve("damaged");
    for (int kept : List.of(2, 4)) {
      Files.write(damaged, lines.subList(0, kept));
      assertThat(run("backup restore " + damaged).err()).contains("its end is missing");
    }
    Files.write(damaged, lines.subList(2, 6));
    assertThat(run("backup restore " + damaged).err()).contains("a part is missing");
    Files.writeString(damaged, Files.readString(backup).replaceFirst("created=2", "created=1"));
    assertThat(run("backup restore " + damaged).err()).contains("is damaged", "INVALID_REQUEST");
  }

  private void awaitAnalytics(RunningNode node) {
    await()
        .atMost(Duration.ofMinutes(2))
        .pollInterval(Duration.ofSeconds(1))
        .ignoreExceptions()
        .until(() -> node.rest().post("/admin/backup", "").path("skipped_schemas").isEmpty());
  }

  private JsonNode cli(String command) {
    var result = run(command + " --json");
    assertThat(result.code()).as("%s: %s", command, result).isZero();
    return result.json();
  }

  private CliResult run(String command) {
    return CliResult.run(environment, command.split(" ", -1));
  }

  private CliResult runAs(String token, String command) {
    var variables = new HashMap<>(environment);
    variables.put("KINTSUGI_TOKEN", token);
    return CliResult.run(variables, command.split(" ", -1));
  }
}
