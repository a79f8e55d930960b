package io.kintsugi.e2e.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.monitoring.AlertsIT;
import io.kintsugi.e2e.support.HeadlessBrowser;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.grpc.GrpcTestClient;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Runs a healthy node next to one on which five optional verticles fail to start (D7).
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(300)
@SuppressWarnings("NullAway.Init")
@Tag("long")
class FailedServiceIT {
  private static final List<String> FAILED = List.of("cache", "worker", "metrics", "alert", "grpc");
  private static final List<String> MESSAGES =
      FAILED.stream().map(name -> name + " on broken: failed to start: ").toList();

  private RunningCluster cluster;
  private RunningNode healthy;
  private RunningNode broken;

  @BeforeAll
  void start(@TempDir Path root) throws Exception {
    cluster = new RunningCluster(root);
    cluster.membershipPort("broken");
    healthy =
        cluster.add(
            "healthy",
            "--origins",
            "3",
            "--verticles",
            AlertsIT.writeFastVerticles(root).toString());

    var config = new JsonObject(Files.readString(Path.of("verticles.json")));
    var verticles = config.getJsonObject("verticles");
    verticles.getJsonObject("metrics").put("config", JsonObject.of("pollMillis", "often"));
    verticles.getJsonObject("alert").put("config", JsonObject.of("keyFile", "/missing"));
    var file = Files.writeString(root.resolve("broken.json"), config.encode());
    var data = Files.createDirectories(cluster.data("broken"));
    Files.createFile(data.resolve("cache"));
    Files.createFile(data.resolve("analytics"));
    try (var taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      var port = Integer.toString(taken.getLocalPort());
      broken =
          cluster.add(
              "broken", "--origins", "3", "--verticles", file.toString(), "--grpc-port", port);
    }
    await()
        .atMost(Duration.ofSeconds(60))
        .untilAsserted(
            () -> assertThat(healthy.rest().get("/api/v1/nodes").toString()).contains("grpc"));
  }

  @AfterAll
  void stop() {
    cluster.close();
  }

  @Test
  void everyNodeIsDegradedAndNamesTheCausesButStaysReady() throws Exception {
    for (var node : List.of(healthy, broken)) {
      var status = node.rest().get("/status/health");
      assertThat(status.path("status").asText()).isEqualTo("Degraded");
      assertThat(status.at("/subsystems/services/error_message").asText())
          .contains(MESSAGES)
          .contains("in use", "/missing");
      var health = new JsonObject(node.rest().text("/api/v1/health"));
      assertThat(health.getString("status")).isEqualTo("degraded");
      assertThat(health.encode()).contains(MESSAGES);
      assertThat(node.rest().text("/readyz")).contains("\"ready\"");
    }
  }

  @Test
  void commandLineNamesTheFailedServices() {
    var env = Map.of("KINTSUGI_URL", healthy.httpUrl());
    for (var command : List.of("status", "system health", "nodes")) {
      assertThat(CliResult.run(env, command.split(" ", -1)).toString())
          .contains(MESSAGES)
          .containsIgnoringCase("degraded");
    }
  }

  @Test
  void grpcNamesTheFailedServices() throws Exception {
    var vertx = Vertx.vertx();
    try {
      int port = healthy.rest().get("/admin/verticles").at("/ports/grpc").asInt();
      var status = new GrpcTestClient(vertx, port).call("GetSystemStatus", "{}", Map.of()).result();
      assertThat(status.getString("status")).isEqualTo("Degraded");
      assertThat(status.encode()).contains(MESSAGES);
    } finally {
      vertx.close().await();
    }
  }

  @Test
  void dashboardVerdictNamesTheFailedServices(@TempDir Path downloads) {
    try (var browser = new HeadlessBrowser(downloads)) {
      browser.driver().get(healthy.httpUrl());
      browser.awaitText("#verdict", "The component \"services\" is degraded");
      browser.awaitText("#verdict", "grpc on broken");
      browser.driver().executeScript("location.hash = '#/origins'");
      browser.awaitText("#nodes", "grpc: failed to start");
    }
  }

  @Test
  void otherNodeExportsTheFailuresAndRaisesAlerts() throws Exception {
    healthy.rest().patch("/api/v1/monitoring/rules/SystemServiceDown", "{\"for\":\"1s\"}");
    await()
        .atMost(Duration.ofSeconds(60))
        .untilAsserted(() -> {
          assertThat(healthy.rest().text("/metrics"))
              .contains("kintsugi_part_healthy{part=\"services\"} 0")
              .contains(
                  FAILED.stream().map("kintsugi_service_up{service=\"%s\"} 0"::formatted).toList());
          assertThat(healthy.rest().get("/api/v1/monitoring/alerts").findValuesAsText("title"))
              .containsAll(FAILED.stream().map("Service %s is down"::formatted).toList());
        });
  }
}
