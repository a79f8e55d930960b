package io.kintsugi.gateway.rest;

import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.ProvenanceContract;
import io.kintsugi.contract.access.ProvenanceContract.Provenance;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.BucketList;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogDirectoryContract;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.UnconfiguredOrigins;
import io.kintsugi.contract.catalog.CatalogHealContract.HealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.HealRequestPage;
import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTaskSummary;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTasks;
import io.kintsugi.contract.catalog.CatalogHealContract.Validation;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRow;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.Cluster;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.CauseBacklog;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.HealBacklog;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.catalog.CatalogScanContract.IssuePage;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogWorkloadContract;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.MeasuredActivity;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.Measurement;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.PoolWorkload;
import io.kintsugi.contract.catalog.CatalogWorkloadContract.ShardVolume;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.catalog.LayoutContract;
import io.kintsugi.contract.importer.ReplicationContract;
import io.kintsugi.contract.importer.ReplicationContract.StoredSite;
import io.kintsugi.contract.maintenance.GcContract;
import io.kintsugi.contract.maintenance.GcContract.CompactionStats;
import io.kintsugi.contract.maintenance.GcContract.GcReport;
import io.kintsugi.contract.maintenance.GcContract.OriginGcReport;
import io.kintsugi.contract.maintenance.GcContract.SafeModeState;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.Progress;
import io.kintsugi.contract.maintenance.ScanContract.ScanList;
import io.kintsugi.contract.maintenance.ScanContract.ScanStarted;
import io.kintsugi.contract.maintenance.ScanContract.ScanStatus;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.JournalView;
import io.kintsugi.contract.metadata.JournalContract.RebuildPhase;
import io.kintsugi.contract.metadata.JournalContract.RebuildProgress;
import io.kintsugi.contract.metadata.JournalContract.RebuildView;
import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.HealPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.Policies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.SystemState;
import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.metrics.MetricsContract.MetricValue;
import io.kintsugi.contract.metrics.MetricsContract.MetricValues;
import io.kintsugi.contract.metrics.MetricsContract.ScrapeResult;
import io.kintsugi.contract.metrics.NodeSnapshot;
import io.kintsugi.contract.metrics.NodeSnapshot.MetricGroup;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealStatus;
import io.kintsugi.contract.model.heal.OutageState;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.IssueType;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanSchedule;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.contract.model.scan.ScanStrategy;
import io.kintsugi.contract.model.scan.Severity;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.node.ClusterContract;
import io.kintsugi.contract.node.ClusterContract.NodeList;
import io.kintsugi.contract.node.ClusterContract.NodeRemoved;
import io.kintsugi.contract.node.ClusterContract.NodeState;
import io.kintsugi.contract.node.ClusterContract.NodeView;
import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.LogLevels;
import io.kintsugi.contract.node.MemberContract.NodeInfo;
import io.kintsugi.contract.node.MemberContract.VerticleState;
import io.kintsugi.contract.object.CacheContract;
import io.kintsugi.contract.origin.DeviceCheck;
import io.kintsugi.contract.origin.DeviceHealth;
import io.kintsugi.contract.origin.DrainState;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginHealthContract.BreakerStats;
import io.kintsugi.contract.origin.OriginHealthContract.HealthError;
import io.kintsugi.contract.origin.OriginHealthContract.HealthTransition;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.contract.origin.OriginHealthContract.ProbeStats;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CandidateExplanation;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainView;
import io.kintsugi.contract.origin.OriginRegistryContract.IoCounters;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginRemoved;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginView;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginViews;
import io.kintsugi.contract.origin.OriginRegistryContract.PlacementExplanation;
import io.kintsugi.contract.origin.OriginRegistryContract.PoolView;
import io.kintsugi.contract.origin.OriginRegistryContract.RebalanceView;
import io.kintsugi.contract.origin.OutageContract;
import io.kintsugi.contract.origin.OutageContract.OriginOutage;
import io.kintsugi.contract.origin.OutageContract.OutageReport;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.contract.origin.SpaceUsage;
import io.kintsugi.contract.retention.ExpiryKind;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.tree.CatalogWriteIntentContract;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.IntentKind;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.Copy;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.EntryPage;
import io.kintsugi.contract.tree.TreeContract.FoundEntry;
import io.kintsugi.contract.tree.TreeContract.ReplicaRelation;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeContract.Trees;
import io.kintsugi.contract.tree.TreeContract.UnreachableOrigin;
import io.kintsugi.contract.tree.TreeMaintenanceContract;
import io.kintsugi.contract.tree.TreeWriteContract;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.metadata.access.TokenRateLimiter;
import io.kintsugi.testing.TestPools;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Stubs the bus calls of the REST gateway with canned responses. Tests can inspect requests,
/// override responses and make calls fail or hang.
public final class RestBusStubs {
  static final Instant AT = Instant.parse("2024-01-15T10:30:00.250Z");
  public static final OriginState DISK = origin("disk-1", HealthStatus.HEALTHY, MarkerState.OURS);
  private static final DrainView DRAIN =
      new DrainView("disk-1", DrainState.RUNNING, AT, 12, 3_400, 5, 600, null);
  private static final RebalanceView REBALANCE =
      new RebalanceView(DrainState.RUNNING, null, AT, 3, 900, Map.of("disk-1", 0.25));
  private static final OriginView VIEW =
      new OriginView(
          OriginDefinition.of("disk-1", OriginKind.LOCAL, Map.of("path", "/data/disk-1")),
          DISK,
          "file",
          List.of("password"),
          new IoCounters(7, 3, 700, 300, 1),
          new SpaceUsage(250, 50, 4),
          DRAIN,
          List.of());
  static final Tree TREE =
      new Tree(
          "photos",
          List.of(new Source("nas", "photos", 10)),
          ConflictPolicy.PRIORITY,
          AT,
          2,
          false,
          1,
          null,
          false,
          List.of());
  private static final Instant LATER = Instant.parse("2024-01-15T11:46:00Z");

  private final MessageBus bus;
  private final Map<String, Record> lastRequests = new ConcurrentHashMap<>();
  private final Map<String, KintsugiException> failures = new ConcurrentHashMap<>();
  private final Map<String, Record> overrides = new ConcurrentHashMap<>();
  private final Set<String> hanging = ConcurrentHashMap.newKeySet();
  private final TokenRateLimiter rateLimiter =
      new TokenRateLimiter(InstantSource.system(), System::nanoTime);

  public RestBusStubs(MessageBus bus) {
    this.bus = bus;
    bus.handle(AccessContract.COUNT_TOKEN_REQUEST, rateLimiter::count);
    stub(ProvenanceContract.GET_PROVENANCE, _ -> new Provenance(true, "node-1", "command"));
    stubSystem();
    stubScans();
    stubHeals();
    stubStorage();
    stubRetention();
  }

  public void reset() {
    lastRequests.clear();
    failures.clear();
    overrides.clear();
    hanging.clear();
  }

  public void fail(RpcMethod<?, ?> call, KintsugiException failure) {
    failures.put(call.address(), failure);
  }

  public void recover(RpcMethod<?, ?> call) {
    failures.remove(call.address());
  }

  public <A extends Record> void respondWith(RpcMethod<?, A> call, A response) {
    overrides.put(call.address(), response);
  }

  public void hang(RpcMethod<?, ?> call) {
    hanging.add(call.address());
  }

  public <Q extends Record> Q lastRequest(RpcMethod<Q, ?> call) {
    return call.requestType()
        .cast(
            Objects.requireNonNull(
                lastRequests.get(call.address()), call.address() + " was not called"));
  }

  public boolean wasCalled(RpcMethod<?, ?> call) {
    return lastRequests.containsKey(call.address());
  }

  public <Q extends Record, A extends Record> void stub(
      RpcMethod<Q, A> call, Function<Q, A> response) {
    bus.handle(
        call,
        request -> {
          lastRequests.put(call.address(), request);
          if (hanging.contains(call.address())) {
            return Promise.<A>promise().future();
          }
          var failure = failures.get(call.address());
          if (failure != null) {
            return Future.failedFuture(failure);
          }
          var other = overrides.get(call.address());
          return Future.succeededFuture(
              other == null ? response.apply(request) : call.responseType().cast(other));
        });
  }

  private void stubSystem() {
    stub(RuntimeSettingsContract.GET_POLICIES, _ -> policies(RunState.RUNNING));
    stub(RuntimeSettingsContract.CHANGE_SCAN_POLICY, _ -> policies(RunState.RUNNING));
    stub(RuntimeSettingsContract.CHANGE_HEAL_POLICY, _ -> policies(RunState.RUNNING));
    stub(RuntimeSettingsContract.START_SYSTEM, _ -> policies(RunState.RUNNING));
    stub(RuntimeSettingsContract.STOP_SYSTEM, _ -> policies(RunState.STOPPED));
    stub(ScanContract.STATUS, _ -> new SubsystemStatus("scanner", RunState.SCANNING, AT, null));
    stub(HealContract.STATUS, _ -> new SubsystemStatus("heal", RunState.IDLE, AT, null));
    stub(
        TreeMaintenanceContract.STATUS, _ -> new SubsystemStatus("trees", RunState.IDLE, AT, null));
    stub(TreeMaintenanceContract.GET_MAINTENANCE_STATUS, _ -> TreeMaintenanceSamples.ALL);
    stub(TreeMaintenanceContract.CANCEL_VERIFICATION, _ -> TreeMaintenanceSamples.ALL);
    stub(TreeMaintenanceContract.MARK_CORRUPT, _ -> TreeMaintenanceSamples.ALL);
    stub(TreeMaintenanceContract.VERIFY_TREE, _ -> TreeMaintenanceSamples.ALL);
    stub(GcContract.STATUS, _ -> new SubsystemStatus("gc", RunState.IDLE, AT, null));
    stub(MetricsContract.STATUS, _ -> new SubsystemStatus("metrics", RunState.RUNNING, AT, null));
    stub(JournalContract.STATUS, _ -> new SubsystemStatus("journal", RunState.RUNNING, AT, null));
    stub(JournalContract.GET_JOURNAL, _ -> journal());
    stub(JournalContract.START_REBUILD, _ -> journal());
    stub(JournalContract.FOUND_STORE, _ -> new JournalContract.StoreFounded("c".repeat(32), true));
    stub(CatalogJournalContract.CHECK_FENCE, _ -> new EmptyResponse());
    stub(
        AccessContract.CREATE_INITIAL_CREDENTIALS.at("node-1"),
        _ -> new AccessContract.InitialCredentials("token", "key", "secret", null));
    stub(CatalogJournalContract.CHECK_FENCE, _ -> new EmptyResponse());
    stub(CatalogOriginContract.GET_CLUSTER, _ -> new Cluster("ab".repeat(16), AT, false, null));
    var rest =
        new VerticleState(
            "rest",
            "io.kintsugi.gateway.rest.RestVerticle",
            1,
            "EVENT_LOOP",
            true,
            "deployed",
            null);
    var ports = Map.of("rest", 9000, "s3", 9001);
    stub(
        MemberContract.GET_NODE,
        _ ->
            new NodeInfo(
                "node-1", "0.1.0", AT, true, false, List.of(rest), ports, null, null, List.of()));
    stub(
        CacheContract.GET_CACHE,
        _ -> new CacheContract.CacheView("remote", 10, 9, 8, 7, 6, 5, 4, 3));
    var node =
        new NodeView(
            new NodeRow("node-1", "10.0.0.1:5701", "0.1.0", AT, AT, true, List.of("gc"), 1, AT),
            NodeState.UP,
            List.of("disk-1"),
            1,
            0,
            List.of());
    var standby = new DatabaseContract.Standby("n2", "10.0.0.2", "streaming", "sync", 0L);
    var database =
        new DatabaseContract.DatabaseStatus(
            DatabaseContract.CommitMode.SYNCHRONOUS,
            null,
            List.of(
                new DatabaseContract.DatabaseHost(
                    "10.0.0.1:5432", DatabaseContract.HostRole.PRIMARY, null)),
            new DatabaseContract.Replication("n2", "on", true, 0, 0, List.of(standby)));
    stub(
        ClusterContract.LIST_NODES,
        _ -> new NodeList("node-1", true, List.of(node), false, database));
    stub(DatabaseContract.GET_STATUS, _ -> new DatabaseContract.DatabaseReport(null, null));
    stub(ClusterContract.DRAIN_NODE, _ -> node);
    stub(ClusterContract.REMOVE_NODE, _ -> new NodeRemoved("node-1", List.of("disk-1"), 0));
    stub(MemberContract.GET_LOG_LEVELS, _ -> new LogLevels(Map.of("root", "info")));
    stub(MemberContract.SET_LOG_LEVEL, _ -> new LogLevels(Map.of("root", "info")));
  }

  private static JournalView journal() {
    var rebuild =
        new RebuildView(
            false,
            RebuildPhase.DONE,
            RebuildProgress.NONE,
            0,
            42,
            42,
            0,
            List.of("disk-1"),
            List.of(),
            List.of(),
            List.of("photos/late"),
            List.of(),
            false,
            null,
            Map.of("objects", 7L),
            AT,
            LATER,
            null);
    return new JournalView(FenceCode.READY, null, 42, 3, List.of("disk-1"), null, rebuild);
  }

  private static final OutageReport OUTAGES =
      new OutageReport(
          List.of(new OriginOutage("disk-2", OutageState.OUT, AT, null)),
          "NO_SPARE_DOMAIN",
          12,
          "NO_SPARE_DOMAIN: 12 segments wait",
          LATER);

  public static Policies policies(RunState status) {
    return new Policies(
        new ScanPolicy(
            3,
            ScanMode.NORMAL,
            43_200_000,
            0.1,
            100,
            4,
            true,
            List.of("critical-data"),
            List.of(),
            Map.of(),
            ScanSchedule.AUTO),
        new HealPolicy(
            5,
            8,
            300_000,
            true,
            true,
            Map.of(
                "critical_buckets", Priority.EMERGENCY,
                "important_buckets", Priority.HIGH,
                "standard_buckets", Priority.NORMAL),
            16,
            50_000,
            null,
            null,
            null,
            false),
        new SystemState(2, "ahm-001", status, AT, 10_000, 1_000));
  }

  private void stubRetention() {
    stub(RetentionContract.GET_RETENTION_POLICY, _ -> RetentionPolicy.DEFAULT);
    stub(RetentionContract.CHANGE_RETENTION_POLICY, _ -> RetentionPolicy.DEFAULT);
    var totals = List.of(new RetentionContract.ExpiryTotal(ExpiryKind.OBJECTS, 1, 100));
    var report =
        new RetentionContract.SweepReport(
            RetentionContract.SweepState.COMPLETED,
            AT,
            AT,
            1,
            1,
            2,
            totals,
            List.of(),
            List.of(),
            List.of(),
            null);
    stub(RetentionContract.DRY_RUN, _ -> report);
    stub(RetentionContract.ABORT_UPLOADS, _ -> report);
    stub(RetentionContract.START_SWEEP, _ -> report);
    stub(RetentionContract.GET_SWEEP, _ -> report);
    stub(RetentionContract.CANCEL_SWEEP, _ -> report);
  }

  private void stubScans() {
    stub(
        ScanContract.START_SCAN,
        _ -> new ScanStarted("scan-12345", ScanState.STARTED, 9_000_000, 850_000, true));
    stub(ScanContract.GET_SCAN, _ -> scan());
    stub(ScanContract.LIST_SCANS, _ -> new ScanList(List.of(scan()), "scan-12345"));
    stub(ScanContract.PAUSE_SCAN, _ -> scan());
    stub(ScanContract.RESUME_SCAN, _ -> scan());
    stub(ScanContract.CANCEL_SCAN, _ -> scan());
    var issue =
        new Issue(
            IssueType.MISSING_SHARDS,
            Severity.HIGH,
            "user-uploads",
            "photos/IMG_001.jpg",
            null,
            "ab".repeat(16),
            "Missing 1 data shard",
            AT);
    stub(
        CatalogScanContract.LIST_ISSUES,
        _ -> new IssuePage(List.of(issue), 1_000L, List.of(4L, 3L, 2L, 1L)));
  }

  private static ScanStatus scan() {
    var progress =
        new Progress(
            425_000,
            850_000,
            1_073_741_824_000L,
            1_500_000_000_000L,
            23,
            50.0,
            117.5,
            268_435_456,
            4_500_000,
            4_500_000L,
            0);
    return new ScanStatus(
        "scan-12345",
        ScanStrategy.FULL,
        true,
        ScanMode.NORMAL,
        Priority.HIGH,
        ScanState.SCANNING,
        progress,
        AT,
        null,
        null,
        List.of(),
        List.of());
  }

  public static ScanStatus incompleteScan() {
    var progress = new Progress(9, 9, 900, 0, 0, 100, 1, 1, 1_000, 0L, 12);
    return new ScanStatus(
        "scan-9",
        ScanStrategy.FULL,
        true,
        ScanMode.DEEP,
        Priority.NORMAL,
        ScanState.COMPLETED,
        progress,
        AT,
        LATER,
        null,
        List.of("disk-3", "disk-4"),
        List.of(
            new DeviceCheck(
                "disk-1",
                HealthStatus.HEALTHY,
                null,
                AT,
                MarkerState.OURS,
                true,
                1L << 30,
                5_000L,
                0.42,
                "sda",
                new DeviceHealth(DeviceHealth.SmartStatus.PASSED, null, 2L, List.of())),
            DeviceCheck.unknown("disk-3", "no response within 10 s", AT)));
  }

  private static PoolWorkload workload() {
    var volume = new ShardVolume(1_000, 0, 500L << 20);
    return new PoolWorkload(
        Map.of(DISK.id(), volume),
        volume,
        ShardVolume.NONE,
        List.of(MeasuredActivity.REBUILD),
        false,
        List.of(
            new Measurement(MeasuredActivity.REBUILD, CatalogWorkloadContract.POOL, 10 << 20, 10)));
  }

  private void stubHeals() {
    stub(CatalogWorkloadContract.GET_WORKLOAD, _ -> workload());
    stub(
        CatalogRepairHistoryContract.GET_HEAL_BACKLOG,
        _ -> new HealBacklog(List.of(new CauseBacklog(HealCause.RESTRIPE, 4, 1, 2, null))));
    stub(
        HealContract.GET_HEAL_STATS, _ -> new HealContract.HealStats(3, 2, 1, 0, 40, 1, 50, 9_000));
    stub(HealContract.REQUEST_HEAL, _ -> queued());
    stub(HealContract.GET_HEAL, _ -> healed());
    stub(HealContract.LIST_HEALS, _ -> new HealRequestPage(List.of(healed(), queued()), null));
    stub(HealContract.CANCEL_HEAL, _ -> queued());
    stub(HealContract.LIST_HEAL_TASKS, _ -> new HealTasks(List.of(active()), List.of(active())));
  }

  static HealTaskSummary active() {
    return new HealTaskSummary(
        17,
        HealStatus.RUNNING,
        2,
        "user-uploads",
        "photos/IMG_002.jpg",
        null,
        List.of(),
        0,
        Priority.NORMAL,
        HealMode.BACKGROUND,
        HealCause.SCAN,
        AT);
  }

  static HealRequest queued() {
    return new HealRequest(
        "heal-67890",
        "user-uploads",
        "photos/IMG_001.jpg",
        null,
        Priority.HIGH,
        HealMode.ON_DEMAND,
        HealStatus.QUEUED,
        5,
        0,
        3,
        AT,
        LATER,
        null,
        null,
        null);
  }

  private static HealRequest healed() {
    var result =
        new HealResult(
            true,
            1,
            8,
            45_200,
            "ParityShardRepair",
            List.of(
                new Validation("Checksum", true, "Object checksum verified", 2_000),
                new Validation("ShardCount", true, "All 8 shards present", 1_000)));
    return new HealRequest(
        "heal-67890",
        "user-uploads",
        "photos/IMG_001.jpg",
        null,
        Priority.HIGH,
        HealMode.ON_DEMAND,
        HealStatus.COMPLETED,
        null,
        1,
        3,
        AT,
        null,
        LATER,
        result,
        null);
  }

  private void stubStorage() {
    var tasks = MetricGroup.present(Map.of("total_tasks", 3.0, "avg_duration_seconds", 0.5));
    var unknown = MetricGroup.unknown("unavailable");
    var absent = MetricGroup.ABSENT;
    stub(
        MetricsContract.GET_SNAPSHOT,
        _ ->
            new NodeSnapshot(
                "node-1",
                AT,
                Map.of(
                    "system", unknown, "storage", unknown, "api", unknown, "tasks", tasks, "scst",
                    absent, "tape", absent, "vtl", absent)));
    stub(MetricsContract.SCRAPE, _ -> new ScrapeResult("kintsugi_objects_total 2500000\n"));
    stub(
        MetricsContract.QUERY_METRICS,
        _ ->
            new MetricValues(
                AT,
                LATER,
                List.of(
                    new MetricValue("objects_total", 2_500_000, "count", Map.of()),
                    new MetricValue("scan_rate_objects_per_second", 117.5, "ops", Map.of()),
                    new MetricValue("heal_success_rate", 0.98, "ratio", Map.of()),
                    new MetricValue(
                        "health_issues_total", 3, "count", Map.of("severity", "high")))));
    stub(
        CatalogContract.LIST_BUCKETS,
        request ->
            new BucketList(
                request.selection() == CatalogContract.ListBuckets.Selection.DELETED
                    ? List.of()
                    : List.of(bucket()),
                Map.of()));
    stub(CatalogContract.GET_BUCKET, _ -> bucket());
    stub(MetricsContract.GET_POOL_FORECAST, _ -> new MetricsContract.PoolForecast(Map.of()));
    stub(
        CatalogStorageClassContract.LIST_STORAGE_CLASSES,
        _ -> new CatalogStorageClassContract.StorageClassList(List.of()));
    stub(CatalogRetainedContract.PURGE_RETAINED, _ -> new CatalogRetainedContract.Purged(0, 0, 9));
    stub(CatalogContract.UPDATE_BUCKET, _ -> bucket());
    stub(LayoutContract.CHANGE_LAYOUT, _ -> bucket());
    stub(LayoutContract.CREATE_WITH_LAYOUT, _ -> bucket());
    stub(CatalogContract.CREATE_BUCKET, _ -> bucket());
    stub(CatalogContract.DELETE_BUCKET, _ -> new EmptyResponse());
    var durability =
        new BucketDurability(
            "user-uploads",
            new ErasureLayout(6, 2),
            10,
            1_000,
            1,
            Map.of("1", 1L, "2", 9L),
            AT,
            true,
            List.of(),
            null,
            null,
            CatalogContract.AwaitingUpload.NONE,
            0);
    stub(
        CatalogContract.SAMPLE_VERIFICATION,
        _ ->
            new CatalogContract.VerificationSamples(
                Map.of("user-uploads", new CatalogContract.VerificationSample(4, 3))));
    stub(
        CatalogContract.GET_DURABILITY,
        _ -> new DurabilityReport(List.of(durability), 10, 1_000, AT));
    stub(ReplicationContract.GET_SITE_ROW, _ -> new StoredSite(null, null));
    stub(OutageContract.GET_OUTAGES, _ -> OUTAGES);
    stub(OutageContract.SET_LOST, _ -> OUTAGES);
    stub(OriginContract.LIST_ORIGINS, _ -> new Origins(List.of(DISK)));
    stub(OriginCapacityContract.GET_POOL_SPACE, _ -> TestPools.ofSizes(100, 100).space());
    stub(
        OriginFileReadContract.LIST_FILE_ORIGINS,
        _ -> new Origins(List.of(origin("nas", HealthStatus.HEALTHY, MarkerState.OURS))));
    stub(CatalogDirectoryContract.LIST_UNCONFIGURED_ORIGINS, _ -> UnconfiguredOrigins.NONE);
    stubTrees();
    stubRegistry();
    stub(OriginContract.CHECK_ORIGIN, request -> healthyOrigin(request.originId()));
    var collection =
        new GcReport(
            false,
            AT,
            86_400_000,
            7,
            List.of(
                new OriginGcReport(
                    "disk-1",
                    "done",
                    1,
                    2,
                    3,
                    4,
                    5,
                    6,
                    7,
                    8,
                    null,
                    new CompactionStats(9, 10, "packs/0000000000000001-1", 11, 12))));
    stub(GcContract.GET_GC_REPORT, _ -> collection);
    stub(GcContract.RUN_GC, _ -> collection);
    stub(GcContract.LEAVE_SAFE_MODE, request -> new SafeModeState(request.originId(), null));
    stub(OriginContract.REPLACE_ORIGIN, request -> healthyOrigin(request.originId()));
    stub(OriginHealthContract.GET_ORIGIN_HEALTH, _ -> health(null));
    stub(OriginHealthContract.FORCE_HEALTH, request -> health(request.until()));
  }

  public static Bucket bucket() {
    return bucket(BucketQuota.NONE, BucketUsage.ZERO);
  }

  public static Bucket bucket(BucketQuota quota, BucketUsage usage) {
    return new Bucket(
        "user-uploads",
        new ErasureLayout(6, 2),
        "critical",
        PlacementStrategy.ROUND_ROBIN,
        "degrade",
        null,
        AT,
        7,
        null,
        quota,
        usage,
        null,
        LayoutMode.AUTO,
        null,
        null,
        null);
  }

  private void stubTrees() {
    stub(TreeContract.LIST_TREES, _ -> new Trees(List.of(TREE)));
    stub(TreeContract.GET_TREE, _ -> TREE);
    stub(TreeContract.PUT_TREE, _ -> TREE);
    stub(TreeContract.DELETE_TREE, _ -> new EmptyResponse());
    var stamp = new Fingerprint(9, AT, "1-2");
    var copies =
        List.of(
            new Copy(
                "nas", "photos/a.jpg", stamp, ReplicaRelation.CHOSEN, "ab".repeat(32), AT, null),
            new Copy("box", "a.jpg", stamp, ReplicaRelation.UNVERIFIED, null, null, null));
    var entry = new Entry("a.jpg", stamp, "9-1-2", "nas", null, copies, null);
    var unreachable = List.of(new UnreachableOrigin("box", "timed out"));
    stub(
        TreeContract.LIST_ENTRIES,
        _ ->
            new EntryPage(
                List.of(entry), List.of("b/"), "b/", false, unreachable, null, List.of()));
    stub(TreeContract.FIND_ENTRY, _ -> new FoundEntry(entry, true, List.of(), null));
    var location =
        new CatalogWriteIntentContract.PendingReplica("box", "a.jpg", false, null, false);
    stub(
        TreeWriteContract.LIST_PENDING,
        _ ->
            new CatalogWriteIntentContract.WriteIntentList(
                List.of(
                    new CatalogWriteIntentContract.WriteIntent(
                        "0".repeat(32),
                        "photos",
                        "a.jpg",
                        IntentKind.DELETED,
                        null,
                        0,
                        AT,
                        false,
                        List.of(location),
                        List.of(),
                        null))));
  }

  private void stubRegistry() {
    stub(OriginRegistryContract.LIST_VIEWS, _ -> new OriginViews(List.of(VIEW)));
    stub(OriginRegistryContract.CREATE_ORIGIN, _ -> VIEW);
    stub(OriginRegistryContract.CHANGE_ORIGIN, _ -> VIEW);
    stub(OriginRegistryContract.REMOVE_ORIGIN, q -> new OriginRemoved(q.originId(), 0));
    stub(OriginRegistryContract.DRAIN_ORIGIN, _ -> DRAIN);
    stub(OriginRegistryContract.REBALANCE, _ -> REBALANCE);
    stub(
        OriginRegistryContract.GET_POOL,
        _ -> new PoolView(PoolConfig.DEFAULT, List.of(VIEW), REBALANCE));
    stub(OriginRegistryContract.CHANGE_POOL, _ -> PoolConfig.DEFAULT);
    stub(
        OriginRegistryContract.EXPLAIN_PLACEMENT,
        _ ->
            new PlacementExplanation(
                PlacementStrategy.COST_AWARE,
                List.of(new CandidateExplanation("disk-1", 0, "chosen", "cost_per_gb 0.5")),
                null));
  }

  public static OriginHealth health(@Nullable Instant forcedUntil) {
    return new OriginHealth(
        "disk-1",
        forcedUntil == null ? HealthStatus.DEGRADED : HealthStatus.HEALTHY,
        HealthStatus.DEGRADED,
        forcedUntil,
        List.of("full"),
        "it is full",
        1,
        2,
        3,
        4,
        5,
        AT,
        null,
        new ProbeStats(6, 7, AT, 8.5),
        new OriginHealthContract.OperationStats(9, 10, 11, 12, 13.5, 14.5, 15.5, 4, 1),
        List.of(new HealthError(AT, "read", "UNAVAILABLE", "Input/output error")),
        List.of(
            new HealthTransition(
                AT, HealthStatus.UNKNOWN, HealthStatus.HEALTHY, "probe succeeded")),
        List.of(new BreakerStats("read", "open", 16, 17, 18, 19, 20, AT)),
        DeviceHealth.UNKNOWN);
  }

  private static OriginState healthyOrigin(String id) {
    return origin(id, HealthStatus.HEALTHY, MarkerState.OURS);
  }

  public static OriginState origin(String id, HealthStatus health, MarkerState marker) {
    return new OriginState(
        id,
        OriginKind.LOCAL,
        "/data/" + id,
        id,
        100,
        health,
        marker,
        "0123456789abcdef",
        true,
        1_000_000,
        500_000,
        1_000,
        1.5,
        9.25,
        0,
        AT,
        null,
        null,
        List.of(),
        null,
        null,
        null,
        null,
        false);
  }
}
