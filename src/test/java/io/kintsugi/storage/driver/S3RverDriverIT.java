package io.kintsugi.storage.driver;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.storage.driver.s3.S3Driver;
import io.vertx.core.Vertx;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Runs the driver conformance suite (B1) against s3rver, which ignores conditional headers and has
/// non-standard ETags.
@Tag("long")
class S3RverDriverIT extends DriverConformance {
  private static final AtomicInteger ROOTS = new AtomicInteger();
  @TempDir private static Path directory;
  private static ExternalS3Server server;
  private static Vertx vertx;
  private String root = "";

  @BeforeAll
  static void start() throws Exception {
    vertx = Vertx.vertx();
    server = ExternalS3Server.startS3rver(directory);
  }

  @AfterAll
  static void stop() throws Exception {
    server.close();
    FakeS3.await(vertx.close());
  }

  @Override
  public StorageDriver newDriver() {
    root = "deep/down/" + ROOTS.incrementAndGet();
    return new S3Driver(vertx, server.settings(root + "/"));
  }

  @Override
  public StorageDriver newDriverForSameRoot() {
    return new S3Driver(vertx, server.settings(root + "/"));
  }

  @Override
  StorageDriver newDriverWithSmallParts() {
    return new S3Driver(vertx, server.settings(root + "/").withParts(5 << 20, 5 << 20));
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
  public boolean supportsRangeCopy() {
    return false;
  }

  @Override
  public @Nullable Path localRoot() {
    return null;
  }

  @Override
  void createSparseFile(String name, long sizeBytes, long[] markerOffsets) throws Exception {
    var file = server.bucketDirectory().resolve(root).resolve(name + "._S3rver_object");
    ExternalS3Server.createSparseFile(file, sizeBytes, markerOffsets);
    Files.writeString(file.resolveSibling(name + "._S3rver_object.md5"), "0".repeat(32));
    Files.writeString(file.resolveSibling(name + "._S3rver_metadata.json"), "{}");
  }

  @Override
  @Test
  @DisplayName("B10: missing range copy support is detected on first use")
  void reportsRangeCopySupport() throws Exception {
    driver.createRoot();
    var content = new byte[6 << 20];
    try (var file = driver.createReplacing("x", content.length)) {
      file.write(ByteBuffer.wrap(content));
      file.publish();
    }
    assertThat(driver.rangeCopySupport())
        .isInstanceOf(StorageDriver.RangeCopySupport.ServerSide.class);
    try (var file = driver.createAssembling("x", "x", content.length)) {
      assertThatThrownBy(() -> file.copy(0, content.length)).hasMessageContaining("501");
    }
    assertThat(driver.rangeCopySupport())
        .isInstanceOf(StorageDriver.RangeCopySupport.Unsupported.class);
    assertThat(driver.sizeOf("x")).isEqualTo(content.length);
  }

  /// s3rver writes in place and keeps a partial body when the client dies. The driver cannot
  /// prevent this; such a shard fails verification.
  @Override
  @Test
  void sweepsCrashedAssemblyOnceOld() throws Exception {
    driver.createRoot();
    var crashed = newDriverForSameRoot();
    var file = crashed.createAssembling("x", null, 12 << 20);
    file.write(ByteBuffer.allocate(6 << 20));
    crashed.close();
    var later = Instant.now().plus(Duration.ofHours(24));
    assertThat(TempFileCleanup.sweep(driver, later, Set.of(), _ -> false)).isZero();
  }

  /// s3rver overwrites in place, so concurrent reads can fail. Only the published content is
  /// checked.
  @Override
  @Test
  void replaceIsAtomicForReaders() throws Exception {
    driver.createRoot();
    for (int i = 1; i < 20; i++) {
      var content = String.valueOf(i % 10).repeat(1000).getBytes(UTF_8);
      try (var file = driver.createReplacing("x", content.length)) {
        file.write(ByteBuffer.wrap(content));
        file.publish();
      }
      assertThat(driver.readSmall("x", 2000)).isEqualTo(content);
    }
  }

  @Test
  void detectsMissingConditionalWrites() throws Exception {
    var s3 = (S3Driver) driver;
    driver.createRoot();
    assertThat(s3.detectedLimitations()).isEmpty();
    try (var file = driver.createNew("x", 1)) {
      file.write(ByteBuffer.allocate(1));
      file.flush();
    }
    assertThat(s3.detectedLimitations()).singleElement().asString().contains("conditional writes");
  }
}
