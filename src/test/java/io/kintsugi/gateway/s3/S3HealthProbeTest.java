package io.kintsugi.gateway.s3;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.gateway.s3.RawS3Client.Response;
import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests MinIO's health probes on a gateway whose node does not report its state (F6).
class S3HealthProbeTest {
  private static final S3GatewayFixture GATEWAY = new S3GatewayFixture();

  @AfterAll
  static void stop() {
    GATEWAY.close();
  }

  private static Response probe(String method, String host, String path) throws IOException {
    try (var client = new RawS3Client(GATEWAY.port)) {
      client.send(method + " /minio/health/" + path + " HTTP/1.1\r\nHost: " + host + "\r\n\r\n");
      return client.receive(method.equals("HEAD"));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "live, 200",
    "ready, 503",
    "cluster, 503",
    "cluster/read, 503",
    "cluster?maintenance=true, 412"
  })
  void unknownStateIsOnlyAlive(String path, int status) throws IOException {
    assertThat(probe("HEAD", "storage", path).status()).isEqualTo(status);
    var response = probe("GET", "storage", path);
    assertThat(response.status()).isEqualTo(status);
    assertThat(response.body()).isEmpty();
    assertThat(GATEWAY.scrape()).doesNotContainPattern("kintsugi_s3_requests.*5xx");
  }

  @Test
  void otherRequestsReachTheBucket() throws IOException {
    assertThat(probe("GET", "b-1.s3.test", "live").body()).contains("<Error>");
    assertThat(probe("DELETE", "storage", "live").body()).contains("<Error>");
    try (var client = new RawS3Client(GATEWAY.port)) {
      client.send(client.signedHead("GET", "/minio/health/live", Digests.EMPTY_SHA256, Map.of()));
      assertThat(client.receive().body()).contains("NoSuchBucket");
    }
  }
}
