package io.kintsugi.node.member;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.placement.OriginHardware;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract.AwaitingUpload;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.BucketList;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRow;
import io.kintsugi.contract.node.ClusterContract.MachineLossVerdict;
import io.kintsugi.contract.node.ClusterContract.NodeList;
import io.kintsugi.contract.node.ClusterContract.NodeState;
import io.kintsugi.contract.node.ClusterContract.NodeView;
import io.kintsugi.contract.node.ClusterContract.RiskFinding;
import io.kintsugi.contract.node.ClusterContract.Survival;
import io.kintsugi.contract.node.DatabaseContract.CommitMode;
import io.kintsugi.contract.node.DatabaseContract.DatabaseStatus;
import io.kintsugi.contract.node.DatabaseContract.Replication;
import io.kintsugi.contract.node.DatabaseContract.Standby;
import io.kintsugi.contract.node.MemberContract.HostCondition;
import io.kintsugi.contract.node.MemberContract.NodeInfo;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.gateway.rest.RestBusStubs;
import io.kintsugi.testing.TopologyFixture;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the verdict on the loss of one machine. Each test spoils one part of a healthy cluster.
class MachineLossPolicyTest {
  private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");
  private static final List<String> NODES = List.of("n1", "n2", "n3");

  private final Set<String> reachable = new HashSet<>(NODES);
  private final List<RiskFinding> monitorFindings = new ArrayList<>();
  private final List<OriginState> origins = new ArrayList<>();
  private final List<NodeInfo> responding = new ArrayList<>();
  private CommitMode commits = CommitMode.SYNCHRONOUS;
  private String secondStandbyState = "streaming";
  private @Nullable Integer nodeLosses = 1;
  private Instant certificateExpires = NOW.plusSeconds(1);
  private boolean catalogResponds = true;

  MachineLossPolicyTest() {
    for (var node : NODES) {
      IntStream.range(0, 4)
          .forEach(disk -> origins.add(TopologyFixture.disk(node + "-" + disk, node)));
    }
  }

  private NodeView view(String name) {
    var row =
        new NodeRow(name, name + ":5701", "1", NOW, NOW, true, List.of(), 1, certificateExpires);
    return new NodeView(row, NodeState.UP, List.of(), 4, 0, List.of());
  }

  private MachineLossVerdict judge() {
    var standbys =
        List.of(
            new Standby("n2", null, "streaming", "sync", 0L),
            new Standby("n3", null, secondStandbyState, "async", 0L));
    var database =
        new DatabaseStatus(
            commits, "why", List.of(), new Replication("n2", "on", true, 0, 0, standbys));
    var bucket = RestBusStubs.bucket();
    var shards =
        new BucketDurability(
            "photos",
            bucket.layout(),
            1,
            1,
            2,
            Map.of(),
            null,
            false,
            List.of(),
            nodeLosses,
            null,
            AwaitingUpload.NONE,
            0);
    var seen =
        new MachineLossPolicy.Observation(
            new NodeList("n1", true, NODES.stream().map(this::view).toList(), false, database),
            responding,
            origins,
            new BucketList(List.of(bucket), Map.of()),
            catalogResponds ? new DurabilityReport(List.of(shards), 1, 1, NOW) : null,
            StorageClasses.NONE);
    return new MachineLossPolicy(reachable, NOW).judge(seen, monitorFindings, true);
  }

  private void assertVerdict(Survival survives, String reason) {
    var verdict = judge();
    assertThat(verdict.survives()).isEqualTo(survives);
    assertThat(verdict.findings().getFirst().reason()).contains(reason);
  }

  @Test
  void healthyClusterSurvives() {
    assertThat(judge()).isEqualTo(new MachineLossVerdict(Survival.YES, List.of(), true));
  }

  @Test
  void brokenLinkBetweenTwoOtherNodesCounts() {
    responding.add(
        new NodeInfo("n2", "1", NOW, true, false, List.of(), Map.of(), null, null, List.of("n1")));

    assertVerdict(Survival.NO, "n2 does not reach n3");
  }

  private void runOn(String machine, String... nodes) {
    reachable.addAll(List.of(nodes));
    var host = new HostCondition(null, null, null, null, machine);
    var peers = List.of("n1", "n2", "n3", "n4");
    for (var node : nodes) {
      responding.add(
          new NodeInfo(node, "1", NOW, true, false, List.of(), Map.of(), null, host, peers));
    }
  }

  @Test
  void nodesOnOneMachineFailTogether() {
    runOn("machine a", "n1");
    runOn("machine b", "n2");
    assertThat(judge().survives()).isEqualTo(Survival.YES);
    runOn("machine b", "n3");
    assertVerdict(Survival.NO, "One machine holds node n2, node n3.");
    runOn("machine c", "n4");
    assertVerdict(Survival.UNKNOWN, "One machine holds node n2, node n3.");
  }

  @Test
  void shareOnTheMachineOfANodeFailsWithIt() {
    runOn("machine a", "n1");
    origins.add(
        TopologyFixture.origin("nas", OriginKind.SFTP, HealthStatus.HEALTHY)
            .withHardware("server nas, " + OriginHardware.ofServerOn("machine a")));

    assertVerdict(Survival.UNKNOWN, "One machine holds node n1, origin nas.");
  }

  @Test
  void lostNodeCountsBeforeAnySurveyHasSeenIt() {
    reachable.remove("n2");
    assertVerdict(Survival.NO, "node n2");
  }

  @ParameterizedTest
  @CsvSource({"BLOCKED, NO", "ASYNCHRONOUS, NO", "UNKNOWN, UNKNOWN"})
  void commitsMustBeSynchronous(CommitMode mode, Survival survives) {
    commits = mode;
    assertVerdict(survives, mode.label());
  }

  @Test
  void standbyThatIsCatchingUpIsNoSpare() {
    secondStandbyState = "catchup";
    assertVerdict(Survival.NO, "only one standby");
  }

  @Test
  void shardsMustBeSpreadOverMachines() {
    nodeLosses = 0;
    assertVerdict(Survival.NO, "photos");
    nodeLosses = null;
    assertVerdict(Survival.NO, "photos");
  }

  @Test
  void twoMachinesWithDisksMustRemain() {
    origins.removeIf(origin -> "n3".equals(origin.node()));
    assertVerdict(Survival.NO, "Without n1");
  }

  @Test
  void expiredCertificateIsNo() {
    certificateExpires = NOW.minusSeconds(1);
    assertVerdict(Survival.NO, "bus certificate of n1");
  }

  @Test
  void missingObservationIsNeverYes() {
    catalogResponds = false;
    assertVerdict(Survival.UNKNOWN, "catalog");
    assertThat(new MachineLossPolicy(reachable, NOW).judge(null, List.of(), true).survives())
        .isEqualTo(Survival.UNKNOWN);
  }

  @Test
  void worstFindingOfTheMonitorDecides() {
    monitorFindings.add(new RiskFinding(Survival.YES, "low", ""));
    assertVerdict(Survival.YES, "low");
    monitorFindings.add(new RiskFinding(Survival.NO, "etcd", ""));
    assertVerdict(Survival.NO, "etcd");
  }

  @Test
  void outdatedFileOfTheMonitorIsIgnored(@TempDir Path directory) throws IOException {
    var file = directory.resolve("status.json");
    var text =
        "{'copy':'primary','full_machines':['n1'],'findings':[{'survives':'no','reason':'a','remedy':'b'}]}";
    Files.setLastModifiedTime(Files.writeString(file, text.replace('\'', '"')), FileTime.from(NOW));

    assertThat(MachineLossAssessor.readMonitor(file, NOW))
        .isEqualTo(
            new MachineLossAssessor.MonitorStatus(
                List.of(new RiskFinding(Survival.NO, "a", "b")), List.of("n1")));
    assertThat(MachineLossAssessor.readMonitor(file, NOW.plusSeconds(60))).isNull();
  }
}
