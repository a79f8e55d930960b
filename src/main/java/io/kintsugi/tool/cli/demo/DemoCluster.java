package io.kintsugi.tool.cli.demo;

import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.sql.DatabaseSetupException;
import io.kintsugi.common.sql.embedded.EmbeddedPgServer;
import io.kintsugi.core.diagnostics.LoggingConfigurator;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.support.CliException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Runs PostgreSQL and several nodes as child processes on the loopback interface.
final class DemoCluster implements AutoCloseable {
  static final int DISKS_PER_NODE = 4;

  private final Path directory;
  private final Runnable afterStop;
  private final List<Map<String, String>> settings = new ArrayList<>();
  private final Map<Integer, DemoNode> nodes = new ConcurrentHashMap<>();
  private final AtomicInteger starts = new AtomicInteger();
  private @Nullable EmbeddedPgServer postgres;
  private boolean stopped;

  /// @param afterStop runs after all processes have stopped, including on JVM shutdown
  DemoCluster(Path directory, Runnable afterStop) {
    this.directory = directory;
    this.afterStop = afterStop;
    Runtime.getRuntime().addShutdownHook(new Thread(this::close, "stop-demo-cluster"));
  }

  static String nameOf(int index) {
    return "n" + (index + 1);
  }

  /// Starts the database and the nodes, and waits until all are ready.
  void start(int count) {
    var database = startDatabase();
    var names = IntStream.range(0, count).mapToObj(DemoCluster::nameOf).toList();
    var certificates = directory.resolve("certs");
    ClusterCertificates.issue(certificates, names);
    var key = ClusterKey.generate(new SecureRandom()).revealHex();
    var ports = findFreePorts(2 * count);
    var addresses = ports.subList(0, count).stream().map(port -> "127.0.0.1:" + port).toList();
    for (int i = 0; i < count; i++) {
      settings.add(
          Map.of(
              "KINTSUGI_NODE",
              names.get(i),
              "KINTSUGI_ORIGINS",
              Integer.toString(DISKS_PER_NODE),
              "KINTSUGI_POSTGRES",
              database,
              "KINTSUGI_CLUSTER_KEY",
              key,
              "KINTSUGI_CLUSTER_ADDRESS",
              addresses.get(i),
              "KINTSUGI_CLUSTER_BUS_PORT",
              ports.get(count + i).toString(),
              "KINTSUGI_CLUSTER_CERTS",
              certificates.resolve(names.get(i)).toString(),
              // The nodes compete for one machine. A killed node is noticed at once regardless.
              "KINTSUGI_PEER_TIMEOUT",
              "15s",
              "KINTSUGI_PEERS",
              String.join(",", addresses)));
    }
    new AdminApiClient(startNode(0).httpUrl())
        .post("/api/v1/cluster/found", AdminApiClient.object());
    ParallelRunner.map(IntStream.range(1, count).boxed().toList(), this::startNode);
  }

  /// Returns the database's URI.
  private synchronized String startDatabase() {
    // The server's log lines would interleave with the demo's output.
    LoggingConfigurator.setLevel("root", "error");
    try {
      var server = EmbeddedPgServer.start(Files.createDirectories(directory.resolve("database")));
      postgres = server;
      return server.address().revealUri();
    } catch (IOException | DatabaseSetupException e) {
      throw new CliException("FAILED", "cannot start PostgreSQL: " + e.getMessage(), e);
    }
  }

  private static List<Integer> findFreePorts(int count) {
    var sockets = new ArrayList<ServerSocket>();
    try {
      for (int i = 0; i < count; i++) {
        sockets.add(new ServerSocket(0, 1, InetAddress.getLoopbackAddress()));
      }
      var ports = sockets.stream().map(ServerSocket::getLocalPort).toList();
      for (var socket : sockets) {
        socket.close();
      }
      return ports;
    } catch (IOException e) {
      throw new CliException("FAILED", "cannot find free ports: " + e.getMessage(), e);
    }
  }

  /// Starts or restarts a node and waits until it is ready.
  DemoNode startNode(int index) {
    var name = nameOf(index);
    var log = directory.resolve(name + "-" + starts.incrementAndGet() + ".log");
    var node = DemoNode.start(directory.resolve(name), log, settings.get(index), () -> {});
    nodes.put(index, node);
    return node;
  }

  int size() {
    return settings.size();
  }

  DemoNode node(int index) {
    return Objects.requireNonNull(nodes.get(index));
  }

  @Override
  public synchronized void close() {
    if (stopped) {
      return;
    }
    stopped = true;
    ParallelRunner.map(
        List.copyOf(nodes.values()),
        node -> {
          node.close();
          return node;
        });
    if (postgres != null) {
      postgres.stop();
    }
    afterStop.run();
  }
}
