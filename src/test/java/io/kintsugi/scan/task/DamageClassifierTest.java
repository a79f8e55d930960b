package io.kintsugi.scan.task;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.IssueType;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.Severity;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.scan.ScanFixture;
import io.kintsugi.scan.task.DamageClassifier.Judged;
import io.kintsugi.scan.task.DamageClassifier.OriginLook;
import io.kintsugi.scan.task.DamageClassifier.Shard;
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

  private static OriginState origin(String marker, String incarnation) {
    return new OriginState(
        "disk-a",
        "local",
        "/a",
        "a",
        1,
        "healthy",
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
        List.of());
  }

  private static OriginLook look(boolean trusted, ShardStatus evidence, long size, String footer) {
    var finding = new ShardFinding(STORED.name(0), size, evidence, "why", false, false, footer, 0);
    return new OriginLook(trusted, Map.of(finding.name(), finding));
  }

  private static ShardStatus judge(OriginState origin, OriginLook look, Depth depth) {
    return DamageClassifier.judge(SEGMENT, SEGMENT.locations().getFirst(), origin, look, depth)
        .evidence();
  }

  @ParameterizedTest
  @CsvSource({
    "ours,    true,  none,        MISSING",
    "ours,    false, none,        UNREACHABLE",
    "ours,    true,  HEALTHY,     HEALTHY",
    "ours,    false, HEALTHY,     HEALTHY",
    "ours,    true,  CORRUPT,     CORRUPT",
    "ours,    false, CORRUPT,     UNREACHABLE",
    "ours,    true,  STALE,       STALE",
    "ours,    false, STALE,       UNREACHABLE",
    "ours,    true,  MISSING,     MISSING",
    "ours,    false, MISSING,     UNREACHABLE",
    "ours,    true,  UNREACHABLE, UNREACHABLE",
    "ours,    true,  UNKNOWN,     UNKNOWN",
    "blank,   true,  none,        UNREACHABLE",
    "foreign, true,  CORRUPT,     UNREACHABLE",
    "foreign, true,  HEALTHY,     UNREACHABLE",
    "unreadable, true, none,      UNREACHABLE",
    "key-mismatch, true, none,    UNREACHABLE"
  })
  void evidenceIsOnlyWhatWasProven(
      String marker, boolean trusted, String found, ShardStatus expected) {
    var look =
        found.equals("none")
            ? new OriginLook(trusted, Map.of())
            : look(
                trusted, ShardStatus.valueOf(found), SEGMENT.shardBytes(), SEGMENT.footerSha256());
    for (var depth : List.of(Depth.QUICK, Depth.NORMAL, Depth.DEEP)) {
      assertThat(judge(origin(marker, INCARNATION), look, depth)).isEqualTo(expected);
    }
  }

  @Test
  void anOriginThatNobodyKnowsIsAway() {
    var shard =
        DamageClassifier.judge(
            SEGMENT,
            SEGMENT.locations().getFirst(),
            null,
            new OriginLook(true, Map.of()),
            Depth.DEEP);
    assertThat(shard.evidence()).isEqualTo(ShardStatus.UNREACHABLE);
  }

  @Test
  void aRowOfAnotherIncarnationIsMissing() {
    var look = look(true, ShardStatus.HEALTHY, SEGMENT.shardBytes(), SEGMENT.footerSha256());
    assertThat(judge(origin("ours", "2".repeat(16)), look, Depth.DEEP))
        .isEqualTo(ShardStatus.MISSING);
  }

  @Test
  void whatNeverLandedIsMissingEvenWhileItsOriginIsAway() {
    var location = new ShardLocation(0, "a".repeat(32), "disk-a", INCARNATION, false);
    var shard = DamageClassifier.judge(SEGMENT, location, null, OriginLook.NONE, Depth.QUICK);
    assertThat(shard.evidence()).isEqualTo(ShardStatus.MISSING);
  }

  @Test
  void aWrongSizeIsCorruptAtEveryDepth() {
    var look = look(true, ShardStatus.HEALTHY, SEGMENT.shardBytes() - 1, SEGMENT.footerSha256());
    for (var depth : List.of(Depth.QUICK, Depth.NORMAL, Depth.DEEP)) {
      assertThat(judge(origin("ours", INCARNATION), look, depth)).isEqualTo(ShardStatus.CORRUPT);
    }
  }

  @Test
  void aSoundFooterThatWasNotCommittedIsCorruptFromNormalOn() {
    var look = look(true, ShardStatus.HEALTHY, SEGMENT.shardBytes(), "0".repeat(64));
    var ours = origin("ours", INCARNATION);
    assertThat(judge(ours, look, Depth.QUICK)).isEqualTo(ShardStatus.HEALTHY);
    assertThat(judge(ours, look, Depth.NORMAL)).isEqualTo(ShardStatus.CORRUPT);
    assertThat(judge(ours, look, Depth.DEEP)).isEqualTo(ShardStatus.CORRUPT);
  }

  @Test
  void aFooterThatWasNotReadProvesNothing() {
    var finding =
        new ShardFinding(
            STORED.name(0), SEGMENT.shardBytes(), ShardStatus.HEALTHY, null, false, false, null, 0);
    var look = new OriginLook(true, Map.of(finding.name(), finding));
    assertThat(judge(origin("ours", INCARNATION), look, Depth.NORMAL))
        .isEqualTo(ShardStatus.UNKNOWN);
  }

  @Test
  void onlyAnOriginWhereEveryShardWasJudgedIsCovered() {
    var sound = judged(List.of(), ShardStatus.HEALTHY);
    var away = judged(List.of(1), ShardStatus.UNREACHABLE);
    var lost = judged(List.of(2), ShardStatus.MISSING);
    var trusted = new OriginLook(true, Map.of());
    var looks = Map.of("disk-a", trusted, "disk-b", trusted, "disk-c", OriginLook.NONE);
    assertThat(DamageClassifier.covered(List.of(sound, lost), looks))
        .containsExactly("disk-a", "disk-b");
    assertThat(DamageClassifier.covered(List.of(sound, away), looks)).containsExactly("disk-a");
  }

  @Test
  void namesWithoutARowAreToldApart() {
    var stray = STORED.name(0).replace(".00.", ".01.");
    var known = look(true, ShardStatus.HEALTHY, 1, "").findings().get(STORED.name(0));
    var look = new OriginLook(true, Map.of(STORED.name(0), known, stray, known));
    assertThat(DamageClassifier.unreferenced("disk-a", List.of(STORED.row()), look))
        .containsExactly(stray);
    assertThat(DamageClassifier.unreferenced("disk-z", List.of(STORED.row()), look))
        .containsExactlyInAnyOrder(STORED.name(0), stray);
  }

  private static Judged judged(List<Integer> hit, ShardStatus evidence) {
    return judged(STORED, hit, evidence, false);
  }

  private static Judged judged(
      StoredSegment stored, List<Integer> hit, ShardStatus evidence, boolean manifestOnly) {
    var shards = new ArrayList<Shard>();
    for (var location : stored.segment().locations()) {
      boolean damaged = hit.contains(location.index());
      shards.add(
          new Shard(
              location,
              damaged ? evidence : ShardStatus.HEALTHY,
              damaged && manifestOnly,
              false,
              ""));
    }
    return new Judged(stored.row(), shards);
  }

  private static Issue only(Judged judged) {
    var issues = ScanIssueFactory.of(judged, Instant.EPOCH);
    assertThat(issues).hasSize(1);
    return issues.getFirst();
  }

  @Test
  void issuesSpeakAsTheReferenceDoes() {
    assertThat(only(judged(List.of(0), ShardStatus.MISSING)).description())
        .isEqualTo("Missing 1 data shard");
    assertThat(only(judged(List.of(0, 1), ShardStatus.MISSING)).description())
        .isEqualTo("Missing 2 data shards");
    assertThat(only(judged(List.of(5), ShardStatus.MISSING)).description())
        .isEqualTo("Missing 1 parity shard");
    assertThat(only(judged(List.of(0, 5), ShardStatus.CORRUPT)).description())
        .isEqualTo("2 corrupt shards (1 data, 1 parity)");
    assertThat(only(judged(List.of(5), ShardStatus.STALE)).description())
        .isEqualTo("1 stale parity shard");
    var manifest = only(judged(STORED, List.of(1), ShardStatus.CORRUPT, true));
    assertThat(manifest.type()).isEqualTo(IssueType.CORRUPT_MANIFEST);
    assertThat(manifest.description()).isEqualTo("Corrupt manifest on 1 data shard");
  }

  @Test
  void severityIsWhatIsLeftToSpare() {
    assertThat(only(judged(List.of(0), ShardStatus.MISSING)).severity()).isEqualTo(Severity.HIGH);
    assertThat(only(judged(List.of(0, 1), ShardStatus.MISSING)).severity())
        .isEqualTo(Severity.CRITICAL);
    var copies = ScanFixture.segment("photos", new ErasureLayout(1, 3), 1000, 2);
    assertThat(only(judged(copies, List.of(0), ShardStatus.MISSING, false)).severity())
        .isEqualTo(Severity.MEDIUM);
  }

  @Test
  void beyondParityIsUnrecoverableButWhatIsOnlyAwayIsNot() {
    var lost = only(judged(List.of(0, 1, 5), ShardStatus.MISSING));
    assertThat(lost.type()).isEqualTo(IssueType.UNRECOVERABLE);
    assertThat(lost.severity()).isEqualTo(Severity.CRITICAL);
    assertThat(lost.description())
        .isEqualTo("Only 3 of the 4 required shards are left: missing 3 shards (2 data, 1 parity)");
    var away = new ArrayList<>(judged(List.of(0), ShardStatus.MISSING).shards());
    for (int index : List.of(1, 2)) {
      var shard = away.get(index);
      away.set(index, new Shard(shard.location(), ShardStatus.UNREACHABLE, false, false, ""));
    }
    var issue = only(new Judged(STORED.row(), away));
    assertThat(issue.type()).isEqualTo(IssueType.MISSING_SHARDS);
    assertThat(issue.severity()).isEqualTo(Severity.CRITICAL);
  }

  @Test
  void whatIsOnlyAwayIsNoIssue() {
    assertThat(
            ScanIssueFactory.of(judged(List.of(0, 1, 2), ShardStatus.UNREACHABLE), Instant.EPOCH))
        .isEmpty();
    assertThat(ScanIssueFactory.of(judged(List.of(0), ShardStatus.UNKNOWN), Instant.EPOCH))
        .isEmpty();
  }

  @Test
  void orphansOfOneWriteAreOneLowIssue() {
    var issues =
        ScanIssueFactory.ofOrphans(
            Map.of("disk-a", List.of(STORED.name(0)), "disk-b", List.of(STORED.name(1))),
            Instant.EPOCH);
    assertThat(issues).hasSize(1);
    assertThat(issues.getFirst().severity()).isEqualTo(Severity.LOW);
    assertThat(issues.getFirst().description()).isEqualTo("2 orphan shards on disk-a, disk-b");
  }

  @Test
  void bandwidthIsSharedSoThatTheSumNeverExceedsTheLimit() {
    assertThat(ScanBandwidthAllocator.share(0, 5, 3, 3))
        .isEqualTo(ScanBandwidthAllocator.UNLIMITED);
    long taken = 0;
    for (int free = 4; free > 0; free--) {
      long share = ScanBandwidthAllocator.share(100_000_000, taken, free, 1000);
      assertThat(share).isEqualTo(25_000_000);
      taken += share;
    }
    assertThat(ScanBandwidthAllocator.share(100_000_000, 0, 4, 1)).isEqualTo(100_000_000);
    assertThat(ScanBandwidthAllocator.share(100_000_000, 100_000_000, 3, 7))
        .isEqualTo(ScanBandwidthAllocator.NONE);
    assertThat(ScanBandwidthAllocator.share(10_000_000, 25_000_000, 3, 7))
        .isEqualTo(ScanBandwidthAllocator.NONE);
    assertThat(ScanBandwidthAllocator.perOrigin(25_000_000, 8)).isEqualTo(3_125_000);
    assertThat(ScanBandwidthAllocator.perOrigin(ScanBandwidthAllocator.UNLIMITED, 8)).isZero();
  }
}
