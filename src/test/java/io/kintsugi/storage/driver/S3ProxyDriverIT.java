package io.kintsugi.storage.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.storage.driver.s3.S3Driver;
import io.kintsugi.testing.S3SettingsBuilder;
import io.vertx.core.Vertx;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Runs the driver conformance suite (B1) against S3Proxy, which verifies signatures and follows S3
/// closely.
@Tag("long")
class S3ProxyDriverIT extends DriverConformance {
  private static final AtomicInteger ROOTS = new AtomicInteger();
  @TempDir private static Path directory;
  private static ExternalS3Server server;
  private static Vertx vertx;
  private String root = "";

  @BeforeAll
  static void start() throws Exception {
    vertx = Vertx.vertx();
    server = ExternalS3Server.startS3Proxy(directory);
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
    return new S3Driver(
        vertx,
        new S3SettingsBuilder(server.settings(root + "/")).withParts(5 << 20, 5 << 20).build());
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

  /// Objects above 512 MiB are copied in parts.
  @Test
  void movesLargeObjectWithMultipartCopy() throws Exception {
    driver.createRoot();
    long size = Boolean.getBoolean("kintsugi.long") ? 5L << 30 : 700L << 20;
    long[] markerOffsets = {0, 100, (512L << 20) - 3, 513L << 20, size - 6};
    createSparseFile("long", size, markerOffsets);
    driver.move("long", "moved/long");
    assertThat(driver.list("")).containsExactly("moved");
    assertThat(driver.sizeOf("moved/long")).isEqualTo(size);
    try (var file = driver.openRead("moved/long")) {
      for (long offset : markerOffsets) {
        assertThat(read(file, offset, 6)).as("at %d", offset).isEqualTo("marked");
        assertThat(read(file, offset + 6, 1)).isEqualTo(offset == size - 6 ? "" : "\0");
      }
    }
    driver.remove("moved/long");
  }

  @Test
  void writesLargeObjectWithBoundedHeap() throws Exception {
    driver.createRoot();
    long size = Boolean.getBoolean("kintsugi.long") ? 5L << 30 : 200L << 20;
    var chunk = ByteBuffer.allocateDirect(1 << 20);
    long before = usedHeap();
    try (var file = driver.createNew("long", size)) {
      for (long pos = 0; pos < size; pos += chunk.capacity()) {
        chunk.clear();
        chunk.putLong(0, pos);
        file.write(chunk);
        if (pos % (64 << 20) == 0) {
          assertThat(usedHeap() - before).as("heap growth in bytes").isLessThan(32L << 20);
        }
      }
      file.flush();
    }
    var found = ByteBuffer.allocate(8);
    try (var file = driver.openRead("long")) {
      for (long pos = 0; pos < size; pos += 37L << 20) {
        file.read(found.clear(), pos);
        assertThat(found.getLong(0)).isEqualTo(pos);
      }
    }
    driver.remove("long");
  }

  @Test
  void abortsOnlyOldOwnedUploads() throws Exception {
    driver.createRoot();
    var chunk = ByteBuffer.allocate(6 << 20);
    var now = Instant.now();
    try (var parts =
            new S3Driver(
                vertx,
                new S3SettingsBuilder(server.settings(root + "/"))
                    .withParts(5 << 20, 5 << 20)
                    .build());
        var ours = parts.createNew("ours", 12 << 20);
        var theirs = parts.createNew("theirs", 12 << 20)) {
      ours.write(chunk.clear());
      theirs.write(chunk.clear());
      assertThat(driver.abortStaleUploads(now.minusSeconds(3600), _ -> true)).isZero();
      assertThat(driver.abortStaleUploads(now.plusSeconds(3600), name -> name.equals("ours")))
          .isEqualTo(1);
      assertThat(driver.abortStaleUploads(now.plusSeconds(3600), name -> name.equals("ours")))
          .isZero();
      theirs.write(chunk.clear());
      theirs.flush();
    }
    assertThat(driver.sizeOf("theirs")).isEqualTo(12 << 20);
    assertFailsWith(DriverError.NotFound.class, () -> driver.sizeOf("ours"));
    driver.remove("theirs");
  }

  @Override
  void createSparseFile(String name, long sizeBytes, long[] markerOffsets) throws Exception {
    ExternalS3Server.createSparseFile(
        server.bucketDirectory().resolve(root).resolve(name), sizeBytes, markerOffsets);
  }
}
