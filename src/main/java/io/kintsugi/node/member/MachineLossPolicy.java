package io.kintsugi.node.member;

import static io.kintsugi.contract.node.ClusterContract.Survival.NO;
import static io.kintsugi.contract.node.ClusterContract.Survival.UNKNOWN;
import static io.kintsugi.contract.node.ClusterContract.Survival.YES;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.health.QuorumCheck;
import io.kintsugi.common.placement.OriginHardware;
import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract.BucketList;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRow;
import io.kintsugi.contract.node.ClusterContract.MachineLossVerdict;
import io.kintsugi.contract.node.ClusterContract.NodeList;
import io.kintsugi.contract.node.ClusterContract.NodeView;
import io.kintsugi.contract.node.ClusterContract.RiskFinding;
import io.kintsugi.contract.node.ClusterContract.Survival;
import io.kintsugi.contract.node.DatabaseContract.CommitMode;
import io.kintsugi.contract.node.DatabaseContract.DatabaseStatus;
import io.kintsugi.contract.node.MemberContract.NodeInfo;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides whether reads and writes would go on after the loss of any one machine. It judges the
/// nodes, shards, standbys and certificates; the monitor adds etcd, Patroni, disks and proxies.
@Pure
final class MachineLossPolicy {
  /// Two must remain, for the journal and for a synchronous commit.
  private static final int MIN_MACHINES = 3;

  /// What a node has seen at one time. A value is null if the catalog did not provide it.
  record Observation(
      NodeList nodes,
      List<NodeInfo> responding,
      List<OriginState> origins,
      @Nullable BucketList buckets,
      @Nullable DurabilityReport durability,
      @Nullable StorageClasses classes) {}

  private final Set<String> reachable;
  private final Instant now;
  private final List<RiskFinding> findings = new ArrayList<>();

  /// @param reachable the nodes that answer now, including this one
  MachineLossPolicy(Set<String> reachable, Instant now) {
    this.reachable = reachable;
    this.now = now;
  }

  MachineLossVerdict judge(
      @Nullable Observation seen, List<RiskFinding> monitorFindings, boolean monitored) {
    if (seen != null) {
      judgeNodes(seen.nodes());
      judgeLinks(seen.responding());
      judgeMachines(seen);
    }
    findings.addAll(monitorFindings);
    if (seen != null) {
      judgeDatabase(seen.nodes().database());
      judgeCertificates(seen);
    }
    if (seen == null
        || seen.buckets() == null
        || seen.durability() == null
        || seen.classes() == null) {
      add(
          UNKNOWN,
          "The catalog has not reported where the shards are.",
          "Check the state of the catalog (`kintsugi system catalog`).");
    } else {
      judgeShards(seen.durability(), seen.origins());
      judgeWrites(seen.buckets(), seen.classes(), seen.origins());
    }
    findings.sort(Comparator.comparing(RiskFinding::survives).reversed());
    var worst = findings.isEmpty() ? YES : findings.getFirst().survives();
    return new MachineLossVerdict(worst, findings, monitored);
  }

  private void add(Survival survives, String reason, String remedy) {
    findings.add(new RiskFinding(survives, reason, remedy));
  }

  private void judgeNodes(NodeList list) {
    var down =
        list.nodes().stream()
            .map(NodeView::row)
            .filter(row -> row.address() != null && !reachable.contains(row.name()))
            .map(NodeRow::name)
            .toList();
    var survives = reachable.size() < MIN_MACHINES ? NO : YES;
    for (var name : down) {
      add(
          survives,
          "The node %s does not respond.".formatted(name),
          "Start it, or check the network. If it is gone, replace it or remove it (`kintsugi nodes remove %s`)."
              .formatted(name));
    }
    if (down.isEmpty() && survives == NO) {
      add(NO, "The cluster has fewer than three nodes.", "Add a machine.");
    }
  }

  /// Two nodes that reach each other only through this one would be cut off by its loss.
  private void judgeLinks(List<NodeInfo> responding) {
    for (var node : responding) {
      for (var peer : new TreeSet<>(reachable)) {
        if (reachable.contains(node.node())
            && !peer.equals(node.node())
            && !node.peers().contains(peer)) {
          add(
              NO,
              "The node %s does not reach %s.".formatted(node.node(), peer),
              "Check the network, and the firewall for the ports of the cluster.");
        }
      }
    }
  }

  /// The other rules take each node and each share for a machine of its own.
  private void judgeMachines(Observation seen) {
    var nodesByMachine = new TreeMap<String, List<String>>();
    for (var node : seen.responding()) {
      var machine = node.host() == null ? null : node.host().machine();
      if (machine != null && reachable.contains(node.node())) {
        nodesByMachine.computeIfAbsent(machine, _ -> new ArrayList<>()).add("node " + node.node());
      }
    }
    nodesByMachine.forEach((machine, nodes) -> {
      var server = OriginHardware.ofServerOn(machine);
      var shares =
          seen.origins().stream()
              .filter(origin -> OriginHardware.partsOf(origin.hardware()).contains(server))
              .map(origin -> "origin " + origin.id());
      var held = Stream.concat(nodes.stream(), shares).sorted().toList();
      if (held.size() > 1) {
        add(
            reachable.size() - nodes.size() < MIN_MACHINES - 1 ? NO : UNKNOWN,
            "One machine holds %s.".formatted(String.join(", ", held)),
            "They fail together. Give each a machine of its own.");
      }
    });
  }

  private void judgeDatabase(@Nullable DatabaseStatus database) {
    var remedy = "The list of nodes shows the standbys (`kintsugi nodes`).";
    var replication = database == null ? null : database.replication();
    if (database == null || replication == null) {
      add(UNKNOWN, "No single primary of the database responds.", remedy);
    } else if (database.commits() != CommitMode.SYNCHRONOUS) {
      add(
          database.commits() == CommitMode.UNKNOWN ? UNKNOWN : NO,
          "Commits are %s: %s.".formatted(database.commits().label(), database.reason()),
          remedy);
    } else if (replication.standbys().stream()
            .filter(each -> "streaming".equals(each.state()))
            .count()
        < MIN_MACHINES - 1) {
      add(NO, "The database has only one standby that is up to date.", remedy);
    }
  }

  private void judgeCertificates(Observation seen) {
    for (var node : seen.nodes().nodes()) {
      judgeExpiry("bus", node.row().name(), node.row().certificateExpires());
    }
    for (var node : seen.responding()) {
      judgeExpiry("HTTPS", node.node(), node.httpsCertificateExpires());
      if (node.host() != null) {
        judgeExpiry("database", node.node(), node.host().databaseCertificateExpires());
      }
    }
  }

  /// Open connections outlive a certificate, but the new ones after a failure need it.
  private void judgeExpiry(String kind, String node, @Nullable Instant expires) {
    if (expires != null && expires.isBefore(now)) {
      add(
          NO,
          "The %s certificate of %s has expired.".formatted(kind, node),
          "Renew it, as run-a-cluster.md describes.");
    }
  }

  /// The report has no figure for nodes if at most one has disks.
  private void judgeShards(DurabilityReport report, List<OriginState> origins) {
    boolean hasDisks = origins.stream().anyMatch(origin -> origin.attachedNode() != null);
    report.buckets().stream()
        .filter(bucket -> bucket.objects() > 0)
        .filter(bucket -> requireNonNullElse(bucket.survivesNodeLosses(), hasDisks ? 0 : 1) < 1)
        .findFirst()
        .ifPresent(bucket ->
            add(
                NO,
                "Objects in the bucket %s have no shards to spare for a machine."
                    .formatted(bucket.bucket()),
                "Wait for the repair. If there is none, check the redundancy of the bucket (`kintsugi durability`)."));
  }

  private void judgeWrites(BucketList buckets, StorageClasses classes, List<OriginState> origins) {
    var needs =
        buckets.buckets().stream()
            .map(bucket -> QuorumCheck.listNeeds(bucket, classes))
            .distinct()
            .toList();
    var usable = origins.stream().filter(OriginRank::acceptsShards).toList();
    for (var lost : new TreeSet<>(reachable)) {
      var left = usable.stream().filter(origin -> !lost.equals(origin.attachedNode())).toList();
      long places =
          left.stream()
              .map(origin -> requireNonNullElse(origin.attachedNode(), "/" + origin.id()))
              .distinct()
              .count();
      boolean writable =
          needs.stream()
              .allMatch(choices ->
                  choices.stream()
                      .anyMatch(need ->
                          StorageClasses.originsOf(need.storageClass(), left).size()
                              >= need.origins()));
      if (!origins.isEmpty() && (!writable || places < MIN_MACHINES - 1)) {
        add(
            NO,
            "Without %s, too few disks would accept writes.".formatted(lost),
            "Check the origins (`kintsugi origins`), and repair or add disks on the other machines.");
        return;
      }
    }
  }
}
