package io.kintsugi.node.cluster;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.config.ClusterConfig;
import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.config.StartupWait;
import io.kintsugi.common.host.HostEnvironment;
import io.kintsugi.common.sql.CompatibilityLevel;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.SchemaMigrator;
import io.kintsugi.core.AcceptHookTransport;
import io.kintsugi.core.ProcessIdentity;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.BusConnections;
import io.kintsugi.core.bus.ClusterRouter;
import io.kintsugi.core.bus.VertxMessageBus;
import io.kintsugi.core.diagnostics.ProcessMeters;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.VertxBuilder;
import io.vertx.core.VertxOptions;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.eventbus.EventBusOptions;
import io.vertx.core.http.ClientAuth;
import io.vertx.core.net.OpenSSLEngineOptions;
import io.vertx.core.net.PemTrustOptions;
import java.nio.file.Files;
import java.sql.SQLException;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Admits a node to its database and cluster, and keeps it registered. All methods block, and a
/// refusal is a [StartupException].
///
/// The node calls them in this order. Nothing is written before [#register].
/// 1. [#checkDatabase] compares the node with the store and the nodes in the database.
/// 2. [#startVertx] joins Hazelcast, unless this is a single node.
/// 3. [#checkPeers] confirms that the other members answer and use the same database.
/// 4. [#register] runs once the catalog is deployed, and opens the bus to the other nodes.
public final class NodeMembership {
  private static final Logger LOG = LoggerFactory.getLogger(NodeMembership.class);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

  /// Closes the bus connections to a node that has hung, which frees their buffers.
  private static final Duration BUS_PING_INTERVAL = Duration.ofSeconds(10);

  private final NodeConfig config;
  private final String version;
  private final PgConnectionConfig database;
  private final Future<Void> cancelled;
  private final @Nullable ClusterCertificates certificates;
  private Runnable deregistration = () -> {};

  /// @param cancelled aborts waiting when it completes
  public NodeMembership(
      NodeConfig config, String version, PgConnectionConfig database, Future<Void> cancelled) {
    this.config = config;
    this.version = version;
    this.database = database;
    this.cancelled = cancelled;
    var cluster = config.cluster();
    certificates = cluster == null ? null : ClusterCertificates.load(cluster.certificatesDir());
    if (cluster != null && Files.notExists(config.clusterKeyFile())) {
      throw refusal(
          "it has no cluster key. Set KINTSUGI_CLUSTER_KEY_FILE to the key that all nodes share; for"
              + " a new cluster, create one with 'openssl rand -hex 32'.");
    }
  }

  private StartupException refusal(String reason) {
    return new StartupException("Cannot start node " + config.node() + ": " + reason);
  }

  private NodeIdentity identity() {
    var cluster = config.cluster();
    return new NodeIdentity(
        config.node(),
        HostEnvironment.hostName() + ":" + config.dataDir(),
        cluster == null ? null : cluster.endpoint(),
        version,
        CompatibilityLevel.CURRENT,
        certificates == null ? null : certificates.summarize());
  }

  private void withRegister(Consumer<NodeRegister> work) {
    try (var register = new NodeRegister(database)) {
      work.accept(register);
    } catch (SQLException e) {
      throw SchemaMigrator.unreachable(database, e, e);
    }
  }

  /// An embedded database belongs to this data directory, so a single node has no competitor for
  /// it.
  private boolean ownsDatabase() {
    return config.postgresUri() == null && config.cluster() == null;
  }

  public void checkDatabase(StoreGuard storeGuard) {
    if (!ownsDatabase()) {
      var node = identity();
      var firstSeen = new HashMap<String, OffsetDateTime>();
      withRegister(register -> {
        var store = register.storeId();
        var conflict = store == null ? null : storeGuard.findConflict(store);
        if (conflict != null) {
          throw refusal(conflict);
        }
        var entries = register.list();
        while (!isAdmissible(node, entries, firstSeen)) {
          pause();
          entries = register.list();
        }
      });
    }
  }

  /// Returns false while a conflicting node may have just been killed: it either renews its
  /// registration, which refuses this node, or expires.
  ///
  /// @param firstSeen the last renewal of each conflicting node when it was first noticed
  private boolean isAdmissible(
      NodeIdentity node, List<NodeRegister.Entry> entries, Map<String, OffsetDateTime> firstSeen) {
    boolean admissible = true;
    for (var entry : entries) {
      var conflict = entry.live() ? JoinPolicy.findConflict(node, entry.node()) : null;
      if (conflict != null) {
        var before = firstSeen.putIfAbsent(entry.node().name(), entry.lastSeen());
        if (before != null && !before.equals(entry.lastSeen())) {
          throw refusal(conflict);
        }
        admissible = false;
      }
    }
    return admissible;
  }

  private void pause() {
    try {
      Thread.sleep(POLL_INTERVAL);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new StartupException("Startup was interrupted", e);
    }
    if (cancelled.isComplete()) {
      throw refusal("shutdown requested");
    }
  }

  public Vertx startVertx(VertxBuilder builder, VertxOptions options) {
    var cluster = config.cluster();
    if (cluster == null) {
      return builder.with(options).build();
    }
    return join(builder, options, cluster, requireNonNull(certificates), config.node());
  }

  /// Joins a cluster that has no database. Its members exchange messages only with those that have
  /// the same `clusterId`.
  public static Vertx joinWithoutDatabase(ClusterConfig cluster, String node, String clusterId) {
    var certificates = ClusterCertificates.load(cluster.certificatesDir());
    var vertx = join(ProcessMeters.vertxBuilder(), new VertxOptions(), cluster, certificates, node);
    ProcessMeters.countUnhandledExceptions(vertx);
    var router = ClusterRouter.of(vertx);
    router.start(node, cluster.peerTimeout()).await();
    var members = router.surveyMembers().await();
    if (members.stream().anyMatch(member -> node.equals(member.node()))) {
      throw new StartupException("Cannot start " + node + ": a process with this name is running");
    }
    if (!members.isEmpty() && members.stream().allMatch(member -> member.node() == null)) {
      LOG.warn("No other member answers on the event bus yet; check that the bus ports are open");
    }
    router.admit(clusterId).await();
    return vertx;
  }

  private static Vertx join(
      VertxBuilder builder,
      VertxOptions options,
      ClusterConfig cluster,
      ClusterCertificates certificates,
      String node) {
    try {
      var vertx =
          builder
              .with(options.setEventBusOptions(busOptions(cluster, certificates)))
              .withClusterManager(new HazelcastMembership(cluster, certificates, node))
              .buildClustered()
              .await();
      AcceptHookTransport.registerForAllLoops(
          vertx, cluster.busPort(), new PendingHandshakes()::add);
      return vertx;
    } catch (Exception e) {
      // `await` also throws checked exceptions, such as that of a port in use.
      throw new StartupException(
          "Cannot join the cluster at %s with bus port %d: %s"
              .formatted(cluster.endpoint(), cluster.busPort(), e.getMessage()),
          e);
    }
  }

  private static EventBusOptions busOptions(
      ClusterConfig cluster, ClusterCertificates certificates) {
    var options =
        BusConnections.newOptions()
            .setHost(cluster.address().getHostAddress())
            .setPort(cluster.busPort())
            .setConnectTimeout((int) cluster.peerTimeout().toMillis())
            .setClusterPingInterval(BUS_PING_INTERVAL.toMillis())
            .setClusterPingReplyInterval(BUS_PING_INTERVAL.plus(cluster.peerTimeout()).toMillis())
            .setSsl(true)
            .setTrustAll(false)
            .setClientAuth(ClientAuth.REQUIRED)
            .setKeyCertOptions(certificates.node().toKeyCertOptions())
            .setTrustOptions(
                new PemTrustOptions().addCertValue(Buffer.buffer(certificates.authorityPem())));
    options.setEnabledSecureTransportProtocols(Set.of("TLSv1.3"));
    return OpenSSLEngineOptions.isAvailable()
        ? options.setSslEngineOptions(new OpenSSLEngineOptions())
        : options;
  }

  public void checkPeers(Vertx vertx) {
    var cluster = config.cluster();
    if (cluster == null) {
      return;
    }
    var router = ClusterRouter.of(vertx);
    router.start(config.node(), cluster.peerTimeout()).await();
    withRegister(register ->
        new StartupWait(cancelled)
            .until("the other nodes", () -> findPeerProblem(router, register)));
  }

  /// Returns a problem that may pass, or null if a peer answers or this is the only node.
  private @Nullable String findPeerProblem(ClusterRouter router, NodeRegister register) {
    var members = router.surveyMembers().await();
    // Read afterwards, because an admitted member may have just created the schema.
    var databaseId = register.databaseId();
    for (var member : members) {
      if (member.databaseId() != null && !member.databaseId().equals(databaseId)) {
        throw refusal(
            "node %s uses another database than %s. Give all nodes the same KINTSUGI_POSTGRES. If the database was emptied or replaced, stop all nodes before you start one."
                .formatted(member.node(), database));
      }
    }
    if (members.stream().anyMatch(member -> member.node() != null)) {
      return null;
    }
    if (!members.isEmpty()) {
      return "no other member answers on the event bus. Check that the bus ports are open.";
    }
    var running =
        register.list().stream()
            .filter(entry -> entry.live() && !entry.node().name().equals(config.node()))
            .map(entry -> entry.node().name() + " at " + entry.node().address())
            .toList();
    return running.isEmpty()
        ? null
        : "cannot reach the running nodes %s. Check --peers and the firewall.".formatted(running);
  }

  /// Registers the node and renews the registration until [#deregister].
  ///
  /// @param onReplaced runs if a cluster node is removed or another process takes its name, which
  ///   is possible only while it is paused or cut off from the database
  public void register(Vertx vertx, Runnable onReplaced) {
    var node = identity();
    var firstSeen = new HashMap<String, OffsetDateTime>();
    withRegister(register -> {
      var entries = register.lockAndList();
      while (!ownsDatabase() && !isAdmissible(node, entries, firstSeen)) {
        register.unlock();
        pause();
        entries = register.lockAndList();
      }
      startRenewals(vertx, register.commit(node), node.isClustered() ? onReplaced : () -> {});
      if (node.isClustered()) {
        ClusterRouter.of(vertx).admit(requireNonNull(register.databaseId())).await();
      }
    });
  }

  private void startRenewals(Vertx vertx, long generation, Runnable onReplaced) {
    var renewer = new NodeRenewer(config.node(), generation, ownsDatabase(), onReplaced);
    var context = vertx.getOrCreateContext();
    context.runOnContext(
        _ -> renewer.start(VertxEnvironment.of(vertx, new ProcessIdentity(config.node(), null))));
    deregistration = () -> renewer.stop(new VertxMessageBus(vertx)).await();
  }

  /// Tells the other nodes that all verticles are deployed.
  public void markReady(Vertx vertx) {
    if (config.cluster() != null) {
      ClusterRouter.of(vertx).markReady().await();
    }
  }

  /// Records that the node has stopped. The catalog must still be deployed.
  public void deregister() {
    deregistration.run();
  }
}
