package io.kintsugi.e2e.monitoring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.OpenApiValidator;
import io.kintsugi.testing.ExpectedErrors;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests what the operator learns about damage, tasks and devices.
@ExtendWith(NodeLogs.class)
@ExpectedErrors("ERROR: refused")
@Tag("long")
class DiagnosticsIT {
  private static final Duration TIMEOUT = Duration.ofSeconds(90);

  @TempDir private static Path data;
  @TempDir private static Path tools;
  private static RunningNode node;

  @BeforeAll
  static void startNode() throws Exception {
    node =
        RunningNode.start(
            data,
            List.of("env", "JAVA_TOOL_OPTIONS=-Dkintsugi.smartReports=" + tools),
            "--verticles",
            AlertsIT.writeFastVerticles(tools).toString());
    cli("buckets add photos --layout 2+1");
    try (var store = new NodeS3Client(node.s3Url())) {
      store.put("photos", "2026/a.jpg", NodeS3Client.randomBytes(1, 1_000_000));
    }
    node.rest().awaitFullRedundancy();
  }

  @AfterAll
  static void stopNode() {
    node.close();
  }

  private static CliResult cli(String command) {
    var result = CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), command.split(" ", -1));
    assertThat(result.code()).as("%s: %s", command, result).isZero();
    return result;
  }

  @Test
  void explainAndTasksFollowShardFromLossToRepair() throws Exception {
    cli("policy heal --set auto_heal_enabled=false");
    Files.delete(new NodeShardFiles(data).shards("photos", "2026/a.jpg").getFirst());
    assertThat(cli("buckets explain photos/2026/a.jpg").out())
        .contains("layout 2+1", "missing", "parity");

    node.rest().awaitScan(node.rest().startScan("Deep"));
    assertThat(cli("tasks").out())
        .contains("auto/scan", "1 segment left", "automatic healing is off");

    cli("policy heal --set auto_heal_enabled=true");
    await().atMost(TIMEOUT).until(() -> !cli("tasks").out().contains("auto/scan"));
    assertThat(cli("buckets explain photos/2026/a.jpg").out())
        .contains("Repairs:", "healed")
        .doesNotContain("missing", "never");
    new OpenApiValidator(new JsonObject(node.rest().text("/openapi.json")))
        .assertConforms(
            "GET",
            "/api/v1/buckets/{name}/shards",
            200,
            new JsonObject(node.rest().text("/api/v1/buckets/photos/shards?key=2026/a.jpg")));
  }

  @Test
  void tasksPausesAndCancelsScan() throws Exception {
    cli("policy scan --set bandwidth_limit_mbps=1");
    cli("buckets add large --layout 2+1");
    try (var store = new NodeS3Client(node.s3Url())) {
      store.put("large", "k", new byte[10_000_000]);
    }
    var id = node.rest().startScan("Deep");

    cli("tasks pause " + id);
    assertThat(cli("tasks").out()).containsPattern(id + " +scan +paused");
    cli("tasks cancel " + id);
    assertThat(cli("tasks").out()).doesNotContain(id + " ");
    cli("policy scan --set bandwidth_limit_mbps=1000");
  }

  @Test
  void tasksListsAndControlsDrain() throws Exception {
    cli("buckets add drained --layout 2+1");
    try (var store = new NodeS3Client(node.s3Url())) {
      store.put("drained", "k", NodeS3Client.randomBytes(2, 1_000_000));
    }
    node.rest().awaitFullRedundancy();
    var origin = cli("buckets explain drained/k --json").json().findValue("origin").asText();
    node.rest().post("/admin/system/stop", "{}");
    try {
      node.rest().post("/api/v1/origins/" + origin + "/drain", "{\"action\":\"start\"}");
      assertThat(cli("tasks").out()).containsPattern("drain/" + origin + " +drain +waiting");

      cli("tasks pause drain/" + origin);
      assertThat(cli("tasks").out()).containsPattern("drain/" + origin + " +drain +paused");
      cli("tasks cancel drain/" + origin);
      assertThat(cli("tasks").out()).doesNotContain("drain/");
    } finally {
      node.rest().post("/admin/system/start", "{}");
    }
  }

  @Test
  void everyJobOfAHealthyNodeRespondsAndNoneFails() throws Exception {
    var response = new JsonObject(node.rest().text("/api/v1/tasks"));
    new OpenApiValidator(new JsonObject(node.rest().text("/openapi.json")))
        .assertConforms("GET", "/api/v1/tasks", 200, response);
    var tasks = cli("tasks --json").json();
    assertThat(tasks.findValuesAsText("state")).doesNotContain("unknown", "failing", "stalled");
    assertThat(tasks.findValuesAsText("kind"))
        .containsAll(
            Stream.of(TaskKind.values())
                .filter(kind -> kind.scope() != TaskKind.Scope.ON_DEMAND)
                // This node runs no analytics.
                .filter(kind -> kind != TaskKind.METRICS_HISTORY)
                .filter(kind -> kind != TaskKind.ANALYTICS_ROLLUP)
                .map(TaskKind::label)
                .toList());
    assertThat(cli("tasks").out()).doesNotContain("alert-purge");
    assertThat(cli("tasks --all").out()).containsPattern("alert-purge +alert-purge +idle");
  }

  @Test
  void jobThatKeepsFailingRaisesAlertUntilItSucceeds() throws Exception {
    var database = new NodeDatabase(data);
    var labels = "{service=\"retention\",task_id=\"expiry\"} ";
    cli("alerts rules set JobFailing --for 0s");
    database.execute(
        """
        CREATE FUNCTION access.refuse() RETURNS trigger LANGUAGE plpgsql
          AS 'BEGIN RAISE EXCEPTION ''refused''; END';
        CREATE TRIGGER refuse BEFORE DELETE ON access.audit_entry EXECUTE FUNCTION access.refuse()
        """);
    try {
      for (int run = 0; run < 3; run++) {
        runRetentionSweep();
      }
      await().atMost(TIMEOUT).until(() -> jobAlerts().equals(List.of("expiry firing")));
      assertThat(cli("tasks").out()).containsPattern("expiry +expiry +failing .* audit: ");
      assertThat(node.rest().text("/metrics"))
          .containsPattern(Pattern.quote("kintsugi_job_consecutive_failures" + labels) + "[3-9]");
    } finally {
      database.execute("DROP FUNCTION access.refuse CASCADE");
      runRetentionSweep();
    }
    await().atMost(TIMEOUT).until(() -> jobAlerts().equals(List.of("expiry resolved")));
    assertThat(node.rest().text("/metrics"))
        .contains(
            "kintsugi_job_consecutive_failures" + labels + "0",
            "kintsugi_job_last_success_timestamp_seconds" + labels);
  }

  private static void runRetentionSweep() throws Exception {
    var path = "/admin/policy/retention/sweep";
    node.rest().post(path, "{}");
    await()
        .atMost(TIMEOUT)
        .until(() -> !node.rest().get(path).path("state").asText().equals("running"));
  }

  private static List<String> jobAlerts() throws Exception {
    return node.rest()
        .get("/api/v1/monitoring/alerts?rule=JobFailing")
        .path("alerts")
        .valueStream()
        .map(alert -> alert.at("/labels/task_id").asText() + " " + alert.path("state").asText())
        .toList();
  }

  @Test
  @DisplayName("A15: SMART data is reported as missing, and then a failing disk raises an alert")
  void scanAndHealthReportSmartData() throws Exception {
    var device = cli("scan status --json " + scanQuickly()).json().findPath("device").asText();
    assertThat(cli("origins health disk-1").out())
        .containsPattern("device.smart +unknown")
        .containsPattern("device.smart_reason +No SMART data: .*" + device);

    var diskseq = Path.of("/sys/block", device, "diskseq");
    var sequence = Files.exists(diskseq) ? Files.readString(diskseq).strip() : "0";
    Files.writeString(
        tools.resolve(device + "-" + sequence + ".json"), "{\"smart_status\":{\"passed\":false}}");

    assertThat(cli("scan status " + scanQuickly()).out())
        .containsPattern("disk-1 +unhealthy +ours +yes .* ms .*failing .*self-assessment failed");
    assertThat(cli("origins health disk-1").out())
        .contains("device-failing", "self-assessment failed")
        .doesNotContain("No SMART data");
    await()
        .atMost(TIMEOUT)
        .until(() -> cli("alerts list --json").out().contains("kintsugi origins drain disk-1"));
  }

  private static String scanQuickly() throws Exception {
    var id = node.rest().startScan("Quick");
    node.rest().awaitScan(id);
    return id;
  }

  @Test
  @DisplayName(
      "G2: a shard rebuilt from a forged source replaces nothing, and the operator is informed")
  void shardThatFailsTheManifestHashIsNeverCommitted() throws Exception {
    cli("alerts rules set DataUnrecoverable --for 0s");
    cli("buckets add forged --layout 2+1");
    // Without the read-back, only the comparison with the manifest protects the object.
    cli("policy heal --set heal_verification_required=false");
    try (var store = new NodeS3Client(node.s3Url())) {
      store.put("forged", "k", NodeS3Client.randomBytes(3, 2_000_000));
      node.rest().awaitFullRedundancy();
      var files = new NodeShardFiles(data);
      var shards = files.shards("forged", "k");
      forgeFirstBlock(shards.get(1));
      Files.delete(shards.getFirst());

      var id = cli("heal request forged/k --json").json().path("heal_request_id").asText();
      var heal = node.rest().awaitHeal(id);

      assertThat(files.shards("forged", "k")).isEqualTo(shards.subList(1, 3));
      assertThat(heal.path("status").asText()).as("%s", heal).isEqualTo("Unrecoverable");
      assertThat(heal.toString()).contains("only 1 of the 2 required shards are readable");
      await()
          .atMost(TIMEOUT)
          .untilAsserted(
              () -> assertThat(cli("alerts list --json").out()).contains("DataUnrecoverable"));
    } finally {
      cli("policy heal --set heal_verification_required=true");
      try (var store = new NodeS3Client(node.s3Url())) {
        store.client().deleteObject(request -> request.bucket("forged").key("k"));
      }
    }
  }

  /// Changes a byte of data and recomputes the block's checksum.
  private static void forgeFirstBlock(Path shard) throws IOException {
    var bytes = Files.readAllBytes(shard);
    int block = StripeLayout.FILE_HEADER_BYTES;
    bytes[block + StripeLayout.BLOCK_HEADER_BYTES] ^= 1;
    var crc = new CRC32C();
    crc.update(bytes, block + Integer.BYTES, StripeLayout.BLOCK_BYTES - Integer.BYTES);
    ByteBuffer.wrap(bytes).putInt(block, (int) crc.getValue());
    Files.write(shard, bytes);
  }
}
