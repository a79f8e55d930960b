package io.kintsugi.common.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.capacity.ClassCapacities;
import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.common.health.HealthSurvey.HealthSnapshot;
import io.kintsugi.common.health.SafetyFinding.Level;
import io.kintsugi.common.health.SafetyInputs.PoolRoom;
import io.kintsugi.common.health.SafetyInputs.Replication;
import io.kintsugi.common.health.SafetyInputs.Source;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.alert.Alert;
import io.kintsugi.contract.alert.AlertContract.ChannelInfo;
import io.kintsugi.contract.alert.AlertContract.ChannelSettings;
import io.kintsugi.contract.alert.AlertSeverity;
import io.kintsugi.contract.alert.AlertSource;
import io.kintsugi.contract.alert.AlertState;
import io.kintsugi.contract.alert.ChannelType;
import io.kintsugi.contract.catalog.CatalogContract.AwaitingUpload;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.ClassShare;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogHealContract.HealQueueStats;
import io.kintsugi.contract.importer.ReplicationContract.SiteOptions;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblem;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblemCode;
import io.kintsugi.contract.importer.ReplicationContract.SiteProgress;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
import io.kintsugi.contract.importer.ReplicationContract.SiteRow;
import io.kintsugi.contract.importer.ReplicationContract.SiteStatus;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.heal.OutageState;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.node.DatabaseContract.DatabaseReport;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OutageContract.OriginOutage;
import io.kintsugi.gateway.rest.RestBusStubs;
import io.kintsugi.testing.TestPools;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.ResourceBundle;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the rules of the safety verdict.
public class SafetyAssessmentTest {
  private static final Instant AT = Instant.EPOCH;

  // The inputs of an empty, healthy store. Each test replaces some.
  private HealthSnapshot health = health(List.of());
  private @Nullable DurabilityReport durability = new DurabilityReport(List.of(), 0, 0, AT);
  private List<TreeDurability> trees = List.of();
  private HealQueueStats healQueue = new HealQueueStats(0, 0, 0, 0, 0, 0);
  private boolean rebuildBlocked;
  private List<OriginOutage> outages = List.of();
  private PoolRoom pool = poolRoom(TestPools.ofSizes(100, 100), List.of());
  private Replication replication = Replication.NONE;
  private @Nullable List<Alert> alerts = List.of();
  private @Nullable List<ChannelInfo> channels = List.of();
  private List<TaskSummary> tasks = List.of();
  private Map<Source, List<SafetyFinding>> earlierLosses = Map.of();

  private static HealthSnapshot health(List<OriginState> origins) {
    var database = new DatabaseReport(null, null);
    return new HealthSnapshot(List.of(), List.of(), origins, origins, database, null, null, null);
  }

  private static PoolRoom poolRoom(PoolCapacity capacity, List<Bucket> buckets) {
    return new PoolRoom(TestPools.withoutClasses(capacity), buckets);
  }

  private SafetyAssessment assess() {
    return SafetyAssessment.of(
        new SafetyInputs(
            health,
            durability,
            trees,
            healQueue,
            rebuildBlocked,
            outages,
            pool,
            replication,
            alerts,
            channels,
            tasks,
            earlierLosses));
  }

  /// Returns a 4+2 bucket whose nine objects have the given number of spare shards.
  public static BucketDurability bucket(String name, int spare) {
    return bucket(name, spare, 0, null);
  }

  private static BucketDurability bucket(
      String name, int spare, int uploading, @Nullable Integer nodes) {
    var counts = Map.of(String.valueOf(spare), 9L);
    var uploads = new AwaitingUpload(uploading, 0, uploading);
    var layout = new ErasureLayout(4, 2);
    return new BucketDurability(
        name, layout, 9, 9, spare, counts, AT, true, List.of(), nodes, null, uploads, 0);
  }

  /// Returns the status of a site. Its lag is null during the first copy.
  public static SiteStatus site(
      SiteRole role, @Nullable Integer lagSeconds, @Nullable SiteProblemCode code) {
    var row =
        new SiteRow(
            "a",
            role,
            List.of(),
            List.of(),
            SiteOptions.DEFAULT,
            "b",
            null,
            AT,
            false,
            false,
            List.of());
    var problem = code == null ? null : new SiteProblem(code, "text of the peer");
    var completeUpTo = lagSeconds == null ? null : AT;
    var progress = new SiteProgress(completeUpTo, 3L, problem, AT, false, List.of(), Map.of());
    long lagMillis = lagSeconds == null ? 0 : lagSeconds * 1_000L;
    return new SiteStatus(row, null, progress, AT.plusMillis(lagMillis), lagMillis);
  }

  private void store(BucketDurability... buckets) {
    durability = new DurabilityReport(List.of(buckets), 9, 9, AT);
  }

  private List<String> codes() {
    return assess().verdict().findings().stream().map(each -> each.code().label()).toList();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          2 | 0 | 1 | SAFE | Your data is safe.
          2 | 0 | 0 | WARNING | Your data is intact, but objects in bucket b would not survive the loss of a node.
          1 | 9 | | INFO | Your data is intact, but 9 objects are still being uploaded to remote origins.
          0 | 9 | | WARNING | Your data is intact, but the newest objects in bucket b have no spare shard yet.
          1 | 8 | | WARNING | 1 object has reduced redundancy, in bucket b.
          0 | 8 | | CRITICAL | One more failure would lose objects in bucket b.
          -1 | 0 | | LOST | 9 objects cannot be read, in bucket b.
          """)
  void bucketIsJudgedByItsRedundancy(
      int spare, int uploading, @Nullable Integer nodes, Level level, String summary) {
    store(bucket("a", 2), bucket("b", spare, uploading, nodes));
    assertThat(assess().verdict().level()).isEqualTo(level);
    assertThat(assess().verdict().summary()).isEqualTo(summary);
  }

  @ParameterizedTest
  @CsvSource({
    "2, 1, 1, 2, tree-files-lost",
    "2, 0, 0, 2, tree-unreachable",
    "1, 0, 0, 1, tree-incomplete",
    "1, 0, 0, 2, tree-source-down",
    "0, 1, 0, 2, tree-corrupt",
    "0, 0, 0, 0, tree-not-verified",
    "0, 0, 0, 1, tree-single-copies"
  })
  void treeIsJudgedByItsWorstProblem(int down, int corrupt, int lost, int copies, String code) {
    store(bucket("a", 2));
    var all = List.of("x", "y");
    var replicas = copies == 0 ? null : new TreeDurability.Replicas(5, copies, copies, 0, 0);
    trees =
        List.of(
            new TreeDurability(
                "t", all, all.subList(0, down), List.of(), corrupt, lost, 0, false, AT, replicas));
    assertThat(codes()).containsExactly(code);
    assertThat(assess().verdict().summary()).doesNotContain("Your data");
  }

  @Test
  void spareShardsOnOneOfSeveralDisksAreNoReassurance() {
    var counts = Map.of("2", 9L);
    var layout = new ErasureLayout(3, 2);
    store(
        new BucketDurability(
            "b", layout, 9, 9, 0, counts, AT, true, List.of(), null, null, AwaitingUpload.NONE, 9));

    assertThat(codes()).containsExactly("objects-concentrated");
    assertThat(assess().verdict().findings().getFirst().remedy())
        .endsWith("`kintsugi buckets set b --layout auto`).");
    assertThat(assess().verdict().detail()).isEmpty();
  }

  @Test
  void missingInputIsNeverSafeAndHidesNoLoss() {
    store(bucket("a", 2));
    alerts = null;
    assertThat(assess().verdict().level()).isEqualTo(Level.UNKNOWN);
    assertThat(assess().verdict().summary())
        .isEqualTo("Your data is intact, but the state of alerts is unknown.");

    durability = null;
    assertThat(assess().verdict().summary()).isEqualTo("The state of your data is unknown.");
    assertThat(assess().verdict().detail()).isEmpty();
    alerts = List.of(criticalAlert("OriginDown"));
    assertThat(assess().verdict().summary())
        .isEqualTo("The state of your data is unknown, and 1 critical alert is open.");

    healQueue = new HealQueueStats(0, 0, 0, 2, 0, 0);
    assertThat(assess().verdict().level()).isEqualTo(Level.LOST);
  }

  @Test
  void earlierLossCountsOnlyWhileItsInputIsMissing() {
    store(bucket("a", -1));
    earlierLosses = assess().losses();

    durability = null;
    assertThat(codes()).containsExactly("objects-unreadable", "input-missing");
    assertThat(assess().losses()).doesNotContainKey(Source.BUCKETS);

    store(bucket("a", 2));
    assertThat(codes()).isEmpty();
    assertThat(assess().losses()).containsEntry(Source.BUCKETS, List.of());
  }

  @Test
  void sizeOfTheVerdictDoesNotFollowTheNumberOfBuckets() {
    var buckets = IntStream.range(0, 10_000).mapToObj(i -> bucket("b" + i, -1));
    store(buckets.toArray(BucketDurability[]::new));
    assertThat(assess().verdict().summary())
        .isEqualTo("90,000 objects cannot be read, in buckets b0, b1, b2, b3 and 9996 more.");
    assertThat(assess().verdict().toString()).hasSizeLessThan(2_000);
  }

  @ParameterizedTest
  @CsvSource({
    "HEALTHY, OUT, ''",
    "HEALTHY, LOST, origin-out",
    "UNHEALTHY, OUT, origin-out",
    "UNHEALTHY, DOWN, origin-down",
    "DEGRADED, RETURNING, origin-unhealthy"
  })
  void originIsJudgedByItsPresentState(HealthStatus status, OutageState outage, String code) {
    health = health(List.of(RestBusStubs.origin("d", status, MarkerState.OURS)));
    outages = List.of(new OriginOutage("d", outage, AT, null));
    assertThat(String.join(" ", codes())).isEqualTo(code);
  }

  @Test
  void labelThatJoinsHealthyDisksIsNoLostShard() {
    var counts = Map.of("0", 9L);
    var layout = new ErasureLayout(6, 2);
    store(
        new BucketDurability(
            "b", layout, 9, 9, 0, counts, AT, true, List.of(), null, null, AwaitingUpload.NONE, 9));

    assertThat(codes()).containsExactly("objects-concentrated", "objects-degraded");
  }

  @Test
  void channelThatRefusesOrHasDroppedAlertsIsAFinding() {
    var settings =
        new ChannelSettings(
            "ops",
            ChannelType.WEBHOOK,
            true,
            AlertSeverity.INFO,
            Map.of(),
            null,
            null,
            null,
            false,
            null);
    channels = List.of(new ChannelInfo(settings, 0, 2, null, "HTTP 400", null));
    assertThat(codes()).containsExactly("channels-failing");
    assertThat(assess().verdict().summary())
        .endsWith("alerts are not delivered to the channel ops.");
    channels = List.of(new ChannelInfo(settings, 0, 2, AT, null, null));
    assertThat(assess().verdict().summary())
        .endsWith("2 notifications were given up in the last week, by ops.");
    channels = null;
    assertThat(codes()).containsExactly("input-missing");
  }

  @ParameterizedTest
  @CsvSource({"0", "1"})
  void blockedRebuildAsksForADiskInsteadOfPatience(int spare) {
    store(bucket("b", spare));
    rebuildBlocked = true;
    assertThat(assess().verdict().findings())
        .isNotEmpty()
        .allSatisfy(finding -> assertThat(finding.remedy()).startsWith("Blocked: add a disk. "));
  }

  @ParameterizedTest
  @CsvSource({"AUTO, They follow the pool", "FIXED, Let them follow the pool"})
  void adviceForAWeakLayoutFitsItsMode(LayoutMode mode, String advice) {
    var disks = TestPools.ofSizes(100, 100, 100, 100, 100, 100, 100, 100);
    pool = poolRoom(disks, List.of(TestPools.bucket("a", "1+1", mode, 1)));
    assertThat(assess().verdict().findings().getFirst().remedy())
        .startsWith(advice)
        .contains(" (`kintsugi buckets set a --layout auto`). ");
  }

  /// The bucket's own layout is weak, but its class decides.
  private void givenBucketInFastClass(long usedPerDisk, boolean overflows) {
    var bucket = TestPools.bucket("a", "1+0", LayoutMode.AUTO, 1);
    pool =
        new PoolRoom(
            TestPools.withFastClass(usedPerDisk, overflows),
            List.of(bucket.inClass("fast", bucket.layout())));
  }

  @ParameterizedTest
  @CsvSource({
    "10, false, ''",
    "85, false, class-filling",
    "99, false, class-full",
    "85, true, ''",
    "100, true, class-overflowing"
  })
  void fullClassIsAnEmergencyOnlyWithoutOverflow(long used, boolean overflows, String expected) {
    givenBucketInFastClass(used, overflows);
    assertThat(String.join(",", codes())).isEqualTo(expected);
  }

  private void givenShares(Map<String, Long> bySpare, ClassShare... shares) {
    var bucket =
        new BucketDurability(
            "a",
            new ErasureLayout(4, 2),
            9,
            9,
            0,
            bySpare,
            AT,
            true,
            List.of(),
            null,
            null,
            AwaitingUpload.NONE,
            0,
            List.of(shares));
    durability = new DurabilityReport(List.of(bucket), 9, 9, AT);
  }

  @Test
  void objectsAreJudgedByTheParityOfTheClassThatHoldsThem() {
    givenBucketInFastClass(10, false);
    var layout = new ErasureLayout(2, 1);
    givenShares(Map.of("1", 9L), new ClassShare("fast", layout, 9, 9, 0, 0, 1, 0, 0));
    assertThat(codes()).isEmpty();
    givenShares(Map.of("0", 9L), new ClassShare("fast", layout, 9, 9, 9, 0, 0, 0, 0));
    assertThat(codes()).containsExactly("objects-without-spare", "objects-degraded");
    givenShares(
        Map.of("0", 9L), new ClassShare("fast", new ErasureLayout(3, 0), 9, 9, 0, 9, 0, 0, 0));
    assertThat(codes()).containsExactly("objects-without-parity");
  }

  @ParameterizedTest
  @CsvSource({"100, 2+1, the class is full", "10, 3+1, too few of its origins are in service"})
  void blockedMovesNameTheirReason(long used, String layout, String reason) {
    givenBucketInFastClass(used, true);
    givenShares(
        Map.of("2", 9L), new ClassShare("fast", TestPools.layout(layout), 0, 0, 0, 0, null, 9, 9));
    assertThat(assess().verdict().summary())
        .isEqualTo(
            "Your data is intact, but data cannot move into the storage class fast, because %s.",
            reason);
  }

  @Test
  void originsOutsideEveryClassAreReportedOnceAClassIsTheDefault() {
    var capacities = TestPools.withFastClass(10, false);
    var fast = capacities.classes().defined().getFirst().withS3Names(List.of("STANDARD"));
    pool =
        new PoolRoom(
            new ClassCapacities(capacities.space(), new StorageClasses(List.of(fast))), List.of());

    assertThat(codes()).containsExactly("origin-without-class");
    assertThat(assess().verdict().summary()).contains("h0", "are in no storage class");
  }

  @Test
  void poolWithTooFewOriginsIsNotCalledFull() {
    pool =
        poolRoom(
            TestPools.ofSizes(100, 100),
            List.of(
                TestPools.bucket("a", "3+2", LayoutMode.FIXED, 1),
                TestPools.bucket("b", "1+1", LayoutMode.FIXED, 1)));
    assertThat(codes()).containsExactly("pool-unwritable");
    assertThat(assess().verdict().summary()).endsWith("to accept writes to a.");
  }

  @Test
  void settingsComponentsSpaceAndTasksAreFindingsWithTheWorstFirst() {
    var scanner = ComponentHealth.healthy("scanner", AT).withWarning("late");
    var database = new DatabaseReport(null, "Checking the pages");
    var stopped = RestBusStubs.policies(RunState.STOPPED);
    tasks = List.of(TaskSummary.of(TaskKind.DRAIN, "d", TaskState.PAUSED, null));
    health =
        new HealthSnapshot(
            List.of(scanner), List.of(), List.of(), List.of(), database, null, stopped, null);
    pool =
        poolRoom(
            TestPools.of(TestPools.disk("a", 100, 99), TestPools.disk("b", 100, 99)), List.of());
    assertThat(codes())
        .containsExactly(
            "pool-full",
            "healing-stopped",
            "component-degraded",
            "database-unchecked",
            "tasks-paused");
  }

  @ParameterizedTest
  @CsvSource({
    "NONE, , , ''",
    "PRIMARY, 60, UNREACHABLE, ''",
    "PRIMARY, 901, UNREACHABLE, replica-behind",
    "REPLICA, , , replica-incomplete",
    "REPLICA, 1, WRONG_PEER, replication-impeded",
    "DEMOTED, 1, , site-switching"
  })
  void replicationIsJudgedByRoleLagAndProblem(
      SiteRole role,
      @Nullable Integer lagSeconds,
      @Nullable SiteProblemCode code,
      String expected) {
    replication = new Replication(site(role, lagSeconds, code), List.of());
    assertThat(String.join(" ", codes())).isEqualTo(expected);
    assertThat(assess().verdict().toString()).doesNotContain("text of the peer");
  }

  @Test
  void everyFindingHasItsTextsAndIsDocumented() throws IOException {
    var rows = Files.readAllLines(Path.of("docs/reference/safety.md"));
    assertThat(ResourceBundle.getBundle("safety-findings").keySet())
        .filteredOn(key -> !List.of("enable-first", "add-a-disk").contains(key))
        .containsExactlyInAnyOrderElementsOf(LabeledEnum.labels(SafetyCode.class));
    for (var code : SafetyCode.values()) {
      var finding = SafetyFinding.of(code, List.of("a"), 1);
      assertThat(finding.message()).matches("[A-Z1][^{]*\\.");
      assertThat(finding.remedy()).isNotBlank().doesNotContain("{");
      assertThat(finding.remedy().replaceAll(" \\(`[^`]+`\\)", "")).doesNotContain("kintsugi");
      assertThat(rows)
          .filteredOn(row -> row.startsWith("| `" + finding.severity().label()))
          .anyMatch(row -> row.contains("`" + code.label() + "`"));
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          2 | Your data is intact, but 1 critical alert is open. | 2 more origins
          1 | 9 objects have reduced redundancy, in bucket a. | 1 more origin
          """)
  void stateOfTheDataLeadsDespiteACriticalAlert(int spare, String summary, String survived) {
    store(bucket("a", spare));
    alerts = List.of(criticalAlert("OriginDown"));

    var verdict = assess().verdict();

    assertThat(verdict.level()).isEqualTo(Level.CRITICAL);
    assertThat(verdict.summary()).isEqualTo(summary);
    assertThat(verdict.detail()).isEqualTo("Every object survives the loss of " + survived + ".");
  }

  private static Alert criticalAlert(String rule) {
    return new Alert(
        "1",
        rule,
        AlertState.FIRING,
        AlertSeverity.CRITICAL,
        AlertSource.STORAGE,
        "Full",
        "",
        "",
        null,
        null,
        Map.of(),
        null,
        false,
        null,
        null,
        AT,
        AT,
        null,
        null,
        null,
        null,
        null);
  }

  @Test
  void fullPoolIsNotRepeatedAsAnAlert() {
    pool =
        poolRoom(
            TestPools.of(TestPools.disk("a", 100, 99), TestPools.disk("b", 100, 99)), List.of());
    alerts = List.of(criticalAlert("StorageCapacityCritical"));
    assertThat(codes()).containsExactly("pool-full");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          disk md0 of n, disk sda of n      | disk md1 of n, disk sda of n | shared-device
          disk md0 of n, disk sda of n      | disk md1 of n, disk sdb of n | ''
          disk 0:9 of n, unknown disks of n | disk sda of n                | disks-unknown
          disk 0:9 of n, unknown disks of n | disk sda of other            | ''
          disk 0:9 of n, unknown disks of n | server nas                   | ''
          """)
  void originsThatShareADiskOrMayDoSoAreNotSafe(String first, String second, String expected) {
    store(bucket("a", 2));
    health =
        health(
            List.of(
                TestPools.state("a", "a", 1, 1).withHardware(first),
                TestPools.state("b", "b", 1, 1).withHardware(second)));
    assertThat(String.join(" ", codes())).isEqualTo(expected);
  }
}
