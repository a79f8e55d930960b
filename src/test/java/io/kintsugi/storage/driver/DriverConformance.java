package io.kintsugi.storage.driver;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.InstanceOfAssertFactories.type;
import static org.awaitility.Awaitility.await;

import io.kintsugi.storage.driver.watch.DirectoryWatchers;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/// The contract that every [StorageDriver] must satisfy (B1). Each backend has a subclass.
public abstract class DriverConformance extends AssemblingConformance {
  public abstract boolean canAppend();

  @Test
  void missingRootIsNeverCreatedImplicitly() throws Exception {
    assertFailsWith(DriverError.NotFound.class, () -> driver.identity());
    assertFailsWith(DriverError.NotFound.class, () -> driver.list(""));
    assertFailsWith(DriverError.NotFound.class, () -> driver.createNew("objects/0a1/x"));
    assertFailsWith(DriverError.NotFound.class, () -> driver.createDirectory("objects"));
    assertFailsWith(DriverError.NotFound.class, () -> driver.createSmall("marker", new byte[] {1}));
    assertFailsWith(DriverError.NotFound.class, () -> driver.identity());
  }

  @Test
  void newRootIsEmptyWithStableIdentity() throws Exception {
    driver.createRoot();
    assertThat(driver.list("")).isEmpty();
    var identity = driver.identity();
    driver.createSmall("marker", new byte[] {1});
    driver.createRoot();
    assertThat(driver.identity()).isEqualTo(identity);
  }

  @Test
  void readsWrittenDataAtAnyPosition() throws Exception {
    driver.createRoot();
    driver.createDirectory("objects");
    write("objects/0a1/x", "hello ", "world");
    try (var file = driver.openRead("objects/0a1/x")) {
      assertThat(file.sizeBytes()).isEqualTo(11);
      assertThat(read(file, 6, 5)).isEqualTo("world");
      assertThat(read(file, 0, 2)).isEqualTo("he");
      assertThat(read(file, 8, 100)).isEqualTo("rld");
      assertThat(read(file, 11, 4)).isEmpty();
      assertThat(read(file, 99, 4)).isEmpty();
    }
    assertThat(driver.sizeOf("objects/0a1/x")).isEqualTo(11);
    assertThat(driver.list("objects")).containsExactly("0a1");
    assertThat(driver.list("objects/0a1")).containsExactly("x");
  }

  @Test
  void bufferIsReusableAfterWrite() throws Exception {
    driver.createRoot();
    driver.createDirectory("objects");
    var block = new byte[256 * 1024];
    var all = new byte[4 * block.length];
    new Random(3).nextBytes(all);

    try (var file = driver.createNew("objects/0a1/x", all.length)) {
      for (int pos = 0; pos < all.length; pos += block.length) {
        System.arraycopy(all, pos, block, 0, block.length);
        file.write(ByteBuffer.wrap(block).asReadOnlyBuffer());
        Arrays.fill(block, (byte) 0);
      }
      file.flush();
    }

    assertThat(driver.readSmall("objects/0a1/x", all.length)).isEqualTo(all);
  }

  @Test
  void createRejectsExistingName() throws Exception {
    driver.createRoot();
    driver.createDirectory("objects");
    write("objects/0a1/x", "first");
    assertFailsWith(DriverError.AlreadyExists.class, () -> write("objects/0a1/x", "second"));
    assertFailsWith(
        DriverError.AlreadyExists.class, () -> driver.createSmall("objects/0a1/x", new byte[] {1}));
    assertThat(driver.readSmall("objects/0a1/x", 100)).isEqualTo("first".getBytes(UTF_8));
  }

  @Test
  void createsOnlyImmediateParent() throws Exception {
    driver.createRoot();
    assertFailsWith(DriverError.NotFound.class, () -> driver.createNew("objects/0a1/x"));
    assertThat(driver.list("")).isEmpty();
  }

  @Test
  void missingPathsFailWithNotFound() throws Exception {
    driver.createRoot();
    driver.createDirectory("objects");
    assertFailsWith(DriverError.NotFound.class, () -> driver.openRead("objects/0a1/x"));
    assertFailsWith(DriverError.NotFound.class, () -> driver.sizeOf("objects/0a1/x"));
    assertFailsWith(DriverError.NotFound.class, () -> driver.list("objects/0a1"));
    assertFailsWith(DriverError.NotFound.class, () -> driver.readSmall("marker", 10));
    assertFailsWith(
        DriverError.NotFound.class, () -> driver.rewriteSmall("marker", new byte[] {1}));
    assertFailsWith(DriverError.NotFound.class, () -> driver.flushDirectory("objects/0a1"));
  }

  @Test
  void readsAndRewritesSmallFiles() throws Exception {
    driver.createRoot();
    driver.createSmall("marker", "abcdef".getBytes(UTF_8));
    assertThat(driver.readSmall("marker", 3)).isEqualTo("abc".getBytes(UTF_8));
    driver.rewriteSmall("marker", "xy".getBytes(UTF_8));
    assertThat(driver.readSmall("marker", 100)).isEqualTo("xy".getBytes(UTF_8));
  }

  @Test
  void removeIsIdempotent() throws Exception {
    driver.createRoot();
    driver.createDirectory("objects");
    write("objects/0a1/x", "x");
    write("objects/0a1/y", "y");
    driver.remove("objects/0a1/x");
    driver.remove("objects/0a1/x");
    driver.flushDirectory("objects/0a1");
    assertThat(driver.list("objects/0a1")).containsExactly("y");
    driver.remove("objects/0a2/never");
  }

  @Test
  void moveRenamesWithoutOverwriting() throws Exception {
    driver.createRoot();
    driver.createDirectory("objects");
    write("objects/0a1/x", "x");
    driver.move("objects/0a1/x", "quarantine/x");
    driver.flushDirectory("quarantine");
    driver.flushDirectory("objects/0a1");
    assertThat(driver.list("objects/0a1")).isEmpty();
    assertThat(driver.readSmall("quarantine/x", 10)).isEqualTo("x".getBytes(UTF_8));

    write("objects/0a1/x", "another");
    assertFailsWith(
        DriverError.AlreadyExists.class, () -> driver.move("objects/0a1/x", "quarantine/x"));
    assertThat(driver.readSmall("quarantine/x", 10)).isEqualTo("x".getBytes(UTF_8));
    assertFailsWith(DriverError.NotFound.class, () -> driver.move("objects/0a1/z", "quarantine/z"));
    assertThat(driver.list("quarantine")).containsExactly("x");
  }

  @Test
  void rejectsPathsOutsideRoot() throws Exception {
    driver.createRoot();
    for (var name : new String[] {"../x", "objects/../../x", "/etc/passwd", "a//b", "./a"}) {
      assertThatThrownBy(() -> driver.openRead(name)).isInstanceOf(DriverException.class);
      assertThatThrownBy(() -> driver.createNew(name)).isInstanceOf(DriverException.class);
    }
  }

  @Test
  void reportsCapacity() throws Exception {
    driver.createRoot();
    var space = driver.space();
    assertThat(space.totalBytes()).isPositive();
    assertThat(space.freeBytes()).isBetween(0L, space.totalBytes());
    assertThat(space.freeInodes()).isGreaterThanOrEqualTo(-1);
    assertThat(driver.isWritable("")).isTrue();
    assertThat(driver.isWritable("objects")).isFalse();
  }

  @Test
  void uncachedReadsMatchAtAnyPosition() throws Exception {
    driver.createRoot();
    driver.createDirectory("objects");
    var content = new byte[3_000_001];
    new Random(1).nextBytes(content);
    try (var file = driver.createNew("objects/0a1/x")) {
      file.write(ByteBuffer.wrap(content));
      file.flush();
    }
    try (var file = driver.openUncached("objects/0a1/x")) {
      assertThat(file.sizeBytes()).isEqualTo(content.length);
      int[] boundaries = {
        0, 1, 511, 4095, 4096, 4097, 1 << 20, (1 << 20) + 1, 2_999_000, 3_000_000
      };
      for (int from : boundaries) {
        for (int length : new int[] {1, 4096, 5000, 1 << 20, content.length}) {
          int end = Math.min(content.length, from + length);
          assertThat(bytesOf(file, from, length))
              .as("%d bytes at offset %d", length, from)
              .isEqualTo(Arrays.copyOfRange(content, from, end));
        }
      }
      assertThat(bytesOf(file, content.length, 10)).isEmpty();
      assertThat(bytesOf(file, 2L * content.length, 10)).isEmpty();
    }
    assertFailsWith(DriverError.NotFound.class, () -> driver.openUncached("objects/0a1/y"));
  }

  @Test
  void readAheadMatchesForAnyReadSize() throws Exception {
    driver.createRoot();
    driver.createDirectory("objects");
    var content = new byte[5_000_001];
    new Random(2).nextBytes(content);
    try (var file = driver.createNew("objects/0a1/x", content.length)) {
      for (int pos = 0; pos < content.length; pos += 700_000) {
        file.write(ByteBuffer.wrap(content, pos, Math.min(700_000, content.length - pos)));
      }
      file.flush();
    }
    for (int chunk : new int[] {10_000, 262_144, 1 << 20, 3_000_000}) {
      try (var file = driver.openRead("objects/0a1/x")) {
        file.adviseSequentialRead(0, content.length + 1_000_000L);
        for (int pos = 0; pos < content.length; pos += chunk) {
          assertThat(bytesOf(file, pos, chunk))
              .as("%d bytes at offset %d", chunk, pos)
              .isEqualTo(Arrays.copyOfRange(content, pos, Math.min(content.length, pos + chunk)));
          if (pos % 7 == 3) {
            assertThat(bytesOf(file, 77, 3)).isEqualTo(Arrays.copyOfRange(content, 77, 80));
          }
        }
        assertThat(bytesOf(file, content.length, 10)).isEmpty();
        file.adviseSequentialRead(1_000_000, 3_000_000);
        assertThat(bytesOf(file, 1_000_000, 500_000))
            .isEqualTo(Arrays.copyOfRange(content, 1_000_000, 1_500_000));
      }
    }
    assertThat(driver.sizeOf("objects/0a1/x")).isEqualTo(content.length);
  }

  @Test
  void watchReportsChangesAndReleasesResources() throws Exception {
    driver.createRoot();
    driver.createDirectory("docs");
    driver.createSmall("docs/kept", bytes("kept").array());
    driver.createSmall("docs/changed", bytes("before").array());
    driver.createSmall("docs/gone", bytes("gone").array());
    var events = new LinkedBlockingQueue<StorageDriver.Change>();
    var watch =
        DirectoryWatchers.start(
            driver, "docs", Duration.ofMillis(50), DirectoryWatchers.PollScope.ALL, events::add);
    try {
      // A polling watch reports nothing until it has taken its baseline.
      for (int i = 0; sawNoNewFile(events); i++) {
        driver.createSmall("docs/new" + i, bytes("new").array());
        assertThat(i).as("files created without an event").isLessThan(100);
      }
      driver.remove("docs/gone");
      driver.rewriteSmall("docs/changed", bytes("and after").array());
      var expected =
          new HashSet<StorageDriver.Change>(
              List.of(
                  new StorageDriver.Change.Deleted("docs/gone"),
                  new StorageDriver.Change.Updated("docs/changed", false)));
      while (!expected.isEmpty()) {
        expected.remove(
            Objects.requireNonNull(events.poll(30, TimeUnit.SECONDS), "no event received"));
      }
      assertThat(events).doesNotContain(new StorageDriver.Change.Updated("docs/kept", false));
    } finally {
      watch.close();
    }
    // Watches of origins stopped by earlier tests may take a moment to end.
    await()
        .atMost(Duration.ofSeconds(30))
        .untilAsserted(() -> {
          assertThat(watchThreads()).isEmpty();
          assertThat(watchFiles()).isEmpty();
        });
  }

  private static boolean sawNoNewFile(BlockingQueue<StorageDriver.Change> events)
      throws InterruptedException {
    for (var next = events.poll(300, TimeUnit.MILLISECONDS);
        next != null;
        next = events.poll(300, TimeUnit.MILLISECONDS)) {
      if (next instanceof StorageDriver.Change.Updated(var path, _)
          && path.startsWith("docs/new")) {
        return false;
      }
    }
    return true;
  }

  private static List<String> watchThreads() {
    return Thread.getAllStackTraces().keySet().stream()
        .map(Thread::getName)
        .filter(name -> name.startsWith("watch-"))
        .toList();
  }

  /// Returns the unlinked snapshot files that this process has open.
  private static List<String> watchFiles() throws IOException {
    var open = new ArrayList<String>();
    try (var descriptors = Files.list(Path.of("/proc/self/fd"))) {
      for (var descriptor : (Iterable<Path>) descriptors::iterator) {
        var target =
            Files.exists(descriptor, NOFOLLOW_LINKS)
                ? Files.readSymbolicLink(descriptor)
                : descriptor;
        if (target.toString().contains("kintsugi-watch-")) {
          open.add(target.toString());
        }
      }
    }
    return open;
  }

  @Test
  void sweepsOldTempFiles() throws Exception {
    driver.createRoot();
    driver.createDirectory("docs");
    driver.createDirectory("apart");
    write("docs/x", "x");
    var stale = List.of("docs/.kintsugi-0123.part", "apart/.kintsugi-0123.part");
    if (localRoot() != null) {
      for (var name : stale) {
        write(name, "half");
      }
      write("docs/.kintsugi-foreign", "whole");
    }
    var now = Instant.now();
    var excluded = Set.of("apart");
    assertThat(TempFileCleanup.sweep(driver, now.minusSeconds(3600), excluded, _ -> true)).isZero();
    int swept = TempFileCleanup.sweep(driver, now.plusSeconds(3600), excluded, _ -> true);
    if (localRoot() != null) {
      assertThat(swept).isEqualTo(1);
      assertThat(driver.list("docs")).containsExactlyInAnyOrder("x", ".kintsugi-foreign");
      assertThat(driver.list("apart")).containsExactly(".kintsugi-0123.part");
    }
    assertThat(driver.sizeOf("docs/x")).isEqualTo(1);
  }

  @Test
  void createDirectoryIsIdempotent() throws Exception {
    driver.createRoot();
    driver.createDirectory("objects");
    driver.createDirectory("objects");
    driver.flushDirectory("objects");
    driver.flushDirectory("");
    assertThat(driver.list("")).containsExactly("objects");
  }

  @Test
  void removesOnlyEmptyDirectories() throws Exception {
    driver.createRoot();
    driver.createDirectory("folder");
    write("folder/file", "x");
    assertThatThrownBy(() -> driver.removeDirectory("folder")).isInstanceOf(DriverException.class);
    assertThat(text("folder/file")).isEqualTo("x");
    driver.remove("folder/file");
    driver.removeDirectory("folder");
    write("folder", "the name is reusable");
    assertThat(driver.list("")).containsExactly("folder");
  }

  @Test
  void appendsWhileFileIsRead() throws Exception {
    driver.createRoot();
    assertThat(driver.canAppend()).isEqualTo(canAppend());
    if (!canAppend()) {
      return;
    }
    try (var pack = driver.createAppending("packs/x")) {
      pack.write(bytes("hello "), 0);
      pack.flush();
      try (var reader = driver.openRead("packs/x")) {
        assertThat(read(reader, 0, 100)).isEqualTo("hello ");
        pack.write(bytes("world"), 6);
        pack.write(bytes("far"), 20);
        pack.flush();
        assertThat(reader.sizeBytes()).isEqualTo(23);
        assertThat(read(reader, 0, 11)).isEqualTo("hello world");
        assertThat(read(reader, 11, 12)).isEqualTo("\0".repeat(9) + "far");
      }
      assertFailsWith(DriverError.AlreadyExists.class, () -> driver.createAppending("packs/x"));
    }
    assertThat(driver.sizeOf("packs/x")).isEqualTo(23);
    assertFailsWith(DriverError.NotFound.class, () -> driver.createAppending("a/b/x"));
    driver.flushDirectory("packs");
    try (var pack = driver.createAppending("packs/y")) {
      pack.write(bytes("far"), (1L << 32) + 7);
      pack.flush();
    }
    assertThat(driver.sizeOf("packs/y")).isEqualTo((1L << 32) + 10);
    try (var reader = driver.openRead("packs/y")) {
      assertThat(read(reader, (1L << 32) + 6, 100)).isEqualTo("\0far");
    }
  }

  @Test
  void supportsConcurrentReads() throws Exception {
    driver.createRoot();
    driver.createDirectory("objects");
    write("objects/0a1/x", "0123456789".repeat(1000));
    try (var file = driver.openRead("objects/0a1/x");
        var threads = Executors.newFixedThreadPool(4)) {
      var reads = new ArrayList<Future<String>>();
      for (int i = 0; i < 400; i++) {
        int pos = i * 20 + 3;
        reads.add(threads.submit(() -> read(file, pos, 10)));
      }
      for (var read : reads) {
        assertThat(read.get()).isEqualTo("3456789012");
      }
    }
  }

  @Test
  void replacementIsVisibleOnlyAfterPublish() throws Exception {
    driver.createRoot();
    driver.createDirectory("docs");
    write("docs/x", "old");
    try (var file = driver.createReplacing("docs/x", 10)) {
      file.write(bytes("hello"));
      file.flushAhead();
      file.write(bytes("world"));
      assertThat(text("docs/x")).isEqualTo("old");
      assertThat(driver.list("docs", "", 10).entries()).hasSize(1);
      file.publish();
      assertThat(text("docs/x")).isEqualTo("helloworld");
    }
    driver.flushDirectory("docs");
    assertThat(text("docs/x")).isEqualTo("helloworld");
    assertThat(driver.list("docs")).containsExactly("x");
  }

  @Test
  void replaceCreatesParentAndAllowsUnknownSize() throws Exception {
    driver.createRoot();
    try (var file = driver.createReplacing("docs/x", -1)) {
      file.publish();
    }
    try (var file = driver.createReplacing("docs/y", -1)) {
      file.write(bytes("y"));
      file.publish();
    }
    assertThat(driver.sizeOf("docs/x")).isZero();
    assertThat(text("docs/y")).isEqualTo("y");
    assertFailsWith(DriverError.NotFound.class, () -> driver.createReplacing("no/where/x", 1));
  }

  @Test
  void unpublishedReplacementIsDiscarded() throws Exception {
    driver.createRoot();
    driver.createDirectory("docs");
    write("docs/x", "old");
    try (var file = driver.createReplacing("docs/x", 3)) {
      file.write(bytes("new"));
      file.flush();
    }
    try (var file = driver.createReplacing("docs/y", 3)) {
      file.write(bytes("ne"));
    }
    assertThat(text("docs/x")).isEqualTo("old");
    assertThat(driver.list("docs")).containsExactly("x");
  }

  @Test
  void fileCannotReplaceDirectory() throws Exception {
    driver.createRoot();
    driver.createDirectory("docs");
    write("docs/x", "x");
    assertFailsWith(
        DriverError.AlreadyExists.class,
        () -> {
          try (var file = driver.createReplacing("docs", 3)) {
            file.write(bytes("new"));
            file.publish();
          }
        });
    assertThat(driver.list("")).containsExactly("docs");
    assertThat(text("docs/x")).isEqualTo("x");
  }

  @Test
  void replaceIsAtomicForReaders() throws Exception {
    driver.createRoot();
    driver.createSmall("x", "0".repeat(1000).getBytes(UTF_8));
    try (var threads = Executors.newSingleThreadExecutor()) {
      var reader =
          threads.submit(() -> {
            var seen = new HashSet<String>();
            for (int i = 0; i < 60; i++) {
              var text = text("x");
              assertThat(text).hasSize(1000).matches("(.)\\1*");
              seen.add(text);
            }
            return seen;
          });
      for (int i = 1; i < 20; i++) {
        try (var file = driver.createReplacing("x", 1000)) {
          file.write(bytes(String.valueOf(i % 10).repeat(1000)));
          file.publish();
        }
      }
      assertThat(reader.get()).isNotEmpty();
    }
    assertThat(text("x")).isEqualTo("9".repeat(1000));
  }

  @Test
  void closeFailsPendingAndLaterOperations() throws Exception {
    driver.createRoot();
    driver.createSmall("x", new byte[100_000]);
    var started = new CountDownLatch(1);
    try (var threads = Executors.newSingleThreadExecutor()) {
      var reader =
          threads.submit(() -> {
            try (var file = driver.openRead("x")) {
              while (true) {
                file.read(ByteBuffer.allocate(100_000), 0);
                started.countDown();
              }
            }
          });
      started.await();
      driver.close();
      driver.close();
      assertThatThrownBy(() -> reader.get(20, TimeUnit.SECONDS))
          .cause()
          .asInstanceOf(type(DriverException.class))
          .extracting(DriverException::error)
          .isInstanceOf(DriverError.Disconnected.class);
    }
    assertFailsWith(DriverError.Disconnected.class, () -> driver.identity());
    assertFailsWith(DriverError.Disconnected.class, () -> driver.openRead("x"));
    assertFailsWith(DriverError.Disconnected.class, () -> driver.createNew("y"));
    assertFailsWith(DriverError.Disconnected.class, () -> driver.list("", "", 10));
    assertFailsWith(DriverError.Disconnected.class, () -> driver.space());
  }

  @Test
  void readsLargeFileWithBoundedHeap() throws Exception {
    driver.createRoot();
    long size = 5L << 30;
    long[] markerOffsets = {0, (1L << 31) - 3, (1L << 32) - 3, (1L << 32) + 12_345, size - 6};
    createSparseFile("big", size, markerOffsets);
    assertThat(driver.sizeOf("big")).isEqualTo(size);
    assertThat(driver.stat("big").sizeBytes()).isEqualTo(size);
    try (var file = driver.openRead("big")) {
      assertThat(file.sizeBytes()).isEqualTo(size);
      for (long offset : markerOffsets) {
        assertThat(read(file, offset, 6)).as("at %d", offset).isEqualTo("marked");
        assertThat(read(file, offset + 6, 1)).isEqualTo(offset == size - 6 ? "" : "\0");
      }
      assertThat(read(file, size - 3, 100)).isEqualTo("ked");
      assertThat(read(file, size, 100)).isEmpty();
    }
    // Reading everything is slow, and the tail is enough to measure heap use.
    long from = Boolean.getBoolean("kintsugi.long") ? 0 : size - (128L << 20);
    try (var file = driver.openRead("big")) {
      assertThat(countMarkers(file, from, size))
          .isEqualTo(Arrays.stream(markerOffsets).filter(offset -> offset >= from).count());
    }
  }

  /// Counts the letter `m` in the range and asserts that heap use stays bounded.
  private static long countMarkers(StorageDriver.ReadHandle file, long from, long end)
      throws DriverException {
    var chunk = ByteBuffer.allocate(1 << 20);
    var zeros = new byte[chunk.capacity()];
    long count = 0;
    long heapBefore = usedHeap();
    for (long pos = from; pos < end; pos += chunk.position()) {
      chunk.clear();
      assertThat(file.read(chunk, pos)).isEqualTo((int) Math.min(1 << 20, end - pos));
      if (!Arrays.equals(chunk.array(), zeros)) {
        for (int i = 0; i < chunk.position(); i++) {
          count += chunk.get(i) == 'm' ? 1 : 0;
        }
      }
    }
    assertThat(usedHeap() - heapBefore).as("heap growth in bytes").isLessThan(64L << 20);
    return count;
  }

  static long usedHeap() {
    System.gc();
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }

  /// Creates a zero-filled file directly on the backend, with `marked` at the given offsets.
  void createSparseFile(String name, long sizeBytes, long[] markerOffsets) throws Exception {
    var disk =
        Objects.requireNonNull(
            localRoot(), "backends without a local root must override this method");
    try (var file = new RandomAccessFile(disk.resolve(name).toFile(), "rw")) {
      file.setLength(sizeBytes);
      for (long offset : markerOffsets) {
        file.seek(offset);
        file.write("marked".getBytes(UTF_8));
      }
    }
  }

  private String text(String name) throws DriverException {
    return new String(driver.readSmall(name, 100_000), UTF_8);
  }

  private static byte[] bytesOf(StorageDriver.ReadHandle file, long position, int length)
      throws DriverException {
    var target = ByteBuffer.allocate(length);
    int read = file.read(target, position);
    return Arrays.copyOf(target.array(), read);
  }

  @Test
  void lateRemovalByRenameFindsNoDirectoryToRenameInto() throws Exception {
    if (!canAppend()) {
      return; // An object store has conditional requests instead.
    }
    driver.createRoot();
    write("k", "kept");
    var temporary = TempFileNames.newSibling("k");
    assertFailsWith(
        DriverError.NotFound.class, () -> driver.moveIntoExisting("k", temporary + "/k"));
    assertThat(text("k")).isEqualTo("kept");

    driver.createPrivateDirectory(temporary);
    driver.moveIntoExisting("k", temporary + "/k");
    assertThat(driver.list("", "", 10).entries()).isEmpty();
    TempFileCleanup.remove(driver, temporary);
    assertThat(driver.list("")).isEmpty();
  }
}
