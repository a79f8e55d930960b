package io.kintsugi.bench;

import java.nio.file.Files;
import java.util.Arrays;
import java.util.Locale;
import java.util.Random;

/// Measures what authorization adds to a 4 KiB GET. It compares a stored key that has a grant for
/// one bucket with the configured key, which needs no lookup and has all rights.
///
/// Both keys take turns in short rounds on one node, so that they see the same machine load.
public final class AuthorizationBenchmark {
  private static final String OBJECT = "/bench/object";
  private static final int OBJECT_BYTES = 4 << 10;
  private static final int GETS_PER_ROUND = 500;
  private static final int DEFAULT_ROUNDS = 100;

  private AuthorizationBenchmark() {}

  public static void main(String[] args) throws Exception {
    int rounds = args.length > 0 ? Integer.parseInt(args[0]) : DEFAULT_ROUNDS;
    var data = Files.createTempDirectory("kintsugi-bench-auth-");
    try (var node = BenchNode.start(data)) {
      var content = new byte[OBJECT_BYTES];
      new Random(1).nextBytes(content);
      node.request("PUT", "/api/v1/buckets/bench", "{}");
      node.s3().put(OBJECT, content);
      var key = node.request("POST", "/api/v1/keys", "{\"grants\":{\"bench\":\"read\"}}");
      var limited =
          node.s3().withKey(key.get("access_key").asText(), key.get("secret_key").asText());
      try (var configured = node.s3().connect();
          var stored = limited.connect()) {
        // The first pass warms up the node.
        measure(configured, stored, Math.max(1, rounds / 2));
        var result = measure(configured, stored, rounds);
        System.out.printf(
            Locale.ROOT,
            "4 KiB GET, median of %d rounds of %d%n"
                + "configured key  %7.1f us%n"
                + "stored key      %7.1f us%n"
                + "overhead        %+7.1f %% (target: under 5 %%)%n",
            rounds,
            GETS_PER_ROUND,
            result.configuredMicros(),
            result.storedMicros(),
            100 * (result.ratio() - 1));
      }
    } finally {
      BenchNode.remove(data);
    }
  }

  private record Medians(double configuredMicros, double storedMicros, double ratio) {}

  private static Medians measure(S3Connection configured, S3Connection stored, int rounds)
      throws Exception {
    var configuredMicros = new double[rounds];
    var storedMicros = new double[rounds];
    var ratios = new double[rounds];
    for (int i = 0; i < rounds; i++) {
      if (i % 2 == 0) {
        configuredMicros[i] = microsPerGet(configured);
        storedMicros[i] = microsPerGet(stored);
      } else {
        storedMicros[i] = microsPerGet(stored);
        configuredMicros[i] = microsPerGet(configured);
      }
      ratios[i] = storedMicros[i] / configuredMicros[i];
    }
    return new Medians(median(configuredMicros), median(storedMicros), median(ratios));
  }

  private static double microsPerGet(S3Connection connection) throws Exception {
    long startNanos = System.nanoTime();
    for (int i = 0; i < GETS_PER_ROUND; i++) {
      if (connection.get(OBJECT) != OBJECT_BYTES) {
        throw new IllegalStateException("The object has the wrong size");
      }
    }
    return (System.nanoTime() - startNanos) / 1e3 / GETS_PER_ROUND;
  }

  private static double median(double[] values) {
    Arrays.sort(values);
    return values[values.length / 2];
  }
}
