package io.kintsugi.monitoring.alert;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/// A real notification receiver that a test starts on a free loopback port.
record ReceiverProcess(Process process, int port, Path log) implements AutoCloseable {
  /// Starts Alertmanager, which forwards every alert to `webhookUrl`.
  static ReceiverProcess alertmanager(Path directory, String webhookUrl) throws IOException {
    var config =
        Files.writeString(
            directory.resolve("alertmanager.yml"),
            """
            route: {receiver: test, group_by: [alertname], group_wait: 0s, group_interval: 1s}
            receivers: [{name: test, webhook_configs: [{url: "%s"}]}]
            """
                .formatted(webhookUrl));
    int port = freePort();
    return start(
        directory,
        port,
        "prometheus-alertmanager",
        "--config.file=" + config,
        "--storage.path=" + directory.resolve("data"),
        "--web.listen-address=127.0.0.1:" + port,
        "--cluster.listen-address=");
  }

  /// Starts an SMTP server that prints each message to its log.
  static ReceiverProcess smtp(Path directory, String... options) throws IOException {
    int port = freePort();
    var command =
        new ArrayList<>(List.of("aiosmtpd", "--nosetuid", "--listen", "127.0.0.1:" + port));
    command.addAll(List.of(options));
    command.addAll(List.of("--class", "aiosmtpd.handlers.Debugging", "stdout"));
    return start(directory, port, command.toArray(String[]::new));
  }

  private static int freePort() throws IOException {
    try (var socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return socket.getLocalPort();
    }
  }

  private static ReceiverProcess start(Path directory, int port, String... command)
      throws IOException {
    var log = directory.resolve(command[0] + ".log");
    var builder =
        new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log.toFile());
    builder.environment().put("PYTHONUNBUFFERED", "1");
    var server = new ReceiverProcess(builder.start(), port, log);
    try {
      await(command[0])
          .atMost(Duration.ofSeconds(60))
          .ignoreExceptions()
          .untilAsserted(() -> new Socket(InetAddress.getLoopbackAddress(), port).close());
    } catch (RuntimeException e) {
      server.close();
      throw new AssertionError(server.output(), e);
    }
    return server;
  }

  String output() throws IOException {
    return Files.readString(log);
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
