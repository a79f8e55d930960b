package io.kintsugi.maintenance.scan;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordPacksVerified;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.IssueFound;
import io.kintsugi.contract.maintenance.ScanContract.ScanEnded;
import io.kintsugi.contract.maintenance.ScanContract.ScanId;
import io.kintsugi.contract.maintenance.ScanContract.ScanStatus;
import io.kintsugi.contract.maintenance.ScanContract.StartScan;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanSchedule;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.contract.model.scan.ScanStrategy;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.testing.FakeServicesVerticle;
import io.kintsugi.testing.InMemoryDisk;
import io.kintsugi.testing.InMemoryOrigins;
import io.kintsugi.testing.StoredSegment;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.LinkedBlockingQueue;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests scans of packed shards against a fake catalog and fake origins (A3, A7, F13).
class ScanPacksTest {
  private static final ErasureLayout COPIES = new ErasureLayout(1, 2);
  private static final String FIRST = "packs/" + "a".repeat(16) + "-1";
  private static final String SECOND = "packs/" + "b".repeat(16) + "-1";

  private final Vertx vertx = Vertx.vertx();
  private final FakeServicesVerticle services = new FakeServicesVerticle(3);
  private final LinkedBlockingQueue<ScanEnded> ended = new LinkedBlockingQueue<>();
  private final LinkedBlockingQueue<IssueFound> issueEvents = new LinkedBlockingQueue<>();
  private final LinkedBlockingQueue<InMemoryOrigins.PackCheck> checks = new LinkedBlockingQueue<>();
  private int counter = 1;

  @BeforeEach
  void deployFakes() throws Exception {
    await(vertx.deployVerticle(services));
    services.env().bus().subscribe(ScanContract.SCAN_ENDED, ended::add);
    services.env().bus().subscribe(ScanContract.ISSUE_FOUND, issueEvents::add);
    services.origins.beforePackCheck = checks::add;
  }

  @AfterEach
  void close() throws Exception {
    await(vertx.close());
  }

  private static <T> T await(Future<T> future) throws Exception {
    return future.toCompletionStage().toCompletableFuture().get(20, SECONDS);
  }

  private static <T> T next(LinkedBlockingQueue<T> queue) throws InterruptedException {
    return Objects.requireNonNull(queue.poll(20, SECONDS), "timed out waiting for an event");
  }

  private <Q extends Record, A extends Record> A call(RpcMethod<Q, A> call, Q request)
      throws Exception {
    return await(services.env().bus().request(call, request));
  }

  private String deploy() throws Exception {
    return await(
        vertx.deployVerticle(
            new ScanVerticle().configure(TestVerticles.PROCESS, new FeatureVerticle.NoSettings())));
  }

  private ScanStatus scan(ScanMode mode) throws Exception {
    return scan(mode, List.of(), null);
  }

  private ScanStatus scan(ScanMode mode, List<String> buckets, @Nullable Long maxObjects)
      throws Exception {
    var request =
        new StartScan(ScanStrategy.FULL, mode, buckets, false, maxObjects, Priority.NORMAL);
    var id = call(ScanContract.START_SCAN, request).scanId();
    assertThat(next(ended).scanId()).isEqualTo(id);
    return call(ScanContract.GET_SCAN, new ScanId(id));
  }

  private StoredSegment newSegment(String bucket) {
    return ScanFixture.segment(bucket, COPIES, 4_000, counter++);
  }

  /// Stores consecutive segments in one pack on each disk.
  private List<StoredSegment> store(String bucket, String pack, int count) {
    var segments = new ArrayList<StoredSegment>();
    for (int i = 0; i < count; i++) {
      segments.add(services.store(newSegment(bucket).packed(pack, 8192L * counter)));
    }
    return segments;
  }

  private InMemoryDisk disk(String id) {
    return services.origins.disk(id);
  }

  private List<String> damages() {
    return services.catalog.reports.stream()
        .flatMap(report -> report.damages().stream())
        .map(ScanPacksTest::describe)
        .distinct()
        .sorted()
        .toList();
  }

  private static String describe(Damage damage) {
    return damage.writeId() + " " + damage.originId() + " " + damage.evidence();
  }

  private List<String> issues() {
    return services.catalog.issues.stream()
        .map(issue -> issue.writeId() + " " + issue.severity() + " " + issue.description())
        .distinct()
        .sorted()
        .toList();
  }

  @Test
  void quickScanListsPacksOncePerOriginAndReadsNothing() throws Exception {
    store("photos", FIRST, 7);
    store("photos", SECOND, 4);
    deploy();
    var status = scan(ScanMode.QUICK);
    assertThat(status.complete()).isTrue();
    assertThat(status.progress().objectsScanned()).isEqualTo(11);
    assertThat(status.progress().bytesScanned()).isEqualTo(11 * 4_000);
    assertThat(status.progress().physicalBytes()).isZero();
    assertThat(status.progress().issuesDetected()).isZero();
    assertThat(services.origins.packLists).containsExactlyInAnyOrder("disk-a", "disk-b", "disk-c");
    assertThat(services.origins.packChecks).isEmpty();
    assertThat(services.origins.partitionChecks).isEmpty();
    assertThat(services.catalog.packs.coverage)
        .hasSize(3)
        .allMatch(coverage -> coverage.packs().equals(List.of(FIRST, SECOND)));
  }

  @ParameterizedTest
  @EnumSource
  @DisplayName("A3: a lost pack is reported as one missing copy per object")
  void detectsLostPackInEveryMode(ScanMode mode) throws Exception {
    var lost = store("photos", FIRST, 5);
    store("photos", SECOND, 4);
    disk("disk-b").lostPacks.add(FIRST);
    deploy();
    var status = scan(mode);
    assertThat(status.status()).isEqualTo(ScanState.COMPLETED);
    assertThat(status.complete()).isTrue();
    assertThat(status.progress().objectsScanned()).isEqualTo(9);
    assertThat(status.progress().issuesDetected()).isEqualTo(5);
    assertThat(damages())
        .containsExactlyElementsOf(
            lost.stream().map(s -> s.writeId() + " disk-b MISSING").sorted().toList());
    assertThat(issues())
        .hasSize(5)
        .allMatch(text -> text.endsWith(" HIGH Missing 1 copy (" + FIRST + " on disk-b)"));
    assertThat(issueEvents).hasSize(5);
  }

  @ParameterizedTest
  @EnumSource
  void truncatedPackDamagesOnlyTrailingRecords(ScanMode mode) throws Exception {
    var segments = store("photos", FIRST, 5);
    var third = Objects.requireNonNull(segments.get(2).segment().locations().getFirst().packed());
    disk("disk-c").truncatedPacks.put(FIRST, third.offset() + third.sizeBytes());
    deploy();
    var status = scan(mode);
    assertThat(status.progress().issuesDetected()).isEqualTo(2);
    assertThat(damages())
        .containsExactlyElementsOf(
            segments.subList(3, 5).stream()
                .map(s -> s.writeId() + " disk-c CORRUPT")
                .sorted()
                .toList());
  }

  @ParameterizedTest
  @EnumSource
  void modeDeterminesDetectedDamage(ScanMode mode) throws Exception {
    var segments = store("photos", FIRST, 5);
    var footer = segments.get(1);
    var block = segments.get(3);
    disk("disk-a").flipBit(footer.name(0), footer.segment().shardBytes() - 3);
    disk("disk-b").flipBit(block.name(1), 5_000);
    deploy();
    var status = scan(mode);
    var expected = new ArrayList<String>();
    if (mode != ScanMode.QUICK) {
      expected.add(footer.writeId() + " disk-a CORRUPT");
    }
    if (mode == ScanMode.DEEP) {
      expected.add(block.writeId() + " disk-b CORRUPT");
    }
    assertThat(damages()).containsExactlyInAnyOrderElementsOf(expected);
    assertThat(status.progress().physicalBytes() == 0).isEqualTo(mode == ScanMode.QUICK);
    assertThat(status.progress().issuesDetected()).isEqualTo(expected.size());
    assertThat(services.catalog.packs.coverage)
        .extracting(RecordPacksVerified::originId)
        .containsExactlyInAnyOrder("disk-a", "disk-b", "disk-c");
  }

  @Test
  void damageInSeveralPacksIsOneIssue() throws Exception {
    var segments = store("photos", FIRST, 2).getFirst();
    disk("disk-a").flipBit(segments.name(0), 5_000);
    disk("disk-b").flipBit(segments.name(1), 5_000);
    deploy();
    var status = scan(ScanMode.DEEP);
    assertThat(status.progress().issuesDetected()).isEqualTo(1);
    assertThat(issueEvents).hasSize(1);
    assertThat(issues())
        .containsExactly(
            segments.writeId()
                + " CRITICAL 2 corrupt copies ("
                + FIRST
                + " on disk-a, "
                + FIRST
                + " on disk-b)");
    disk("disk-c").lostPacks.add(FIRST);
    assertThat(scan(ScanMode.DEEP).progress().issuesDetected()).isEqualTo(2);
    assertThat(issues()).anyMatch(text -> text.startsWith(segments.writeId() + " CRITICAL Only 0"));
  }

  @ParameterizedTest
  @EnumSource(names = {"QUICK", "NORMAL"})
  @DisplayName("a down origin makes a scan incomplete but causes no damage report")
  void downOriginIsUnreachableAndNotCovered(ScanMode mode) throws Exception {
    store("photos", FIRST, 5);
    disk("disk-b").down = true;
    deploy();
    var status = scan(mode);
    assertThat(status.status()).isEqualTo(ScanState.COMPLETED);
    assertThat(status.complete()).isFalse();
    assertThat(status.unreachableOrigins()).containsExactly("disk-b");
    assertThat(status.progress().unreachableShards()).isEqualTo(5);
    assertThat(status.progress().objectsScanned()).isEqualTo(5);
    assertThat(damages()).isEmpty();
    assertThat(services.catalog.packs.coverage)
        .extracting(RecordPacksVerified::originId)
        .containsExactlyInAnyOrder("disk-a", "disk-c");
    long requests =
        services.origins.packChecks.stream().filter(l -> l.originId().equals("disk-b")).count();
    assertThat(requests).isZero();
  }

  @Test
  void reportsNoDamageWhenMarkerIsUnverified() throws Exception {
    store("photos", FIRST, 5);
    disk("disk-c").markerUnverified = true;
    disk("disk-c").lostPacks.add(FIRST);
    deploy();
    assertThat(scan(ScanMode.QUICK).progress().unreachableShards()).isEqualTo(5);
    assertThat(scan(ScanMode.DEEP).progress().unreachableShards()).isEqualTo(5);
    assertThat(damages()).isEmpty();
  }

  @ParameterizedTest
  @EnumSource(names = {"QUICK", "NORMAL"})
  void shardsOfReplacedOriginAreMissing(ScanMode mode) throws Exception {
    var segments = store("photos", FIRST, 4);
    deploy();
    disk("disk-a").incarnation = "2".repeat(16);
    var status = scan(mode);
    assertThat(status.complete()).isTrue();
    assertThat(damages())
        .containsExactlyElementsOf(
            segments.stream().map(s -> s.writeId() + " disk-a MISSING").sorted().toList());
  }

  @Test
  void concurrentlyHealedShardIsNotMissing() throws Exception {
    var segments = store("photos", FIRST, 1).getFirst();
    var old = segments.segment().locations().get(2);
    var moved = new ShardLocation(2, "f".repeat(32), "disk-c", old.incarnation(), true);
    services.origins.beforePackCheck =
        check -> {
          var disk = disk("disk-c");
          if (check.originId().equals("disk-c")
              && disk.lostPacks.add(FIRST)
              && services.catalog.swap(segments.writeId(), old.attemptId(), moved)) {
            var bytes = disk.bytes(segments.name(2));
            disk.files.put(StoredSegment.name(segments.segment(), moved), bytes);
          }
        };
    deploy();
    assertThat(scan(ScanMode.DEEP).progress().issuesDetected()).isZero();
    assertThat(damages()).isEmpty();
    assertThat(services.origins.verified)
        .contains("DEEP " + StoredSegment.name(segments.segment(), moved));
  }

  @Test
  void partlyPackedSegmentIsFullyCheckedAndCountedOnce() throws Exception {
    var segment = newSegment("photos").packed(FIRST, 0);
    var locations = new ArrayList<>(segment.segment().locations());
    var first = locations.getFirst();
    locations.set(0, new ShardLocation(0, first.attemptId(), "disk-a", first.incarnation(), false));
    var mixed = services.store(segment.withLocations(locations));
    disk("disk-a").files.clear();
    disk("disk-b").flipBit(mixed.name(1), 5_000);
    deploy();
    var status = scan(ScanMode.DEEP);
    assertThat(status.progress().objectsScanned()).isEqualTo(1);
    assertThat(status.progress().bytesScanned()).isEqualTo(4_000);
    assertThat(status.progress().issuesDetected()).isEqualTo(2);
    assertThat(damages())
        .containsExactlyInAnyOrder(
            mixed.writeId() + " disk-a MISSING", mixed.writeId() + " disk-b CORRUPT");
    assertThat(services.catalog.unreferenced).isEmpty();
    assertThat(issues()).hasSize(2);
  }

  @ParameterizedTest
  @EnumSource(names = {"QUICK", "NORMAL"})
  void respectsScope(ScanMode mode) throws Exception {
    var photos = store("photos", FIRST, 4);
    var other = store("other", FIRST, 3);
    store(".system", SECOND, 2);
    disk("disk-a").lostPacks.add(FIRST);
    deploy();
    assertThat(scan(mode, List.of("other"), null).progress().objectsScanned()).isEqualTo(3);
    assertThat(damages())
        .containsExactlyElementsOf(
            other.stream().map(s -> s.writeId() + " disk-a MISSING").sorted().toList());
    assertThat(services.catalog.packs.coverage).isEmpty();
    assertThat(scan(mode, List.of("photos"), 3L).progress().objectsScanned()).isEqualTo(3);
    assertThat(damages()).hasSize(6);
    assertThat(scan(mode).progress().objectsScanned()).isEqualTo(7);
    assertThat(damages()).hasSize(7);
    assertThat(photos).hasSize(4);
  }

  @Test
  @DisplayName("C4: the block bucket is scanned as user data and does not prevent coverage")
  void blockBucketIsInScope() throws Exception {
    store("photos", FIRST, 2);
    var block = store(".blocks", FIRST, 2).getFirst();
    disk("disk-a").flipBit(block.name(0), 5_000);
    deploy();
    assertThat(scan(ScanMode.DEEP).progress().objectsScanned()).isEqualTo(4);
    assertThat(damages()).containsExactly(block.writeId() + " disk-a CORRUPT");
    assertThat(services.catalog.packs.coverage)
        .extracting(RecordPacksVerified::originId)
        .containsExactlyInAnyOrder("disk-a", "disk-b", "disk-c");
  }

  @Test
  @DisplayName("A7: finished packs are not scanned again after a restart")
  void resumesFromCheckpointAfterRestart() throws Exception {
    store("photos", FIRST, 4);
    store("photos", SECOND, 4);
    services.origins.hangingUnits.put(SECOND, true);
    services.policy.scan =
        new ScanPolicy(
            1,
            ScanMode.NORMAL,
            Duration.ofDays(100_000).toMillis(),
            0,
            0,
            1,
            true,
            List.of(),
            List.of(),
            Map.of(),
            ScanSchedule.AUTO);
    var deployment = deploy();
    var request =
        new StartScan(ScanStrategy.FULL, ScanMode.DEEP, List.of(), false, null, Priority.NORMAL);
    var id = new ScanId(call(ScanContract.START_SCAN, request).scanId());
    for (var check = next(checks); !check.request().pack().equals(SECOND); ) {
      check = next(checks);
    }
    assertThat(call(ScanContract.PAUSE_SCAN, id).status()).isEqualTo(ScanState.PAUSED);
    await(vertx.undeploy(deployment));
    services.origins.hangingUnits.clear();
    long before = countDeepChecks(FIRST);
    deploy();
    assertThat(call(ScanContract.RESUME_SCAN, id).status()).isEqualTo(ScanState.SCANNING);
    var end = next(ended);
    assertThat(end.progress().objectsScanned()).isEqualTo(8);
    assertThat(countDeepChecks(FIRST)).isEqualTo(before).isEqualTo(6);
    assertThat(countDeepChecks(SECOND)).isGreaterThanOrEqualTo(6);
  }

  private long countDeepChecks(String pack) {
    return services.origins.packChecks.stream()
        .filter(check ->
            check.request().pack().equals(pack) && check.request().depth() == VerifyDepth.DEEP)
        .count();
  }

  @Test
  void scansPriorityBucketsFirstAndPassesRateLimit() throws Exception {
    services.policy.scan =
        new ScanPolicy(
            1,
            ScanMode.NORMAL,
            Duration.ofDays(100_000).toMillis(),
            0,
            12,
            1,
            true,
            List.of("vip"),
            List.of(),
            Map.of(),
            ScanSchedule.AUTO);
    store("photos", FIRST, 2);
    store("vip", SECOND, 2);
    deploy();
    scan(ScanMode.DEEP);
    assertThat(services.origins.packChecks.getFirst().request().pack()).isEqualTo(SECOND);
    assertThat(services.origins.packChecks).allMatch(check -> check.request().scanTaskId() != null);
  }
}
