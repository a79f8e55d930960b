package io.kintsugi.storage.driver;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;
import static org.assertj.core.api.InstanceOfAssertFactories.type;

import io.kintsugi.storage.driver.StorageDriver.Entry;
import io.kintsugi.storage.driver.StorageDriver.Kind;
import io.kintsugi.storage.driver.support.PathValidator;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/// The [StorageDriver] contract for stat, paged listings and directory walks.
@ExtendWith(ConformanceTable.class)
public abstract class ListingConformance {
  /// Names that expose ordering by entry type, UTF-16 or locale.
  private static final List<String> FILES =
      List.of("a-b", "a.txt", "b", "a b", "\u00e9", "z", "\uff5e", "\ud834\udd1e", "zz", "Y");

  private static final List<String> DIRECTORIES = List.of("a", "c", "zzz", "b-");

  public StorageDriver driver;

  /// Creates a driver whose root does not exist yet.
  public abstract StorageDriver newDriver() throws Exception;

  /// Returns the local path behind the latest driver's root, or null if there is none.
  public abstract @Nullable Path localRoot();

  public boolean reportsSymlinks() {
    return localRoot() != null;
  }

  @BeforeEach
  void open() throws Exception {
    driver = newDriver();
  }

  @AfterEach
  void close() {
    driver.close();
  }

  @Test
  void statReportsKindSizeAndTime() throws Exception {
    driver.createRoot();
    write("folder/file", "hello");
    var file = driver.stat("folder/file");
    assertThat(file.name()).isEqualTo("file");
    assertThat(file.kind()).isEqualTo(Kind.FILE);
    assertThat(file.sizeBytes()).isEqualTo(5);
    assertThat(Duration.between(file.modified(), Instant.now()).abs())
        .isLessThan(Duration.ofMinutes(10));
    assertThat(driver.stat("folder/file")).isEqualTo(file);
    var directory = driver.stat("folder");
    assertThat(directory.name()).isEqualTo("folder");
    assertThat(directory.kind()).isEqualTo(Kind.DIRECTORY);
    assertThat(directory.sizeBytes()).isZero();
    assertThat(driver.stat("").kind()).isEqualTo(Kind.DIRECTORY);
    assertThat(driver.stat("").name()).isEmpty();
    assertFailsWith(DriverError.NotFound.class, () -> driver.stat("folder/other"));
    assertFailsWith(DriverError.NotFound.class, () -> driver.stat("other/file"));
  }

  @Test
  void tagChangesWithContent() throws Exception {
    driver.createRoot();
    driver.createSmall("file", bytes("one").array());
    var before = driver.stat("file").tag();
    driver.rewriteSmall("file", bytes("two").array());
    var after = driver.stat("file").tag();
    assertThat(after == null).isEqualTo(before == null);
    if (before != null) {
      assertThat(after).isNotEqualTo(before);
    }
  }

  @Test
  void symlinksAreNotFollowed() throws Exception {
    driver.createRoot();
    var disk = localRoot();
    if (disk == null || !reportsSymlinks()) {
      return;
    }
    write("folder/file", "x");
    Files.createSymbolicLink(disk.resolve("link"), Path.of("folder"));
    Files.createSymbolicLink(disk.resolve("folder/broken"), Path.of("nowhere"));
    assertThat(driver.stat("link").kind()).isEqualTo(Kind.OTHER);
    assertThat(driver.list("", "", 10).entries())
        .extracting(Entry::key, Entry::kind)
        .containsExactly(tuple("folder/", Kind.DIRECTORY), tuple("link", Kind.OTHER));
    assertThat(walk(10)).containsExactly("folder/", "folder/broken", "folder/file", "link");
  }

  @Test
  void listsInByteOrderForAnyPageSize() throws Exception {
    driver.createRoot();
    driver.createDirectory("f");
    for (var name : FILES) {
      write("f/" + name, name);
    }
    for (var name : DIRECTORIES) {
      driver.createDirectory("f/" + name);
    }
    var expected = new ArrayList<>(FILES);
    DIRECTORIES.forEach(name -> expected.add(name + "/"));
    expected.sort((a, b) -> Arrays.compareUnsigned(a.getBytes(UTF_8), b.getBytes(UTF_8)));
    for (int limit : new int[] {1, 2, 5, 13, 14, 15, 1000}) {
      assertThat(pages("f", limit)).as("in pages of %d", limit).isEqualTo(expected);
    }
    assertThat(driver.list("f", "a-b", 2).entries())
        .extracting(Entry::key)
        .containsExactly("a.txt", "a/");
    assertThat(driver.list("f", "nowhere", 1).entries())
        .extracting(Entry::key)
        .containsExactly("z");
    assertThat(driver.list("f", "\ud834\udd1e", 3).entries()).isEmpty();
    var sizes = driver.list("f", "", 1).entries().getFirst();
    assertThat(sizes.sizeBytes()).isEqualTo(1);
    assertFailsWith(DriverError.NotFound.class, () -> driver.list("g", "", 10));
  }

  private List<String> pages(String directory, int limit) throws DriverException {
    var keys = new ArrayList<String>();
    var after = "";
    while (after != null) {
      var page = driver.list(directory, after, limit);
      assertThat(page.entries()).hasSizeLessThanOrEqualTo(limit);
      page.entries().forEach(entry -> keys.add(entry.key()));
      after = page.next();
    }
    return keys;
  }

  @Test
  void walkVisitsEachPathOnceInByteOrder() throws Exception {
    var expected = createTree();
    assertThat(walk(1000)).isEqualTo(expected);
    assertThat(walk(3)).isEqualTo(expected);
    assertThat(expected)
        .isSortedAccordingTo(
            (a, b) -> Arrays.compareUnsigned(a.getBytes(UTF_8), b.getBytes(UTF_8)));
  }

  @Test
  void walkResumesAfterAnyPath() throws Exception {
    var expected = createTree();
    for (int i = 0; i < expected.size(); i++) {
      var remaining = walk(new DirectoryWalker(driver, "", expected.get(i), 2), 4);
      assertThat(remaining).as("after %s", expected.get(i)).isEqualTo(tail(expected, i + 1));
    }
    driver.remove("t/a/y");
    assertThat(walk(new DirectoryWalker(driver, "", "t/a/y", 2), 4))
        .isEqualTo(tail(expected, expected.indexOf("t/a/y") + 1));
    assertThat(walk(new DirectoryWalker(driver, "", "t/a/gone/deeper/x", 2), 4))
        .containsExactly("t/a/x", "t/b", "t/empty/", "u/", "u/x");
    assertThat(walk(new DirectoryWalker(driver, "t/a", "", 2), 4))
        .containsExactly("t/a/deep/", "t/a/deep/er/", "t/a/deep/er/x", "t/a/x");
  }

  @Test
  void walkPropagatesErrors() throws Exception {
    createTree();
    assertFailsWith(
        DriverError.NotFound.class, () -> new DirectoryWalker(driver, "nowhere", "").next(10));
    var walker = new DirectoryWalker(driver, "", "", 2);
    var first = walker.next(3);
    assertThat(first.entries()).hasSize(3);
    assertThat(first.end()).isFalse();
    driver.close();
    assertFailsWith(
        DriverError.Disconnected.class,
        () -> {
          while (!walker.next(3).end()) {
            assertThat(walker).isNotNull();
          }
        });
  }

  /// Creates a small tree and returns its cursors in order.
  private List<String> createTree() throws DriverException {
    driver.createRoot();
    for (var directory : List.of("t", "t/a", "t/a/deep", "t/a/deep/er", "t/empty", "u")) {
      driver.createDirectory(directory);
    }
    for (var file : List.of("t/a/deep/er/x", "t/a/x", "t/a/y", "t/a-b", "t/a.b", "t/b", "u/x")) {
      write(file, "x");
    }
    return List.of(
        "t/",
        "t/a-b",
        "t/a.b",
        "t/a/",
        "t/a/deep/",
        "t/a/deep/er/",
        "t/a/deep/er/x",
        "t/a/x",
        "t/a/y",
        "t/b",
        "t/empty/",
        "u/",
        "u/x");
  }

  private static List<String> tail(List<String> list, int from) {
    return list.subList(from, list.size());
  }

  private List<String> walk(int limit) throws DriverException {
    return walk(new DirectoryWalker(driver, "", ""), limit);
  }

  private static List<String> walk(DirectoryWalker walker, int limit) throws DriverException {
    var cursors = new ArrayList<String>();
    var batch = walker.next(limit);
    while (!batch.end()) {
      assertThat(batch.entries()).hasSize(limit);
      batch.entries().forEach(found -> cursors.add(found.cursor()));
      batch = walker.next(limit);
    }
    batch.entries().forEach(found -> cursors.add(found.cursor()));
    assertThat(new HashSet<>(cursors)).hasSameSizeAs(cursors);
    return cursors;
  }

  public static ByteBuffer bytes(String text) {
    return ByteBuffer.wrap(text.getBytes(UTF_8));
  }

  public void write(String name, String... pieces) throws DriverException {
    try (var file = driver.createNew(name)) {
      for (var chunk : pieces) {
        file.write(bytes(chunk));
      }
      file.flush();
    }
    driver.flushDirectory(PathValidator.parent(name));
  }

  static String read(StorageDriver.ReadHandle file, long position, int length)
      throws DriverException {
    var target = ByteBuffer.allocate(length);
    int read = file.read(target, position);
    return new String(target.array(), 0, read, UTF_8);
  }

  public static void assertFailsWith(Class<? extends DriverError> error, ThrowingCallable action) {
    assertThatThrownBy(action)
        .asInstanceOf(type(DriverException.class))
        .extracting(DriverException::error)
        .isInstanceOf(error);
  }
}
