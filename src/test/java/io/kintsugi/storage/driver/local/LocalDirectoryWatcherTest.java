package io.kintsugi.storage.driver.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.StorageDriver.Change;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests native watches of local directories (B8).
class LocalDirectoryWatcherTest {
  @TempDir Path root;

  private final BlockingQueue<Change> changes = new LinkedBlockingQueue<>();
  private LocalDriver driver;

  @BeforeEach
  void open() {
    driver = new LocalDriver(root);
  }

  @AfterEach
  void close() {
    driver.close();
  }

  private StorageDriver.WatchHandle watch() throws DriverException {
    return Objects.requireNonNull(driver.watch("", changes::add));
  }

  @Test
  void reportsCreationAndDeletion() throws Exception {
    Files.createDirectories(root.resolve("a/b"));
    try (var watch = watch()) {
      assertThat(watch).isNotNull();
      Files.writeString(root.resolve("a/b/x"), "one");
      await(new Change.Updated("a/b/x", false));
      Files.delete(root.resolve("a/b/x"));
      await(new Change.Deleted("a/b/x"));
    }
  }

  @Test
  void reportsOnlyWatchedSubtreeWithRootRelativePaths() throws Exception {
    Files.createDirectories(root.resolve("a/b"));
    try (var watch = driver.watch("a", changes::add)) {
      assertThat(watch).isNotNull();
      Files.writeString(root.resolve("outside"), "x");
      Files.writeString(root.resolve("a/b/x"), "x");
      await(new Change.Updated("a/b/x", false));
      assertThat(changes).doesNotContain(new Change.Updated("outside", false));
    }
  }

  @Test
  void reportsFilesCreatedBeforeRegistration() throws Exception {
    try (var watch = watch()) {
      assertThat(watch).isNotNull();
      var expected = new HashSet<Change>();
      for (int i = 0; i < 50; i++) {
        var directory = Files.createDirectories(root.resolve("new" + i + "/deep/er"));
        Files.writeString(directory.resolve("x"), "x");
        expected.add(new Change.Updated("new" + i + "/deep/er/x", false));
      }
      for (var change : expected) {
        await(change);
      }
    }
  }

  @Test
  void followsMovedDirectory() throws Exception {
    Files.createDirectories(root.resolve("a/b"));
    try (var watch = watch()) {
      assertThat(watch).isNotNull();
      Files.move(root.resolve("a"), root.resolve("c"));
      await(new Change.Updated("c/b", true));
      Files.writeString(root.resolve("c/b/x"), "x");
      await(new Change.Updated("c/b/x", false));
    }
  }

  @Test
  void reportsOverflowAndContinues() throws Exception {
    Files.createDirectory(root.resolve("a"));
    var release = new CountDownLatch(1);
    try (var watch =
        driver.watch(
            "",
            change -> {
              changes.add(change);
              block(release);
            })) {
      assertThat(watch).isNotNull();
      for (int i = 0; i < 2_000; i++) {
        Files.writeString(root.resolve("a/" + i), "x");
      }
      release.countDown();
      await(new Change.Overflowed("a"));
      Files.writeString(root.resolve("later"), "x");
      await(new Change.Updated("later", false));
    }
  }

  @Test
  void deletingWatchedDirectoryEndsWatch() throws Exception {
    var directory = Files.createDirectory(root.resolve("a"));
    try (var watch = driver.watch("a", changes::add)) {
      assertThat(watch).isNotNull();
      Files.delete(directory);
      await(new Change.WatchFailed(new DriverError.NotFound("a")));
    }
    assertThatThrownBy(() -> driver.watch("a", changes::add)).isInstanceOf(DriverException.class);
  }

  @Test
  void ignoresTempFiles() throws Exception {
    try (var watch = watch();
        var file = driver.createReplacing("x", 1)) {
      assertThat(watch).isNotNull();
      file.publish();
      await(new Change.Updated("x", false));
      assertThat(changes).noneMatch(change -> change.toString().contains(".part"));
    }
  }

  @Test
  void closeReleasesThreadAndDescriptor() throws Exception {
    Files.createDirectories(root.resolve("a/b"));
    var before = inotifyDescriptors();
    for (int i = 0; i < 20; i++) {
      watch().close();
    }
    assertThat(inotifyDescriptors()).isSubsetOf(before);
    for (var thread : threads()) {
      assertThat(thread.join(Duration.ofSeconds(30))).as("the end of %s", thread).isTrue();
    }
  }

  @Test
  void closingDriverClosesWatches() throws Exception {
    var before = inotifyDescriptors();
    watch();
    watch();
    assertThat(inotifyDescriptors()).isNotEmpty().isNotEqualTo(before);
    driver.close();
    assertThat(inotifyDescriptors()).isSubsetOf(before);
    Files.writeString(root.resolve("x"), "x");
    assertThat(changes.poll(100, TimeUnit.MILLISECONDS)).isNull();
  }

  private void await(Change expected) throws InterruptedException {
    var received = new HashSet<Change>();
    while (!received.contains(expected)) {
      var change = changes.poll(30, TimeUnit.SECONDS);
      assertThat(change).as("%s, after %s", expected, received).isNotNull();
      received.add(Objects.requireNonNull(change));
    }
    // Requeue the events so that later assertions can find them.
    changes.addAll(received);
  }

  private static void block(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /// Returns the watch threads, including the JDK's.
  private static List<Thread> threads() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread ->
            thread.getName().startsWith("watch-") || thread.getName().contains("FileSystemWatch"))
        .toList();
  }

  /// May include descriptors from earlier tests that are still being closed.
  private static List<Path> inotifyDescriptors() throws IOException {
    try (var descriptors = Files.list(Path.of("/proc/self/fd"))) {
      return descriptors.filter(LocalDirectoryWatcherTest::isInotify).toList();
    }
  }

  private static boolean isInotify(Path descriptor) {
    try {
      return Files.readSymbolicLink(descriptor).toString().contains("inotify");
    } catch (IOException e) {
      // The descriptor was closed after being listed.
      return false;
    }
  }
}
