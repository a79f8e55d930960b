package io.kintsugi;

import io.kintsugi.common.host.HostEnvironment;
import io.kintsugi.node.KintsugiNode;
import io.kintsugi.node.ServerFiles;
import io.kintsugi.tool.cli.training.TrainingClient;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/// Runs a temporary node in the working directory, which must be empty, while `bin/kintsugi`
/// records the node's class cache. The first start serves TLS, and a restart plain HTTP.
final class NodeTrainingRun {
  private static final List<String> DISKS = List.of("a", "b", "c", "d", "e", "f");
  private static final String OPTIONS =
      "--config kintsugi.toml --data data --listen 127.0.0.1 --http-port 0 --s3-port 0 --grpc-port 0";

  private NodeTrainingRun() {}

  public static void main(String[] args) throws IOException, InterruptedException {
    HostEnvironment.overrideDefaults();
    Files.createFile(Path.of("kintsugi.toml"));
    for (var disk : DISKS) {
      Files.createDirectory(Path.of(disk));
    }
    var env = new HashMap<>(System.getenv());
    env.put("KINTSUGI_SHUTDOWN_DELAY", "0s");
    env.put("KINTSUGI_BUCKETS", "declared");
    env.put("KINTSUGI_S3_ACCESS_KEY", "training");
    env.put("KINTSUGI_S3_SECRET_KEY", UUID.randomUUID().toString());
    env.put("KINTSUGI_ADMIN_TOKEN", UUID.randomUUID().toString());
    int exitCode = serve(env);
    if (exitCode == 0) {
      env.put("KINTSUGI_TLS", "off");
      exitCode = serve(env);
    }
    System.exit(exitCode);
  }

  private static int serve(Map<String, String> env) throws InterruptedException {
    var args = new ArrayList<>(List.of(OPTIONS.split(" ", -1)));
    args.addAll(DISKS);
    return Main.runNode("serve", args, env, ServerFiles.NONE, node -> runClient(node, env));
  }

  /// The client has its own process, because every node loads all the classes of the cache.
  private static void runClient(KintsugiNode node, Map<String, String> env)
      throws InterruptedException {
    var client =
        new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
            "-Xmx192m",
            "-Djava.util.concurrent.ForkJoinPool.common.parallelism=3",
            "-cp",
            System.getProperty("java.class.path"),
            TrainingClient.class.getName(),
            node.url("rest").orElseThrow(),
            node.url("s3").orElseThrow());
    client.environment().putAll(env);
    try {
      if (client.inheritIO().start().waitFor() != 0) {
        throw new IllegalStateException("A training request failed");
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
