package io.kintsugi.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

/// Sends an administrator's requests about the retained data of one bucket.
public record SoftDeleteAdmin(RunningNode node, String bucket) {
  /// Returns the time with the precision of the database, which runs on the same machine.
  public static Instant now() {
    return Instant.now().truncatedTo(ChronoUnit.MICROS);
  }

  /// Returns a request that also removes the objects that were created later.
  public static JsonObject exactlyAt(Instant time) {
    return JsonObject.of("to", time.toString(), "remove_newer", true);
  }

  public String path() {
    return "/api/v1/buckets/" + bucket;
  }

  /// The layout fits a pool of three origins.
  public void createBucket() throws Exception {
    node.rest().put(path(), "{\"layout\":{\"k\":2,\"m\":1},\"soft_delete\":\"7d\"}");
  }

  public JsonNode startRestore(JsonObject request) throws Exception {
    return node.rest().post(path() + "/restores", request.encode());
  }

  /// Runs a restore, asserts that it succeeds, and returns its final state.
  public JsonNode restore(JsonObject request) throws Exception {
    return awaitRestore(startRestore(request));
  }

  public JsonNode awaitRestore(JsonNode started) {
    var path =
        "/api/v1/buckets/%s/restores/%s"
            .formatted(started.path("bucket").asText(), started.path("id").asText());
    var ended =
        await("the end of " + path)
            .atMost(Duration.ofMinutes(1))
            .pollInterval(Duration.ofMillis(50))
            .until(
                () -> node.rest().get(path),
                restore -> !restore.path("state").asText().equals("running"));
    assertThat(ended.path("state").asText()).as("%s", ended).isEqualTo("done");
    return ended;
  }

  public String expectRestoreRefused(JsonObject request, int status) throws Exception {
    return node.rest().expectError("POST", path() + "/restores", request.encode(), status);
  }

  public void purge(Instant before) throws Exception {
    var request = JsonObject.of("before", before.toString(), "confirm_purge", true);
    node.rest().post(path() + "/purge", request.encode());
  }
}
