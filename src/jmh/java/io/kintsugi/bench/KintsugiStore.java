package io.kintsugi.bench;

import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.embedded.EmbeddedPgServer;
import io.kintsugi.core.diagnostics.LoggingConfigurator;
import io.kintsugi.core.format.ClusterKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Kintsugi with its default settings, as a side of the comparison.
final class KintsugiStore implements ComparedStore {
  /// The JIT compiler competes with the load for the CPUs.
  private static final int WARM_UP_TURNS = 8;

  private static final Duration RECLAIM_LIMIT = Duration.ofSeconds(10);

  private final String name;
  private final String launcher;
  private final Path root;
  private final List<BenchNode> nodes = new ArrayList<>();
  private final PgConnectionConfig address;
  private @Nullable Connection connection;
  private @Nullable ProcessHandle postmaster;
  private @Nullable EmbeddedPgServer sharedDatabase;
  private boolean softDelete;

  /// @param launcher the `bin/kintsugi` of a build
  KintsugiStore(String name, String launcher, Path root, int nodeCount) throws Exception {
    this(name, launcher, root, nodeCount, Map.of());
  }

  /// Starts a single node with these environment variables.
  KintsugiStore(String name, String launcher, Path root, Map<String, String> settings)
      throws Exception {
    this(name, launcher, root, 1, settings);
  }

  private KintsugiStore(
      String name, String launcher, Path root, int nodeCount, Map<String, String> settings)
      throws Exception {
    this.name = name;
    this.launcher = launcher;
    this.root = root;
    try {
      address = nodeCount == 1 ? startNode(settings) : startCluster(nodeCount);
    } catch (Exception e) {
      stop();
      throw e;
    }
  }

  private PgConnectionConfig startNode(Map<String, String> settings) throws IOException {
    var data = Files.createDirectories(root.resolve("n1"));
    nodes.add(BenchNode.start(launcher, settings, data));
    return PgConnectionConfig.parse(Files.readString(data.resolve("postgres.uri")).strip());
  }

  private PgConnectionConfig startCluster(int count) throws Exception {
    LoggingConfigurator.setLevel("root", "error");
    var database = EmbeddedPgServer.start(Files.createDirectories(root.resolve("database")));
    sharedDatabase = database;
    var names = IntStream.rangeClosed(1, count).mapToObj(number -> "n" + number).toList();
    var certificates = root.resolve("certs");
    ClusterCertificates.issue(certificates, names);
    var key = ClusterKey.generate(new SecureRandom()).revealHex();
    var ports = BenchCommands.findFreePorts(2 * count);
    var addresses = ports.subList(0, count).stream().map(port -> "127.0.0.1:" + port).toList();
    for (int i = 0; i < count; i++) {
      var settings =
          Map.ofEntries(
              Map.entry("KINTSUGI_NODE", names.get(i)),
              Map.entry("KINTSUGI_ORIGINS", Integer.toString(ComparedStore.disksPerNode(count))),
              Map.entry("KINTSUGI_POSTGRES", database.address().revealUri()),
              Map.entry("KINTSUGI_CLUSTER_KEY", key),
              Map.entry("KINTSUGI_CLUSTER_ADDRESS", addresses.get(i)),
              Map.entry("KINTSUGI_CLUSTER_BUS_PORT", ports.get(count + i).toString()),
              Map.entry("KINTSUGI_CLUSTER_CERTS", certificates.resolve(names.get(i)).toString()),
              // MinIO cannot encrypt between nodes without also encrypting for clients.
              Map.entry("KINTSUGI_TLS", "on"),
              Map.entry("KINTSUGI_PEER_TIMEOUT", "15s"),
              Map.entry("KINTSUGI_PEERS", String.join(",", addresses)));
      var data = Files.createDirectories(root.resolve(names.get(i)));
      nodes.add(BenchNode.start(launcher, settings, data));
    }
    nodes.getFirst().request("POST", "/api/v1/cluster/found", "{}");
    return database.address();
  }

  BenchNode node() {
    return nodes.getFirst();
  }

  Path launcher() {
    return Path.of(launcher);
  }

  KintsugiStore withSoftDelete(boolean enabled) {
    softDelete = enabled;
    return this;
  }

  @Override
  public void createBucket(String bucket) throws Exception {
    ComparedStore.super.createBucket(bucket);
    if (softDelete) {
      nodes.getFirst().request("PUT", "/api/v1/buckets/" + bucket, "{\"soft_delete\":\"7d\"}");
    }
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public String describe() throws IOException, SQLException {
    return "%s; syncs at least k+1 shards and their directories, then commits to PostgreSQL %s"
            .formatted(describeLayout(), show("server_version"))
        + " (fsync=%s, synchronous_commit=%s, full_page_writes=%s)"
            .formatted(show("fsync"), show("synchronous_commit"), show("full_page_writes"));
  }

  @Override
  public List<BenchS3Client> endpoints() {
    return nodes.stream().map(BenchNode::s3).toList();
  }

  @Override
  public List<ProcessHandle> servers() {
    return nodes.stream().map(BenchNode::process).toList();
  }

  @Override
  public List<ProcessHandle> database() {
    if (postmaster == null) {
      try {
        long backend = Long.parseLong(query("SELECT pg_backend_pid()"));
        postmaster = ProcessHandle.of(backend).flatMap(ProcessHandle::parent).orElseThrow();
      } catch (SQLException e) {
        throw new IllegalStateException("Cannot find the database of " + name, e);
      }
    }
    return List.of(postmaster);
  }

  @Override
  public int warmUpTurns() {
    return WARM_UP_TURNS;
  }

  @Override
  public Path disks() {
    return root.resolve("n1/origins");
  }

  @Override
  public Path shardDirectory(int disk, String bucket) {
    return disks().resolve("disk-" + disk + "/objects");
  }

  @Override
  public void heal(String bucket) throws Exception {
    nodes.getFirst().scan("Quick");
    while (query("SELECT EXISTS (SELECT FROM heal_task WHERE state = 'open')").equals("t")) {
      TimeUnit.MILLISECONDS.sleep(20);
    }
  }

  @Override
  public void reclaimSpace() throws Exception {
    BenchTasks.poll(
        RECLAIM_LIMIT,
        () -> {
          var status = node().request("GET", "/api/v1/gc", "");
          if (status.path("running").asBoolean()) {
            return false;
          }
          if (status.path("dead_segments").asLong() == 0
              && status.findValues("pending_files").stream().allMatch(n -> n.asLong() == 0)) {
            return true;
          }
          node().request("POST", "/api/v1/gc/run", "{}");
          return false;
        });
  }

  private String show(String setting) throws SQLException {
    return query("SHOW " + setting);
  }

  /// Connects on first use, so that connecting is no part of the time that a start takes.
  private String query(String sql) throws SQLException {
    if (connection == null) {
      connection =
          DriverManager.getConnection(address.jdbcUrl(), address.user(), address.password());
    }
    try (var statement = connection.createStatement();
        var rows = statement.executeQuery(sql)) {
      rows.next();
      return rows.getString(1);
    }
  }

  @Override
  public void close() throws Exception {
    if (connection != null) {
      connection.close();
    }
    stop();
  }

  private void stop() throws Exception {
    nodes.forEach(node -> node.process().destroy());
    for (var node : nodes) {
      node.close();
    }
    if (sharedDatabase != null) {
      sharedDatabase.stop();
    }
  }
}
