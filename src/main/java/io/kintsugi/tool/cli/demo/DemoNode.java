package io.kintsugi.tool.cli.demo;

import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.tool.cli.connection.CliS3Client;
import io.kintsugi.tool.cli.support.CliException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Runs a node as a child process for the duration of the demo.
final class DemoNode implements AutoCloseable {
  private static final Pattern READY = Pattern.compile("ready http=(\\S+) s3=(\\S+)");
  private static final long START_SECONDS = 120;
  private static final long STOP_SECONDS = 40;
  private static final int LOG_TAIL_LINES = 15;
  private static final String NODE_OPTIONS =
      "-Xmx1g --add-modules=jdk.incubator.vector --enable-native-access=ALL-UNNAMED"
          + " --sun-misc-unsafe-memory-access=allow";

  /// Keeps the user's own node configuration away from the demo node.
  private static final List<String> NOT_INHERITED =
      List.of(
          "KINTSUGI_POSTGRES",
          "KINTSUGI_ORIGINS",
          "KINTSUGI_CONFIG",
          "KINTSUGI_NODE",
          "KINTSUGI_S3_ACCESS_KEY",
          "KINTSUGI_S3_SECRET_KEY");

  private final Process process;
  private final Path log;
  private final CompletableFuture<Matcher> ready = new CompletableFuture<>();

  private final Runnable afterStop;
  private boolean stopped;

  private DemoNode(Process process, Path log, Runnable afterStop) {
    this.process = process;
    this.log = log;
    this.afterStop = afterStop;
  }

  /// Starts the node and waits until it is ready.
  ///
  /// @param afterStop runs after the node has stopped, including on JVM shutdown
  static DemoNode start(Path data, Path log, Runnable afterStop) {
    return start(data, log, Map.of(), afterStop);
  }

  /// Starts the node with additional environment variables.
  static DemoNode start(Path data, Path log, Map<String, String> settings, Runnable afterStop) {
    try {
      Files.createDirectories(data);
      var builder = new ProcessBuilder(command(data)).redirectErrorStream(true);
      // Avoid picking up a kintsugi.toml in the user's working directory.
      builder.directory(data.toFile());
      NOT_INHERITED.forEach(builder.environment()::remove);
      builder.environment().putAll(settings);
      builder.environment().put("KINTSUGI_PARENT", Long.toString(ProcessHandle.current().pid()));
      var node = new DemoNode(builder.start(), log, afterStop);
      Runtime.getRuntime().addShutdownHook(new Thread(node::close, "stop-demo-node"));
      Thread.ofPlatform().daemon().name("demo-node-log").start(node::copyLog);
      node.awaitReady();
      return node;
    } catch (IOException e) {
      throw new CliException("FAILED", "cannot start a node: " + e.getMessage(), e);
    }
  }

  private static List<String> command(Path data) {
    var command = new ArrayList<String>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    var options = Objects.requireNonNullElse(System.getenv("KINTSUGI_NODE_OPTIONS"), NODE_OPTIONS);
    command.addAll(List.of(options.strip().split("\\s+")));
    command.addAll(List.of("-cp", classPath(), "io.kintsugi.Main", "--data", data.toString()));
    command.addAll(List.of("--http-port", "0", "--s3-port", "0", "--verticles", verticles()));
    return command;
  }

  /// Absolute, because the child runs in another directory.
  private static String classPath() {
    var separator = System.getProperty("path.separator");
    var entries = new ArrayList<String>();
    for (var entry : System.getProperty("java.class.path").split(Pattern.quote(separator), -1)) {
      entries.add(Path.of(entry).toAbsolutePath().toString());
    }
    return String.join(separator, entries);
  }

  private static String verticles() {
    var configured = System.getenv("KINTSUGI_VERTICLES");
    return Path.of(configured == null ? "verticles.json" : configured).toAbsolutePath().toString();
  }

  private void copyLog() {
    try (var in =
            new BufferedReader(
                new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
        var out = new PrintWriter(Files.newBufferedWriter(log), true)) {
      for (var line = in.readLine(); line != null; line = in.readLine()) {
        out.println(line);
        var match = READY.matcher(line);
        if (match.find()) {
          ready.complete(match);
        }
      }
    } catch (IOException e) {
      ready.completeExceptionally(e);
    }
    ready.completeExceptionally(new IOException("the process exited during startup"));
  }

  private void awaitReady() {
    try {
      ready.get(START_SECONDS, TimeUnit.SECONDS);
    } catch (TimeoutException e) {
      throw startupFailure("not ready after " + START_SECONDS + " s", e);
    } catch (ExecutionException e) {
      throw startupFailure("the process exited during startup", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw startupFailure("interrupted", e);
    }
  }

  private CliException startupFailure(String reason, Exception cause) {
    close();
    return new CliException("FAILED", "the node did not start: " + reason + logTail(), cause);
  }

  String logTail() {
    try {
      var lines = Files.readAllLines(log);
      var last = lines.subList(Math.max(0, lines.size() - LOG_TAIL_LINES), lines.size());
      return "\n  " + String.join("\n  ", last);
    } catch (IOException e) {
      return " (and its log " + log + " cannot be read: " + e.getMessage() + ")";
    }
  }

  Path log() {
    return log;
  }

  boolean isAlive() {
    return process.isAlive();
  }

  void awaitExit() {
    process.onExit().join();
  }

  long pid() {
    return process.pid();
  }

  String httpUrl() {
    return ready.join().group(1);
  }

  URI s3() {
    return URI.create(ready.join().group(2));
  }

  CliS3Client connectS3() {
    return new CliS3Client(s3(), "kintsugi", NodeConfig.DEV_SECRET_KEY, null);
  }

  /// Ends the process with SIGKILL.
  void kill() {
    process.destroyForcibly().onExit().join();
  }

  /// Stops the node, killing it after a timeout.
  @Override
  public synchronized void close() {
    if (stopped) {
      return;
    }
    stopped = true;
    stop();
    afterStop.run();
  }

  private void stop() {
    process.destroy();
    try {
      if (!process.waitFor(STOP_SECONDS, TimeUnit.SECONDS)) {
        process.destroyForcibly().waitFor();
      }
    } catch (InterruptedException e) {
      process.destroyForcibly();
      Thread.currentThread().interrupt();
    }
  }
}
