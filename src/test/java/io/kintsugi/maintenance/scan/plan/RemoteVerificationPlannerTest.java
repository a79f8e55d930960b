package io.kintsugi.maintenance.scan.plan;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogScanSelectionContract.AgedSegment;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.MonthlyTraffic;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract.TrafficReport;
import io.kintsugi.contract.origin.TrafficBudget;
import io.kintsugi.maintenance.scan.task.ScanSpec;
import io.kintsugi.maintenance.scan.task.ScanUnit;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RemoteVerificationPlannerTest {
  private static final Instant MID_MONTH = Instant.parse("2026-06-15T12:00:00Z");
  private static final Map<String, OriginState> ORIGINS =
      Map.of(
          "disk", origin("disk", OriginKind.LOCAL, HealthStatus.HEALTHY),
          "down", origin("down", OriginKind.LOCAL, HealthStatus.UNHEALTHY),
          "box", origin("box", OriginKind.SFTP, HealthStatus.HEALTHY),
          "cloud", origin("cloud", OriginKind.S3, HealthStatus.HEALTHY));

  private static OriginState origin(String id, OriginKind kind, HealthStatus health) {
    return new OriginState(
        id,
        kind,
        "/",
        id,
        100,
        health,
        MarkerState.OURS,
        "0".repeat(16),
        true,
        1,
        1,
        1,
        1,
        1,
        0,
        Instant.EPOCH,
        null,
        null,
        List.of(),
        null,
        null,
        null,
        null,
        false);
  }

  private static AgedSegment segment(String id, int ageDays, long bytes, String otherOrigin) {
    return new AgedSegment(
        id, MID_MONTH.minus(Duration.ofDays(ageDays)), bytes, List.of(otherOrigin, "cloud"), false);
  }

  private static List<String> select(
      TrafficBudget budget, long usedBytes, AgedSegment... segments) {
    var used = new MonthlyTraffic("cloud", "2026-06", 0, 0, 0, 0, usedBytes);
    return RemoteVerificationPlanner.select(
        List.of(segments), ORIGINS, Map.of("cloud", new TrafficReport(used, budget)), MID_MONTH);
  }

  @Test
  void takesTheOldestUpToHalfOfTheBudgetForTheDaysSoFar() {
    var budget = new TrafficBudget(0, 0, 1_000);
    AgedSegment[] segments = {
      segment("a", 90, 100, "disk"), segment("b", 80, 100, "disk"),
      segment("c", 70, 100, "disk"), segment("small", 60, 1, "disk")
    };
    assertThat(select(budget, 0, segments)).containsExactly("a", "b");
    assertThat(select(budget, 100, segments)).containsExactly("a");
    assertThat(select(budget, 250, segments)).isEmpty();
    assertThat(select(new TrafficBudget(0, 12, 0), 0, segments)).containsExactly("a");
  }

  @Test
  void skipsRecentSegmentsAndThoseThatCannotBeVerified() {
    var healing = new AgedSegment("healing", Instant.EPOCH, 1, List.of("cloud"), true);
    assertThat(
            select(
                TrafficBudget.NONE,
                0,
                healing,
                segment("down", 90, 1, "down"),
                segment("unknown-budget", 80, 1, "box"),
                segment("due", 21, 1, "disk"),
                segment("recent", 19, 1, "disk")))
        .containsExactly("due");
  }

  @Test
  void periodicDeepScanNeitherReadsNorCoversRemoteOrigins() {
    var periodic = ScanSpec.fullScan(ScanMode.DEEP, true, ScanSpec.Trigger.INTERVAL);
    assertThat(periodic.coverageDepth(ORIGINS.get("disk"))).isEqualTo("deep");
    assertThat(periodic.coverageDepth(ORIGINS.get("box"))).isEqualTo("normal");
    assertThat(periodic.coverageDepth(ORIGINS.get("cloud"))).isEqualTo("quick");
    var requested = ScanSpec.fullScan(ScanMode.DEEP, true, ScanSpec.Trigger.ON_DEMAND);
    assertThat(requested.coverageDepth(ORIGINS.get("cloud"))).isEqualTo("deep");
  }

  @Test
  void unitOfSegmentsSurvivesItsId() {
    var unit = new ScanUnit.Segments(List.of("a".repeat(32), "b".repeat(32)));
    assertThat(ScanUnit.parse(unit.rankedId(7))).isEqualTo(unit);
  }
}
