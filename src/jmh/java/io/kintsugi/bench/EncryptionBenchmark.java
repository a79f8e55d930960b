package io.kintsugi.bench;

import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;

/// Compares a 64 MiB PUT and GET in a bucket with default encryption (SSE-S3) against a plain
/// bucket of the same node.
///
/// The buckets are measured alternately, so that changes in the machine's load affect both.
public final class EncryptionBenchmark {
  private static final int MIB = 1 << 20;
  private static final int OBJECT_MIB = 64;
  private static final int DEFAULT_ROUNDS = 20;
  private static final double TARGET_RATIO = 0.7;
  private static final List<String> PATHS = List.of("/plain/object", "/encrypted/object");
  private static final String CONFIGURATION =
      "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"
          + "<SSEAlgorithm>AES256</SSEAlgorithm>"
          + "</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>";

  private interface Transfer {
    void run(String path) throws Exception;
  }

  private EncryptionBenchmark() {}

  /// Optional arguments: the number of measured rounds and a directory. As many rounds run first as
  /// a warm-up.
  public static void main(String[] arguments) throws Exception {
    int rounds = arguments.length > 0 ? Integer.parseInt(arguments[0]) : DEFAULT_ROUNDS;
    var data =
        arguments.length > 1
            ? Files.createTempDirectory(Path.of(arguments[1]), "kintsugi-bench")
            : Files.createTempDirectory("kintsugi-bench");
    var content = new byte[MIB];
    new Random(1).nextBytes(content);
    var chunk = ByteBuffer.allocateDirect(MIB).put(content).flip();
    try (var node = BenchNode.start(data);
        var connection = node.s3().connect()) {
      node.s3().put("/plain", new byte[0]);
      node.s3().put("/encrypted", new byte[0]);
      node.s3().configure("/encrypted", "encryption", CONFIGURATION);
      compare("PUT", node, rounds, path -> connection.put(path, chunk, OBJECT_MIB));
      compare("GET", node, rounds, connection::get);
    } finally {
      BenchNode.remove(data);
    }
  }

  private static void compare(String name, BenchNode node, int rounds, Transfer transfer)
      throws Exception {
    var rates = new double[PATHS.size()][rounds];
    var cpuMicros = new long[PATHS.size()];
    for (int round = -rounds; round < rounds; round++) {
      for (int variant = 0; variant < PATHS.size(); variant++) {
        long startMicros = node.cpuMicros();
        long startNanos = System.nanoTime();
        transfer.run(PATHS.get(variant));
        if (round >= 0) {
          rates[variant][round] = OBJECT_MIB * 1e3 * MIB / (System.nanoTime() - startNanos);
          cpuMicros[variant] += node.cpuMicros() - startMicros;
        }
      }
    }
    System.out.printf(
        Locale.ROOT,
        "64 MiB %s, median of %d: plain %.0f MB/s, encrypted %.0f MB/s, ratio %.2f (target %.1f);"
            + " node CPU %d and %d ms per request%n",
        name,
        rounds,
        median(rates[0]),
        median(rates[1]),
        median(rates[1]) / median(rates[0]),
        TARGET_RATIO,
        cpuMicros[0] / rounds / 1000,
        cpuMicros[1] / rounds / 1000);
  }

  private static double median(double[] values) {
    Arrays.sort(values);
    return values[values.length / 2];
  }
}
