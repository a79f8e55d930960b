package io.kintsugi.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.ClusterClients;
import io.kintsugi.e2e.support.RunningCluster;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/// Injects faults into a cluster under [ClusterClients], one or two at a time, and waits until the
/// cluster has recovered.
final class ClusterModel {
  static final int DISKS = 4;

  private static final Duration TIMEOUT = Duration.ofMinutes(4);

  /// Shorter than a lease, so that the node resumes while others are about to give up on it.
  private static final int MAX_SHORT_PAUSE_MILLIS = 9_000;

  enum Fault {
    KILL,
    PAUSE,
    SHORT_PAUSE,
    ROLLING_RESTART,
    ADD_NODE,
    LOSE_NODE,
    /// One node is killed while another is paused.
    KILL_AND_PAUSE,
    /// The primary database and a node are killed together.
    KILL_AND_FAILOVER,
    /// The primary database stops responding without closing its connections.
    SILENT_FAILOVER,
    PARTITION
  }

  private final Path root;
  private final RunningCluster cluster;
  private final ReplicatedPostgres database;
  private final ClusterClients clients;
  private final Random random;
  private final List<String> steps = new ArrayList<>();
  private int nodesStarted;

  ClusterModel(
      Path root,
      RunningCluster cluster,
      ReplicatedPostgres database,
      ClusterClients clients,
      Random random) {
    this.root = root;
    this.cluster = cluster;
    this.database = database;
    this.clients = clients;
    this.random = random;
    nodesStarted = cluster.names().size();
  }

  /// Returns each fault so far, with what the clients of the unaffected nodes saw.
  String steps() {
    return String.join("\n", steps);
  }

  void apply(Fault fault) throws Exception {
    clients.useNewKeys();
    clients.awaitProgress();
    var victim = chooseVictim();
    switch (fault) {
      case KILL -> {
        observe(fault, victim, () -> cluster.node(victim).killJvm(), true);
        cluster.node(victim).restart();
      }
      case PAUSE -> {
        try {
          observe(fault, victim, () -> cluster.node(victim).freeze(), true);
        } finally {
          cluster.node(victim).thaw();
        }
      }
      case SHORT_PAUSE -> observe(fault, victim, () -> pauseBriefly(victim), false);
      case ROLLING_RESTART -> {
        for (var name : cluster.names()) {
          observe(fault, name, () -> restart(name), false);
        }
      }
      case ADD_NODE -> observe(fault, "", this::addNode, false);
      case LOSE_NODE -> {
        observe(fault, victim, () -> cluster.node(victim).killJvm(), true);
        observe(fault, victim, () -> replace(victim), false);
      }
      case KILL_AND_PAUSE -> {
        observe(fault, victim, () -> killDuringPause(victim), true);
        cluster.node(victim).restart();
      }
      case KILL_AND_FAILOVER -> {
        observe(fault, victim, () -> killWithPrimary(victim), true);
        cluster.node(victim).restart();
      }
      case SILENT_FAILOVER -> observe(fault, "", () -> failOver(database::freezePrimary), false);
      case PARTITION -> {
        var network = new NetworkPartitioner(root);
        observe(fault, victim, () -> network.isolate(cluster.membershipPort(victim)), true);
        network.reconnect(cluster.membershipPort(victim));
      }
    }
    awaitAllUp();
    clients.awaitProgress();
  }

  /// Prefers the node that runs the journal, whose loss affects clients most.
  private String chooseVictim() throws Exception {
    var names = cluster.names();
    var any = names.get(random.nextInt(names.size()));
    var holder = cluster.leaseHolder("journal");
    return random.nextInt(3) > 0 && names.contains(holder) ? holder : any;
  }

  private interface Action {
    void run() throws Exception;
  }

  private void observe(Fault fault, String victim, Action action, boolean losesLeases)
      throws Exception {
    var step = victim.isEmpty() ? fault.name() : fault + " " + victim;
    step += victim.equals(cluster.leaseHolder("journal")) ? " (journal)" : "";
    steps.add(step);
    long startNanos = System.nanoTime();
    action.run();
    if (losesLeases) {
      cluster.awaitTakeoverFrom(victim);
    }
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    clients.awaitProgress();
    steps.set(
        steps.size() - 1,
        "%s, %.1f s: %s".formatted(step, seconds, clients.describeSince(startNanos, victim)));
    System.err.println(steps.getLast());
  }

  private void pauseBriefly(String name) throws Exception {
    cluster.node(name).freeze();
    try {
      Thread.sleep(random.nextInt(MAX_SHORT_PAUSE_MILLIS));
    } finally {
      cluster.node(name).thaw();
    }
  }

  private void killDuringPause(String name) throws Exception {
    var others = cluster.nodesExcept(name);
    var paused = others.get(random.nextInt(others.size()));
    paused.freeze();
    try {
      cluster.node(name).killJvm();
      Thread.sleep(random.nextInt(2 * MAX_SHORT_PAUSE_MILLIS));
    } finally {
      paused.thaw();
    }
  }

  private void killWithPrimary(String name) throws Exception {
    database.killPrimary();
    cluster.node(name).killJvm();
    database.promoteStandby();
  }

  private void restart(String name) throws InterruptedException {
    cluster.node(name).terminate();
    cluster.node(name).restart();
    awaitAllUp();
  }

  private void addNode() {
    clients.addGateway(cluster.add("n" + ++nodesStarted, "--origins", Integer.toString(DISKS)));
  }

  /// Removes a dead node, restores three nodes if necessary, and waits for full redundancy.
  private void replace(String name) throws Exception {
    cluster.forget(name);
    if (cluster.names().size() < 3) {
      addNode();
    }
    var rest = cluster.nodesExcept().getFirst().rest();
    await(name + " down")
        .atMost(TIMEOUT)
        .until(() -> rest.get("/api/v1/nodes").findValuesAsText("state").contains("down"));
    assertThat(rest.delete("/api/v1/nodes/" + name + "?force=true").path("origins")).hasSize(DISKS);
    rest.awaitFullRedundancy(TIMEOUT);
  }

  private void failOver(Action stopPrimary) throws Exception {
    stopPrimary.run();
    database.promoteStandby();
  }

  private void awaitAllUp() {
    cluster.awaitOriginsUp(DISKS * cluster.names().size());
  }

  /// Checks the histories, and then that all damage is healed.
  void verify() throws Exception {
    clients.stopAndVerify("all faults", cluster.nodesExcept());
    var rest = cluster.nodesExcept().getFirst().rest();
    rest.awaitFullRedundancy(TIMEOUT);
    assertThat(rest.deepScanIssues()).isEmpty();
  }
}
