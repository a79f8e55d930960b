package io.kintsugi.gateway.s3;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.core.LogCapture;
import io.kintsugi.gateway.requests.RequestRecorder;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/// Tests that the gateway refuses requests that would cost far more than it takes to send them.
class S3RequestCostTest {
  private static final String HOST = " HTTP/1.1\r\nHost: localhost\r\n";
  private static S3GatewayFixture gateway;

  @BeforeAll
  static void start() throws IOException {
    gateway = new S3GatewayFixture();
    assertThat(signed("PUT", "/b-1", "").status()).isEqualTo(200);
  }

  @AfterAll
  static void stop() {
    gateway.close();
  }

  @Test
  void preflightAsksForALimitedNumberOfHeaders() throws IOException {
    var rule =
        "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET"
            + "</AllowedMethod><AllowedHeader>X-*</AllowedHeader></CORSRule></CORSConfiguration>";
    assertThat(signed("PUT", "/b-1?cors", rule).status()).isEqualTo(200);
    var preflight =
        "OPTIONS /b-1/k"
            + HOST
            + "Origin: http://localhost\r\nAccess-Control-Request-Method: GET\r\n"
            + "Access-Control-Request-Headers: ";

    assertThat(send(preflight + repeat(128, i -> "x-" + i + ",") + "\r\n\r\n").status())
        .isEqualTo(200);
    assertThat(send(preflight + repeat(129, i -> "x-" + i + ",") + "\r\n\r\n").status())
        .isEqualTo(400);
  }

  @Test
  void xmlIsLimitedWhileItIsRead() throws IOException {
    var entry = "<Object><Key>k</Key></Object></Delete>";
    IntFunction<String> namespace = i -> " xmlns:n" + i + "='u'";
    var documents =
        Map.of(
            "<Delete>" + "<a/>".repeat(20_000) + entry, "too many elements",
            "<Delete>" + "<!---->".repeat(20_000) + entry, "too many elements",
            "<Delete" + repeat(20, namespace) + ">" + entry, "too many attributes",
            "<Delete" + repeat(20_000, namespace) + ">" + entry, "too long");
    for (var document : documents.entrySet()) {
      assertThat(signed("POST", "/b-1?delete", document.getKey()).body())
          .contains("MalformedXML", document.getValue());
    }
  }

  @Test
  void largestDeleteRequestIsAccepted() throws IOException {
    var keys = repeat(1_000, i -> "<Object><Key>" + "&#97;".repeat(700) + i + "</Key></Object>");
    assertThat(signed("POST", "/b-1?delete", "<Delete>" + keys + "</Delete>").status())
        .isEqualTo(200);
  }

  @Test
  void signedHeaderCannotBeRepeated() throws IOException {
    try (var client = new RawS3Client(gateway.port)) {
      var head = client.signedHead("GET", "/b-1", Digests.EMPTY_SHA256, Map.of());
      client.send(head.replace("SignedHeaders=", "SignedHeaders=host;"));
      assertThat(client.receive().body()).contains("AuthorizationHeaderMalformed");
    }
  }

  @Test
  void queryHasALimitedNumberOfParameters() throws IOException {
    assertThat(send("GET /b-1?" + "a&".repeat(513) + HOST + "\r\n").body()).contains("InvalidURI");
  }

  @Test
  void bodyOfTinyChunksIsRefused() throws IOException {
    int length = 100_000;
    var body = "1\r\nx\r\n".repeat(length) + "0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n";
    var headers =
        Map.of(
            "Content-Length", "" + body.length(),
            "x-amz-decoded-content-length", "" + length,
            "x-amz-trailer", "x-amz-checksum-crc32");
    try (var client = new RawS3Client(gateway.port)) {
      client.send(
          client.signedHead("PUT", "/b-1/k", "STREAMING-UNSIGNED-PAYLOAD-TRAILER", headers) + body);
      assertThat(client.receive().body()).contains("chunks of the body are too small");
    }
  }

  @Test
  void errorsThatAClientCausesAreLoggedBrieflyAndNotAll() throws IOException {
    int requests = 400;
    try (var log = LogCapture.of(RequestRecorder.class);
        var client = new RawS3Client(gateway.port)) {
      for (int i = 0; i < requests; i++) {
        client.send("DELETE /b-1?" + "a".repeat(4_000) + HOST + "\r\n");
        assertThat(client.receive().status()).isEqualTo(501);
      }
      assertThat(log.all())
          .hasSizeBetween(100, requests - 1)
          .allMatch(line -> line.getString("message").length() < 1_200);
    }
  }

  @Test
  void queuedWorkIsDroppedWhenItsClientLeaves() throws Exception {
    assertThat(signed("PUT", "/b-1/kept", "x").status()).isEqualTo(200);
    var document = "<Delete>" + " ".repeat(10_000) + "<Object><Key>%s</Key></Object></Delete>";
    var body = document.replace("%s", "kept");
    var headers = Map.of("Content-Length", "" + body.length(), "Expect", "100-continue");
    var pool = gateway.vertx.createSharedWorkerExecutor("compute");
    var release = new CountDownLatch(1);
    for (int i = 0; i < Runtime.getRuntime().availableProcessors(); i++) {
      pool.executeBlocking(() -> release.await(1, TimeUnit.MINUTES), false);
    }
    try (var client = new RawS3Client(gateway.port)) {
      client.send(client.signedHead("POST", "/b-1?delete", Digests.sha256Hex(body), headers));
      assertThat(client.receive().status()).isEqualTo(100);
      client.send(body);
      client.socket.shutdownOutput();
      assertThat(client.isClosed()).isTrue();
      // Passes through the event loops of both instances, after the disconnect.
      signed("GET", "/b-1/kept", "");
      signed("GET", "/b-1/kept", "");
    } finally {
      release.countDown();
    }

    assertThat(signed("POST", "/b-1?delete", document.replace("%s", "other")).status())
        .isEqualTo(200);
    assertThat(signed("GET", "/b-1/kept", "").status()).isEqualTo(200);
  }

  private static String repeat(int count, IntFunction<String> text) {
    return IntStream.range(0, count).mapToObj(text).collect(Collectors.joining());
  }

  private static RawS3Client.Response send(String request) throws IOException {
    try (var client = new RawS3Client(gateway.port)) {
      client.send(request);
      return client.receive();
    }
  }

  private static RawS3Client.Response signed(String method, String target, String body)
      throws IOException {
    try (var client = new RawS3Client(gateway.port)) {
      var length = Map.of("Content-Length", "" + body.length());
      client.send(client.signedHead(method, target, Digests.sha256Hex(body), length) + body);
      return client.receive();
    }
  }
}
