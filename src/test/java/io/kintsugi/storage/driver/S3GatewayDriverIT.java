package io.kintsugi.storage.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.s3client.S3ClientRequest;
import io.kintsugi.common.s3client.S3DriverSettings;
import io.kintsugi.common.s3client.S3HttpClient;
import io.kintsugi.core.Secret;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SharedNode;
import io.kintsugi.testing.S3SettingsBuilder;
import io.vertx.core.http.HttpMethod;
import java.io.IOException;
import java.net.URI;
import java.time.Clock;
import java.time.Duration;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;

/// Runs the driver conformance suite (B1) against another Kintsugi node's S3 gateway.
@Tag("long")
class S3GatewayDriverIT extends S3ServerConformance {
  private static RunningNode node;

  @BeforeAll
  static void start() throws IOException {
    node = SharedNode.get();
    var client = new S3HttpClient(vertx, nodeSettings(""), Clock.systemUTC());
    var created =
        FakeS3.await(
            client.send(
                S3ClientRequest.of(HttpMethod.PUT, ""),
                S3HttpClient.MAX_RESPONSE_BYTES,
                Duration.ofSeconds(30)));
    assertThat(created.status()).isEqualTo(200);
    client.close();
  }

  private static S3DriverSettings nodeSettings(String prefix) {
    return S3SettingsBuilder.defaults(
        URI.create(node.s3Url()),
        ExternalS3Server.BUCKET,
        prefix,
        new Secret("kintsugi"),
        new Secret("kintsugi-secret"));
  }

  @Override
  S3DriverSettings settings(String prefix) {
    return nodeSettings(prefix);
  }

  @Override
  long largeFileBytes() {
    return Boolean.getBoolean("kintsugi.long") ? 5L << 30 : super.largeFileBytes();
  }

  @Override
  boolean checksUploads() {
    return true;
  }

  @Override
  boolean checksRemovals() {
    return true;
  }
}
