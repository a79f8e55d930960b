package io.kintsugi.maintenance.scan.task;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.model.scan.IssueType;
import io.kintsugi.contract.model.scan.Severity;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.maintenance.scan.ScanFixture;
import io.kintsugi.maintenance.scan.task.DamageClassifier.OriginFindings;
import io.kintsugi.maintenance.scan.task.DamageClassifier.SegmentAssessment;
import io.kintsugi.maintenance.scan.task.DamageClassifier.ShardAssessment;
import io.kintsugi.testing.StoredSegment;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests shard classification, issue descriptions and bandwidth allocation (A3, T1 to T4).
class DamageClassifierTest {
  private static final StoredSegment STORED =
      ScanFixture.segment("photos", new ErasureLayout(4, 2), 500_000, 1);
  private static final Segment SEGMENT = STORED.segment();
  private static final String INCARNATION = SEGMENT.locations().getFirst().incarnation();

  private static OriginState origin(MarkerState marker, String incarnation) {
    return new OriginState(
        "disk-a",
        OriginKind.LOCAL,
        "/a",
        "a",
        1,
        HealthStatus.HEALTHY,
        marker,
        incarnation,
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

  private static OriginFindings findings(
      boolean trusted, ShardStatus status, long size, String footer) {
    var finding = new ShardFinding(STORED.name(0), size, status, "why", false, false, footer, 0);
    return new OriginFindings(trusted, Map.of(finding.name(), finding));
  }

  private static ShardStatus classify(
      OriginState origin, OriginFindings findings, VerifyDepth depth) {
    return DamageClassifier.classify(
            SEGMENT, SEGMENT.locations().getFirst(), origin, findings, depth)
        .status();
  }

  @ParameterizedTest
  @CsvSource({
    "OURS,    true,  none,        MISSING",
    "OURS,    false, none,        UNREACHABLE",
    "OURS,    true,  HEALTHY,     HEALTHY",
    "OURS,    false, HEALTHY,     HEALTHY",
    "OURS,    true,  CORRUPT,     CORRUPT",
    "OURS,    false, CORRUPT,     UNREACHABLE",
    "OURS,    true,  STALE,       STALE",
    "OURS,    false, STALE,       UNREACHABLE",
    "OURS,    true,  MISSING,     MISSING",
    "OURS,    false, MISSING,     UNREACHABLE",
    "OURS,    true,  UNREACHABLE, UNREACHABLE",
    "OURS,    true,  UNKNOWN,     UNKNOWN",
    "BLANK,   true,  none,        UNREACHABLE",
    "FOREIGN, true,  CORRUPT,     UNREACHABLE",
    "FOREIGN, true,  HEALTHY,     UNREACHABLE",
    "UNREADABLE, true, none,      UNREACHABLE",
    "KEY_MISMATCH, true, none,    UNREACHABLE"
  })
  void classifiesByMarkerTrustAndFinding(
      MarkerState marker, boolean trusted, String reported, ShardStatus expected) {
    var findings =
        reported.equals("none")
            ? new OriginFindings(trusted, Map.of())
            : findings(
                trusted,
                ShardStatus.valueOf(reported),
                SEGMENT.shardBytes(),
                SEGMENT.footerSha256());
    for (var depth : List.of(VerifyDepth.QUICK, VerifyDepth.NORMAL, VerifyDepth.DEEP)) {
      assertThat(classify(origin(marker, INCARNATION), findings, depth)).isEqualTo(expected);
    }
  }

  @Test
  void unknownOriginIsUnreachable() {
    var shard =
        DamageClassifier.classify(
            SEGMENT,
            SEGMENT.locations().getFirst(),
            null,
            new OriginFindings(true, Map.of()),
            VerifyDepth.DEEP);
    assertThat(shard.status()).isEqualTo(ShardStatus.UNREACHABLE);
  }

  @Test
  void shardOfOldIncarnationIsMissing() {
    var findings =
        findings(true, ShardStatus.HEALTHY, SEGMENT.shardBytes(), SEGMENT.footerSha256());
    assertThat(classify(origin(MarkerState.OURS, "2".repeat(16)), findings, VerifyDepth.DEEP))
        .isEqualTo(ShardStatus.MISSING);
  }

  @Test
  void unwrittenShardIsMissingEvenIfOriginIsDown() {
    var location = new ShardLocation(0, "a".repeat(32), "disk-a", INCARNATION, false);
    var shard =
        DamageClassifier.classify(SEGMENT, location, null, OriginFindings.NONE, VerifyDepth.QUICK);
    assertThat(shard.status()).isEqualTo(ShardStatus.MISSING);
  }

  @Test
  void wrongSizeIsCorruptAtEveryDepth() {
    var findings =
        findings(true, ShardStatus.HEALTHY, SEGMENT.shardBytes() - 1, SEGMENT.footerSha256());
    for (var depth : List.of(VerifyDepth.QUICK, VerifyDepth.NORMAL, VerifyDepth.DEEP)) {
      assertThat(classify(origin(MarkerState.OURS, INCARNATION), findings, depth))
          .isEqualTo(ShardStatus.CORRUPT);
    }
  }

  @Test
  void uncommittedFooterIsCorruptExceptInQuickScan() {
    var findings = findings(true, ShardStatus.HEALTHY, SEGMENT.shardBytes(), "0".repeat(64));
    var origin = origin(MarkerState.OURS, INCARNATION);
    assertThat(classify(origin, findings, VerifyDepth.QUICK)).isEqualTo(ShardStatus.HEALTHY);
    assertThat(classify(origin, findings, VerifyDepth.NORMAL)).isEqualTo(ShardStatus.CORRUPT);
    assertThat(classify(origin, findings, VerifyDepth.DEEP)).isEqualTo(ShardStatus.CORRUPT);
  }

  @Test
  void unreadFooterIsUnknown() {
    var finding =
        new ShardFinding(
            STORED.name(0), SEGMENT.shardBytes(), ShardStatus.HEALTHY, null, false, false, null, 0);
    var findings = new OriginFindings(true, Map.of(finding.name(), finding));
    assertThat(classify(origin(MarkerState.OURS, INCARNATION), findings, VerifyDepth.NORMAL))
        .isEqualTo(ShardStatus.UNKNOWN);
  }

  @Test
  void coverageRequiresConclusiveResults() {
    var intact = assessment(List.of(), ShardStatus.HEALTHY);
    var unreachable = assessment(List.of(1), ShardStatus.UNREACHABLE);
    var lost = assessment(List.of(2), ShardStatus.MISSING);
    var trusted = new OriginFindings(true, Map.of());
    var findingsByOrigin =
        Map.of("disk-a", trusted, "disk-b", trusted, "disk-c", OriginFindings.NONE);
    assertThat(DamageClassifier.coveredOrigins(List.of(intact, lost), findingsByOrigin))
        .containsExactly("disk-a", "disk-b");
    assertThat(DamageClassifier.coveredOrigins(List.of(intact, unreachable), findingsByOrigin))
        .containsExactly("disk-a");
  }

  @Test
  void findsUnreferencedFiles() {
    var orphan = STORED.name(0).replace(".00.", ".01.");
    var finding = findings(true, ShardStatus.HEALTHY, 1, "").findings().get(STORED.name(0));
    var findings = new OriginFindings(true, Map.of(STORED.name(0), finding, orphan, finding));
    assertThat(DamageClassifier.findUnreferenced("disk-a", List.of(STORED.row()), findings))
        .containsExactly(orphan);
    assertThat(DamageClassifier.findUnreferenced("disk-z", List.of(STORED.row()), findings))
        .containsExactlyInAnyOrder(STORED.name(0), orphan);
  }

  private static SegmentAssessment assessment(List<Integer> affected, ShardStatus status) {
    return assessment(STORED, affected, status, false);
  }

  private static SegmentAssessment assessment(
      StoredSegment stored, List<Integer> affected, ShardStatus status, boolean manifestOnly) {
    var shards = new ArrayList<ShardAssessment>();
    for (var location : stored.segment().locations()) {
      boolean damaged = affected.contains(location.index());
      shards.add(
          new ShardAssessment(
              location,
              damaged ? status : ShardStatus.HEALTHY,
              damaged && manifestOnly,
              false,
              ""));
    }
    return new SegmentAssessment(stored.row(), shards);
  }

  private static Issue singleIssue(SegmentAssessment assessment) {
    var issues = ScanIssueFactory.forSegment(assessment, Instant.EPOCH);
    assertThat(issues).hasSize(1);
    return issues.getFirst();
  }

  @Test
  void issueDescriptionsMatchSpecification() {
    assertThat(singleIssue(assessment(List.of(0), ShardStatus.MISSING)).description())
        .isEqualTo("Missing 1 data shard");
    assertThat(singleIssue(assessment(List.of(0, 1), ShardStatus.MISSING)).description())
        .isEqualTo("Missing 2 data shards");
    assertThat(singleIssue(assessment(List.of(5), ShardStatus.MISSING)).description())
        .isEqualTo("Missing 1 parity shard");
    assertThat(singleIssue(assessment(List.of(0, 5), ShardStatus.CORRUPT)).description())
        .isEqualTo("2 corrupt shards (1 data, 1 parity)");
    assertThat(singleIssue(assessment(List.of(5), ShardStatus.STALE)).description())
        .isEqualTo("1 stale parity shard");
    var manifest = singleIssue(assessment(STORED, List.of(1), ShardStatus.CORRUPT, true));
    assertThat(manifest.type()).isEqualTo(IssueType.CORRUPT_MANIFEST);
    assertThat(manifest.description()).isEqualTo("Corrupt manifest on 1 data shard");
  }

  @Test
  void severityReflectsRemainingRedundancy() {
    assertThat(singleIssue(assessment(List.of(0), ShardStatus.MISSING)).severity())
        .isEqualTo(Severity.HIGH);
    assertThat(singleIssue(assessment(List.of(0, 1), ShardStatus.MISSING)).severity())
        .isEqualTo(Severity.CRITICAL);
    var copies = ScanFixture.segment("photos", new ErasureLayout(1, 3), 1000, 2);
    assertThat(singleIssue(assessment(copies, List.of(0), ShardStatus.MISSING, false)).severity())
        .isEqualTo(Severity.MEDIUM);
  }

  @Test
  void onlyConfirmedLossIsUnrecoverable() {
    var lost = singleIssue(assessment(List.of(0, 1, 5), ShardStatus.MISSING));
    assertThat(lost.type()).isEqualTo(IssueType.UNRECOVERABLE);
    assertThat(lost.severity()).isEqualTo(Severity.CRITICAL);
    assertThat(lost.description())
        .isEqualTo("Only 3 of the 4 required shards are left: missing 3 shards (2 data, 1 parity)");
    var unreachable = new ArrayList<>(assessment(List.of(0), ShardStatus.MISSING).shards());
    for (int index : List.of(1, 2)) {
      var shard = unreachable.get(index);
      unreachable.set(
          index, new ShardAssessment(shard.location(), ShardStatus.UNREACHABLE, false, false, ""));
    }
    var issue = singleIssue(new SegmentAssessment(STORED.row(), unreachable));
    assertThat(issue.type()).isEqualTo(IssueType.MISSING_SHARDS);
    assertThat(issue.severity()).isEqualTo(Severity.CRITICAL);
  }

  @Test
  void unreachableShardIsNoIssue() {
    assertThat(
            ScanIssueFactory.forSegment(
                assessment(List.of(0, 1, 2), ShardStatus.UNREACHABLE), Instant.EPOCH))
        .isEmpty();
    assertThat(
            ScanIssueFactory.forSegment(assessment(List.of(0), ShardStatus.UNKNOWN), Instant.EPOCH))
        .isEmpty();
  }

  @Test
  void orphansOfOneWriteFormOneLowSeverityIssue() {
    var issues =
        ScanIssueFactory.forOrphans(
            Map.of("disk-a", List.of(STORED.name(0)), "disk-b", List.of(STORED.name(1))),
            Instant.EPOCH);
    assertThat(issues).hasSize(1);
    assertThat(issues.getFirst().severity()).isEqualTo(Severity.LOW);
    assertThat(issues.getFirst().description()).isEqualTo("2 orphan shards on disk-a, disk-b");
  }
}
