package io.kintsugi.e2e.monitoring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.RestTestClient;
import io.vertx.core.json.JsonObject;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the figures behind the dashboard's charts on a cluster of two nodes.
@Tag("long")
class ClusterHistoryIT {
  private static final Duration TIMEOUT = Duration.ofSeconds(90);
  private static final String REQUESTS = "metrics=s3_requests_total&statistic=increase";

  private static void sendRequests(RunningNode node, int count) {
    try (var s3 = new RestTestClient(URI.create(node.s3Url()).getPort())) {
      for (int i = 0; i < count; i++) {
        s3.get("/absent/key");
      }
    }
  }

  private static JsonNode history(RunningNode node, String query) throws Exception {
    return node.rest().get("/api/v1/monitoring/history?period=15m&" + query);
  }

  private static List<Long> totals(RunningNode node, String query) throws Exception {
    var totals = history(node, query).findValues("overall");
    return totals.stream().map(total -> Math.round(total.asDouble())).toList();
  }

  private static void awaitStoredRequests(RunningNode node, int count) {
    try (var rest = new RestTestClient(URI.create(node.httpUrl()).getPort())) {
      var query = "/aggregate?agg=sum&metric=kintsugi.s3_requests_total";
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(rest.get(query).json().getJsonObject("aggregations").getDouble("sum"))
                  .isEqualTo(count));
    }
  }

  private static long lastObservedMillis(RunningNode node, String name) throws Exception {
    var steps = history(node, REQUESTS + "&labels=instance=" + name).path("observed");
    return steps.path(steps.size() - 1).asLong();
  }

  @Test
  void addsTheNodesAndKeepsTheHistoryOfOneThatIsDown(@TempDir Path directory) throws Exception {
    var verticles = new JsonObject(Files.readString(Path.of("verticles.json")));
    var intervals = JsonObject.of("sampleMillis", 1_000, "historyMillis", 6_000);
    verticles.getJsonObject("verticles").getJsonObject("metrics").put("config", intervals);
    var file =
        Files.writeString(directory.resolve("verticles.json"), verticles.encode()).toString();
    try (var cluster = new RunningCluster(directory)) {
      var first = cluster.add("n1", "--verticles", file);
      var second = cluster.add("n2", "--verticles", file);
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(first.rest().get("/api/v1/analytics/workers").findValues("members"))
                  .hasSize(8)
                  .allMatch(members -> members.size() == 2));
      sendRequests(first, 30);
      sendRequests(second, 12);
      awaitStoredRequests(first, 42);

      for (var node : List.of(first, second)) {
        await()
            .atMost(TIMEOUT)
            .untilAsserted(() -> assertThat(totals(node, REQUESTS)).containsExactly(42L));
        assertThat(totals(node, REQUESTS + "&group_by=instance")).containsExactly(30L, 12L);
        assertThat(totals(node, REQUESTS + "&labels=instance=n2")).containsExactly(12L);
        assertThat(totals(node, "metrics=origins&statistic=avg")).hasSize(1);
      }
      assertThat(first.rest().get("/api/v1/analytics/metrics").path("metrics"))
          .map(JsonNode::asText)
          .contains("kintsugi.s3_requests_total");

      second.killJvm();
      long killedMillis = System.currentTimeMillis();
      sendRequests(first, 5);

      await().atMost(TIMEOUT).until(() -> lastObservedMillis(first, "n1") > killedMillis);
      assertThat(lastObservedMillis(first, "n2")).isBetween(1L, killedMillis);
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(totals(first, REQUESTS + "&group_by=instance")).containsExactly(35L, 12L));
      assertThat(history(first, REQUESTS).path("complete").asBoolean()).isFalse();
      var latency = "metrics=s3_request_duration_seconds&statistic=percentiles&labels=instance=n2";
      assertThat(history(first, latency).findValuesAsText("percentile"))
          .containsExactly("p50", "p95", "p99");
    }
  }
}
