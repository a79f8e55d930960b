package io.kintsugi.gateway.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.checksum.Digests;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Tests idle clients and slow responses with short gateway timeouts (F2, F6).
@Tag("slow")
class S3TimeoutTest {
  private static final String UNSIGNED = "UNSIGNED-PAYLOAD";
  private static final int IDLE_MILLIS = 3_000;
  private static S3GatewayFixture gateway;
  private static S3Client s3;

  @BeforeAll
  static void start() {
    gateway =
        new S3GatewayFixture(
            new JsonObject().put("idleMillis", IDLE_MILLIS).put("keepAliveMillis", 200));
    s3 = gateway.client();
    s3.createBucket(b -> b.bucket("b-1"));
  }

  @AfterAll
  static void stop() {
    s3.close();
    gateway.close();
  }

  private static RawS3Client connect() throws IOException {
    return new RawS3Client(gateway.port);
  }

  /// Uses a new connection, because the gateway may be about to close pooled ones.
  private static void put(String key, int length) throws IOException {
    try (var client = connect()) {
      var headers = Map.of("Content-Length", "" + length);
      client.send(client.signedHead("PUT", "/b-1/" + key, UNSIGNED, headers));
      client.send(new byte[length]);
      assertThat(client.receive().status()).isEqualTo(200);
    }
  }

  @Test
  void stalledUploadTimesOutAndStoresNothing() throws Exception {
    try (var client = connect()) {
      client.send(
          client.signedHead("PUT", "/b-1/stalled", UNSIGNED, Map.of("Content-Length", "1000000")));
      client.send(new byte[500_000]);
      assertThat(client.receive().body()).contains("<Code>RequestTimeout</Code>");
    }
    gateway.storage.awaitEvent("put stalled");
    assertThat(s3.listObjectsV2(b -> b.bucket("b-1").prefix("stalled")).contents()).isEmpty();
  }

  @Test
  void stalledDownloadAppliesBackpressureAndTimesOut() throws Exception {
    put("slow", 60_000_000);
    long before = gateway.storage.sentBytes.get();
    try (var client = new RawS3Client(gateway.port, 32 * 1024)) {
      client.send(client.signedHead("GET", "/b-1/slow", Digests.EMPTY_SHA256, Map.of()));
      gateway.storage.awaitEvent("get slow");
    }
    assertThat(gateway.storage.sentBytes.get() - before).isLessThan(20_000_000);
  }

  /// Reads for longer than the idle timeout, and too slowly for the kernel to signal writability.
  @Test
  void slowDownloadCompletes() throws Exception {
    int length = 8_000_000;
    put("slowly", length);
    try (var client = new RawS3Client(gateway.port, 32 * 1024)) {
      var closeHeader = Map.of("Connection", "close");
      client.send(client.signedHead("GET", "/b-1/slowly", Digests.EMPTY_SHA256, closeHeader));
      var response = client.socket.getInputStream();
      int receivedBytes = 0;
      for (int waited = 0; waited < 2 * IDLE_MILLIS; waited += 100) {
        receivedBytes += response.readNBytes(10_000).length;
        gateway.vertx.timer(100, TimeUnit.MILLISECONDS).await(5, TimeUnit.SECONDS);
      }
      assertThat(receivedBytes + response.readAllBytes().length).isGreaterThan(length);
    }
  }

  @Test
  void closesConnectionWithIncompleteRequest() throws IOException {
    try (var client = connect()) {
      client.send("GET / HTTP/1.1\r\nHost: x\r\n");
      assertThat(client.isClosed()).isTrue();
    }
  }

  @Test
  void slowCopySendsKeepAliveAndReportsFailure() throws Exception {
    put("source", 10);
    var copied =
        s3.copyObject(b ->
            b.sourceBucket("b-1")
                .sourceKey("source")
                .destinationBucket("b-1")
                .destinationKey("fault/slow"));
    assertThat(copied.copyObjectResult().eTag())
        .isEqualTo("\"" + S3FakeStorage.md5(new byte[10]) + "\"");
    assertThatThrownBy(() ->
            s3.copyObject(b ->
                b.sourceBucket("b-1")
                    .sourceKey("source")
                    .destinationBucket("b-1")
                    .destinationKey("fault/slow-not")))
        .isInstanceOfSatisfying(
            S3Exception.class,
            e -> assertThat(e.awsErrorDetails().errorCode()).isEqualTo("SlowDown"));
    try (var client = connect()) {
      var headers = Map.of("Content-Length", "0", "x-amz-copy-source", "/b-1/source");
      client.send(client.signedHead("PUT", "/b-1/fault/slow-ever", Digests.EMPTY_SHA256, headers));
      assertThat(client.receive().headers())
          .as("headers are sent before the outcome is known")
          .containsEntry("transfer-encoding", "chunked")
          .containsEntry("x-amz-version-id", "new")
          .containsEntry("x-amz-copy-source-version-id", "old");
    }
  }

  @Test
  void documentThatTricklesInTimesOut() throws Exception {
    try (var client = connect()) {
      client.send(
          client.signedHead("PUT", "/b-1?policy", UNSIGNED, Map.of("Content-Length", "40")));
      for (int sent = 0; sent < 40 && client.socket.getInputStream().available() == 0; sent++) {
        client.send(" ");
        gateway.vertx.timer(IDLE_MILLIS / 6, TimeUnit.MILLISECONDS).await(5, TimeUnit.SECONDS);
      }
      assertThat(client.receive().body()).contains("<Code>RequestTimeout</Code>");
    }
  }
}
