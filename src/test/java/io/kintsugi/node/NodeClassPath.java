package io.kintsugi.node;

import io.kintsugi.sql.TestPostgres;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.stream.Collectors;

/// Chooses the class path for test nodes: the compiled classes or, with `kintsugi.packed`, the
/// packaged jar plus an AOT cache for faster startup. The first test JVM creates the cache; others
/// start without it in the meantime.
final class NodeClassPath {
  private static final boolean USE_PACKAGED_JAR = Boolean.getBoolean("kintsugi.packed");
  private static final Path TARGET = Path.of("target").toAbsolutePath();
  private static final Path JAR = TARGET.resolve("kintsugi.jar");
  private static final Path AOT_CACHE = TARGET.resolve("test-node.aot");
  private static final int SMALL_BYTES = 10_000;
  private static final int LARGE_BYTES = 2_000_000;

  private static boolean cacheAttempted;

  private NodeClassPath() {}

  static synchronized List<String> jvmArgs() {
    if (!USE_PACKAGED_JAR) {
      return List.of("-cp", System.getProperty("java.class.path"));
    }
    try {
      if (!cacheAttempted && !isFresh()) {
        cacheAttempted = true;
        createCache();
      }
      return isFresh()
          ? List.of("-XX:AOTCache=" + AOT_CACHE, "-cp", packagedClassPath())
          : List.of("-cp", packagedClassPath());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  private static String packagedClassPath() throws IOException {
    try (var libraries = Files.list(TARGET.resolve("lib"))) {
      return libraries.sorted().map(Path::toString).collect(Collectors.joining(":", JAR + ":", ""));
    }
  }

  private static boolean isFresh() throws IOException {
    return Files.exists(AOT_CACHE)
        && Files.getLastModifiedTime(AOT_CACHE).compareTo(Files.getLastModifiedTime(JAR)) > 0;
  }

  private static void createCache() throws IOException, InterruptedException {
    try (var channel =
            FileChannel.open(
                TARGET.resolve("test-node.lock"),
                StandardOpenOption.CREATE,
                StandardOpenOption.WRITE);
        var lock = channel.tryLock()) {
      if (lock == null || isFresh()) {
        return;
      }
      var tempFile = TARGET.resolve("test-node.aot.draft");
      var data = Files.createTempDirectory("kintsugi-classes-");
      try (var node = RunningNode.startWithJvmOption("-XX:AOTCacheOutput=" + tempFile, data)) {
        runTrainingLoad(node);
        node.terminate();
      }
      TestPostgres.remove(data);
      Files.move(tempFile, AOT_CACHE, StandardCopyOption.ATOMIC_MOVE);
    }
  }

  /// Loads the classes that most tests need.
  private static void runTrainingLoad(RunningNode node) {
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket("used");
      for (int bytes : new int[] {SMALL_BYTES, LARGE_BYTES}) {
        store.put("used", "object", NodeS3Client.randomBytes(bytes, bytes));
        store.get("used", "object");
      }
    }
  }
}
