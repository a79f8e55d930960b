package io.kintsugi.e2e.monitoring;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeClassPath;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.testing.UnexpectedErrorCheck;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Runs a standalone control and three workers as processes, and kills workers (E2, E6, E8, E9).
class AnalyticsClusterIT {
  private static final String TOKEN = "analytics-test-token";
  private static final Duration TIMEOUT = Duration.ofMinutes(3);
  private static final int KEYS = 12;

  @TempDir private Path directory;
  private final Map<Integer, Process> processes = new HashMap<>();
  private final int controlPort = findFreePorts();
  private final RestTestClient control = new RestTestClient(controlPort);

  /// Finds four consecutive HTTP ports and their cluster ports, below the ephemeral range.
  private static int findFreePorts() {
    return new Random()
        .ints(12_000, 28_000)
        .filter(base -> IntStream.range(0, 12).allMatch(i -> isFree(base + i % 4 + i / 4 * 1_000)))
        .findFirst()
        .orElseThrow();
  }

  private static boolean isFree(int port) {
    try (var _ = new ServerSocket(port)) {
      return true;
    } catch (IOException _) {
      return false;
    }
  }

  /// Process 0 is the control.
  private void start(int id) throws IOException {
    var command = new ArrayList<String>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(RunningNode.JVM_OPTIONS);
    command.addAll(
        List.of("-Xmx256m", RunningNode.ASSERTIONS, "--enable-native-access=ALL-UNNAMED"));
    command.addAll(NodeClassPath.jvmArgs());
    command.addAll(List.of("io.kintsugi.Main", id == 0 ? "control" : "worker"));
    var builder =
        new ProcessBuilder(command).directory(directory.toFile()).redirectErrorStream(true);
    var log = Files.createTempFile(Path.of("target"), "analytics-" + id + "-", ".log");
    UnexpectedErrorCheck.watch(log);
    builder.redirectOutput(log.toFile());
    builder.environment().clear();
    builder
        .environment()
        .putAll(
            Map.of(
                "KINTSUGI_ADMIN_TOKEN", TOKEN,
                "KINTSUGI_PARENT", "" + ProcessHandle.current().pid(),
                "KINTSUGI_PEER_TIMEOUT", "10s",
                "NODE_ID", "" + id,
                "PORT", "" + (controlPort + id),
                "DB_PATH", directory.resolve(id + ".duckdb").toString(),
                "CONTROL_HOST", "127.0.0.1:" + controlPort));
    processes.put(id, builder.start());
  }

  private void kill(int id) {
    requireNonNull(processes.remove(id)).destroyForcibly().onExit().join();
  }

  @AfterEach
  void stop() {
    List.copyOf(processes.keySet()).forEach(this::kill);
    control.close();
  }

  private static RestTestClient.Response call(RestTestClient client, String method, String path) {
    return client.call(method, path, null, "Authorization", "Bearer " + TOKEN);
  }

  private RestTestClient.Response insert(int batch) {
    var samples =
        IntStream.range(0, KEYS).mapToObj(key -> JsonObject.of("key", "key" + key, "value", batch));
    var body = JsonObject.of("metrics", new JsonArray(samples.toList())).encode();
    return control.call(
        "POST",
        "/metrics",
        body,
        "Authorization",
        "Bearer " + TOKEN,
        "Idempotency-Key",
        "batch" + batch);
  }

  private void awaitThreeReplicas() {
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(500))
        .ignoreExceptions()
        .untilAsserted(() -> {
          var health = call(control, "GET", "/health").json();
          assertThat(health.getJsonObject("worker_nodes"))
              .isEqualTo(JsonObject.of("total", 3, "healthy", 3));
          assertThat(health.getJsonObject("raft_status").getJsonArray("partitions"))
              .hasSize(4)
              .allSatisfy(one -> assertThat(((JsonObject) one).getJsonArray("members")).hasSize(3));
        });
  }

  /// Batch `n` has the value `n`, so the average reveals a loss that a duplicate would hide.
  private void awaitExactly(int batches) {
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(500))
        .untilAsserted(() -> {
          var all = call(control, "GET", "/analytics").json();
          assertThat(all.getBoolean("is_partial")).isFalse();
          assertThat(all.getInteger("count")).isEqualTo(batches * KEYS);
          assertThat(all.getDouble("average")).isEqualTo((batches + 1) / 2.0);
        });
  }

  @Test
  void leaderKilledDuringIngestLosesAndDuplicatesNothing() throws Exception {
    killLeaderDuringIngest();
  }

  /// Starts all processes, stores 30 batches and returns the id of the killed worker.
  private int killLeaderDuringIngest() throws Exception {
    for (int id = 0; id <= 3; id++) {
      start(id);
    }
    awaitThreeReplicas();
    assertThat(control.get("/analytics").status()).isEqualTo(401);
    assertThat(call(control, "GET", "/metrics").response().body())
        .contains(
            "node_up{worker=\"3\"} 1",
            "\nkintsugi_failed_logins_total{",
            "\nvertx_eventbus_bytes_written_count ",
            "\nvertx_http_server_requests_total{",
            "\njvm_threads_live_threads ");
    await().atMost(TIMEOUT).until(() -> insert(1).status() == 200);
    int leader =
        Integer.parseInt(insert(1).json().getString("worker_node").substring("worker-".length()));

    var acknowledged = new AtomicInteger(1);
    var writer =
        CompletableFuture.runAsync(() -> {
          while (acknowledged.get() < 30) {
            var response = insert(acknowledged.get() + 1);
            if (response.status() == 200) {
              acknowledged.incrementAndGet();
            } else {
              assertThat(response.json().getString("code")).isEqualTo("RAFT_ERROR");
            }
          }
        });
    await().atMost(TIMEOUT).pollInterval(Duration.ofMillis(5)).until(() -> acknowledged.get() >= 8);
    kill(leader);
    writer.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    awaitExactly(30);
    return leader;
  }

  @Test
  @Tag("long")
  void reportsLossOfMajorityAndRecovers() throws Exception {
    int leader = killLeaderDuringIngest();
    int second = leader % 3 + 1;
    kill(second);
    var refused = insert(31).json();
    assertThat(refused.getString("code")).isEqualTo("RAFT_ERROR");
    assertThat(refused.getJsonObject("details").getInteger("required_nodes")).isEqualTo(2);
    var partial = call(control, "GET", "/analytics").json();
    assertThat(partial.getBoolean("is_partial")).isTrue();
    assertThat(partial.getInteger("responding_nodes")).isEqualTo(1);
    assertThat(partial.getInteger("total_nodes")).isEqualTo(3);

    start(leader);
    start(second);
    awaitThreeReplicas();
    await().atMost(TIMEOUT).until(() -> insert(31).status() == 200);
    awaitExactly(31);
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofSeconds(1))
        .until(() -> countOnWorkers() == 31 * KEYS);
  }

  private int countOnWorkers() {
    int count = 0;
    for (int id = 1; id <= 3; id++) {
      try (var worker = new RestTestClient(controlPort + id)) {
        count += call(worker, "POST", "/compute").json().getInteger("count", 0);
      }
    }
    return count;
  }
}
