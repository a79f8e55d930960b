package io.kintsugi.storage.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.storage.driver.StorageDriver.RangeCopySupport;
import io.kintsugi.storage.driver.s3.S3Driver;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// The [StorageDriver] contract for assembling files from ranges of other files (B10).
public abstract class AssemblingConformance extends ListingConformance {
  private static final int MIB = 1 << 20;
  private static final int BASE_BYTES = 12 * MIB;

  public boolean supportsRangeCopy() {
    return true;
  }

  boolean canReadStaged() {
    return true;
  }

  private static byte[] random(long seed, int length) {
    var bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  private byte[] createBase() throws DriverException {
    var base = random(1, BASE_BYTES);
    driver.createRoot();
    driver.createDirectory("docs");
    try (var file = driver.createReplacing("docs/x", base.length)) {
      file.write(ByteBuffer.wrap(base));
      file.publish();
    }
    return base;
  }

  private byte[] content(String name, int length) throws DriverException {
    try (var file = driver.openRead(name)) {
      assertThat(file.sizeBytes()).isEqualTo(length);
      return content(file, length);
    }
  }

  private static byte[] content(StorageDriver.ReadHandle file, int length) throws DriverException {
    var bytes = ByteBuffer.allocate(length);
    assertThat(file.read(bytes, 0)).isEqualTo(length);
    return bytes.array();
  }

  @Test
  @DisplayName("B10: reports whether range copies are supported")
  void reportsRangeCopySupport() throws Exception {
    driver.createRoot();
    switch (driver.rangeCopySupport()) {
      case RangeCopySupport.ServerSide(var minPieceBytes, var maxPieces) -> {
        assertThat(supportsRangeCopy()).isTrue();
        assertThat(minPieceBytes).isBetween(1L, 5L << 20);
        assertThat(maxPieces).isGreaterThan(1000);
      }
      case RangeCopySupport.Unsupported(var reason) -> {
        assertThat(supportsRangeCopy()).isFalse();
        assertThat(reason).isNotBlank();
      }
    }
  }

  @Test
  @DisplayName("B10: assembles a replacement from base ranges and new bytes")
  void assemblesFromBaseRangesAndNewBytes() throws Exception {
    var base = createBase();
    if (!supportsRangeCopy()) {
      return;
    }
    var literal = random(2, 5 * MIB + 17);
    int length = 6 * MIB + 5 + literal.length + 5 * MIB + 3 + 100;
    var expected = ByteBuffer.allocate(length);
    expected.put(base, 6 * MIB - 5, 6 * MIB + 5);
    expected.put(literal).put(base, 1, 5 * MIB + 3).put(literal, 0, 100);
    try (var file = driver.createAssembling("docs/x", "docs/x", length)) {
      file.copy(6 * MIB - 5, 6 * MIB + 5);
      for (int pos = 0; pos < literal.length; pos += 700_000) {
        file.write(ByteBuffer.wrap(literal, pos, Math.min(700_000, literal.length - pos)));
      }
      file.flushAhead();
      file.copy(1, 5 * MIB + 3);
      file.write(ByteBuffer.wrap(literal, 0, 100));
      file.flush();
      assertStaged(file, expected.array());
      assertThat(Arrays.equals(content("docs/x", base.length), base)).isTrue();
      awaitTimestampTick();
      file.publish();
      assertPublished(file, length);
    }
    driver.flushDirectory("docs");
    assertThat(Arrays.equals(content("docs/x", length), expected.array())).isTrue();
    assertThat(driver.list("docs")).containsExactly("x");
  }

  /// Origins close a handle only after they have responded, so the next sync may come first.
  @Test
  @DisplayName("B10: the handle that published a file does not count as its writer")
  void publishedFileIsNotOpenForWriting() throws Exception {
    driver.createRoot();
    try (var file = driver.createReplacing("x", 1)) {
      file.write(ByteBuffer.allocate(1));
      file.publish();
      assertThat(driver.isOpenForWriting("x")).isFalse();
    }
    try (var file = driver.createAssembling("x", null, 1)) {
      file.write(ByteBuffer.allocate(1));
      file.publish();
      assertThat(driver.isOpenForWriting("x")).isFalse();
    }
  }

  private void assertStaged(StorageDriver.AssembleHandle file, byte[] expected)
      throws DriverException {
    try (var staged = file.openStaged()) {
      assertThat(staged != null).isEqualTo(canReadStaged());
      if (staged != null) {
        assertThat(staged.sizeBytes()).isEqualTo(expected.length);
        assertThat(Arrays.equals(content(staged, expected.length), expected)).isTrue();
      }
    }
  }

  private void assertPublished(StorageDriver.AssembleHandle file, long length)
      throws DriverException {
    var entry = file.publishedEntry();
    assertThat(entry).isNotNull().isEqualTo(driver.stat("docs/x"));
    assertThat(driver.stat("docs/x").sizeBytes()).isEqualTo(length);
  }

  /// publishedEntry() is reliable only after the timestamp granularity has elapsed.
  private void awaitTimestampTick() throws InterruptedException {
    long millis = driver.timestampGranularity().toMillis();
    assertThat(new CountDownLatch(1).await(millis, TimeUnit.MILLISECONDS)).isFalse();
  }

  @Test
  @DisplayName("sets the modification time, except on S3")
  void setsModificationTime() throws Exception {
    driver.createRoot();
    driver.createDirectory("docs");
    var time = Instant.parse("2020-02-03T04:05:06.789012345Z");
    try (var file = driver.createReplacing("docs/x", 5)) {
      file.write(bytes("hello"));
      file.setModifiedTime(time);
      file.publish();
    }
    try (var file = driver.createAssembling("docs/y", null, 5)) {
      file.write(bytes("hello"));
      file.flush();
      awaitTimestampTick();
      file.setModifiedTime(time);
      file.publish();
      assertThat(file.publishedEntry()).isNotNull().isEqualTo(driver.stat("docs/y"));
    }
    for (var name : new String[] {"docs/x", "docs/y"}) {
      var modified = driver.stat(name).modified();
      if (driver instanceof S3Driver) {
        assertThat(modified).isAfter(time.plus(Duration.ofDays(1)));
      } else {
        assertThat(modified).isBetween(time.truncatedTo(ChronoUnit.SECONDS), time);
      }
    }
  }

  @Test
  @DisplayName("B10: returns no published entry after another writer's change")
  void publishedEntryIsNullAfterOverwrite() throws Exception {
    createBase();
    try (var file = driver.createAssembling("docs/x", null, 3)) {
      file.write(bytes("one"));
      file.flush();
      awaitTimestampTick();
      file.publish();
      assertThat(file.publishedEntry()).isNotNull();
      driver.rewriteSmall("docs/x", bytes("two").array());
      assertThat(file.publishedEntry()).isNull();
    }
  }

  @Test
  @DisplayName("B10: an unpublished assembly leaves the old file and no temporary file")
  void unpublishedAssemblyLeavesOldFileIntact() throws Exception {
    var base = createBase();
    if (supportsRangeCopy()) {
      try (var file = driver.createAssembling("docs/x", "docs/x", 11 * MIB)) {
        file.copy(0, 6 * MIB);
        file.write(ByteBuffer.allocate(5 * MIB));
        file.flush();
        assertThat(file.publishedEntry()).isNull();
      }
    }
    try (var file = driver.createAssembling("docs/y", null, 10)) {
      file.write(ByteBuffer.allocate(10));
      assertFailsWith(DriverError.Io.class, () -> file.copy(0, 1));
    }
    assertThat(Arrays.equals(content("docs/x", base.length), base)).isTrue();
    assertThat(driver.list("docs")).containsExactly("x");
    assertFailsWith(
        DriverError.NotFound.class, () -> driver.createAssembling("docs/z", "docs/no", 1));
    assertThat(driver.list("docs")).containsExactly("x");
  }

  @Test
  @DisplayName("B10: a range past the end of the base produces no file")
  void rangePastEndOfBaseProducesNoFile() throws Exception {
    var base = createBase();
    if (!supportsRangeCopy()) {
      return;
    }
    try (var file = driver.createAssembling("docs/x", "docs/x", 6 * MIB)) {
      file.copy(BASE_BYTES - 10, 6 * MIB);
      file.flush();
      try (var staged = file.openStaged()) {
        if (staged != null) {
          assertThat(staged.sizeBytes()).isNotEqualTo(6 * MIB);
        }
      }
    } catch (DriverException e) {
      assertThat(e.error()).isNotInstanceOf(DriverError.Disconnected.class);
    }
    assertThat(Arrays.equals(content("docs/x", base.length), base)).isTrue();
  }

  @Test
  @DisplayName("B10: a crashed assembly is cleaned up once it is old")
  void sweepsCrashedAssemblyOnceOld() throws Exception {
    var base = createBase();
    var crashed = newDriverForSameRoot();
    var file =
        crashed.createAssembling("docs/x", supportsRangeCopy() ? "docs/x" : null, 2 * BASE_BYTES);
    file.write(ByteBuffer.allocate(6 * MIB));
    if (supportsRangeCopy()) {
      file.copy(0, 6 * MIB);
    }
    file.flush();
    crashed.close();
    assertThat(Arrays.equals(content("docs/x", base.length), base)).isTrue();
    assertThat(driver.list("docs", "", 10).entries()).hasSize(1);
    int tempFiles = driver.list("docs").size() - 1;
    var now = driver.stat("docs/x").modified();
    assertThat(sweep(now.minus(Duration.ofHours(24)))).isZero();
    assertThat(driver.list("docs")).hasSize(1 + tempFiles);
    assertThat(sweep(now.plus(Duration.ofHours(24)))).isEqualTo(tempFiles);
    assertThat(driver.list("docs")).containsExactly("x");
  }

  private int sweep(Instant before) throws DriverException {
    return TempFileCleanup.sweep(driver, before, Set.of(), _ -> false);
  }

  @Test
  @DisplayName("B1: multipart content is intact across part boundaries")
  void multipartContentIsIntact() throws Exception {
    driver.createRoot();
    int length = 11 * MIB + 7;
    for (long declaredSize : new long[] {length, -1}) {
      var content = random(declaredSize, length);
      try (var parts = newDriverWithSmallParts();
          var file = parts.createReplacing("docs/x", declaredSize)) {
        for (int pos = 0; pos < length; pos += 700_000) {
          file.write(ByteBuffer.wrap(content, pos, Math.min(700_000, length - pos)));
        }
        file.publish();
      }
      assertThat(Arrays.equals(content("docs/x", length), content)).isTrue();
      try (var file = driver.openRead("docs/x")) {
        for (int boundary : new int[] {5 * MIB, 10 * MIB, length}) {
          var actual = ByteBuffer.allocate(8);
          file.read(actual, boundary - 4);
          int end = Math.min(length, boundary + 4);
          assertThat(Arrays.copyOf(actual.array(), actual.position()))
              .as("around %d", boundary)
              .isEqualTo(Arrays.copyOfRange(content, boundary - 4, end));
        }
      }
      assertThat(driver.list("docs")).containsExactly("x");
    }
  }

  /// Simulates a second process.
  public abstract StorageDriver newDriverForSameRoot() throws Exception;

  /// Uses the same root and, for multipart backends, 5 MiB parts.
  StorageDriver newDriverWithSmallParts() throws Exception {
    return newDriverForSameRoot();
  }
}
