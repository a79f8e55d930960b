package io.kintsugi.e2e.maintenance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.e2e.monitoring.AlertsIT;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.tool.cli.CliResult;
import java.io.RandomAccessFile;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.WebSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Runs the strategies other than Full against one node. Healing is off, so damage stays.
@Tag("long")
class ScanStrategiesIT {
  private static final String BUCKET = "photos";
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final int FILE_BYTES = 300_000;

  @TempDir private static Path data;
  @TempDir private static Path config;
  private static RunningNode node;
  private static Instant cutoff = Instant.EPOCH;

  @BeforeAll
  static void storeAndDamageObjects() throws Exception {
    node = RunningNode.start(data, "--verticles", AlertsIT.writeFastVerticles(config).toString());
    node.rest().put("/admin/policy/heal", "{\"auto_heal_enabled\":false}");
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(BUCKET);
      for (var prefix : List.of("old/", "new/")) {
        cutoff = Instant.now();
        for (var name : List.of("intact", "missing", "rotten")) {
          store.put(BUCKET, prefix + name, NodeS3Client.randomBytes(1, FILE_BYTES));
        }
        store.put(BUCKET, prefix + "small: é#@", NodeS3Client.randomBytes(2, 100));
      }
    }
    var files = new NodeShardFiles(data);
    for (var prefix : List.of("old/", "new/")) {
      Files.delete(files.shards(BUCKET, prefix + "missing").getFirst());
      try (var file =
          new RandomAccessFile(files.shards(BUCKET, prefix + "rotten").getFirst().toFile(), "rw")) {
        file.seek(file.length() / 2);
        int value = file.read();
        file.seek(file.length() / 2);
        file.write(value ^ 1);
      }
    }
  }

  @AfterAll
  static void stop() {
    node.close();
  }

  private static String json(String text) {
    return text.replace('\'', '"');
  }

  private static String start(String strategy) throws Exception {
    return node.rest()
        .post("/admin/scan/start", json("{'strategy':{" + strategy + "}}"))
        .path("scan_id")
        .asText();
  }

  private static JsonNode scan(String strategy) throws Exception {
    var scan = node.rest().awaitScan(start(strategy));
    assertThat(scan.path("complete").asBoolean()).as("%s", scan).isTrue();
    return scan;
  }

  private static JsonNode setPolicy(String fields) throws Exception {
    return node.rest().put("/admin/policy/scan", json("{" + fields + "}"));
  }

  private static long objects(JsonNode scan) {
    return scan.at("/progress/objects_scanned").asLong();
  }

  private static void assertFound(JsonNode scan, String mode, String... prefixes) {
    var names = mode.equals("Deep") ? List.of("missing", "rotten") : List.of("missing");
    assertThat(scan.path("issues").findValuesAsText("object"))
        .containsExactlyInAnyOrderElementsOf(
            Stream.of(prefixes).flatMap(prefix -> names.stream().map(prefix::concat)).toList());
  }

  @ParameterizedTest
  @ValueSource(strings = {"Quick", "Normal", "Deep"})
  @DisplayName("A3: an incremental scan checks only data written since the given time")
  void incrementalScanChecksOnlyNewData(String mode) throws Exception {
    var scan = scan("'type':'Incremental','mode':'%s','since':'%s'".formatted(mode, cutoff));
    assertThat(objects(scan)).isEqualTo(4);
    assertThat(scan.at("/progress/objects_total").asLong()).isEqualTo(4);
    assertFound(scan, mode, "new/");
  }

  @ParameterizedTest
  @ValueSource(strings = {"Quick", "Normal", "Deep"})
  @DisplayName("A3: a targeted scan checks only its targets")
  void targetedScanChecksOnlyItsTargets(String mode) throws Exception {
    var scan =
        scan(
            "'type':'Targeted','mode':'"
                + mode
                + "','targets':[{'bucket':'photos','prefix':'old/'},"
                + "{'bucket':'photos','object':'new/intact','version_id':'null'}]");
    assertThat(objects(scan)).isEqualTo(5);
    assertFound(scan, mode, "old/");
  }

  @ParameterizedTest
  @ValueSource(strings = {"Quick", "Normal", "Deep"})
  @DisplayName("A4: a smart scan reads its share of the store")
  void smartScanReadsItsShare(String mode) throws Exception {
    var all = scan("'type':'Smart','sample_rate':1,'mode':'" + mode + "'");
    assertThat(objects(all)).isEqualTo(8);
    assertFound(all, mode, "old/", "new/");
    if (mode.equals("Deep")) {
      assertThat(
              scan("'type':'Smart','sample_rate':0.25,'mode':'Deep'")
                  .at("/progress/physical_bytes")
                  .asLong())
          .isLessThan(all.at("/progress/physical_bytes").asLong() * 3 / 4);
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          sample_rate           | 'type':'Smart','sample_rate':0
          sample_rate           | 'type':'Smart','sample_rate':1.01
          sample_rate           | 'type':'Full','sample_rate':0.5
          since                 | 'type':'Incremental'
          since                 | 'type':'Incremental','since':'yesterday'
          since                 | 'type':'Incremental','since':'2999-01-01T00:00:00Z'
          targets               | 'type':'Targeted','targets':[]
          targets[0].bucket     | 'type':'Targeted','targets':[{'bucket':'absent'}]
          targets[1].object     | 'type':'Targeted','targets':[{'bucket':'photos'},{'bucket':'photos','object':'old/'}]
          targets[0].prefix     | 'type':'Targeted','targets':[{'bucket':'photos','prefix':'zz'}]
          targets[0].version_id | 'type':'Targeted','targets':[{'bucket':'photos','object':'old/intact','version_id':'7'}]
          """)
  void rejectsBadInputAndStartsNothing(String field, String strategy) throws Exception {
    var before = node.rest().get("/admin/scan").findValuesAsText("scan_id");
    assertThat(
            node.rest()
                .expectError(
                    "POST", "/admin/scan/start", json("{'strategy':{" + strategy + "}}"), 400))
        .contains("strategy." + field);
    assertThat(node.rest().get("/admin/scan").findValuesAsText("scan_id")).isEqualTo(before);
  }

  @Test
  void commandLineInfersTheStrategy() throws Exception {
    var environment = Map.of("KINTSUGI_URL", node.httpUrl());
    Map.of(
            "Targeted",
            "--object=photos/old/intact",
            "Incremental",
            "--since=1h",
            "Smart",
            "--sample-rate=0.1")
        .forEach((strategy, option) -> {
          var started = CliResult.run(environment, "--json", "scan", "start", option).json();
          assertThat(
                  node.rest().awaitScan(started.path("scan_id").asText()).path("strategy").asText())
              .isEqualTo(strategy);
        });
  }

  @Test
  @DisplayName("A7: partial scans resume after kill -9 without counting anything twice")
  void resumesAfterCrash() throws Exception {
    setPolicy("'bandwidth_limit_mbps':1,'concurrent_scanners':1");
    var targeted =
        start(
            "'type':'Targeted','mode':'Deep','targets':[{'bucket':'photos','object':'new/intact'},"
                + "{'bucket':'photos','prefix':'old/'},{'bucket':'photos','prefix':'new/r'}]");
    pauseHalfway(targeted);
    var smart = start("'type':'Smart','mode':'Deep','sample_rate':1");
    pauseHalfway(smart);
    setPolicy("'bandwidth_limit_mbps':0,'concurrent_scanners':4");
    node.killJvm();
    node.restart();
    node.rest().post("/admin/scan/" + smart + "/resume", "{}");
    assertThat(objects(node.rest().awaitScan(smart))).isEqualTo(8);
    node.rest().post("/admin/scan/" + targeted + "/resume", "{}");
    var scan = node.rest().awaitScan(targeted);
    assertThat(objects(scan)).isEqualTo(6);
    assertThat(scan.path("issues").findValuesAsText("object"))
        .containsExactlyInAnyOrder("old/missing", "old/rotten", "new/rotten");
  }

  @Test
  @DisplayName("G5: a maximum age alerts outside the scan window and is restored inside it")
  void keepsMaximumVerificationAge() throws Exception {
    int hour = LocalTime.now(ZoneOffset.UTC).getHour();
    var window = "%02d:00-%02d:00".formatted((hour + 2) % 24, (hour + 3) % 24);
    setPolicy(
        "'scan_windows':['"
            + window
            + "'],'bandwidth_limit_mbps':1,'max_verification_age':{'photos':'2s'}");
    try {
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(
                      node.rest()
                          .get("/api/v1/monitoring/alerts?state=firing")
                          .findValuesAsText("rule"))
                  .contains("VerificationAgeExceeded", "VerificationBandwidthTooLow"));
      assertThat(node.rest().get("/status/health").toString()).contains("age exceeded in photos");
      var waiting =
          await()
              .atMost(TIMEOUT)
              .until(
                  () -> node.rest().get("/admin/scan").at("/scans/0"),
                  scan -> scan.path("reason").asText().contains(window));
      var id = waiting.path("scan_id").asText();
      var urgent =
          node.rest()
              .post(
                  "/admin/scan/start",
                  json("{'strategy':{'type':'Full','mode':'Quick'},'priority':'High'}"));
      assertThat(objects(node.rest().awaitScan(urgent.path("scan_id").asText()))).isEqualTo(8);
      assertThat(node.rest().scan(id).path("status").asText()).isEqualTo("Started");

      var opened = Instant.now().minusSeconds(2);
      setPolicy("'scan_windows':[],'bandwidth_limit_mbps':0");
      var scan = node.rest().awaitScan(id);
      assertThat(objects(scan)).isEqualTo(8);
      assertFound(scan, "Deep", "old/", "new/");
      // A report that took longer than 250 ms is reused for a while.
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() -> {
            var oldest = node.rest().get("/api/v1/durability").findValue("oldest_verified");
            assertThat(Instant.parse(oldest.asText())).isAfter(opened);
          });
    } finally {
      setPolicy(
          "'scan_windows':[],'bandwidth_limit_mbps':0,'max_verification_age':{'photos':'never'}");
    }
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(node.rest().text("/metrics/prometheus"))
                .containsPattern("kintsugi_verification_age_ratio 0(\\.0)?\n"));
    node.rest().get("/admin/scan").findValuesAsText("scan_id").forEach(node.rest()::awaitScan);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          scan_windows                | 'scan_windows':['night']
          max_verification_age.photos | 'max_verification_age':{'photos':'0s'}
          max_verification_age.absent | 'max_verification_age':{'absent':'7d'}
          """)
  void rejectsBadPolicy(String field, String change) throws Exception {
    assertThat(node.rest().expectError("PUT", "/admin/policy/scan", json("{" + change + "}"), 400))
        .contains(field);
  }

  @Test
  @DisplayName("A10: clients receive the objects that a scan discovers")
  void publishesDiscoveredObjects() throws Exception {
    var received = new AtomicReference<>("");
    var listener =
        new WebSocket.Listener() {
          @Override
          public @Nullable CompletionStage<?> onText(
              WebSocket socket, CharSequence text, boolean last) {
            received.updateAndGet(before -> before + text);
            socket.request(1);
            return null;
          }
        };
    try (var client = HttpClient.newHttpClient()) {
      var socket =
          client
              .newWebSocketBuilder()
              .buildAsync(
                  URI.create(node.httpUrl().replace("http", "ws") + "/api/v1/monitoring/events"),
                  listener)
              .get();
      try {
        scan("'type':'Full','mode':'Normal'");
        await()
            .atMost(TIMEOUT)
            .untilAsserted(() ->
                assertThat(received.get())
                    .contains(
                        "objects_discovered",
                        "old/intact",
                        "new/small",
                        "issue_found",
                        "scan_ended"));
      } finally {
        socket.abort();
        client.shutdownNow();
      }
    }
  }

  @Test
  @DisplayName(
      "A15: a scan reports every origin as a device, and none as healthy without its marker")
  void reportsDevices() throws Exception {
    var origin = node.rest().get("/api/v1/origins").at("/origins/0");
    var marker = Path.of(origin.path("path").asText(), OriginMarker.FILE_NAME);
    var id = start("'type':'Full','mode':'Quick'");
    assertThat(node.rest().awaitScan(id).path("devices"))
        .hasSize(8)
        .allSatisfy(device -> {
          assertThat(device.path("status").asText()).as("%s", device).isEqualTo("healthy");
          assertThat(device.path("marker").asText()).isEqualTo("ours");
          assertThat(device.path("writable").asBoolean()).isTrue();
          assertThat(device.path("free_bytes").asLong()).isPositive();
          assertThat(device.path("probe_latency_ms").isNumber()).isTrue();
        });

    var hidden = Files.move(marker, config.resolve("marker"));
    try {
      var device = node.rest().awaitScan(start("'type':'Full','mode':'Quick'")).at("/devices/0");
      assertThat(device.path("origin")).isEqualTo(origin.path("id"));
      assertThat(device.path("status").asText()).as("%s", device).isIn("unhealthy", "unknown");
      assertThat(device.path("reason").asText("")).isNotEmpty();
      assertThat(device.path("free_bytes").isNull()).isTrue();
    } finally {
      Files.move(hidden, marker);
      await()
          .atMost(TIMEOUT)
          .until(() ->
              node.rest()
                  .post("/api/v1/origins/" + origin.path("id").asText() + "/check", "")
                  .path("health")
                  .asText()
                  .equals("healthy"));
    }
  }

  private static void pauseHalfway(String id) throws Exception {
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(20))
        .until(() -> node.rest().scan(id).at("/progress/physical_bytes").asLong() > 0);
    assertThat(node.rest().post("/admin/scan/" + id + "/pause", "{}").path("status").asText())
        .isEqualTo("Paused");
  }
}
