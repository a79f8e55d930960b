package io.kintsugi.storage.origin;

import static java.util.Objects.requireNonNull;
import static java.util.stream.Collectors.toMap;

import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogDirectoryContract;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.FinishRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.RestoreTables;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.catalog.CatalogNodeContract.DropNode;
import io.kintsugi.contract.catalog.CatalogNodeContract.RecordNodes;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.DropOrigin;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.metadata.catalog.CatalogFixture;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.VertxOptions;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Runs the origin feature of several cluster nodes in this process, against one real catalog. The
/// nodes share no bus, so they know each other only through the catalog.
final class OriginClusterFixture implements AutoCloseable {
  private static final List<RpcMethod<?, ?>> CATALOG_METHODS =
      List.of(
          CatalogOriginContract.GET_CLUSTER,
          CatalogOriginContract.LIST_ORIGIN_ROWS,
          CatalogOriginContract.SAVE_ORIGIN_ROW,
          CatalogDirectoryContract.LIST_ORIGIN_OWNERS,
          CatalogDirectoryContract.CLAIM_ORIGINS,
          CatalogDirectoryContract.LIST_DISK_MOVES,
          CatalogDirectoryContract.MOVE_DISK,
          CatalogDirectoryContract.REINSTATE_DISK,
          CatalogRegistryContract.LIST_DEFINITIONS,
          CatalogRegistryContract.SAVE_DEFINITION,
          CatalogRegistryContract.SAVE_DEFINITIONS,
          CatalogRegistryContract.LIST_RECORDED_ORIGINS,
          CatalogRegistryContract.RECORD_ORIGINS,
          CatalogRegistryContract.LIST_DRAINS,
          CatalogRegistryContract.SAVE_DRAIN,
          CatalogRegistryContract.COUNT_USAGE,
          CatalogRegistryContract.COUNT_DEPENDENT_DATA,
          CatalogContract.LIST_BUCKETS,
          CatalogStorageClassContract.LIST_STORAGE_CLASSES,
          CatalogTreeContract.LOAD_TREES,
          CatalogPolicyContract.LIST_POLICY_ROWS,
          CatalogLeaseContract.ACQUIRE_LEASE,
          CatalogLeaseContract.RELEASE_LEASE,
          CatalogRegistryContract.DROP_ORIGIN,
          CatalogRegistryContract.GET_HEALTH_OVERRIDE,
          CatalogRegistryContract.SAVE_HEALTH_OVERRIDE);

  private final Path root;
  private final Map<String, Node> nodes = new ConcurrentHashMap<>();
  private final Set<Map.Entry<String, RpcMethod<?, ?>>> failingCalls =
      ConcurrentHashMap.newKeySet();
  volatile CatalogFixture catalog = new CatalogFixture();
  private List<Change> journal = List.of();

  OriginClusterFixture(Path root) throws IOException {
    this.root = root;
    Files.writeString(root.resolve("cluster.key"), ShardFiles.KEY.revealHex() + "\n");
  }

  /// One running node.
  final class Node {
    private final String name;
    private final Vertx vertx = Vertx.vertx(new VertxOptions().setEventLoopPoolSize(1));
    private final MessageBus bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();
    private String deploymentId = "";
    private @Nullable FeatureVerticle<OriginConfig> verticle;

    /// What makes the node fail `/readyz`, or null.
    volatile @Nullable String problem;

    private Node(String name) {
      this.name = name;
      CATALOG_METHODS.forEach(
          method -> forward(method, () -> catalog.bus, () -> fails(name, method)));
      for (var peer : nodes.values()) {
        for (var id : peer.disks().keySet()) {
          forward(
              OriginRegistryContract.GET_IO_COUNTERS.at(id),
              () -> peer.bus,
              () ->
                  !nodes.containsValue(peer)
                      || fails(peer.name, CatalogDirectoryContract.CLAIM_ORIGINS));
        }
      }
      bus.handle(JournalContract.REPAIR, _ -> Future.succeededFuture(new EmptyResponse()));
      bus.subscribe(MemberContract.SERVICE_PROBLEM_CHANGED, event -> problem = event.problem());
      bus.registered().await();
    }

    private <Q extends Record, A extends Record> void forward(
        RpcMethod<Q, A> method, Supplier<MessageBus> target, BooleanSupplier cutOff) {
      bus.handle(
          method,
          request ->
              cutOff.getAsBoolean()
                  ? Future.failedFuture(KintsugiException.of(FailureCode.UNAVAILABLE, "cut off"))
                  : target.get().request(method, request));
    }

    <Q extends Record, A extends Record> A call(RpcMethod<Q, A> method, Q request) {
      return CatalogFixture.await(send(method, request));
    }

    <Q extends Record, A extends Record> Future<A> send(RpcMethod<Q, A> method, Q request) {
      return bus.request(method, request);
    }

    List<OriginState> origins() {
      return call(OriginContract.LIST_ORIGINS, new ListOrigins()).origins();
    }

    OriginState origin(String id) {
      return origins().stream().filter(origin -> origin.id().equals(id)).findFirst().orElseThrow();
    }

    /// Returns the directory name of each disk that the node has in use, by origin id.
    Map<String, String> disks() {
      return origins().stream()
          .filter(origin -> name.equals(origin.node()) && origin.owned())
          .collect(toMap(OriginState::id, disk -> Path.of(disk.path()).getFileName().toString()));
    }

    /// Runs `origins add`, and returns the origin's id.
    String add(String id, String directory) {
      var path = Map.of("path", path(name + "/" + directory).toString());
      var request =
          new CreateOrigin(
              OriginDefinition.of(id, OriginKind.LOCAL, path), OriginCredentials.NONE, null);
      return call(OriginRegistryContract.CREATE_ORIGIN, request).definition().id();
    }

    void reload(String... disks) {
      CatalogFixture.await(requireNonNull(verticle).reload(config(name, disks)));
    }

    void stop() {
      nodes.remove(name);
      if (!deploymentId.isEmpty()) {
        vertx.undeploy(deploymentId).await();
      }
      vertx.close().await();
      catalog.sql("UPDATE node SET running = false WHERE name = '%s'".formatted(name));
    }
  }

  private boolean fails(String node, RpcMethod<?, ?> method) {
    return failingCalls.contains(Map.entry(node, method));
  }

  Path path(String relative) {
    return root.resolve(relative);
  }

  private OriginConfig config(String node, String... disks) {
    var origins =
        Stream.of(disks)
            .map(disk ->
                OriginDefinition.of(
                    disk, OriginKind.LOCAL, Map.of("path", path(node + "/" + disk).toString())))
            .toList();
    var overrides =
        JsonObject.of("clustered", true, "threads", 1, "dataDir", path(node + "/data").toString());
    return TestVerticles.override(OriginFixture.settings(origins, path("cluster.key")), overrides);
  }

  /// Starts a node whose disks are these subdirectories of its own directory.
  Node start(String name, String... disks) throws IOException {
    Files.createDirectories(path(name + "/data"));
    catalog.sql(
        ("INSERT INTO node VALUES ('%s', 1, 'host:/data', 'host:1', '1', 'ca', now(), now(), true)"
                + " ON CONFLICT (name) DO UPDATE SET running = true, last_seen = now()")
            .formatted(name));
    var node = new Node(name);
    try {
      node.verticle =
          new OriginVerticle().configure(TestVerticles.process(name), config(name, disks));
      node.deploymentId = CatalogFixture.await(node.vertx.deployVerticle(node.verticle));
    } catch (KintsugiException e) {
      node.stop();
      throw e;
    }
    nodes.put(name, node);
    return node;
  }

  /// Makes a node's calls of a catalog method fail. Without heartbeats, it answers no other node.
  void fail(String node, RpcMethod<?, ?> method) {
    failingCalls.add(Map.entry(node, method));
  }

  void stopFailing() {
    failingCalls.clear();
  }

  void move(String from, String to) throws IOException {
    Files.createDirectories(requireNonNull(path(to).getParent()));
    Files.move(path(from), path(to));
  }

  void swap(String first, String second) throws IOException {
    move(first, "hand");
    move(second, first);
    move("hand", second);
  }

  void copy(String from, String to) throws IOException {
    Files.createDirectories(requireNonNull(path(to).getParent()));
    try (var files = Files.walk(path(from))) {
      for (var file : files.toList()) {
        Files.copy(file, path(to).resolve(path(from).relativize(file)));
      }
    }
  }

  /// Does what `nodes remove --force` does.
  void removeNode(String name, String... originIds) {
    for (var id : originIds) {
      catalog.call(
          CatalogRegistryContract.DROP_ORIGIN, new DropOrigin(id, AcceptedRisks.FORCED_REMOVAL));
    }
    catalog.call(CatalogNodeContract.DROP_NODE, new DropNode(name));
  }

  void setFence(FenceCode code) {
    catalog.call(CatalogJournalContract.SET_FENCE, new SetFence(code, null, null));
    var state = catalog.call(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState());
    nodes.values().forEach(n -> n.bus.publish(CatalogJournalContract.FENCE_CHANGED, state.fence()));
  }

  void recordNodes() {
    catalog.call(CatalogNodeContract.RECORD_NODES, new RecordNodes());
  }

  /// Stops all nodes, and replaces the database with an empty one.
  void loseDatabase() {
    recordNodes();
    var state = catalog.call(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState());
    journal =
        catalog
            .call(CatalogJournalContract.READ_CHANGES, new ReadChanges(0, 1_000, 1 << 20))
            .changes();
    close();
    catalog = new CatalogFixture();
    catalog.sql("UPDATE cluster SET cluster_id = '%s'".formatted(state.clusterId()));
    setFence(FenceCode.LOST);
  }

  void rebuild() {
    long epoch = CatalogJournalContract.NO_EPOCH;
    catalog.call(CatalogJournalContract.BEGIN_REBUILD, new BeginRebuild(true, epoch));
    catalog.call(CatalogJournalContract.REPLAY_CHANGES, new ReplayChanges(journal, false, epoch));
    catalog.call(CatalogJournalContract.RESTORE_TABLES, new RestoreTables(epoch));
    catalog.call(CatalogJournalContract.FINISH_REBUILD, new FinishRebuild(epoch));
    for (var node : nodes.values()) {
      node.origins().stream()
          .filter(origin -> node.name.equals(origin.node()))
          .forEach(disk -> node.call(OriginContract.CHECK_ORIGIN, new CheckOrigin(disk.id())));
    }
    setFence(FenceCode.READY);
    recordNodes();
  }

  void stopNodes() {
    List.copyOf(nodes.values()).forEach(Node::stop);
  }

  @Override
  public void close() {
    stopNodes();
    catalog.close();
  }
}
