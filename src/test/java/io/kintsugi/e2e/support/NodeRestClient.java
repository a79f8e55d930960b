package io.kintsugi.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// REST client for end-to-end tests, with helpers that wait for scans and heals.
public final class NodeRestClient {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Duration TIMEOUT = Duration.ofMinutes(3);

  /// Need not cover a lease, since a restarted node resumes its tasks immediately.
  private static final Duration HEAL_TIMEOUT = Duration.ofSeconds(60);

  private static final Set<String> FINAL_SCAN_STATES = Set.of("Completed", "Cancelled", "Failed");
  private static final Set<String> FINAL_HEAL_STATES =
      Set.of("Completed", "Cancelled", "Failed", "Unrecoverable");

  private final String url;
  private final HttpClient http;
  private final @Nullable String token;

  public NodeRestClient(String url) {
    this(url, HttpClient.newBuilder());
  }

  public NodeRestClient(String url, HttpClient.Builder client) {
    this(url, client, null);
  }

  public NodeRestClient(String url, HttpClient.Builder client, @Nullable String token) {
    this.url = url;
    this.token = token;
    http = client.version(HttpClient.Version.HTTP_1_1).build();
  }

  private HttpRequest.Builder newRequest(String path) {
    var request = HttpRequest.newBuilder(URI.create(url + path));
    return token == null ? request : request.header("Authorization", "Bearer " + token);
  }

  public JsonNode get(String path) throws Exception {
    return send("GET", path, "");
  }

  public JsonNode post(String path, String body) throws Exception {
    return send("POST", path, body);
  }

  public JsonNode put(String path, String body) throws Exception {
    return send("PUT", path, body);
  }

  public JsonNode delete(String path) throws Exception {
    return send("DELETE", path, "");
  }

  public JsonNode patch(String path, String body) throws Exception {
    return send("PATCH", path, body);
  }

  /// Asserts the status code and returns the response body.
  public String expectError(String method, String path, int status) throws Exception {
    return expectError(method, path, "", status);
  }

  public String expectError(String method, String path, String body, int status) throws Exception {
    var request =
        newRequest(path)
            .method(
                method, body.isEmpty() ? BodyPublishers.noBody() : BodyPublishers.ofString(body))
            .header("Content-Type", "application/json")
            .timeout(TIMEOUT)
            .build();
    var response = http.send(request, BodyHandlers.ofString());
    assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
    return response.body();
  }

  /// Asserts success and returns the `data` field.
  private JsonNode send(String method, String path, String body) throws Exception {
    var request =
        newRequest(path)
            .method(
                method, body.isEmpty() ? BodyPublishers.noBody() : BodyPublishers.ofString(body))
            .header("Content-Type", "application/json")
            .timeout(TIMEOUT)
            .build();
    var response = http.send(request, BodyHandlers.ofString());
    assertThat(response.statusCode())
        .as("%s %s returned %s", method, path, response.body())
        .isBetween(200, 299);
    var tree = JSON.readTree(response.body());
    assertThat(tree.path("success").asBoolean()).isTrue();
    assertThat(tree.hasNonNull("timestamp")).isTrue();
    return tree.get("data");
  }

  public String text(String path) throws Exception {
    var request = newRequest(path).timeout(TIMEOUT).build();
    var response = http.send(request, BodyHandlers.ofString());
    assertThat(response.statusCode()).as(path).isEqualTo(200);
    return response.body();
  }

  /// Returns the body of `/readyz`, whatever its status.
  public String readiness() throws Exception {
    var request = HttpRequest.newBuilder(URI.create(url + "/readyz")).timeout(TIMEOUT).build();
    return http.send(request, BodyHandlers.ofString()).body();
  }

  public String startScan(String mode) throws Exception {
    var body = "{\"strategy\":{\"type\":\"Full\",\"mode\":\"" + mode + "\"}}";
    return post("/admin/scan/start", body).get("scan_id").asText();
  }

  public JsonNode scan(String id) throws Exception {
    return get("/admin/scan/" + id + "/status");
  }

  public JsonNode awaitScan(String id) {
    return await("the end of " + id)
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(100))
        .until(() -> scan(id), state -> FINAL_SCAN_STATES.contains(state.path("status").asText()));
  }

  public JsonNode awaitHeal(String id) {
    return await("the end of " + id)
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(100))
        .until(
            () -> get("/admin/heal/" + id + "/status"),
            state -> FINAL_HEAL_STATES.contains(state.path("status").asText()));
  }

  /// Waits for full redundancy, runs a deep scan and returns its issues.
  public List<String> deepScanIssues() throws Exception {
    awaitFullRedundancy();
    var state = awaitScan(startScan("Deep"));
    assertThat(state.path("status").asText()).isEqualTo("Completed");
    var issues = new ArrayList<String>();
    state.path("issues").forEach(issue -> issues.add(issue.toString()));
    return issues;
  }

  /// Waits until every object has all the shards of its layout.
  public void awaitFullRedundancy() {
    awaitFullRedundancy(HEAL_TIMEOUT);
  }

  public void awaitFullRedundancy(Duration timeout) {
    await("full redundancy")
        .atMost(timeout)
        .pollInterval(Duration.ofMillis(200))
        .ignoreExceptions()
        .untilAsserted(() -> {
          for (var bucket : get("/api/v1/durability").path("buckets")) {
            int parity = bucket.at("/layout/m").asInt();
            for (var spare : bucket.path("objects_by_spare").properties()) {
              assertThat(Integer.parseInt(spare.getKey()))
                  .as(bucket.toString())
                  .isGreaterThanOrEqualTo(parity);
            }
          }
        });
  }
}
