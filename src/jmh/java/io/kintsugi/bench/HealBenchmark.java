package io.kintsugi.bench;

import io.kintsugi.sql.PgConnectionConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/// Compares healing one lost origin of eight, at the default policy, with `snapraid fix` of one
/// disk in a 6+2 array. The node's time runs from the start of a quick scan until all shards are
/// rebuilt, flushed and read back.
public final class HealBenchmark {
  private static final int LARGE_FILES = 256;
  private static final int LARGE_BYTES = 8 << 20;
  private static final int SMALL_FILES = 20_000;
  private static final int MIN_SMALL_BYTES = 4 << 10;
  private static final int MAX_SMALL_BYTES = 64 << 10;
  private static final int CLIENTS = 8;
  private static final int WARM_UPS = 4;
  private static final int ROUNDS = 3;
  private static final double MB = 1e6;

  private final BenchNode node;
  private final Path data;
  private final Snapraid snapraid;

  /// Reused, because connecting costs more than the queries.
  private final Connection database;

  private HealBenchmark(BenchNode node, Path data, Snapraid snapraid, Connection database) {
    this.node = node;
    this.data = data;
    this.snapraid = snapraid;
    this.database = database;
  }

  /// Arguments: `large`, `small` or `both` (default), a divisor for the file count (1), an empty
  /// directory.
  public static void main(String[] arguments) throws Exception {
    var mode = arguments.length > 0 ? arguments[0] : "both";
    int divisor = arguments.length > 1 ? Integer.parseInt(arguments[1]) : 1;
    var root =
        arguments.length > 2
            ? Files.createDirectories(Path.of(arguments[2]))
            : Files.createTempDirectory("kintsugi-bench");
    System.out.printf(
        "java %s, %d processors, %s%n",
        Runtime.version(),
        Runtime.getRuntime().availableProcessors(),
        Files.getFileStore(root).type());
    System.out.println(
        "durability: the node flushes each rebuilt shard and its directory, reads it back, and"
            + " commits with fsync, synchronous_commit and full_page_writes on; snapraid uses its"
            + " defaults, with sync timed separately");
    try {
      for (boolean large : new boolean[] {true, false}) {
        if (mode.equals("both") || mode.equals(large ? "large" : "small")) {
          runScenario(root, large, divisor);
        }
      }
    } finally {
      if (arguments.length < 3) {
        BenchNode.remove(root);
      }
    }
  }

  private static void runScenario(Path root, boolean large, int divisor) throws Exception {
    var data = Files.createDirectories(root.resolve(large ? "large" : "small"));
    var peer = Files.createDirectories(root.resolve((large ? "large" : "small") + "-snapraid"));
    try (var node = BenchNode.start(data);
        var database = connect(data)) {
      new HealBenchmark(node, data, new Snapraid(peer), database).run(large, divisor);
    } finally {
      BenchNode.remove(data);
      BenchNode.remove(peer);
    }
  }

  private static Connection connect(Path data) throws IOException, SQLException {
    var address = PgConnectionConfig.parse(Files.readString(data.resolve("postgres.uri")).strip());
    return DriverManager.getConnection(address.jdbcUrl(), address.user(), address.password());
  }

  private static byte[] file(boolean large, int number) {
    var random = new Random(number);
    int span = MAX_SMALL_BYTES - MIN_SMALL_BYTES;
    var bytes = new byte[large ? LARGE_BYTES : MIN_SMALL_BYTES + random.nextInt(span + 1)];
    random.nextBytes(bytes);
    return bytes;
  }

  private void run(boolean large, int divisor) throws Exception {
    int files = (large ? LARGE_FILES : SMALL_FILES) / divisor;
    node.s3().put("/bench", new byte[0]);
    write(files, number -> node.s3().put("/bench/" + number, file(large, number)));
    write(files, number -> Files.write(snapraid.file(number), file(large, number)));
    snapraid.runTimed("sync");
    boolean cold = BenchCommands.dropCaches();
    System.out.printf(
        "%d files of %s; page cache %s before each%n",
        files, large ? "8 MiB" : "4 to 64 KiB", cold ? "dropped" : "not dropped");
    // Warm up the JIT, since disks usually fail on long-running nodes.
    for (int disk = 8; disk > 8 - WARM_UPS; disk--) {
      heal(disk);
    }
    System.out.println("warm-up finished");
    var ours = new double[ROUNDS];
    var theirs = new double[ROUNDS];
    for (int round = 0; round < ROUNDS; round++) {
      ours[round] = heal(1 + round);
      theirs[round] = fix(round, files, large);
      System.out.printf(
          Locale.ROOT, "round %d  snapraid to ours %.2f%n", round, theirs[round] / ours[round]);
    }
    Arrays.sort(ours);
    Arrays.sort(theirs);
    System.out.printf(
        Locale.ROOT,
        "median: ours %.2f s, snapraid fix %.2f s, ratio %.2f%n",
        ours[ROUNDS / 2],
        theirs[ROUNDS / 2],
        theirs[ROUNDS / 2] / ours[ROUNDS / 2]);
  }

  private interface NumberedWriter {
    void write(int number) throws Exception;
  }

  private static void write(int files, NumberedWriter writer) throws Exception {
    try (var threads = Executors.newFixedThreadPool(CLIENTS)) {
      var tasks = new ArrayList<Callable<Void>>();
      for (int client = 0; client < CLIENTS; client++) {
        int first = client;
        tasks.add(() -> {
          for (int number = first; number < files; number += CLIENTS) {
            writer.write(number);
          }
          return null;
        });
      }
      for (var future : threads.invokeAll(tasks)) {
        future.get();
      }
    }
  }

  private double heal(int disk) throws Exception {
    var origin = data.resolve("origins/disk-" + disk);
    int files = 0;
    long bytes = 0;
    // An origin without small objects has no packs.
    var directories =
        Stream.of("objects", "packs").map(origin::resolve).filter(Files::isDirectory).toList();
    for (var directory : directories) {
      try (var paths = Files.walk(directory)) {
        for (var path : paths.filter(Files::isRegularFile).toList()) {
          files++;
          bytes += Files.size(path);
          Files.delete(path);
        }
      }
    }
    BenchCommands.dropCaches();
    long startNanos = System.nanoTime();
    long before = healedCount();
    long cpu = HostCpu.busyMicros();
    long cpuOfNode = node.cpuMicros();
    node.scan("Quick");
    double scanned = (System.nanoTime() - startNanos) / 1e9;
    while (isHealing()) {
      TimeUnit.MILLISECONDS.sleep(20);
    }
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    long tasks = healedCount() - before;
    double machine = (HostCpu.busyMicros() - cpu) / 1e6;
    double nodeCpuSeconds = (node.cpuMicros() - cpuOfNode) / 1e6;
    System.out.printf(
        Locale.ROOT,
        "ours: %d files of %.0f MB lost; scan finished after %.2f s, %d segments healed after %.2f"
            + " s: %.0f/s, %.1f MB/s; CPU %.1f s, node JVM %.1f s%n",
        files,
        bytes / MB,
        scanned,
        tasks,
        seconds,
        tasks / seconds,
        bytes / MB / seconds,
        machine,
        nodeCpuSeconds);
    var deepScan = node.scan("Deep");
    if (!deepScan.path("issues").isEmpty() || tasks == 0) {
      throw new IllegalStateException("Healing is incomplete: " + deepScan);
    }
    return seconds;
  }

  /// Polled frequently, so the query must be cheap.
  private boolean isHealing() throws Exception {
    return queryLong("SELECT count(*) FROM (SELECT FROM heal_task WHERE state = 'open' LIMIT 1) t")
        > 0;
  }

  private long healedCount() throws Exception {
    return queryLong("SELECT count(*) FROM heal_task WHERE outcome = 'healed'");
  }

  private long queryLong(String sql) throws SQLException {
    try (var statement = database.createStatement();
        var rows = statement.executeQuery(sql)) {
      rows.next();
      return rows.getLong(1);
    }
  }

  private double fix(int disk, int files, boolean large) throws Exception {
    long bytes = 0;
    try (var paths = Files.list(snapraid.disk(disk))) {
      for (var path : paths.toList()) {
        bytes += Files.size(path);
        Files.delete(path);
      }
    }
    BenchCommands.dropCaches();
    double seconds = snapraid.runTimed("-d", "d" + disk, "fix");
    double synced = BenchCommands.runTimed(List.of("sync", "-f", snapraid.disk(disk).toString()));
    for (int number = 0; number < files; number++) {
      if (snapraid.diskOf(number) == disk
          && !Arrays.equals(Files.readAllBytes(snapraid.file(number)), file(large, number))) {
        throw new IllegalStateException("SnapRAID restored wrong content for file " + number);
      }
    }
    System.out.printf(
        Locale.ROOT,
        "snapraid: %.0f MB lost; fixed after %.2f s, %.1f MB/s; flushed %.2f s later%n",
        bytes / MB,
        seconds,
        bytes / MB / seconds,
        synced);
    return seconds;
  }
}
