package io.kintsugi.bench;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;

/// Compares a 64 MiB GET over TLS with the same GET over plain HTTP.
///
/// Two nodes run side by side and are measured alternately, so that changes in the machine's load
/// affect both. The client is curl, whose OpenSSL keeps the client's share of the work small.
public final class TlsBenchmark {
  private static final int OBJECT_BYTES = 64 << 20;
  private static final int DEFAULT_ROUNDS = 30;
  private static final double TARGET_RATIO = 0.6;
  private static final String OBJECT = "/bench/object";

  private TlsBenchmark() {}

  /// Optional argument: the number of measured rounds. As many rounds run first as a warm-up.
  public static void main(String[] arguments) throws Exception {
    int rounds = arguments.length > 0 ? Integer.parseInt(arguments[0]) : DEFAULT_ROUNDS;
    var directory = Files.createTempDirectory("kintsugi-bench");
    var content = new byte[OBJECT_BYTES];
    new Random(1).nextBytes(content);
    var file = Files.write(directory.resolve("object"), content);
    var tlsData = Files.createDirectory(directory.resolve("tls"));
    try (var plain = BenchNode.start(Files.createDirectory(directory.resolve("plain")));
        var tls = BenchNode.start(tlsData, "--tls", "on")) {
      var certificate = tlsData.resolve("tls/cert.pem");
      for (var node : List.of(plain, tls)) {
        curl(node, certificate, "PUT", "/bench");
        curl(node, certificate, "PUT", OBJECT, "--upload-file", file.toString());
      }
      var plainRates = new double[2 * rounds];
      var tlsRates = new double[2 * rounds];
      for (int round = 0; round < 2 * rounds; round++) {
        plainRates[round] = download(plain, certificate);
        tlsRates[round] = download(tls, certificate);
      }
      double plainRate = medianOfSecondHalf(plainRates);
      double tlsRate = medianOfSecondHalf(tlsRates);
      System.out.printf(
          Locale.ROOT,
          "64 MiB GET, median of %d: plain %.0f MB/s, TLS %.0f MB/s, ratio %.2f (target %.1f)%n",
          rounds,
          plainRate,
          tlsRate,
          tlsRate / plainRate,
          TARGET_RATIO);
    } finally {
      BenchNode.remove(directory);
    }
  }

  /// Returns the rate in MB/s, including the connection setup and the handshake.
  private static double download(BenchNode node, Path certificate) throws Exception {
    var result =
        curl(node, certificate, "GET", OBJECT, "--write-out", "%{size_download} %{time_total}")
            .strip()
            .split(" ", -1);
    if (Long.parseLong(result[0]) != OBJECT_BYTES) {
      throw new IllegalStateException("Received only " + result[0] + " bytes");
    }
    return OBJECT_BYTES / 1e6 / Double.parseDouble(result[1]);
  }

  private static String curl(
      BenchNode node, Path certificate, String method, String path, String... options)
      throws Exception {
    var command = new ArrayList<>(List.of("curl", "-fsS", "--noproxy", "*", "-o", "/dev/null"));
    command.addAll(List.of("--cacert", certificate.toString(), "-X", method));
    node.s3()
        .headers(method, path, "")
        .forEach((name, value) -> command.addAll(List.of("-H", name + ": " + value)));
    command.addAll(List.of(options));
    command.add(node.s3().base() + path);
    return BenchCommands.run(command);
  }

  private static double medianOfSecondHalf(double[] values) {
    var measured = Arrays.copyOfRange(values, values.length / 2, values.length);
    Arrays.sort(measured);
    return measured[measured.length / 2];
  }
}
