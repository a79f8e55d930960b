package io.kintsugi.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.driver.StorageDriver.Copying;
import io.kintsugi.driver.s3.S3Driver;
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
  private static final int MEBI = 1 << 20;
  private static final int BASE_BYTES = 12 * MEBI;

  public boolean copiesRanges() {
    return true;
  }

  boolean showsUnpublished() {
    return true;
  }

  private static byte[] random(long seed, int length) {
    var bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  private byte[] plantBase() throws DriverException {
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

  private static byte[] content(StorageDriver.Reading file, int length) throws DriverException {
    var bytes = ByteBuffer.allocate(length);
    assertThat(file.read(bytes, 0)).isEqualTo(length);
    return bytes.array();
  }

  @Test
  @DisplayName("B10: reports whether range copies are supported")
  void itSaysWhetherItCopiesRangesByItself() throws Exception {
    driver.createRoot();
    switch (driver.copying()) {
      case Copying.Within(var least, var most) -> {
        assertThat(copiesRanges()).isTrue();
        assertThat(least).isBetween(1L, 5L << 20);
        assertThat(most).isGreaterThan(1000);
      }
      case Copying.Never(var why) -> {
        assertThat(copiesRanges()).isFalse();
        assertThat(why).isNotBlank();
      }
    }
  }

  @Test
  @DisplayName("B10: assembles a replacement from base ranges and new bytes")
  void aFileIsPutTogetherOfRangesOfAnotherAndOfNewBytes() throws Exception {
    var base = plantBase();
    if (!copiesRanges()) {
      return;
    }
    var fresh = random(2, 5 * MEBI + 17);
    int length = 6 * MEBI + 5 + fresh.length + 5 * MEBI + 3 + 100;
    var expected = ByteBuffer.allocate(length);
    expected.put(base, 6 * MEBI - 5, 6 * MEBI + 5);
    expected.put(fresh).put(base, 1, 5 * MEBI + 3).put(fresh, 0, 100);
    try (var file = driver.createAssembling("docs/x", "docs/x", length)) {
      file.copy(6 * MEBI - 5, 6 * MEBI + 5);
      for (int at = 0; at < fresh.length; at += 700_000) {
        file.write(ByteBuffer.wrap(fresh, at, Math.min(700_000, fresh.length - at)));
      }
      file.flushAhead();
      file.copy(1, 5 * MEBI + 3);
      file.write(ByteBuffer.wrap(fresh, 0, 100));
      file.flush();
      assertShown(file, expected.array());
      assertThat(Arrays.equals(content("docs/x", base.length), base)).isTrue();
      awaitGrain();
      file.publish();
      assertPublished(file, length);
    }
    driver.flushDirectory("docs");
    assertThat(Arrays.equals(content("docs/x", length), expected.array())).isTrue();
    assertThat(driver.list("docs")).containsExactly("x");
  }

  private void assertShown(StorageDriver.Assembling file, byte[] expected) throws DriverException {
    try (var shown = file.written()) {
      assertThat(shown != null).isEqualTo(showsUnpublished());
      if (shown != null) {
        assertThat(shown.sizeBytes()).isEqualTo(expected.length);
        assertThat(Arrays.equals(content(shown, expected.length), expected)).isTrue();
      }
    }
  }

  private void assertPublished(StorageDriver.Assembling file, long length) throws DriverException {
    var told = file.published();
    assertThat(told).isNotNull().isEqualTo(driver.stat("docs/x"));
    assertThat(driver.stat("docs/x").sizeBytes()).isEqualTo(length);
  }

  /// publishedEntry() is reliable only after the timestamp granularity has elapsed.
  private void awaitGrain() throws InterruptedException {
    long millis = driver.timeGrain().toMillis();
    assertThat(new CountDownLatch(1).await(millis, TimeUnit.MILLISECONDS)).isFalse();
  }

  @Test
  @DisplayName("sets the modification time, except on S3")
  void aFileBearsTheTimeThatItIsToldTo() throws Exception {
    driver.createRoot();
    driver.createDirectory("docs");
    var time = Instant.parse("2020-02-03T04:05:06.789012345Z");
    try (var file = driver.createReplacing("docs/x", 5)) {
      file.write(bytes("hello"));
      file.date(time);
      file.publish();
    }
    try (var file = driver.createAssembling("docs/y", null, 5)) {
      file.write(bytes("hello"));
      file.flush();
      awaitGrain();
      file.date(time);
      file.publish();
      assertThat(file.published()).isNotNull().isEqualTo(driver.stat("docs/y"));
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
  void whatSomebodyElseWroteAfterItIsNotToldAsPublished() throws Exception {
    plantBase();
    try (var file = driver.createAssembling("docs/x", null, 3)) {
      file.write(bytes("one"));
      file.flush();
      awaitGrain();
      file.publish();
      assertThat(file.published()).isNotNull();
      driver.rewriteSmall("docs/x", bytes("two").array());
      assertThat(file.published()).isNull();
    }
  }

  @Test
  @DisplayName("B10: an unpublished assembly leaves the old file and no temporary file")
  void whatWasNotPublishedLeavesTheOldFileWhole() throws Exception {
    var base = plantBase();
    if (copiesRanges()) {
      try (var file = driver.createAssembling("docs/x", "docs/x", 11 * MEBI)) {
        file.copy(0, 6 * MEBI);
        file.write(ByteBuffer.allocate(5 * MEBI));
        file.flush();
        assertThat(file.published()).isNull();
      }
    }
    try (var file = driver.createAssembling("docs/y", null, 10)) {
      file.write(ByteBuffer.allocate(10));
      assertFault(DriverError.Io.class, () -> file.copy(0, 1));
    }
    assertThat(Arrays.equals(content("docs/x", base.length), base)).isTrue();
    assertThat(driver.list("docs")).containsExactly("x");
    assertFault(DriverError.NotFound.class, () -> driver.createAssembling("docs/z", "docs/no", 1));
    assertThat(driver.list("docs")).containsExactly("x");
  }

  @Test
  @DisplayName("B10: a range past the end of the base produces no file")
  void rangesBeyondTheEndMakeNoFile() throws Exception {
    var base = plantBase();
    if (!copiesRanges()) {
      return;
    }
    try (var file = driver.createAssembling("docs/x", "docs/x", 6 * MEBI)) {
      file.copy(BASE_BYTES - 10, 6 * MEBI);
      file.flush();
      try (var shown = file.written()) {
        if (shown != null) {
          assertThat(shown.sizeBytes()).isNotEqualTo(6 * MEBI);
        }
      }
    } catch (DriverException e) {
      assertThat(e.fault()).isNotInstanceOf(DriverError.Disconnected.class);
    }
    assertThat(Arrays.equals(content("docs/x", base.length), base)).isTrue();
  }

  @Test
  @DisplayName("B10: a crashed assembly is cleaned up once it is old")
  void whatADeadProcessLeftIsSweptAwayOnceItIsOld() throws Exception {
    var base = plantBase();
    var died = newDriverOfTheSameRoot();
    var file = died.createAssembling("docs/x", copiesRanges() ? "docs/x" : null, 2 * BASE_BYTES);
    file.write(ByteBuffer.allocate(6 * MEBI));
    if (copiesRanges()) {
      file.copy(0, 6 * MEBI);
    }
    file.flush();
    died.close();
    assertThat(Arrays.equals(content("docs/x", base.length), base)).isTrue();
    assertThat(driver.list("docs", "", 10).entries()).hasSize(1);
    int left = driver.list("docs").size() - 1;
    var now = driver.stat("docs/x").modified();
    assertThat(swept(now.minus(Duration.ofHours(24)))).isZero();
    assertThat(driver.list("docs")).hasSize(1 + left);
    assertThat(swept(now.plus(Duration.ofHours(24)))).isEqualTo(left);
    assertThat(driver.list("docs")).containsExactly("x");
  }

  private int swept(Instant before) throws DriverException {
    return TempFileCleanup.sweep(driver, before, Set.of(), _ -> false);
  }

  @Test
  @DisplayName("B1: multipart content is intact across part boundaries")
  void whatIsPublishedInPartsIsWhole() throws Exception {
    driver.createRoot();
    int length = 11 * MEBI + 7;
    for (long told : new long[] {length, -1}) {
      var content = random(told, length);
      try (var parts = newDriverOfSmallParts();
          var file = parts.createReplacing("docs/x", told)) {
        for (int at = 0; at < length; at += 700_000) {
          file.write(ByteBuffer.wrap(content, at, Math.min(700_000, length - at)));
        }
        file.publish();
      }
      assertThat(Arrays.equals(content("docs/x", length), content)).isTrue();
      try (var file = driver.openRead("docs/x")) {
        for (int border : new int[] {5 * MEBI, 10 * MEBI, length}) {
          var found = ByteBuffer.allocate(8);
          file.read(found, border - 4);
          int end = Math.min(length, border + 4);
          assertThat(Arrays.copyOf(found.array(), found.position()))
              .as("around %d", border)
              .isEqualTo(Arrays.copyOfRange(content, border - 4, end));
        }
      }
      assertThat(driver.list("docs")).containsExactly("x");
    }
  }

  /// Simulates a second process.
  public abstract StorageDriver newDriverOfTheSameRoot() throws Exception;

  /// Uses the same root and, for multipart backends, 5 MiB parts.
  StorageDriver newDriverOfSmallParts() throws Exception {
    return newDriverOfTheSameRoot();
  }
}
