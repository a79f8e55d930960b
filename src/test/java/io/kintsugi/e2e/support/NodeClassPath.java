package io.kintsugi.e2e.support;

import io.kintsugi.common.sql.TestPostgres;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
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
///
/// If the test JVM measures coverage, nodes get its agent instead of the cache, whose classes
/// cannot be instrumented.
public final class NodeClassPath {
  private static final boolean USE_PACKAGED_JAR = Boolean.getBoolean("kintsugi.packed");
  private static final Path TARGET = Path.of("target").toAbsolutePath();
  private static final Path JAR = TARGET.resolve("kintsugi.jar");
  private static final Path AOT_CACHE = TARGET.resolve("test-node.aot");
  private static final String BUCKET = "used";
  private static final int SMALL_BYTES = 10_000;
  private static final int LARGE_BYTES = 2_000_000;

  private static boolean cacheAttempted;

  private NodeClassPath() {}

  public static synchronized List<String> jvmArgs() {
    for (var option : ManagementFactory.getRuntimeMXBean().getInputArguments()) {
      if (option.matches("-javaagent:.*jacoco.*")) {
        return List.of(option, "-cp", System.getProperty("java.class.path"));
      }
    }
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
    } catch (Exception e) {
      throw new IllegalStateException("Cannot create " + AOT_CACHE, e);
    }
  }

  private static String packagedClassPath() throws IOException {
    try (var libraries = Files.list(TARGET.resolve("lib"))) {
      return libraries
          .sorted()
          .map(Path::toString)
          .filter(name -> name.endsWith(".jar"))
          .collect(Collectors.joining(":", JAR + ":", ""));
    }
  }

  private static boolean isFresh() throws IOException {
    return Files.exists(AOT_CACHE)
        && Files.getLastModifiedTime(AOT_CACHE).compareTo(Files.getLastModifiedTime(JAR)) > 0;
  }

  private static void createCache() throws Exception {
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
  private static void runTrainingLoad(RunningNode node) throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(BUCKET);
      for (int bytes : new int[] {SMALL_BYTES, LARGE_BYTES}) {
        store.put(BUCKET, "object", NodeS3Client.randomBytes(bytes, bytes));
        store.get(BUCKET, "object");
      }
      store.put(BUCKET, "deleted", new byte[1]);
      store.client().listObjectsV2(list -> list.bucket(BUCKET));
      store.client().deleteObject(delete -> delete.bucket(BUCKET).key("deleted"));
      var _ = store.find(BUCKET, "deleted");
    }
    var rest = node.rest();
    rest.awaitFullRedundancy();
    Files.delete(new NodeShardFiles(node.data()).shards(BUCKET, "object").getFirst());
    rest.awaitScan(rest.startScan("Deep"));
    rest.awaitFullRedundancy();
    rest.put("/api/v1/buckets/" + BUCKET, "{}");
    rest.get("/api/v1/origins");
    rest.get("/admin/catalog");
    rest.get("/status/health");
    rest.text("/metrics");
  }
}
