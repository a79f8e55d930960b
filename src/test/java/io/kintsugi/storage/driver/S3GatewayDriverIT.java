package io.kintsugi.storage.driver;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.s3client.S3ClientRequest;
import io.kintsugi.common.s3client.S3DriverSettings;
import io.kintsugi.common.s3client.S3HttpClient;
import io.kintsugi.core.Secret;
import io.kintsugi.e2e.RunningNode;
import io.kintsugi.e2e.SharedNode;
import io.kintsugi.storage.driver.s3.S3Driver;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpMethod;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Runs the driver conformance suite (B1) against another Kintsugi node's S3 gateway.
/// [S3ProxyDriverIT] runs the same suite by default.
@Tag("long")
class S3GatewayDriverIT extends DriverConformance {
  private static final AtomicInteger ROOTS = new AtomicInteger();

  private static RunningNode node;
  private static Vertx vertx;
  private String root = "";

  @BeforeAll
  static void start() throws IOException {
    vertx = Vertx.vertx();
    node = SharedNode.get();
    var client = new S3HttpClient(vertx, settings(""), Clock.systemUTC());
    var created =
        FakeS3.await(
            client.send(
                S3ClientRequest.of(HttpMethod.PUT, ""),
                S3HttpClient.MAX_RESPONSE_BYTES,
                Duration.ofSeconds(30)));
    assertThat(created.status()).isEqualTo(200);
    client.close();
  }

  @AfterAll
  static void stop() {

    FakeS3.await(vertx.close());
  }

  private static S3DriverSettings settings(String prefix) {
    return S3DriverSettings.of(
        URI.create(node.s3Url()),
        ExternalS3Server.BUCKET,
        prefix,
        new Secret("kintsugi"),
        new Secret("kintsugi-secret"));
  }

  @Override
  public StorageDriver newDriver() {
    root = "deep/down/" + ROOTS.incrementAndGet() + "/";
    return newDriverForSameRoot();
  }

  @Override
  public StorageDriver newDriverForSameRoot() {
    return new S3Driver(vertx, settings(root));
  }

  @Override
  StorageDriver newDriverWithSmallParts() {
    return new S3Driver(vertx, settings(root).withParts(5 << 20, 5 << 20));
  }

  @Override
  boolean canReadStaged() {
    return false;
  }

  @Override
  public boolean canAppend() {
    return false;
  }

  @Override
  public @Nullable Path localRoot() {
    return null;
  }

  /// The data must really be uploaded, so only the long suite uses the full size.
  @Override
  @Test
  void readsLargeFileWithBoundedHeap() throws Exception {
    driver.createRoot();
    long size = Boolean.getBoolean("kintsugi.long") ? 5L << 30 : 100L << 20;
    long[] markerOffsets = {0, size / 2 - 3, size - 6};
    createSparseFile("big", size, markerOffsets);
    assertThat(driver.sizeOf("big")).isEqualTo(size);
    try (var file = driver.openRead("big")) {
      for (long offset : markerOffsets) {
        assertThat(read(file, offset, 6)).as("at %d", offset).isEqualTo("marked");
      }
    }
  }

  @Override
  void createSparseFile(String name, long sizeBytes, long[] markerOffsets) throws Exception {
    var chunk = ByteBuffer.allocate(1 << 20);
    try (var file = driver.createNew(name, sizeBytes)) {
      for (long pos = 0; pos < sizeBytes; pos += chunk.capacity()) {
        chunk = ByteBuffer.allocate(1 << 20);
        for (long offset : markerOffsets) {
          mark(chunk, Math.clamp(offset - pos, -6, chunk.capacity()));
        }
        file.write(chunk.limit((int) Math.min(chunk.capacity(), sizeBytes - pos)));
      }
      file.flush();
    }
  }

  private static void mark(ByteBuffer chunk, int pos) {
    var marker = "marked".getBytes(UTF_8);
    for (int i = 0; i < marker.length; i++) {
      if (pos + i >= 0 && pos + i < chunk.capacity()) {
        chunk.put(pos + i, marker[i]);
      }
    }
  }
}
