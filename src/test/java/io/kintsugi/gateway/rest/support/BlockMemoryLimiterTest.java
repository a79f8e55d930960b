package io.kintsugi.gateway.rest.support;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.gateway.rest.RestFixture;
import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.http.HttpClient;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the memory limit for concurrent block requests (C4).
class BlockMemoryLimiterTest extends RestFixture {
  private static final int BLOCK_BYTES = 200_000;

  @BeforeAll
  @Override
  public void deploy() {
    // The budget fits one block.
    var config = new JsonObject().put("blockBudgetBytes", 1L << 20);
    vertx.deployVerticle(TestVerticles.rest(config)).await();
    port = announcedPort();
    client = new RestTestClient(port);
  }

  private Socket startStalledUpload() throws IOException {
    var socket = new Socket(InetAddress.ofLiteral("127.0.0.1"), port);
    var head =
        "POST /api/v1/blocks HTTP/1.1\r\nHost: 127.0.0.1:%d\r\nContent-Length: %d\r\n\r\n"
            .formatted(port, BLOCK_BYTES);
    socket.getOutputStream().write((head + "x".repeat(1000)).getBytes(UTF_8));
    socket.getOutputStream().flush();
    return socket;
  }

  private static RestTestClient.Response post(RestTestClient from) {
    return from.call(
        "POST",
        "/api/v1/blocks",
        "x".repeat(BLOCK_BYTES),
        "Content-Type",
        "application/octet-stream");
  }

  /// Retries, because the stalled upload may not have reserved its memory yet.
  private static RestTestClient.Response postUntilRefused(RestTestClient from) {
    var response = post(from);
    while (response.json().getJsonObject("details").getString("hint") == null) {
      response = post(from);
    }
    return response;
  }

  @Test
  @DisplayName("requests over the budget are rejected until memory is released")
  void rejectsRequestsOverBudget() throws Exception {
    try (var first = startStalledUpload()) {
      assertThat(first.isConnected()).isTrue();
      var refused = postUntilRefused(client);
      assertThat(refused.status()).isEqualTo(503);
      assertThat(refused.json().getString("code")).isEqualTo("UNAVAILABLE");
      assertThat(refused.json().getJsonObject("details").getString("hint")).contains("S3");
      assertThat(refused.header("retry-after")).isEqualTo("1");
      assertThat(client.get("/api/v1/blocks/count").json().getJsonObject("details"))
          .as("a request that reserves no memory")
          .isNotEqualTo(refused.json().getJsonObject("details"));
    }
    // The request passes the limiter, then fails because no object store is deployed.
    var next = post(client);
    assertThat(next.json().getJsonObject("details").getString("hint")).isNull();
  }

  @Test
  @DisplayName("a rejection keeps an HTTP/2 connection open")
  void rejectionKeepsHttp2Connection() throws Exception {
    try (var first = startStalledUpload();
        var second = RestTestClient.http2(port)) {
      assertThat(first.isConnected()).isTrue();
      var refused = postUntilRefused(second);
      assertThat(refused.response().version()).isEqualTo(HttpClient.Version.HTTP_2);
      assertThat(refused.status()).isEqualTo(503);
      assertThat(refused.header("Connection")).isNull();
      assertThat(second.get("/livez").status()).isEqualTo(200);
    }
  }
}
