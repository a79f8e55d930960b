package io.kintsugi.bench;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.sql.PgConnectionConfig;
import java.io.BufferedOutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.postgresql.PGConnection;

/// Measures `kintsugi recover` after the loss of the data directory, against `COPY` of the same
/// rows. The objects are written through S3, so the packs, journal and snapshots are real.
public final class RecoveryBenchmark {
  private static final int OBJECTS = 1_000_000;
  private static final int DISKS = 6;
  private static final int WRITERS = 64;
  private static final int SAMPLES = 200;

  private final int objects;
  private final Path root;
  private final Path data;
  private final Path key;
  private final List<String> disks;

  private RecoveryBenchmark(int objects, Path root) {
    this.objects = objects;
    this.root = root;
    data = root.resolve("data");
    key = root.resolve("cluster.key");
    disks = IntStream.rangeClosed(1, DISKS).mapToObj(n -> root + "/disk-" + n).toList();
  }

  /// Optional arguments: the object count, and a directory that is kept and reused.
  public static void main(String[] arguments) throws Exception {
    int objects = arguments.length > 0 ? Integer.parseInt(arguments[0]) : OBJECTS;
    boolean keep = arguments.length > 1;
    var root =
        keep ? Path.of(arguments[1]).toAbsolutePath() : Files.createTempDirectory("kintsugi-bench");
    try {
      new RecoveryBenchmark(objects, root).run();
    } finally {
      if (!keep) {
        BenchNode.remove(root);
      }
    }
  }

  private void run() throws Exception {
    System.out.printf(
        "java %s, %d processors; %d objects on %d disks%n",
        Runtime.version(), Runtime.getRuntime().availableProcessors(), objects, DISKS);
    if (!Files.exists(key)) {
      fill();
    }
    if (Files.exists(data)) {
      BenchNode.remove(data);
    }
    System.out.println(BenchCommands.dropCaches() ? "cold page cache" : "warm page cache");
    double recoverSeconds = recover();
    try (var node = startNode()) {
      verify(node);
      double copySeconds = copyRows();
      System.out.printf(
          Locale.ROOT,
          "recover %.1f s (%.0f objects/s), COPY %.1f s, ratio %.1f%n",
          recoverSeconds,
          objects / recoverSeconds,
          copySeconds,
          recoverSeconds / copySeconds);
    }
  }

  private BenchNode startNode() throws Exception {
    var config = new StringBuilder();
    for (var disk : disks) {
      config.append(
          "[[origins]]%nid = '%s'%norigin_type = 'local'%npath = '%s'%n"
              .formatted(Path.of(disk).getFileName(), disk));
    }
    var file = Files.writeString(root.resolve("kintsugi.toml"), config);
    return BenchNode.start(Files.createDirectories(data), "--config", file.toString());
  }

  /// Keys are not written in sorted order, which would favor the indexes.
  private static String pathOf(int number) {
    return "/bench/%08x/object-%d".formatted(number * 0x9e3779b1, number);
  }

  private static byte[] contentOf(int number) {
    return pathOf(number).repeat(8).getBytes(UTF_8);
  }

  private void fill() throws Exception {
    for (var disk : disks) {
      Files.createDirectories(Path.of(disk));
    }
    long startNanos = System.nanoTime();
    try (var node = startNode();
        var writers = Executors.newFixedThreadPool(WRITERS)) {
      node.s3().put("/bench", new byte[0]);
      var next = new AtomicInteger();
      var tasks = new ArrayList<Callable<Void>>();
      for (int i = 0; i < WRITERS; i++) {
        tasks.add(() -> write(node, next));
      }
      for (var result : writers.invokeAll(tasks)) {
        result.get();
      }
      // Creating a bucket waits until the journal has every earlier change.
      node.s3().put("/filled", new byte[0]);
    }
    Files.copy(data.resolve("cluster.key"), key);
    System.out.printf(Locale.ROOT, "filled in %.0f s%n", (System.nanoTime() - startNanos) / 1e9);
  }

  private Void write(BenchNode node, AtomicInteger next) throws Exception {
    try (var connection = node.s3().connect()) {
      for (int n = next.getAndIncrement(); n < objects; n = next.getAndIncrement()) {
        connection.put(pathOf(n), ByteBuffer.wrap(contentOf(n)), 1);
        if (n > 0 && n % 100_000 == 0) {
          System.out.printf("%d objects written%n", n);
        }
      }
    }
    return null;
  }

  /// Prints the command's output with the elapsed time, and returns the total in seconds.
  private double recover() throws Exception {
    var command =
        new ArrayList<>(
            List.of("bin/kintsugi", "recover", "--data", data + "", "--key-file", key + ""));
    command.addAll(disks);
    var builder = new ProcessBuilder(command).redirectErrorStream(true);
    builder.environment().putIfAbsent("KINTSUGI_HEAP", "1g");
    long startNanos = System.nanoTime();
    var process = builder.start();
    try (var output = process.inputReader(UTF_8)) {
      output
          .lines()
          .forEach(line ->
              System.out.printf(
                  Locale.ROOT, "%6.1f s  %s%n", (System.nanoTime() - startNanos) / 1e9, line));
    }
    if (process.waitFor() != 0) {
      throw new IllegalStateException("kintsugi recover exited with " + process.exitValue());
    }
    return (System.nanoTime() - startNanos) / 1e9;
  }

  private void verify(BenchNode node) throws Exception {
    for (int n = objects - 1; n >= 0; n -= Math.max(1, objects / SAMPLES)) {
      if (!Arrays.equals(node.s3().get(pathOf(n)), contentOf(n))) {
        throw new IllegalStateException("Wrong content in " + pathOf(n));
      }
    }
    try (var connection = connect();
        var statement = connection.createStatement();
        var count = statement.executeQuery("SELECT count(*) FROM object")) {
      if (!count.next() || count.getLong(1) != objects) {
        throw new IllegalStateException("Recovered " + count.getLong(1) + " objects");
      }
    }
  }

  private Connection connect() throws Exception {
    var catalog = PgConnectionConfig.parse(Files.readString(data.resolve("postgres.uri")).strip());
    return DriverManager.getConnection(catalog.jdbcUrl(), catalog.user(), catalog.password());
  }

  /// Returns the seconds that `COPY` takes to load the objects' rows into tables with the same
  /// indexes.
  private double copyRows() throws Exception {
    var dump = root.resolve("table.dump");
    long nanos = 0;
    try (var connection = connect();
        var statement = connection.createStatement()) {
      var copy = connection.unwrap(PGConnection.class).getCopyAPI();
      for (var table : List.of("version", "object", "segment", "location")) {
        try (var out = new BufferedOutputStream(Files.newOutputStream(dump))) {
          copy.copyOut("COPY " + table + " TO STDOUT", out);
        }
        statement.execute("CREATE TABLE reference (LIKE " + table + " INCLUDING ALL)");
        long startNanos = System.nanoTime();
        try (var in = Files.newInputStream(dump)) {
          copy.copyIn("COPY reference FROM STDIN", in);
        }
        nanos += System.nanoTime() - startNanos;
        statement.execute("DROP TABLE reference");
      }
    }
    Files.delete(dump);
    return nanos / 1e9;
  }
}
