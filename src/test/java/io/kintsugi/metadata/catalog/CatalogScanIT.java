package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogContract.CLOSE_SESSION;
import static io.kintsugi.contract.catalog.CatalogContract.COMMIT_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.FIND_OBJECT;
import static io.kintsugi.contract.catalog.CatalogContract.RENEW_SESSION;
import static io.kintsugi.contract.catalog.CatalogHealContract.REPORT_DAMAGE;
import static io.kintsugi.contract.catalog.CatalogOriginContract.GET_CLUSTER;
import static io.kintsugi.contract.catalog.CatalogOriginContract.LIST_ORIGIN_ROWS;
import static io.kintsugi.contract.catalog.CatalogOriginContract.SAVE_ORIGIN_ROW;
import static io.kintsugi.contract.catalog.CatalogPolicyContract.LIST_POLICY_ROWS;
import static io.kintsugi.contract.catalog.CatalogPolicyContract.SAVE_POLICY_ROW;
import static io.kintsugi.contract.catalog.CatalogScanContract.CREATE_SCAN;
import static io.kintsugi.contract.catalog.CatalogScanContract.FIND_SCAN;
import static io.kintsugi.contract.catalog.CatalogScanContract.LIST_ISSUES;
import static io.kintsugi.contract.catalog.CatalogScanContract.LIST_PARTITIONS;
import static io.kintsugi.contract.catalog.CatalogScanContract.LIST_SCANS;
import static io.kintsugi.contract.catalog.CatalogScanContract.LIST_SHARDS;
import static io.kintsugi.contract.catalog.CatalogScanContract.RECORD_ORPHAN_CANDIDATES;
import static io.kintsugi.contract.catalog.CatalogScanContract.RECORD_VERIFIED;
import static io.kintsugi.contract.catalog.CatalogScanContract.SAVE_SCAN;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogContract.SampleVerification;
import io.kintsugi.contract.catalog.CatalogContract.VerificationSample;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.SaveOriginRow;
import io.kintsugi.contract.catalog.CatalogPolicyContract.ListPolicyRows;
import io.kintsugi.contract.catalog.CatalogPolicyContract.SavePolicyRow;
import io.kintsugi.contract.catalog.CatalogScanContract.CreateScan;
import io.kintsugi.contract.catalog.CatalogScanContract.FindScan;
import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.catalog.CatalogScanContract.ListIssues;
import io.kintsugi.contract.catalog.CatalogScanContract.ListPartitions;
import io.kintsugi.contract.catalog.CatalogScanContract.ListScans;
import io.kintsugi.contract.catalog.CatalogScanContract.ListShards;
import io.kintsugi.contract.catalog.CatalogScanContract.RecordOrphanCandidates;
import io.kintsugi.contract.catalog.CatalogScanContract.RecordVerified;
import io.kintsugi.contract.catalog.CatalogScanContract.SaveScan;
import io.kintsugi.contract.catalog.CatalogScanContract.ScanRow;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.scan.IssueType;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.contract.model.scan.Severity;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests scans, coverage, orphan detection, origin rows, policies and the durability report (A3,
/// A7, A8, G5).
class CatalogScanIT {
  private CatalogFixture catalog =
      new CatalogFixture(new JsonObject().put("orphanGraceMillis", 3_600_000));
  private String session = "";

  @BeforeEach
  void setUp() {
    session = catalog.openSession();
  }

  @AfterEach
  void tearDown() {
    catalog.close();
  }

  private void saveOrigin(
      int number, OriginLifecycle state, String incarnation, @Nullable String expectedIncarnation) {
    var id = "o" + number;
    catalog.call(
        SAVE_ORIGIN_ROW,
        new SaveOriginRow(
            id, OriginKind.LOCAL, "/" + id, state, incarnation, expectedIncarnation, false));
  }

  private void readyOrigins(int count) {
    for (int i = 0; i < count; i++) {
      saveOrigin(i, OriginLifecycle.NEW, CatalogFixture.ORIGIN_INCARNATION, null);
      saveOrigin(
          i,
          OriginLifecycle.READY,
          CatalogFixture.ORIGIN_INCARNATION,
          CatalogFixture.ORIGIN_INCARNATION);
    }
  }

  private Segment segmentOf(String bucket, String key) {
    return catalog.call(FIND_OBJECT, new FindObject(bucket, key, null)).segments().getFirst();
  }

  @Test
  void scanStoresCheckpointAndDeduplicatesIssues() {
    var first = catalog.call(CREATE_SCAN, new CreateScan("{\"a\":1}", Priority.HIGH));
    var second = catalog.call(CREATE_SCAN, new CreateScan("{}", Priority.LOW));
    assertThat(first.scanId()).matches("scan-[0-9]+");
    var issue = issue(IssueType.MISSING_SHARDS, Severity.HIGH, "k", "v1", "w1");
    var orphanA = issue(IssueType.ORPHAN_SHARDS, Severity.LOW, "a", null, null);
    var orphanB = issue(IssueType.ORPHAN_SHARDS, Severity.LOW, "b", null, null);
    var save =
        new SaveScan(
            first.scanId(), 1, ScanState.SCANNING, "{\"at\":5}", List.of(issue, orphanA, orphanB));
    var saved = catalog.call(SAVE_SCAN, save);
    assertThat(saved.version()).isEqualTo(2);
    assertThat(catalog.call(SAVE_SCAN, save)).isEqualTo(saved);
    var other = new SaveScan(first.scanId(), 1, ScanState.SCANNING, "{}", List.of());
    assertThat(catalog.expectFailure(SAVE_SCAN, other).code()).isEqualTo(FailureCode.CONFLICT);
    var ended =
        catalog.call(
            SAVE_SCAN, new SaveScan(first.scanId(), 2, ScanState.COMPLETED, "{}", List.of(issue)));
    assertThat(ended.ended()).isNotNull();
    assertThat(catalog.call(FIND_SCAN, new FindScan(first.scanId()))).isEqualTo(ended);

    assertThat(catalog.call(LIST_SCANS, new ListScans(true, null, 9)).scans())
        .containsExactly(second);
    var page = catalog.call(LIST_SCANS, new ListScans(false, null, 1));
    assertThat(page.scans()).extracting(ScanRow::scanId).containsExactly(second.scanId());
    assertThat(catalog.call(LIST_SCANS, new ListScans(false, page.nextAfter(), 1)).scans())
        .containsExactly(ended);

    var issues = catalog.call(LIST_ISSUES, new ListIssues(first.scanId(), 0, 2));
    assertThat(issues.issues()).containsExactly(issue, orphanA);
    assertThat(issues.bySeverity()).containsExactly(2L, 0L, 1L, 0L);
    var after = issues.nextAfter();
    assertThat(after).isNotNull();
    assertThat(
            catalog
                .call(LIST_ISSUES, new ListIssues(first.scanId(), after == null ? 0 : after, 2))
                .issues())
        .containsExactly(orphanB);
    assertThat(catalog.expectFailure(FIND_SCAN, new FindScan("scan-x")).code())
        .isEqualTo(FailureCode.NOT_FOUND);
  }

  private static Issue issue(
      IssueType type,
      Severity severity,
      String key,
      @Nullable String version,
      @Nullable String write) {
    var now = Instant.now().truncatedTo(ChronoUnit.MILLIS);
    return new Issue(type, severity, "b", key, version, write, "words", now);
  }

  @Test
  void partitionsListExactlyTheLiveSegments() {
    catalog.createBucket("tour");
    assertThat(catalog.call(GET_CLUSTER, new GetCluster()).empty()).isTrue();
    var alive = new ArrayList<String>();
    for (int i = 0; i < 30; i++) {
      alive.add(catalog.put(session, "tour", "k" + i).versionId());
    }
    alive.removeFirst();
    alive.add(catalog.put(session, "tour", "k0").versionId());
    var partitions = catalog.call(LIST_PARTITIONS, new ListPartitions());
    assertThat(partitions.objects()).isEqualTo(30);
    assertThat(partitions.bytes()).isEqualTo(30 * 3 * 5100L);
    assertThat(partitions.logicalBytes()).as("progress is counted without parity").isEqualTo(3_000);
    assertThat(partitions.partitions()).isSorted().isNotEmpty();
    var listed = new ArrayList<SegmentRow>();
    for (var partition : partitions.partitions()) {
      String after = null;
      do {
        var page = catalog.call(LIST_SHARDS, new ListShards(partition, after, 7));
        page.segments()
            .forEach(row ->
                assertThat(StoragePaths.partition(WriteId.parse(row.segment().writeId())))
                    .isEqualTo(partition));
        listed.addAll(page.segments());
        after = page.nextAfter();
      } while (after != null);
    }
    assertThat(listed).extracting(SegmentRow::versionId).containsExactlyInAnyOrderElementsOf(alive);
    assertThat(listed)
        .allSatisfy(row -> {
          assertThat(row.bucketClass()).isEqualTo("standard");
          assertThat(row.segmentsInVersion()).isEqualTo(1);
          assertThat(row.segment().locations()).hasSize(3);
        });
    assertThat(catalog.call(GET_CLUSTER, new GetCluster()).empty()).isFalse();
  }

  @Test
  void fileIsOrphanOnlyWhenUncommittableAndPastGrace() {
    catalog.createBucket("orphans");
    catalog.put(session, "orphans", "k");
    var dead = segmentOf("orphans", "k");
    catalog.put(session, "orphans", "k");
    var partition = StoragePaths.partition(WriteId.parse(dead.writeId()));
    var referenced = shardPath(dead.writeId(), 0, dead.locations().getFirst().attemptId());
    var orphan = shardPath(dead.writeId(), 0, catalog.nextId(session));
    var unknown = shardPath(dead.writeId(), 0, "ffffffffffffffff0000000000000001");
    var request =
        new RecordOrphanCandidates(
            "o0", partition, List.of(referenced, orphan, unknown, "lost+found"));
    assertThat(catalog.call(RECORD_ORPHAN_CANDIDATES, request).names()).isEmpty();
    catalog.sql("UPDATE orphan_candidate SET first_seen = now() - interval '2 hours'");
    assertThat(catalog.call(RECORD_ORPHAN_CANDIDATES, request).names())
        .as("session open")
        .isEmpty();
    catalog.call(RENEW_SESSION, new RenewSession(session, 1_000_000));
    assertThat(catalog.call(RECORD_ORPHAN_CANDIDATES, request).names()).containsExactly(orphan);

    var other = catalog.openSession();
    var young = shardPath(dead.writeId(), 1, catalog.nextId(other));
    catalog.call(CLOSE_SESSION, new CloseSession(other));
    var second = new RecordOrphanCandidates("o0", partition, List.of(young));
    assertThat(catalog.call(RECORD_ORPHAN_CANDIDATES, second).names()).as("young").isEmpty();
    var elsewhere = new RecordOrphanCandidates("o1", partition, List.of(referenced));
    catalog.call(RECORD_ORPHAN_CANDIDATES, elsewhere);
    catalog.sql("UPDATE orphan_candidate SET first_seen = now() - interval '2 hours'");
    assertThat(catalog.call(RECORD_ORPHAN_CANDIDATES, second).names()).containsExactly(young);
    assertThat(catalog.call(RECORD_ORPHAN_CANDIDATES, elsewhere).names())
        .as("referenced only on another origin")
        .containsExactly(referenced);
  }

  private static String shardPath(String writeId, int index, String attemptId) {
    return StoragePaths.shardPath(WriteId.parse(writeId), index, WriteId.parse(attemptId));
  }

  @Test
  void expiredSessionCannotCommitAndItsFilesAreOrphans() {
    catalog.createBucket("expired");
    var commitRequest = catalog.commitRequest(session, "expired", "k", WritePrecondition.NONE);
    catalog.sql("UPDATE write_session SET lease_until = now() - interval '1 s'");
    assertThat(catalog.expectFailure(COMMIT_OBJECT, commitRequest).detail("what"))
        .isEqualTo("session");
    assertThat(catalog.expectFailure(RENEW_SESSION, new RenewSession(session, 0)).code())
        .isEqualTo(FailureCode.CONFLICT);
    var segment = commitRequest.segments().getFirst();
    var orphan = shardPath(segment.writeId(), 0, segment.locations().getFirst().attemptId());
    var partition = StoragePaths.partition(WriteId.parse(segment.writeId()));
    var request = new RecordOrphanCandidates("o0", partition, List.of(orphan));
    catalog.call(RECORD_ORPHAN_CANDIDATES, request);
    catalog.sql("UPDATE orphan_candidate SET first_seen = now() - interval '2 hours'");
    assertThat(catalog.call(RECORD_ORPHAN_CANDIDATES, request).names()).containsExactly(orphan);
  }

  @Test
  void durabilityCountsOnlyUsableShards() {
    readyOrigins(3);
    catalog.createBucket("safe");
    catalog.createBucket("none");
    for (int i = 0; i < 4; i++) {
      catalog.put(session, "safe", "k" + i);
    }
    assertThat(durability("safe").objectsByRedundancy()).isEqualTo(Map.of("1", 4L));
    assertThat(durability("none").survivesLosses()).isEqualTo(1);
    catalog.downOrigins.add("o1");
    assertThat(durability("safe").objectsByRedundancy()).isEqualTo(Map.of("0", 4L));
    assertThat(durability("safe").unreachableOrigins()).containsExactly("o1");
    assertThat(durability("none").unreachableOrigins()).isEmpty();
    catalog.downOrigins.clear();
    assertThat(durability("safe").unreachableOrigins()).isEmpty();

    var missing =
        CatalogFixture.withMissedShard(
            catalog.segment(session, 0, 0, 100, new ErasureLayout(2, 1)), 0);
    catalog.call(
        COMMIT_OBJECT,
        CatalogFixture.commitRequest(
            session, "safe", "k4", WritePrecondition.NONE, List.of(missing)));
    report(segmentOf("safe", "k0"), 1);
    report(segmentOf("safe", "k1"), 1);
    report(segmentOf("safe", "k1"), 2);
    var damaged = durability("safe");
    assertThat(damaged.objects()).isEqualTo(5);
    assertThat(damaged.bytes()).isEqualTo(500);
    assertThat(damaged.survivesLosses()).isEqualTo(-1);
    assertThat(damaged.objectsByRedundancy()).isEqualTo(Map.of("1", 2L, "0", 2L, "-1", 1L));

    // Replace the origin directly, because the catalog would reject it given the known damage.
    catalog.sql(
        "UPDATE origin SET state = 'new', incarnation = '00000000000000bb' WHERE origin_id = 'o0'");
    assertThat(durability("safe").objectsByRedundancy()).isEqualTo(Map.of("0", 3L, "-1", 2L));
    saveOrigin(0, OriginLifecycle.READY, "00000000000000bb", "00000000000000bb");
    assertThat(durability("safe").objectsByRedundancy())
        .as("shards of the old incarnation do not count")
        .isEqualTo(Map.of("0", 3L, "-1", 2L));
  }

  @Test
  @DisplayName("G5: one loss takes all shards in a failure domain")
  void durabilityAccountsForFailureDomains() {
    readyOrigins(3);
    catalog.createBucket("boxed");
    catalog.put(session, "boxed", "k");
    assertThat(durability("boxed").objectsByRedundancy()).isEqualTo(Map.of("1", 1L));
    catalog.domains.put("o8", "nas");
    catalog.domains.put("o9", "nas");
    assertThat(durability("boxed").objectsByRedundancy())
        .as("elsewhere")
        .isEqualTo(Map.of("1", 1L));
    catalog.domains.put("o1", "nas");
    assertThat(durability("boxed").objectsByRedundancy())
        .as("one shard in the shared domain")
        .isEqualTo(Map.of("1", 1L));
    catalog.domains.put("o2", "nas");
    assertThat(durability("boxed").objectsByRedundancy())
        .as("two shards in the shared domain")
        .isEqualTo(Map.of("0", 1L));
    catalog.downOrigins.add("o0");
    assertThat(durability("boxed").objectsByRedundancy()).isEqualTo(Map.of("0", 1L));
    catalog.downOrigins.add("o1");
    assertThat(durability("boxed").objectsByRedundancy()).isEqualTo(Map.of("-1", 1L));
  }

  private void report(Segment segment, int index) {
    var location = segment.locations().get(index);
    var damage =
        new Damage(
            segment.writeId(),
            index,
            location.attemptId(),
            location.originId(),
            ShardStatus.CORRUPT,
            false,
            "bad");
    catalog.call(REPORT_DAMAGE, new ReportDamage(List.of(damage), HealCause.SCAN, null, null));
  }

  private BucketDurability durability(String bucket) {
    return catalog.freshDurability().buckets().stream()
        .filter(b -> b.bucket().equals(bucket))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void verificationRequiresDeepScanOfAllShardsAfterWrite() {
    readyOrigins(3);
    catalog.createBucket("age");
    catalog.put(session, "age", "k");
    var partition = StoragePaths.partition(WriteId.parse(segmentOf("age", "k").writeId()));
    var verifiedAt = Instant.now().plusSeconds(60).truncatedTo(ChronoUnit.MILLIS);
    catalog.call(RECORD_VERIFIED, new RecordVerified(partition, List.of("o0"), "deep", verifiedAt));
    catalog.call(
        RECORD_VERIFIED,
        new RecordVerified(partition, List.of("o1"), "deep", verifiedAt.plusSeconds(5)));
    catalog.call(
        RECORD_VERIFIED, new RecordVerified(partition, List.of("o2"), "normal", verifiedAt));
    assertThat(durability("age").oldestVerified()).as("the time of the write").isBefore(verifiedAt);
    assertThat(durability("age").oldestIsVerified()).isFalse();
    assertThat(sample("age")).isEqualTo(new VerificationSample(1, 0));
    catalog.call(
        RECORD_VERIFIED,
        new RecordVerified(partition, List.of("o2", "o1"), "deep", verifiedAt.plusSeconds(5)));
    assertThat(durability("age").oldestVerified()).isEqualTo(verifiedAt);
    catalog.call(
        RECORD_VERIFIED,
        new RecordVerified(partition, List.of("o0"), "deep", verifiedAt.minusSeconds(3600)));
    assertThat(durability("age").oldestVerified())
        .as("coverage never moves backwards")
        .isEqualTo(verifiedAt);
    assertThat(sample("age")).isEqualTo(new VerificationSample(1, 1));
    catalog.sql("UPDATE coverage SET at = now() - interval '1 day'");
    assertThat(sample("age"))
        .as("the scan predates the write")
        .isEqualTo(new VerificationSample(1, 0));
  }

  @Test
  void writeLowersTheVerifiedShareButKeepsItsAge() {
    readyOrigins(3);
    catalog.createBucket("active");
    catalog.put(session, "active", "old");
    catalog.sql(
        "UPDATE segment SET created = now() - interval '9 days', verified = now() - interval '1 day'");
    var verifiedAt = durability("active").oldestVerified();
    assertThat(verifiedAt).isAfter(Instant.now().minus(2, ChronoUnit.DAYS));

    catalog.put(session, "active", "new");

    assertThat(durability("active").oldestVerified()).isEqualTo(verifiedAt);
    assertThat(durability("active").oldestIsVerified()).isTrue();
    assertThat(sample("active")).isEqualTo(new VerificationSample(2, 1));
  }

  private @Nullable VerificationSample sample(String bucket) {
    return catalog
        .call(CatalogContract.SAMPLE_VERIFICATION, new SampleVerification(null))
        .byBucket()
        .get(bucket);
  }

  @Test
  void originUpdateRequiresExpectedIncarnation() {
    saveOrigin(0, OriginLifecycle.NEW, "00000000000000aa", null);
    saveOrigin(0, OriginLifecycle.NEW, "00000000000000aa", null);
    saveOrigin(0, OriginLifecycle.READY, "00000000000000aa", "00000000000000aa");
    var back =
        new SaveOriginRow(
            "o0", OriginKind.LOCAL, "/o0", OriginLifecycle.NEW, "00000000000000aa", null, false);
    assertThat(catalog.expectFailure(SAVE_ORIGIN_ROW, back).detail("what")).isEqualTo("origin");
    saveOrigin(0, OriginLifecycle.NEW, "00000000000000bb", "00000000000000aa");
    var late =
        new SaveOriginRow(
            "o0",
            OriginKind.LOCAL,
            "/o0",
            OriginLifecycle.NEW,
            "00000000000000cc",
            "00000000000000aa",
            false);
    assertThat(catalog.expectFailure(SAVE_ORIGIN_ROW, late).code()).isEqualTo(FailureCode.CONFLICT);
    saveOrigin(0, OriginLifecycle.REMOVED, "00000000000000bb", "00000000000000bb");
    var revived =
        new SaveOriginRow(
            "o0",
            OriginKind.LOCAL,
            "/o0",
            OriginLifecycle.READY,
            "00000000000000bb",
            "00000000000000bb",
            false);
    assertThat(catalog.expectFailure(SAVE_ORIGIN_ROW, revived).code())
        .isEqualTo(FailureCode.CONFLICT);
    assertThat(catalog.call(LIST_ORIGIN_ROWS, new ListOriginRows()).rows()).hasSize(1);
  }

  @Test
  void policyUpdateRequiresExpectedVersion() {
    var first = catalog.call(SAVE_POLICY_ROW, new SavePolicyRow("scan", "{\"a\":1}", 0));
    assertThat(first.version()).isEqualTo(1);
    assertThat(catalog.expectFailure(SAVE_POLICY_ROW, new SavePolicyRow("scan", "{}", 0)).code())
        .isEqualTo(FailureCode.CONFLICT);
    var second = catalog.call(SAVE_POLICY_ROW, new SavePolicyRow("scan", "{\"a\":2}", 1));
    assertThat(catalog.call(SAVE_POLICY_ROW, new SavePolicyRow("scan", "{\"a\":2}", 1)))
        .isEqualTo(second);
    assertThat(
            catalog
                .expectFailure(SAVE_POLICY_ROW, new SavePolicyRow("scan", "{\"a\":3}", 1))
                .code())
        .isEqualTo(FailureCode.CONFLICT);
    assertThat(catalog.call(LIST_POLICY_ROWS, new ListPolicyRows()).rows()).containsExactly(second);
  }
}
