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
final class NodeClasses {
  private static final boolean PACKED = Boolean.getBoolean("kintsugi.packed");
  private static final Path TARGET = Path.of("target").toAbsolutePath();
  private static final Path JAR = TARGET.resolve("kintsugi.jar");
  private static final Path CACHE = TARGET.resolve("test-node.aot");
  private static final int SMALL_BYTES = 10_000;
  private static final int LARGE_BYTES = 2_000_000;

  private static boolean tried;

  private NodeClasses() {}

  static synchronized List<String> words() {
    if (!PACKED) {
      return List.of("-cp", System.getProperty("java.class.path"));
    }
    try {
      if (!tried && !isFresh()) {
        tried = true;
        makeCache();
      }
      return isFresh()
          ? List.of("-XX:AOTCache=" + CACHE, "-cp", packed())
          : List.of("-cp", packed());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  private static String packed() throws IOException {
    try (var libraries = Files.list(TARGET.resolve("lib"))) {
      return libraries.sorted().map(Path::toString).collect(Collectors.joining(":", JAR + ":", ""));
    }
  }

  private static boolean isFresh() throws IOException {
    return Files.exists(CACHE)
        && Files.getLastModifiedTime(CACHE).compareTo(Files.getLastModifiedTime(JAR)) > 0;
  }

  private static void makeCache() throws IOException, InterruptedException {
    try (var channel =
            FileChannel.open(
                TARGET.resolve("test-node.lock"),
                StandardOpenOption.CREATE,
                StandardOpenOption.WRITE);
        var lock = channel.tryLock()) {
      if (lock == null || isFresh()) {
        return;
      }
      var draft = TARGET.resolve("test-node.aot.draft");
      var data = Files.createTempDirectory("kintsugi-classes-");
      try (var node = RunningNode.startWith("-XX:AOTCacheOutput=" + draft, data)) {
        beUsed(node);
        node.terminate();
      }
      TestPostgres.remove(data);
      Files.move(draft, CACHE, StandardCopyOption.ATOMIC_MOVE);
    }
  }

  /// Loads the classes that most tests need.
  private static void beUsed(RunningNode node) {
    try (var store = new Store(node.s3Url())) {
      store.createBucket("used");
      for (int bytes : new int[] {SMALL_BYTES, LARGE_BYTES}) {
        store.put("used", "object", Store.bytes(bytes, bytes));
        store.get("used", "object");
      }
    }
  }
}
