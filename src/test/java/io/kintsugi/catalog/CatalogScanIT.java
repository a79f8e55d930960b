package io.kintsugi.catalog;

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
import static io.kintsugi.contract.catalog.CatalogScanContract.LIST_EXTENTS;
import static io.kintsugi.contract.catalog.CatalogScanContract.LIST_ISSUES;
import static io.kintsugi.contract.catalog.CatalogScanContract.LIST_SCANS;
import static io.kintsugi.contract.catalog.CatalogScanContract.LIST_SHARDS;
import static io.kintsugi.contract.catalog.CatalogScanContract.NOTE_UNREFERENCED;
import static io.kintsugi.contract.catalog.CatalogScanContract.NOTE_VERIFIED;
import static io.kintsugi.contract.catalog.CatalogScanContract.SAVE_SCAN;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.BucketStanding;
import io.kintsugi.contract.catalog.CatalogContract.CloseSession;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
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
import io.kintsugi.contract.catalog.CatalogScanContract.ListExtents;
import io.kintsugi.contract.catalog.CatalogScanContract.ListIssues;
import io.kintsugi.contract.catalog.CatalogScanContract.ListScans;
import io.kintsugi.contract.catalog.CatalogScanContract.ListShards;
import io.kintsugi.contract.catalog.CatalogScanContract.NoteUnreferenced;
import io.kintsugi.contract.catalog.CatalogScanContract.NoteVerified;
import io.kintsugi.contract.catalog.CatalogScanContract.SaveScan;
import io.kintsugi.contract.catalog.CatalogScanContract.ScanRow;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.IssueType;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.Severity;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.WriteId;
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
  private House house = new House(new JsonObject().put("graceMillis", 3_600_000));
  private String session = "";

  @BeforeEach
  void open() {
    session = house.session();
  }

  @AfterEach
  void close() {
    house.close();
  }

  private void origin(int number, String state, String incarnation, @Nullable String replaces) {
    var id = "o" + number;
    house.ask(
        SAVE_ORIGIN_ROW, new SaveOriginRow(id, "local", "/" + id, state, incarnation, replaces));
  }

  private void readyOrigins(int count) {
    for (int i = 0; i < count; i++) {
      origin(i, "new", House.ORIGIN_INCARNATION, null);
      origin(i, "ready", House.ORIGIN_INCARNATION, House.ORIGIN_INCARNATION);
    }
  }

  private Segment segmentOf(String bucket, String key) {
    return house.ask(FIND_OBJECT, new FindObject(bucket, key, null)).segments().getFirst();
  }

  @Test
  void aScanKeepsItsCursorAndItsIssuesOnce() {
    var first = house.ask(CREATE_SCAN, new CreateScan("{\"a\":1}", Priority.HIGH));
    var second = house.ask(CREATE_SCAN, new CreateScan("{}", Priority.LOW));
    assertThat(first.scanId()).matches("scan-[0-9]+");
    var issue = issue(IssueType.MISSING_SHARDS, Severity.HIGH, "k", "v1", "w1");
    var orphanA = issue(IssueType.ORPHAN_SHARDS, Severity.LOW, "a", null, null);
    var orphanB = issue(IssueType.ORPHAN_SHARDS, Severity.LOW, "b", null, null);
    var save =
        new SaveScan(first.scanId(), 1, "Scanning", "{\"at\":5}", List.of(issue, orphanA, orphanB));
    var saved = house.ask(SAVE_SCAN, save);
    assertThat(saved.version()).isEqualTo(2);
    assertThat(house.ask(SAVE_SCAN, save)).isEqualTo(saved);
    var other = new SaveScan(first.scanId(), 1, "Scanning", "{}", List.of());
    assertThat(house.refusal(SAVE_SCAN, other).code()).isEqualTo(FailureCode.CONFLICT);
    var ended =
        house.ask(SAVE_SCAN, new SaveScan(first.scanId(), 2, "Completed", "{}", List.of(issue)));
    assertThat(ended.ended()).isNotNull();
    assertThat(house.ask(FIND_SCAN, new FindScan(first.scanId()))).isEqualTo(ended);

    assertThat(house.ask(LIST_SCANS, new ListScans(true, null, 9)).scans()).containsExactly(second);
    var page = house.ask(LIST_SCANS, new ListScans(false, null, 1));
    assertThat(page.scans()).extracting(ScanRow::scanId).containsExactly(second.scanId());
    assertThat(house.ask(LIST_SCANS, new ListScans(false, page.nextAfter(), 1)).scans())
        .containsExactly(ended);

    var issues = house.ask(LIST_ISSUES, new ListIssues(first.scanId(), 0, 2));
    assertThat(issues.issues()).containsExactly(issue, orphanA);
    assertThat(issues.bySeverity()).containsExactly(2L, 0L, 1L, 0L);
    var after = issues.nextAfter();
    assertThat(after).isNotNull();
    assertThat(
            house
                .ask(LIST_ISSUES, new ListIssues(first.scanId(), after == null ? 0 : after, 2))
                .issues())
        .containsExactly(orphanB);
    assertThat(house.refusal(FIND_SCAN, new FindScan("scan-x")).code())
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
  void theScannerIsShownEveryLiveSegmentByLeafAndNoDeadOne() {
    house.bucket("tour");
    assertThat(house.ask(GET_CLUSTER, new GetCluster()).empty()).isTrue();
    var alive = new ArrayList<String>();
    for (int i = 0; i < 30; i++) {
      alive.add(house.put(session, "tour", "k" + i).versionId());
    }
    alive.removeFirst();
    alive.add(house.put(session, "tour", "k0").versionId());
    var extents = house.ask(LIST_EXTENTS, new ListExtents());
    assertThat(extents.objects()).isEqualTo(30);
    assertThat(extents.bytes()).isEqualTo(30 * 3 * 5100L);
    assertThat(extents.leaves()).isSorted().isNotEmpty();
    var seen = new ArrayList<SegmentRow>();
    for (var leaf : extents.leaves()) {
      String after = null;
      do {
        var page = house.ask(LIST_SHARDS, new ListShards(leaf, after, 7));
        page.segments()
            .forEach(row ->
                assertThat(StoragePaths.leaf(WriteId.parse(row.segment().writeId())))
                    .isEqualTo(leaf));
        seen.addAll(page.segments());
        after = page.nextAfter();
      } while (after != null);
    }
    assertThat(seen).extracting(SegmentRow::versionId).containsExactlyInAnyOrderElementsOf(alive);
    assertThat(seen)
        .allSatisfy(row -> {
          assertThat(row.bucketClass()).isEqualTo("standard");
          assertThat(row.segmentsInVersion()).isEqualTo(1);
          assertThat(row.segment().locations()).hasSize(3);
        });
    assertThat(house.ask(GET_CLUSTER, new GetCluster()).empty()).isFalse();
  }

  @Test
  void aNameIsAnOrphanOnlyOnceNothingCanPointToItAndTheGraceHasPassed() {
    house.bucket("orphans");
    house.put(session, "orphans", "k");
    var dead = segmentOf("orphans", "k");
    house.put(session, "orphans", "k");
    var leaf = StoragePaths.leaf(WriteId.parse(dead.writeId()));
    var referenced = name(dead.writeId(), 0, dead.locations().getFirst().attemptId());
    var stray = name(dead.writeId(), 0, house.id(session));
    var unknown = name(dead.writeId(), 0, "ffffffffffffffff0000000000000001");
    var request =
        new NoteUnreferenced("o0", leaf, List.of(referenced, stray, unknown, "lost+found"));
    assertThat(house.ask(NOTE_UNREFERENCED, request).names()).isEmpty();
    house.sql("UPDATE unreferenced SET first_seen = now() - interval '2 hours'");
    assertThat(house.ask(NOTE_UNREFERENCED, request).names()).as("session open").isEmpty();
    house.ask(RENEW_SESSION, new RenewSession(session, 1_000_000));
    assertThat(house.ask(NOTE_UNREFERENCED, request).names()).containsExactly(stray);

    var other = house.session();
    var young = name(dead.writeId(), 1, house.id(other));
    house.ask(CLOSE_SESSION, new CloseSession(other));
    var second = new NoteUnreferenced("o0", leaf, List.of(young));
    assertThat(house.ask(NOTE_UNREFERENCED, second).names()).as("young").isEmpty();
    var elsewhere = new NoteUnreferenced("o1", leaf, List.of(referenced));
    house.ask(NOTE_UNREFERENCED, elsewhere);
    house.sql("UPDATE unreferenced SET first_seen = now() - interval '2 hours'");
    assertThat(house.ask(NOTE_UNREFERENCED, second).names()).containsExactly(young);
    assertThat(house.ask(NOTE_UNREFERENCED, elsewhere).names())
        .as("referenced only on another origin")
        .containsExactly(referenced);
  }

  private static String name(String writeId, int index, String attemptId) {
    return StoragePaths.shard(WriteId.parse(writeId), index, WriteId.parse(attemptId));
  }

  @Test
  void anExpiredSessionCommitsNothingAndItsStrayNamesAreOrphans() {
    house.bucket("expired");
    var commitment = house.commitment(session, "expired", "k", WritePrecondition.NONE);
    house.sql("UPDATE write_session SET lease_until = now() - interval '1 s'");
    assertThat(house.refusal(COMMIT_OBJECT, commitment).detail("what")).isEqualTo("session");
    assertThat(house.refusal(RENEW_SESSION, new RenewSession(session, 0)).code())
        .isEqualTo(FailureCode.CONFLICT);
    var segment = commitment.segments().getFirst();
    var stray = name(segment.writeId(), 0, segment.locations().getFirst().attemptId());
    var leaf = StoragePaths.leaf(WriteId.parse(segment.writeId()));
    var request = new NoteUnreferenced("o0", leaf, List.of(stray));
    house.ask(NOTE_UNREFERENCED, request);
    house.sql("UPDATE unreferenced SET first_seen = now() - interval '2 hours'");
    assertThat(house.ask(NOTE_UNREFERENCED, request).names()).containsExactly(stray);
  }

  @Test
  void theStandingCountsOnlyWhatCanBeCountedOn() {
    readyOrigins(3);
    house.bucket("safe");
    house.bucket("none");
    for (int i = 0; i < 4; i++) {
      house.put(session, "safe", "k" + i);
    }
    assertThat(standing("safe").objectsBySpare()).isEqualTo(Map.of("1", 4L));
    assertThat(standing("none").survivesLosses()).isEqualTo(1);
    house.away.add("o1");
    assertThat(standing("safe").objectsBySpare()).isEqualTo(Map.of("0", 4L));
    assertThat(standing("safe").unreachableOrigins()).containsExactly("o1");
    assertThat(standing("none").unreachableOrigins()).isEmpty();
    house.away.clear();
    assertThat(standing("safe").unreachableOrigins()).isEmpty();

    var missing = House.missing(house.segment(session, 0, 0, 100, new ErasureLayout(2, 1)), 0);
    house.ask(
        COMMIT_OBJECT,
        House.commitment(session, "safe", "k4", WritePrecondition.NONE, List.of(missing)));
    report(segmentOf("safe", "k0"), 1);
    report(segmentOf("safe", "k1"), 1);
    report(segmentOf("safe", "k1"), 2);
    var damaged = standing("safe");
    assertThat(damaged.objects()).isEqualTo(5);
    assertThat(damaged.bytes()).isEqualTo(500);
    assertThat(damaged.survivesLosses()).isEqualTo(-1);
    assertThat(damaged.objectsBySpare()).isEqualTo(Map.of("1", 2L, "0", 2L, "-1", 1L));

    // Replace the origin directly, because the catalog would reject it given the known damage.
    house.sql(
        "UPDATE origin SET state = 'new', incarnation = '00000000000000bb' WHERE origin_id = 'o0'");
    assertThat(standing("safe").objectsBySpare()).isEqualTo(Map.of("0", 3L, "-1", 2L));
    origin(0, "ready", "00000000000000bb", "00000000000000bb");
    assertThat(standing("safe").objectsBySpare())
        .as("shards of the old incarnation do not count")
        .isEqualTo(Map.of("0", 3L, "-1", 2L));
  }

  @Test
  @DisplayName("G5: one loss takes all shards in a failure domain")
  void theStandingCountsLossesOfFailureDomains() {
    readyOrigins(3);
    house.bucket("boxed");
    house.put(session, "boxed", "k");
    assertThat(standing("boxed").objectsBySpare()).isEqualTo(Map.of("1", 1L));
    house.domains.put("o8", "nas");
    house.domains.put("o9", "nas");
    assertThat(standing("boxed").objectsBySpare()).as("elsewhere").isEqualTo(Map.of("1", 1L));
    house.domains.put("o1", "nas");
    assertThat(standing("boxed").objectsBySpare()).as("one shard in the shared domain").isEqualTo(Map.of("1", 1L));
    house.domains.put("o2", "nas");
    assertThat(standing("boxed").objectsBySpare()).as("two shards in the shared domain").isEqualTo(Map.of("0", 1L));
    house.away.add("o0");
    assertThat(standing("boxed").objectsBySpare()).isEqualTo(Map.of("0", 1L));
    house.away.add("o1");
    assertThat(standing("boxed").objectsBySpare()).isEqualTo(Map.of("-1", 1L));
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
    house.ask(REPORT_DAMAGE, new ReportDamage(List.of(damage), "scan", null, null));
  }

  private BucketStanding standing(String bucket) {
    return house.standing().buckets().stream()
        .filter(b -> b.bucket().equals(bucket))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void verifiedIsWhatEveryShardWasReadWholeForSinceItWasWritten() {
    readyOrigins(3);
    house.bucket("age");
    house.put(session, "age", "k");
    var leaf = StoragePaths.leaf(WriteId.parse(segmentOf("age", "k").writeId()));
    var at = Instant.now().plusSeconds(60).truncatedTo(ChronoUnit.MILLIS);
    house.ask(NOTE_VERIFIED, new NoteVerified(leaf, List.of("o0"), "deep", at));
    house.ask(NOTE_VERIFIED, new NoteVerified(leaf, List.of("o1"), "deep", at.plusSeconds(5)));
    house.ask(NOTE_VERIFIED, new NoteVerified(leaf, List.of("o2"), "normal", at));
    assertThat(standing("age").oldestVerified()).isNull();
    house.ask(
        NOTE_VERIFIED, new NoteVerified(leaf, List.of("o2", "o1"), "deep", at.plusSeconds(5)));
    assertThat(standing("age").oldestVerified()).isEqualTo(at);
    house.ask(NOTE_VERIFIED, new NoteVerified(leaf, List.of("o0"), "deep", at.minusSeconds(3600)));
    assertThat(standing("age").oldestVerified()).as("coverage never moves backwards").isEqualTo(at);
    house.sql("UPDATE coverage SET at = now() - interval '1 day'");
    assertThat(standing("age").oldestVerified()).as("the scan predates the write").isNull();
  }

  @Test
  void anOriginRowMovesOnOnlyFromWhatItsWriterSaw() {
    origin(0, "new", "00000000000000aa", null);
    origin(0, "new", "00000000000000aa", null);
    origin(0, "ready", "00000000000000aa", "00000000000000aa");
    var back = new SaveOriginRow("o0", "local", "/o0", "new", "00000000000000aa", null);
    assertThat(house.refusal(SAVE_ORIGIN_ROW, back).detail("what")).isEqualTo("origin");
    origin(0, "new", "00000000000000bb", "00000000000000aa");
    var late =
        new SaveOriginRow("o0", "local", "/o0", "new", "00000000000000cc", "00000000000000aa");
    assertThat(house.refusal(SAVE_ORIGIN_ROW, late).code()).isEqualTo(FailureCode.CONFLICT);
    origin(0, "removed", "00000000000000bb", "00000000000000bb");
    var revived =
        new SaveOriginRow("o0", "local", "/o0", "ready", "00000000000000bb", "00000000000000bb");
    assertThat(house.refusal(SAVE_ORIGIN_ROW, revived).code()).isEqualTo(FailureCode.CONFLICT);
    assertThat(house.ask(LIST_ORIGIN_ROWS, new ListOriginRows()).rows()).hasSize(1);
  }

  @Test
  void aPolicyIsReplacedOnlyFromTheVersionThatWasSeen() {
    var first = house.ask(SAVE_POLICY_ROW, new SavePolicyRow("scan", "{\"a\":1}", 0));
    assertThat(first.version()).isEqualTo(1);
    assertThat(house.refusal(SAVE_POLICY_ROW, new SavePolicyRow("scan", "{}", 0)).code())
        .isEqualTo(FailureCode.CONFLICT);
    var second = house.ask(SAVE_POLICY_ROW, new SavePolicyRow("scan", "{\"a\":2}", 1));
    assertThat(house.ask(SAVE_POLICY_ROW, new SavePolicyRow("scan", "{\"a\":2}", 1)))
        .isEqualTo(second);
    assertThat(house.refusal(SAVE_POLICY_ROW, new SavePolicyRow("scan", "{\"a\":3}", 1)).code())
        .isEqualTo(FailureCode.CONFLICT);
    assertThat(house.ask(LIST_POLICY_ROWS, new ListPolicyRows()).rows()).containsExactly(second);
  }
}
