package io.kintsugi.storage.driver;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.s3client.S3DriverSettings;
import io.kintsugi.storage.driver.s3.S3Driver;
import io.kintsugi.testing.S3SettingsBuilder;
import io.vertx.core.Vertx;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// The driver conformance suite (B1) for an S3 server whose files can be reached only through S3.
abstract class S3ServerConformance extends DriverConformance {
  private static final AtomicInteger ROOTS = new AtomicInteger();

  static Vertx vertx;
  private String root = "";

  abstract S3DriverSettings settings(String prefix);

  @BeforeAll
  static void startVertx() {
    vertx = Vertx.vertx();
  }

  @AfterAll
  static void stopVertx() {
    FakeS3.await(vertx.close());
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
    return new S3Driver(
        vertx, new S3SettingsBuilder(settings(root)).withParts(5 << 20, 5 << 20).build());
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

  long largeFileBytes() {
    return 100L << 20;
  }

  /// The data must really be uploaded, so the file is smaller than on other backends.
  @Override
  @Test
  void readsLargeFileWithBoundedHeap() throws Exception {
    driver.createRoot();
    long size = largeFileBytes();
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

  /// Returns whether the server is known to check the condition of an upload.
  boolean checksUploads() {
    return false;
  }

  /// Returns whether the server is known to check the condition of a removal.
  boolean checksRemovals() {
    return false;
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 2 << 20})
  void lateUploadDoesNotReplaceANewerObject(int sizeBytes) throws Exception {
    driver.createRoot();
    write("k", "old");
    var oldTag = driver.stat("k").tag();
    driver.rewriteSmall("k", new byte[5]);

    if (checksUploads()) {
      assertFailsWith(DriverError.AlreadyExists.class, () -> replaceIfTagged(oldTag, sizeBytes));
      assertFailsWith(DriverError.AlreadyExists.class, () -> replaceIfTagged(null, sizeBytes));
    }
    assertThat(driver.sizeOf("k")).isEqualTo(5);

    replaceIfTagged(driver.stat("k").tag(), sizeBytes);
    assertThat(driver.sizeOf("k")).isEqualTo(sizeBytes);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 3, 2 << 20})
  void revokedUploadDoesNotReplaceANewerObjectWithTheSameEtag(int sizeBytes) throws Exception {
    driver.createRoot();
    write("k", "same");
    try (var next = newDriverForSameRoot();
        var late = stageRevocable(driver, "k", sizeBytes);
        var neighbour = stageRevocable(driver, "k2", sizeBytes);
        var own = stageRevocable(next, "k", sizeBytes)) {
      late.expectTarget(driver.stat("k").tag());

      next.abortForeignUploads("k", Duration.ZERO);
      next.rewriteSmall("k", "same".getBytes(UTF_8));

      assertThatThrownBy(late::publish).isInstanceOf(DriverException.class);
      assertThat(next.readSmall("k", 10)).asString(UTF_8).isEqualTo("same");
      neighbour.publish();
      own.publish();
      assertThat(next.sizeOf("k")).isEqualTo(sizeBytes);
    }
  }

  static StorageDriver.ReplaceHandle stageRevocable(StorageDriver owner, String name, int sizeBytes)
      throws DriverException {
    var file = owner.createReplacing(name, sizeBytes);
    file.write(ByteBuffer.allocate(sizeBytes));
    file.flush();
    file.makeRevocable();
    return file;
  }

  private void replaceIfTagged(@Nullable String tag, int sizeBytes) throws DriverException {
    try (var file = driver.createReplacing("k", sizeBytes)) {
      file.write(ByteBuffer.allocate(sizeBytes));
      file.expectTarget(tag);
      file.publish();
    }
  }

  @Test
  void lateRemovalDoesNotDeleteANewerObject() throws Exception {
    driver.createRoot();
    write("k", "old");
    var oldTag = Objects.requireNonNull(driver.stat("k").tag());
    driver.rewriteSmall("k", new byte[5]);

    if (checksRemovals()) {
      var late = driver.prepareRemoval("k", Duration.ofMinutes(1));
      assertFailsWith(DriverError.AlreadyExists.class, () -> late.remove(oldTag));
    }

    var removal = driver.prepareRemoval("k", Duration.ofMinutes(1));
    var tag = driver.stat("k").tag();
    var sent = new AtomicLong();
    driver.reportTrafficTo((requests, _, _) -> sent.addAndGet(requests));
    removal.remove(tag);
    assertThat(sent).as("the presigned request is accepted").hasValue(1);
    assertThat(driver.list("")).isEmpty();
  }

  @Test
  void expiredRemovalDoesNotDeleteANewerObjectWithTheSameEtag() throws Exception {
    driver.createRoot();
    write("k", "same");
    var tag = driver.stat("k").tag();
    var removal = driver.prepareRemoval("k", Duration.ofSeconds(1));
    // Servers count in whole seconds.
    Thread.sleep(Duration.ofMillis(2_100));

    assertFailsWith(DriverError.Timeout.class, () -> removal.remove(tag));
    assertThat(driver.list("")).containsExactly("k");
  }
}
