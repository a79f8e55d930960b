package io.kintsugi.bench;

import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.ToDoubleFunction;

/// Measures the time from the start of a server to its first PUT, on an empty directory and after a
/// restart. The servers alternate, so they see the same load.
///
/// Arguments: `[ROUNDS [OTHER_LAUNCHER]]`. The other launcher replaces the run without a class
/// cache.
public final class StartBenchmark {
  private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(90);

  /// CPU time and memory are those at the first PUT. Only the CPU time includes PostgreSQL.
  private record Sample(double wallSeconds, double cpuSeconds, double residentMegabytes) {}

  private StartBenchmark() {}

  public static void main(String[] args) throws Exception {
    int rounds = args.length > 0 ? Integer.parseInt(args[0]) : 5;
    var minio = System.getenv("MINIO");
    if (minio == null) {
      throw new IllegalStateException(MinioStore.MISSING);
    }
    var root = Files.createTempDirectory(Path.of("target").toAbsolutePath(), "bench-start-");
    var samples = new LinkedHashMap<String, List<Sample>>();
    try {
      var programs = new LinkedHashMap<String, String>();
      programs.put(
          args.length > 1 ? args[1] : "no cache",
          args.length > 1 ? args[1] : BenchCommands.installWithoutCaches(root.resolve("release")));
      programs.put("class cache", "bin/kintsugi");
      programs.put("minio", minio);
      for (int round = 0; round < rounds; round++) {
        for (var program : programs.entrySet()) {
          var directory = Files.createTempDirectory(root, "run-");
          for (var start : List.of("first start", "restart")) {
            samples
                .computeIfAbsent(program.getKey() + ", " + start, _ -> new ArrayList<>())
                .add(measure(program.getValue(), program.getValue().equals(minio), directory));
          }
        }
      }
    } finally {
      BenchCommands.run("rm", "-rf", root.toString());
    }
    samples.forEach((name, values) ->
        System.out.printf(
            Locale.ROOT,
            "%-40s first PUT %5.2f s  CPU %5.2f s  resident %3.0f MB%n",
            name,
            median(values, Sample::wallSeconds),
            median(values, Sample::cpuSeconds),
            median(values, Sample::residentMegabytes)));
  }

  private static double median(List<Sample> samples, ToDoubleFunction<Sample> value) {
    return samples.stream().mapToDouble(value).sorted().toArray()[samples.size() / 2];
  }

  private static Sample measure(String program, boolean minio, Path directory) throws Exception {
    int port = BenchCommands.findFreePorts(1).getFirst();
    var disk = Files.createDirectories(directory.resolve("disk")).toString();
    var log = directory.resolve("log");
    var builder =
        minio
            ? new ProcessBuilder(program, "server", "--address", "127.0.0.1:" + port, disk)
            : new ProcessBuilder(program, "serve", "--s3-port", Integer.toString(port), disk);
    builder.redirectErrorStream(true).redirectOutput(log.toFile());
    builder.environment().putAll(environment(directory));
    var client =
        new BenchS3Client(
            URI.create("http://127.0.0.1:" + port), MinioStore.ACCESS_KEY, MinioStore.SECRET_KEY);
    boolean needsBucket = Files.notExists(log);
    long startNanos = System.nanoTime();
    var server = builder.start();
    try {
      while (true) {
        try {
          // A refused socket costs less CPU time than a refused request.
          new Socket(client.base().getHost(), port).close();
          if (needsBucket) {
            client.put("/bucket", new byte[0]);
            needsBucket = false;
          }
          client.put("/bucket/object", new byte[1024]);
          break;
        } catch (IOException | IllegalStateException e) {
          if (!server.isAlive() || System.nanoTime() - startNanos > TIMEOUT_NANOS) {
            throw new IllegalStateException(
                program + " did not start: " + Files.readString(log), e);
          }
          Thread.sleep(20);
        }
      }
      double wallSeconds = (System.nanoTime() - startNanos) / 1e9;
      var processes = new ArrayList<>(List.of(server.toHandle()));
      long residentBytes = ProcessUsage.residentBytes(processes);
      if (!minio) {
        var pid = Files.readAllLines(directory.resolve("data/postgres/data/postmaster.pid"));
        processes.add(ProcessHandle.of(Long.parseLong(pid.getFirst())).orElseThrow());
      }
      return new Sample(wallSeconds, ProcessUsage.cpuMicros(processes) / 1e6, residentBytes / 1e6);
    } finally {
      server.destroy();
      server.waitFor();
    }
  }

  private static Map<String, String> environment(Path directory) {
    return Map.ofEntries(
        Map.entry("MINIO_ROOT_USER", MinioStore.ACCESS_KEY),
        Map.entry("MINIO_ROOT_PASSWORD", MinioStore.SECRET_KEY),
        Map.entry("MINIO_UPDATE", "off"),
        Map.entry("KINTSUGI_S3_ACCESS_KEY", MinioStore.ACCESS_KEY),
        Map.entry("KINTSUGI_S3_SECRET_KEY", MinioStore.SECRET_KEY),
        Map.entry("KINTSUGI_DATA", directory.resolve("data").toString()),
        Map.entry("KINTSUGI_TLS", "off"),
        Map.entry("KINTSUGI_LISTEN", "127.0.0.1"),
        Map.entry("KINTSUGI_HTTP_PORT", "0"),
        Map.entry("KINTSUGI_GRPC_PORT", "0"),
        Map.entry("KINTSUGI_SHUTDOWN_DELAY", "0s"),
        Map.entry("KINTSUGI_PARENT", Long.toString(ProcessHandle.current().pid())));
  }
}
