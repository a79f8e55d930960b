package io.kintsugi.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/// Simulates origin outages by renaming their directories, and waits for the node to react.
public final class OutageSimulator {
  public static final Duration TIMEOUT = Duration.ofMinutes(3);

  private final RunningNode node;

  public OutageSimulator(RunningNode node) {
    this.node = node;
  }

  public Path originDir(String origin) {
    return node.data().resolve("origins").resolve(origin);
  }

  public void takeOffline(String origin) throws Exception {
    Files.move(originDir(origin), node.data().resolve(origin + ".away"));
    node.rest().post("/api/v1/origins/" + origin + "/check", "");
  }

  public void bringOnline(String origin) throws Exception {
    if (Files.exists(originDir(origin))) {
      throw new AssertionError(origin + " was recreated while offline");
    }
    Files.move(node.data().resolve(origin + ".away"), originDir(origin));
    node.rest().post("/api/v1/origins/" + origin + "/check", "");
  }

  /// Waits until all origins are healthy; one that has just returned is on probation at first.
  public void awaitHealthy() {
    await("all origins are healthy")
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(200))
        .untilAsserted(() ->
            assertThat(node.rest().get("/api/v1/origins").path("origins"))
                .isNotEmpty()
                .allMatch(origin -> origin.path("health").asText().equals("healthy")));
  }

  public long count(String query) throws Exception {
    return Long.parseLong(new NodeDatabase(node.data()).query(query).getFirst());
  }

  public void awaitZero(String query) {
    await(query)
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(200))
        .untilAsserted(() -> assertThat(count(query)).isZero());
  }

  String state(String origin) throws Exception {
    for (var outage : node.rest().get("/api/v1/outages").path("origins")) {
      if (outage.path("id").asText().equals(origin)) {
        return outage.path("state").asText();
      }
    }
    return "here";
  }

  public void awaitState(String origin, String state) {
    await(origin + " " + state)
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(200))
        .untilAsserted(() -> assertThat(state(origin)).isEqualTo(state));
  }
}
