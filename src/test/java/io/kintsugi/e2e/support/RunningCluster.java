package io.kintsugi.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.config.SecretFile;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.core.format.ClusterKey;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;

/// Runs real nodes as child processes that share a database and form a cluster on loopback.
public final class RunningCluster implements AutoCloseable {
  /// Tolerates a busy machine. A killed node is noticed at once regardless.
  static final String PEER_TIMEOUT = System.getProperty("kintsugi.peerTimeout", "6s");

  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  private final Path root;
  private final PgConnectionConfig database;
  private final String key = ClusterKey.generate(new SecureRandom()).revealHex();
  private final Map<String, Integer> ports = new ConcurrentHashMap<>();
  private final Map<String, RunningNode> nodes = new ConcurrentSkipListMap<>();
  private List<String> jvmOptions = List.of();
  private boolean founded;

  public RunningCluster(Path root) {
    this(root, TestPostgres.freshCatalog());
  }

  public RunningCluster(Path root, PgConnectionConfig database) {
    this.root = root;
    this.database = database;
  }

  /// Sets the JVM options for [#start]. They do not apply to restarts.
  public RunningCluster withJvmOptions(List<String> options) {
    jvmOptions = options;
    return this;
  }

  /// Starts the nodes at the same time, each with this many local disks.
  public RunningCluster start(int disks, String... names) {
    return start(List.of("--origins", Integer.toString(disks)), names);
  }

  /// Starts the nodes at the same time, with these flags in addition to those of the cluster.
  public RunningCluster start(List<String> extraFlags, String... names) {
    startUnfounded(extraFlags, names);
    foundIfNew(node(names[0]));
    return this;
  }

  /// Like [#start], but leaves a new cluster unfounded.
  public RunningCluster startUnfounded(List<String> extraFlags, String... names) {
    List.of(names).forEach(this::membershipPort);
    var starts = new ArrayList<CompletableFuture<?>>();
    for (var name : names) {
      var flags = flags(name, extraFlags.toArray(String[]::new));
      starts.add(
          CompletableFuture.runAsync(
              () -> nodes.put(name, RunningNode.start(data(name), List.of(), jvmOptions, flags)),
              task -> Thread.ofPlatform().start(task)));
    }
    CompletableFuture.allOf(starts.toArray(CompletableFuture[]::new)).join();
    return this;
  }

  /// Starts one more node, with the given flags in addition to those of the cluster.
  public RunningNode add(String name, String... extraFlags) {
    var node = RunningNode.start(data(name), flags(name, extraFlags));
    nodes.put(name, node);
    foundIfNew(node);
    return node;
  }

  /// Founds the cluster through the first node with a REST API, unless its disks have been used.
  private void foundIfNew(RunningNode node) {
    if (founded || !node.hasRest()) {
      return;
    }
    founded = true;
    // Failures are retried, because the origins of another node may still be starting.
    await("founding")
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          var state = node.rest().get("/admin/catalog").path("state").asText();
          assertThat(state).isNotEqualTo("checking");
          if (state.equals("unfounded")) {
            node.rest().post("/api/v1/cluster/found", "{}");
          }
        });
    for (var other : nodes.values()) {
      if (other.hasRest()) {
        await("fence state")
            .atMost(TIMEOUT)
            .until(() -> !other.rest().readiness().contains("unfounded"));
      }
    }
  }

  /// Starts a node that runs only the required and the given verticles.
  public RunningNode addWithVerticles(String name, int disks, String... verticles)
      throws IOException {
    var wanted = new ArrayList<>(List.of("catalog", "origin", "settings", "member"));
    wanted.addAll(List.of(verticles));
    var config = new JsonObject(Files.readString(Path.of("verticles.json")));
    config.getJsonObject("verticles").fieldNames().retainAll(wanted);
    var file = Files.writeString(root.resolve(name + "-verticles.json"), config.encode());
    return add(name, "--origins", Integer.toString(disks), "--verticles", file.toString());
  }

  /// Prepares the node's key and certificates and returns its flags, except for `--data`.
  public synchronized String[] flags(String name, String... extraFlags) {
    ClusterCertificates.issue(root.resolve("certs"), List.of(name));
    try {
      Files.createDirectories(data(name));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    if (Files.notExists(data(name).resolve("cluster.key"))) {
      SecretFile.write(data(name).resolve("cluster.key"), key);
    }
    var address = "127.0.0.1:" + membershipPort(name);
    var peers =
        ports.values().stream().map(port -> "127.0.0.1:" + port).collect(Collectors.joining(","));
    var flags = new ArrayList<>(List.of(extraFlags));
    Map.of(
            "--node", name,
            "--postgres", database.revealUri(),
            "--cluster-address", address,
            "--peers", peers,
            "--cluster-certs", root.resolve("certs").resolve(name).toString(),
            "--peer-timeout", PEER_TIMEOUT)
        .forEach((flag, value) -> {
          if (!flags.contains(flag)) {
            flags.addAll(List.of(flag, value));
          }
        });
    return flags.toArray(String[]::new);
  }

  /// The bus listens on the next port.
  public int membershipPort(String name) {
    return ports.computeIfAbsent(name, _ -> findFreePortPair());
  }

  /// Avoids the ephemeral range, so that the ports stay free while a node restarts.
  private int findFreePortPair() {
    while (true) {
      int port = 2 * ThreadLocalRandom.current().nextInt(10_000, 16_000);
      try (var _ = new ServerSocket(port, 1, InetAddress.getLoopbackAddress());
          var _ = new ServerSocket(port + 1, 1, InetAddress.getLoopbackAddress())) {
        if (!ports.containsValue(port)) {
          return port;
        }
      } catch (IOException _) {
        // In use; try another.
      }
    }
  }

  public Path data(String name) {
    return root.resolve(name);
  }

  public RunningNode node(String name) {
    var node = nodes.get(name);
    if (node == null) {
      throw new AssertionError("No node " + name);
    }
    return node;
  }

  public List<String> names() {
    return List.copyOf(nodes.keySet());
  }

  /// Stops tracking a node that is lost for good.
  public void forget(String name) {
    node(name).close();
    nodes.remove(name);
  }

  public List<RunningNode> nodesExcept(String... excluded) {
    return nodes.keySet().stream()
        .filter(name -> !List.of(excluded).contains(name))
        .map(this::node)
        .toList();
  }

  /// Waits until every node reaches all others and sees this many origins online.
  public void awaitOriginsUp(int count) {
    for (var node : nodes.values()) {
      await("all origins up")
          .atMost(TIMEOUT)
          .untilAsserted(() -> {
            var view = node.rest().get("/api/v1/nodes");
            assertThat(view.findValuesAsText("state")).containsOnly("up");
            assertThat(view.findValues("origins_up").stream().mapToInt(JsonNode::asInt).sum())
                .isEqualTo(count);
          });
    }
  }

  /// Waits until other nodes run all singletons, and prints how long that took.
  public void awaitTakeoverFrom(String name) {
    long startNanos = System.nanoTime();
    for (var lease : List.of("journal", "scan", "gc", "heal-planner", "tree-writer")) {
      await("takeover of " + lease)
          .atMost(TIMEOUT)
          .until(() -> !List.of("", name).contains(leaseHolder(lease)));
    }
    System.err.println("Takeover took " + (System.nanoTime() - startNanos) / 1_000_000 + " ms");
  }

  /// Returns the name of the node that holds the lease, or an empty string.
  public String leaseHolder(String lease) throws SQLException {
    return String.join(
        "",
        query(
            "SELECT split_part(holder, '/', 1) FROM lease WHERE lease_until > now() AND name = '%s'"
                .formatted(lease)));
  }

  /// Returns the first column of each row as text.
  public List<String> query(String sql) throws SQLException {
    try (var connection = database.connect();
        var statement = connection.createStatement();
        var rows = statement.executeQuery(sql)) {
      var values = new ArrayList<String>();
      while (rows.next()) {
        values.add(String.valueOf(rows.getString(1)));
      }
      return values;
    }
  }

  @Override
  public void close() {
    nodes.values().forEach(RunningNode::requestStop);
    nodes.values().forEach(RunningNode::close);
  }
}
