package io.kintsugi.e2e.monitoring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.RestTestClient;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests a node's embedded analytics: its own history and user-defined metrics (A11, E1).
@Tag("smoke")
class AnalyticsHistoryIT {
  private static final Duration TIMEOUT = Duration.ofSeconds(90);
  private static final String SCANS = "scans_completed_total";

  @TempDir private Path directory;

  private static int storedScans(RunningNode node) throws Exception {
    return node.rest()
        .get("/metrics/system?period=30d&metrics=" + SCANS)
        .at("/metrics/" + SCANS + "/value")
        .asInt();
  }

  private static JsonObject get(RestTestClient client, String path) {
    return client.get(path).json();
  }

  private static void assertTemperatureExported(RunningNode node) throws Exception {
    assertThat(node.rest().text("/metrics/prometheus"))
        .contains("\nkintsugi_user_metric{metric=\"room.temperature\"} 31.0\n");
    assertThat(node.rest().text("/metrics/system?format=csv"))
        .contains("\nroom.temperature,\"\",31,,");
    assertThat(node.rest().get("/metrics/system").at("/metrics/room.temperature/value").asInt())
        .isEqualTo(31);
  }

  private static void assertUserMetricsExported(RunningNode node, RestTestClient client)
      throws Exception {
    var batch = new JsonArray();
    for (int i = 0; i < 1_200; i++) {
      batch.add(JsonObject.of("key", "crowded", "value", i, "tags", JsonObject.of("id", "" + i)));
    }
    batch
        .add(JsonObject.of("key", "origins", "value", 99))
        .add(JsonObject.of("key", "origins", "value", 77));
    var earlier = Instant.now().minus(Duration.ofHours(2)).toString();
    batch.add(JsonObject.of("key", "origins", "value", 55, "timestamp", earlier));
    batch.add(JsonObject.of("key", "old", "value", 5, "timestamp", earlier));
    assertThat(client.call("POST", "/metrics", JsonObject.of("metrics", batch).encode()).status())
        .isEqualTo(200);

    var chart = node.rest().get("/api/v1/monitoring/series?metric=user:origins&period=10m");
    assertThat(chart.at("/series/0/points/0/1").asInt()).isEqualTo(88);
    assertTemperatureExported(node);
    assertThat(node.rest().text("/metrics")).contains("\nkintsugi_user_series_omitted 202\n");
    assertThat(node.rest().get("/metrics/system").at("/metrics/user_series_omitted/value").asInt())
        .isEqualTo(202);
    var selected =
        node.rest().get("/metrics/system?metrics=origins,user:origins,old").path("metrics");
    assertThat(selected.fieldNames()).toIterable().containsExactly("origins", "user:origins");
    assertThat(selected.findValuesAsText("value")).containsExactly("8", "77");
    assertThat(
            node.rest()
                .get("/metrics/system?metrics=old&period=3h")
                .path("metrics")
                .findValuesAsText("value"))
        .containsExactly("5");
    assertThat(client.get("/metrics/system?metrics=colour").status()).isEqualTo(400);
  }

  @Test
  @Tag("long")
  void clusterNodesShareOneSetOfPartitions() throws Exception {
    var verticles = Path.of("verticles.json").toAbsolutePath().toString();
    try (var cluster = new RunningCluster(directory)) {
      var first = cluster.add("n1", "--verticles", verticles);
      var second = cluster.add("n2", "--verticles", verticles);
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(second.rest().get("/api/v1/analytics/workers").findValues("members"))
                  .hasSize(8)
                  .allMatch(members -> members.size() == 2));
      try (var writer = new RestTestClient(URI.create(first.httpUrl()).getPort());
          var reader = new RestTestClient(URI.create(second.httpUrl()).getPort())) {
        assertThat(writer.call("POST", "/metrics", "{\"key\":\"a\",\"value\":7}").status())
            .isEqualTo(200);
        await()
            .atMost(TIMEOUT)
            .untilAsserted(
                () -> assertThat(get(reader, "/analytics").getDouble("average")).isEqualTo(7));
      }
    }
  }

  @Test
  void historyAndUserMetricsSurviveKill() throws Exception {
    var verticles = new JsonObject(Files.readString(Path.of("verticles.json")));
    var intervals = JsonObject.of("pollMillis", 500, "sampleMillis", 500, "historyMillis", 1_000);
    verticles.getJsonObject("verticles").getJsonObject("metrics").put("config", intervals);
    var file = Files.writeString(directory.resolve("verticles.json"), verticles.encode());
    try (var node = RunningNode.start(directory.resolve("data"), "--verticles", file.toString())) {
      int scans;
      try (var client = new RestTestClient(URI.create(node.httpUrl()).getPort())) {
        var stored = "/aggregate?agg=sum,count&metric=kintsugi." + SCANS;
        await()
            .atMost(TIMEOUT)
            .until(() -> get(client, stored).getJsonObject("aggregations").getLong("count") > 0);
        node.rest().awaitScan(node.rest().startScan("Quick"));
        await()
            .atMost(TIMEOUT)
            .until(() -> get(client, stored).getJsonObject("aggregations").getDouble("sum") > 0);
        scans = get(client, stored).getJsonObject("aggregations").getInteger("sum");
        var sample = "{\"key\":\"room.temperature\",\"value\":31}";
        assertThat(client.call("POST", "/metrics", sample).status()).isEqualTo(200);
        assertUserMetricsExported(node, client);
      }
      long killedAtMillis = System.currentTimeMillis();

      node.killJvm();
      node.restart();

      await().atMost(TIMEOUT).until(() -> storedScans(node) >= scans);
      await().atMost(TIMEOUT).untilAsserted(() -> assertTemperatureExported(node));
      var chart = node.rest().get("/api/v1/monitoring/series?metric=origins&period=10m&points=600");
      assertThat(chart.at("/series/0/points/0/0").asLong()).isBetween(1L, killedAtMillis);
      var rule = "{\"name\":\"Warm\",\"metric\":\"room.temperature\",\"threshold\":30}";
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(
                      node.rest()
                          .post("/api/v1/monitoring/rules/dry-run", rule)
                          .path("breaching")
                          .asInt())
                  .isEqualTo(1));
    }
  }
}
