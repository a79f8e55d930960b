package io.kintsugi.bench;

import java.nio.file.Files;
import java.util.Arrays;
import java.util.Locale;
import java.util.Random;

/// Measures what authorization adds to a 4 KiB GET. It compares a stored key that has a grant for
/// one bucket with the configured key, which needs no lookup and has all rights.
///
/// It also compares that key in a bucket without a policy and in one where only a policy allows it.
///
/// Both sides take turns in short rounds on one node, so that they see the same machine load.
public final class AuthorizationBenchmark {
  private static final String OBJECT = "/bench/object";
  private static final String POLICY_OBJECT = "/ruled/object";

  /// Only the last statement applies to the benchmark's request.
  private static final String POLICY =
      """
      {"Version": "2012-10-17", "Statement": [
        {"Effect": "Deny", "Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::ruled/*",
         "Condition": {"NotIpAddress": {"aws:SourceIp": ["10.0.0.0/8", "127.0.0.0/8", "::1"]}}},
        {"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject",
         "Resource": "arn:aws:s3:::ruled/*/secret/*"},
        {"Effect": "Allow", "Principal": "*", "Action": "s3:*Object",
         "Resource": "arn:aws:s3:::ruled/home/${aws:username}/*"},
        {"Effect": "Allow", "Principal": {"AWS": "admin"}, "Action": "s3:GetObject",
         "Resource": "arn:aws:s3:::ruled/*",
         "Condition": {"DateLessThan": {"aws:CurrentTime": "2100-01-01T00:00:00Z"}}}]}
      """;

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
      node.request("PUT", "/api/v1/buckets/ruled", "{}");
      node.s3().put(POLICY_OBJECT, content);
      node.s3().putPolicy("ruled", POLICY);
      var key = node.request("POST", "/api/v1/keys", "{\"grants\":{\"bench\":\"read\"}}");
      var limited =
          node.s3().withKey(key.get("access_key").asText(), key.get("secret_key").asText());
      try (var configured = node.s3().connect();
          var stored = limited.connect()) {
        var granted = new Reader("stored key", stored, OBJECT);
        compare(new Reader("configured key", configured, OBJECT), granted, rounds);
        compare(granted, new Reader("bucket policy", stored, POLICY_OBJECT), rounds);
      }
    } finally {
      BenchNode.remove(data);
    }
  }

  private record Reader(String name, S3Connection connection, String path) {}

  private record Medians(double baselineMicros, double candidateMicros, double ratio) {}

  private static void compare(Reader baseline, Reader candidate, int rounds) throws Exception {
    // The first pass warms up the node.
    measure(baseline, candidate, Math.max(1, rounds / 2));
    var result = measure(baseline, candidate, rounds);
    System.out.printf(
        Locale.ROOT,
        "4 KiB GET, median of %d rounds of %d%n"
            + "%-15s %7.1f us%n"
            + "%-15s %7.1f us%n"
            + "overhead        %+7.1f %% (target: under 5 %%)%n",
        rounds,
        GETS_PER_ROUND,
        baseline.name(),
        result.baselineMicros(),
        candidate.name(),
        result.candidateMicros(),
        100 * (result.ratio() - 1));
  }

  private static Medians measure(Reader baseline, Reader candidate, int rounds) throws Exception {
    var baselineMicros = new double[rounds];
    var candidateMicros = new double[rounds];
    var ratios = new double[rounds];
    for (int i = 0; i < rounds; i++) {
      if (i % 2 == 0) {
        baselineMicros[i] = microsPerGet(baseline);
        candidateMicros[i] = microsPerGet(candidate);
      } else {
        candidateMicros[i] = microsPerGet(candidate);
        baselineMicros[i] = microsPerGet(baseline);
      }
      ratios[i] = candidateMicros[i] / baselineMicros[i];
    }
    return new Medians(median(baselineMicros), median(candidateMicros), median(ratios));
  }

  private static double microsPerGet(Reader reader) throws Exception {
    long startNanos = System.nanoTime();
    for (int i = 0; i < GETS_PER_ROUND; i++) {
      if (reader.connection().get(reader.path()) != OBJECT_BYTES) {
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
