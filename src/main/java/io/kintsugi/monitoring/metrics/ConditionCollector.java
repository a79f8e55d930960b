package io.kintsugi.monitoring.metrics;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.capacity.ClassCapacities;
import io.kintsugi.common.capacity.ClassCapacities.WriteRoom;
import io.kintsugi.common.capacity.StorageClassStatus;
import io.kintsugi.common.health.ServiceSurvey;
import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.job.JobCollector;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogDirectoryContract;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ListUnconfiguredOrigins;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.UnconfiguredOrigin;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.catalog.CatalogNodeContract.ListNodeRows;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRow;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRows;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.ListStorageClasses;
import io.kintsugi.contract.importer.ReplicationContract;
import io.kintsugi.contract.importer.ReplicationContract.GetSite;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
import io.kintsugi.contract.importer.ReplicationContract.SiteStatus;
import io.kintsugi.contract.maintenance.GcContract;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.ListHeals;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.ListScans;
import io.kintsugi.contract.maintenance.ScanContract.VerificationStatus;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.model.heal.HealStatus;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.node.ClusterContract;
import io.kintsugi.contract.node.ClusterContract.AssessMachineLoss;
import io.kintsugi.contract.node.ClusterContract.MachineLossVerdict;
import io.kintsugi.contract.node.ClusterContract.Survival;
import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.contract.node.DatabaseContract.CommitMode;
import io.kintsugi.contract.node.DatabaseContract.CompletedRepair;
import io.kintsugi.contract.node.DatabaseContract.DatabaseStatus;
import io.kintsugi.contract.node.DatabaseContract.GetDatabaseStatus;
import io.kintsugi.contract.node.DatabaseContract.Standby;
import io.kintsugi.contract.node.MemberContract.HostCondition;
import io.kintsugi.contract.node.MemberContract.NodeInfo;
import io.kintsugi.contract.node.MemberContract.ServiceState;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.GetPoolSpace;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFileOrigins;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.tree.TreeMaintenanceContract;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.ProgressCheck;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Computes the [ConditionGauge] values. A gauge is omitted while its source does not respond,
/// which [ConditionGauge#ALERT_INPUT_UP] reports.
///
/// Ages derive from timestamps in the catalog, so that a restart does not resolve an alert.
final class ConditionCollector {
  private static final long TIMEOUT_MILLIS = 10_000;
  private static final Duration HEAL_PROGRESS_WINDOW = Duration.ofMinutes(2);

  /// The first poll reads far back to find the last deep scan; later polls only look for news.
  private static final int INITIAL_TASKS = 1_000;

  private static final int RECENT_TASKS = 20;

  /// Two minutes by default, which covers the takeover of a lease.
  private static final int UNKNOWN_JOB_POLLS = 24;

  /// Settings change rarely, so they are read once a minute by default.
  private static final int POLLS_PER_SETTINGS_POLL = 12;

  private static final Map<String, RpcMethod<SubsystemStatus.GetStatus, SubsystemStatus>>
      STATUS_CALLS =
          Map.of(
              "scan", ScanContract.STATUS,
              "heal", HealContract.STATUS,
              "gc", GcContract.STATUS,
              "journal", JournalContract.STATUS,
              "tree", TreeMaintenanceContract.STATUS);

  interface GaugeSink {
    void accept(ConditionGauge gauge, Map<String, String> labels, double value);

    default void acceptIfKnown(
        ConditionGauge gauge, Map<String, String> labels, @Nullable Number value) {
      if (value != null) {
        accept(gauge, labels, value.doubleValue());
      }
    }
  }

  private final RuntimeEnvironment env;
  private final MetricsCollector collector;
  private final IdlePacer pacer;
  private final Duration pollInterval;
  private final JobGauges jobs;
  private final SettingsGauges settings;
  private final NotificationGauges notifications;

  /// The epoch stands for no failure, which must be distinguishable from missing data.
  private final Map<String, Instant> lastFailureByTaskType = new TreeMap<>();

  private final Map<String, Boolean> inputs = new HashMap<>();
  private Map<String, Boolean> services = Map.of();
  private @Nullable List<OriginState> fileOrigins;
  private @Nullable List<String> unconfiguredIds;

  /// The origins that existed before `unconfiguredIds` was requested. One that leaves the
  /// configuration between two polls must not look removed, which would resolve its alerts.
  private List<String> earlierOriginIds = List.of();

  private @Nullable List<NodeRow> nodes;
  private List<NodeInfo> respondingNodes = List.of();
  private @Nullable ClassCapacities pool;
  private @Nullable StorageClasses classes;
  private @Nullable FenceState fence;
  private @Nullable DatabaseStatus database;
  private Survival survival = Survival.UNKNOWN;
  private List<CompletedRepair> databaseRepairs = List.of();

  /// Null until the scan history has been read.
  private @Nullable Instant lastDeepScan;

  private @Nullable VerificationStatus verification;
  private @Nullable Long abandonedBytes;
  private @Nullable SiteStatus site;
  private @Nullable Long siteBacklog;
  private boolean siteRoleChanged;
  private double healsCompleted = Double.NaN;
  private Instant lastHealProgress = Instant.EPOCH;

  ConditionCollector(RuntimeEnvironment env, MetricsCollector collector, Duration pollInterval) {
    this.env = env;
    this.collector = collector;
    this.pollInterval = pollInterval;
    pacer = new IdlePacer(env);
    jobs = new JobGauges(pollInterval.multipliedBy(UNKNOWN_JOB_POLLS));
    settings = new SettingsGauges(env);
    notifications = new NotificationGauges(env);
  }

  void start() {
    var bus = env.bus();
    bus.subscribe(
        RetentionContract.ABANDONED_UPLOADS_COUNTED, all -> abandonedBytes = all.sizeBytes());
    bus.subscribe(HealContract.EMERGENCY_TIMED_OUT, event -> recordFailure("heal", event.at()));
    bus.subscribe(DatabaseContract.REPAIR_REPORTED, status -> databaseRepairs = status.completed());
    poll(this::pollServices);
    pollSettings();
    poll(() -> ServiceSurvey.listNodes(env).onSuccess(found -> respondingNodes = found));
    poll("scan-history", this::pollScans);
    poll("notification-targets", notifications::refresh);
    poll(
        "jobs",
        () -> JobCollector.collect(env).onSuccess(reports -> jobs.update(reports, env.nanos())));
    poll(
        "verification",
        () ->
            request(ScanContract.GET_VERIFICATION_STATUS, new SubsystemStatus.GetStatus())
                .onComplete(result -> verification = result.succeeded() ? result.result() : null));
    poll(
        "nodes",
        () ->
            request(CatalogNodeContract.LIST_NODE_ROWS, new ListNodeRows())
                .onComplete(
                    result -> nodes = result.succeeded() ? currentNodes(result.result()) : null));
    poll(
        "fence",
        () ->
            request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState())
                .onComplete(result -> fence = result.succeeded() ? result.result().fence() : null));
    poll(
        "database",
        () ->
            request(DatabaseContract.GET_STATUS, new GetDatabaseStatus())
                .onComplete(
                    result -> database = result.succeeded() ? result.result().status() : null));
    poll("capacity", this::pollCapacity);
    poll("heal-history", this::pollHealRequests);
    poll(this::pollTransfers);
    bus.subscribe(ReplicationContract.SITE_ROLE_CHANGED, _ -> siteRoleChanged = true);
    poll(this::pollSite);
    if (env.bus().isClustered()) {
      poll(() ->
          request(ClusterContract.ASSESS_MACHINE_LOSS, new AssessMachineLoss())
              .map(MachineLossVerdict::survives)
              .otherwise(Survival.UNKNOWN)
              .onSuccess(found -> survival = found));
    }
    poll("unconfigured-origins", this::pollUnconfiguredOrigins);
    poll("file-origins", this::pollFileOrigins);
    bus.subscribe(OriginFileReadContract.FILE_ORIGIN_CHANGED, _ -> pollFileOrigins());
  }

  /// The classes change rarely, so the last known ones serve while the database is down.
  private Future<?> pollCapacity() {
    var space = request(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace());
    var defined =
        request(CatalogStorageClassContract.LIST_STORAGE_CLASSES, new ListStorageClasses())
            .map(list -> classes = new StorageClasses(list.classes()))
            .recover(cause ->
                classes == null ? Future.failedFuture(cause) : Future.succeededFuture(classes));
    return Future.all(space, defined)
        .onComplete(result ->
            pool =
                result.succeeded() ? new ClassCapacities(space.result(), defined.result()) : null);
  }

  /// A single node that does not replicate asks only once.
  private Future<?> pollSite() {
    boolean unused = site != null && site.site().role() == SiteRole.NONE && !siteRoleChanged;
    if (unused && !env.bus().isClustered()) {
      return Future.succeededFuture();
    }
    return request(ReplicationContract.GET_SITE_STATUS, new GetSite())
        .onSuccess(status -> site = status)
        .onComplete(result ->
            siteBacklog = result.succeeded() ? result.result().progress().backlog() : null);
  }

  /// The lag keeps growing while the import service does not respond.
  private void collectSite(GaugeSink sink) {
    if (site != null) {
      double lagSeconds = ageSeconds(site.now().minusMillis(site.lagMillis()));
      boolean linked = site.site().role() != SiteRole.NONE;
      sink.accept(ConditionGauge.REPLICATION_LAG_SECONDS, Map.of(), linked ? lagSeconds : 0);
    }
    if (siteBacklog != null) {
      sink.accept(ConditionGauge.REPLICATION_BACKLOG_CHANGES, Map.of(), siteBacklog.doubleValue());
    }
  }

  private Future<?> pollFileOrigins() {
    return request(OriginFileReadContract.LIST_FILE_ORIGINS, new ListFileOrigins())
        .onComplete(result -> fileOrigins = result.succeeded() ? result.result().origins() : null);
  }

  /// Polls a source without which a built-in rule can neither fire nor resolve.
  private void poll(String input, Supplier<Future<?>> source) {
    poll(() -> source.get().onComplete(result -> inputs.put(input, result.succeeded())));
  }

  private void poll(Supplier<Future<?>> source) {
    source.get().onComplete(_ -> pacer.after(pollInterval, () -> poll(source)));
  }

  /// Retries early, because some services start after this one.
  private void pollSettings() {
    var interval = pollInterval.multipliedBy(POLLS_PER_SETTINGS_POLL);
    settings
        .refresh()
        .onSuccess(_ -> env.after(interval, this::pollSettings))
        .onFailure(_ -> pacer.after(pollInterval, interval, this::pollSettings));
  }

  private <Q extends Record, A extends Record> Future<A> request(
      RpcMethod<Q, A> method, Q request) {
    return env.bus().request(method, request, TIMEOUT_MILLIS);
  }

  private Future<?> pollServices() {
    return ServiceSurvey.listAll(env)
        .compose(this::checkServices)
        .onComplete(result -> services = result.succeeded() ? result.result() : Map.of());
  }

  /// A service is down if it has a problem on any reachable node, or if its status says so.
  private Future<Map<String, Boolean>> checkServices(List<ServiceState> states) {
    var up = new TreeMap<String, Boolean>();
    states.forEach(state -> up.merge(state.name(), state.problem() == null, Boolean::logicalAnd));
    var checks = new ArrayList<Future<?>>();
    for (var name : List.copyOf(up.keySet())) {
      var call = STATUS_CALLS.get(name);
      if (call != null) {
        checks.add(
            request(call, new SubsystemStatus.GetStatus())
                .map(status -> status.status() != RunState.FAILED)
                .otherwise(false)
                .onSuccess(running -> up.merge(name, running, Boolean::logicalAnd)));
      }
    }
    return Future.all(checks).map(up);
  }

  private Future<?> pollScans() {
    int max = lastDeepScan == null ? INITIAL_TASKS : RECENT_TASKS;
    return request(ScanContract.LIST_SCANS, new ListScans(null, null, max))
        .onSuccess(list -> {
          var deepScan = requireNonNullElse(lastDeepScan, Instant.EPOCH);
          recordFailure("scan", Instant.EPOCH);
          for (var scan : list.scans()) {
            if (scan.status() == ScanState.FAILED) {
              recordFailure("scan", scan.ended());
            } else if (scan.mode() == ScanMode.DEEP && scan.wholeStore() && scan.complete()) {
              deepScan = later(deepScan, scan.created());
            }
          }
          lastDeepScan = deepScan;
        });
  }

  /// On a slow line a single heal can take hours, so its transfer counts as progress.
  private Future<?> pollTransfers() {
    return collector.get(MetricDefinition.HEALS_RUNNING) > 0
        ? request(OriginContract.LIST_ORIGINS, new OriginContract.ListOrigins())
            .compose(list ->
                Future.all(
                    list.origins().stream()
                        .map(origin -> ProgressCheck.getIdleMillis(env.bus(), origin.id()))
                        .toList()))
            .onSuccess(idle -> {
              if (idle.<Long>list().stream()
                  .anyMatch(millis -> millis < HEAL_PROGRESS_WINDOW.toMillis())) {
                lastHealProgress = env.clock().instant();
              }
            })
        : Future.succeededFuture();
  }

  private Future<?> pollHealRequests() {
    return request(HealContract.LIST_HEALS, new ListHeals(HealStatus.FAILED, null, RECENT_TASKS))
        .onSuccess(page -> {
          recordFailure("heal", Instant.EPOCH);
          page.requests().forEach(heal -> recordFailure("heal", heal.ended()));
        });
  }

  private Future<?> pollUnconfiguredOrigins() {
    var before = currentOriginIds().toList();
    return request(
            CatalogDirectoryContract.LIST_UNCONFIGURED_ORIGINS, new ListUnconfiguredOrigins())
        .onComplete(result -> {
          earlierOriginIds = before;
          unconfiguredIds =
              result.succeeded()
                  ? result.result().origins().stream().map(UnconfiguredOrigin::id).toList()
                  : null;
        });
  }

  private Stream<String> currentOriginIds() {
    return Stream.concat(
        origins().stream().map(OriginState::id),
        requireNonNullElse(unconfiguredIds, List.<String>of()).stream());
  }

  private void recordFailure(String taskType, @Nullable Instant ended) {
    if (ended != null) {
      lastFailureByTaskType.merge(taskType, ended, ConditionCollector::later);
    }
  }

  private static Instant later(Instant a, Instant b) {
    return a.isAfter(b) ? a : b;
  }

  /// Omits disabled origins, which are down on purpose.
  private List<OriginState> origins() {
    return allOrigins().stream().filter(origin -> !isDisabled(origin)).toList();
  }

  private static boolean isDisabled(OriginState origin) {
    return origin.flags().contains(OriginState.DISABLED);
  }

  private List<OriginState> allOrigins() {
    var all = new ArrayList<>(collector.origins());
    all.addAll(requireNonNullElse(fileOrigins, List.of()));
    return all;
  }

  /// Returns the ids of the resources that exist, by label, for the sources that respond.
  Map<String, List<String>> resources() {
    var resources = new HashMap<String, List<String>>();
    boolean originsKnown = fileOrigins != null && collector.isKnown(MetricDefinition.ORIGINS);
    if (originsKnown && unconfiguredIds != null) {
      resources.put(
          "origin",
          Stream.concat(currentOriginIds(), earlierOriginIds.stream()).distinct().toList());
    }
    if (nodes != null) {
      resources.put("node", nodes.stream().map(NodeRow::name).toList());
    }
    var nodeNames = resources.get("node");
    if (nodeNames != null && originsKnown) {
      var originIds = origins().stream().map(OriginState::id).toList();
      resources.put(JobGauges.ID_LABEL, JobGauges.possibleIds(nodeNames, originIds));
    }
    var channels = settings.channelNames();
    if (channels != null) {
      resources.put("channel", channels);
    }
    var targets = notifications.targetNames();
    if (targets != null) {
      resources.put(NotificationGauges.LABEL, targets);
    }
    var buckets = collector.buckets();
    if (buckets != null) {
      var withQuota = buckets.stream().filter(bucket -> bucket.quota().hasLimit());
      resources.put(BucketSeries.LABEL, withQuota.map(Bucket::name).toList());
      if (pool != null) {
        resources.put("layout", pool.rooms(buckets).stream().map(WriteRoom::label).toList());
        resources.put("storage_class", pool.names(buckets));
      }
    }
    return resources;
  }

  void onForecast(FillForecast.Subject subject, boolean available) {
    boolean configured = services.containsKey("control") && services.containsKey("worker");
    inputs.put(subject.metric(), available || !configured);
  }

  /// A service that no node is configured to run is not missing.
  private void collectInputs(GaugeSink sink) {
    var all = new HashMap<>(inputs);
    all.putAll(collector.sources());
    settings.sources().forEach((name, up) -> all.put(name, up || !services.containsKey(name)));
    all.forEach((name, up) ->
        sink.accept(ConditionGauge.ALERT_INPUT_UP, Map.of("input", name), up ? 1 : 0));
  }

  private void collectCapacity(GaugeSink sink) {
    var buckets = collector.buckets();
    if (pool == null || buckets == null) {
      return;
    }
    for (var writes : pool.rooms(buckets)) {
      var room = writes.capacity();
      var labels = Map.of("layout", writes.label());
      if (Double.isFinite(room.capacityBytes())) {
        sink.accept(ConditionGauge.POOL_USABLE_BYTES, labels, Math.rint(room.free().usableBytes()));
        sink.accept(ConditionGauge.POOL_CAPACITY_BYTES, labels, Math.rint(room.capacityBytes()));
      }
      if (!Double.isNaN(room.usedRatio())) {
        sink.accept(ConditionGauge.POOL_USED_RATIO, labels, room.usedRatio());
      }
    }
    var advisor = pool.advisor(buckets, null);
    long underprotected =
        buckets.stream().filter(pool::usesOwnLayout).filter(advisor::needsAttention).count();
    sink.accept(ConditionGauge.BUCKETS_UNDERPROTECTED, Map.of(), (double) underprotected);
    StorageClassStatus.listAll(pool, buckets, collector.durability(), null, jobs.parts())
        .forEach(status -> collectClass(status, sink));
  }

  private static void collectClass(StorageClassStatus status, GaugeSink sink) {
    var labels = Map.of("storage_class", status.name());
    var room = status.room();
    if (Double.isFinite(room.capacityBytes())) {
      sink.accept(
          ConditionGauge.STORAGE_CLASS_USABLE_BYTES, labels, Math.rint(room.free().usableBytes()));
      sink.accept(
          ConditionGauge.STORAGE_CLASS_CAPACITY_BYTES, labels, Math.rint(room.capacityBytes()));
    }
    var held = status.contents();
    if (held != null) {
      boolean blocked = held.waitReason() != null && held.waitReason().isBlocked();
      sink.accept(ConditionGauge.STORAGE_CLASS_STORED_BYTES, labels, (double) held.bytes());
      sink.accept(ConditionGauge.STORAGE_CLASS_SURVIVES_LOSSES, labels, held.survivesLosses());
      sink.accept(
          ConditionGauge.STORAGE_CLASS_WAITING_OBJECTS, labels, (double) held.waitingObjects());
      sink.accept(ConditionGauge.STORAGE_CLASS_WAITING_BYTES, labels, (double) held.waitingBytes());
      sink.accept(ConditionGauge.STORAGE_CLASS_MOVES_BLOCKED, labels, blocked ? 1 : 0);
    }
  }

  /// Collects the gauges that follow events, and that rules therefore read without sampling.
  void collectLive(GaugeSink sink) {
    settings.collect(sink);
    for (var origin : origins()) {
      var labels = Map.of("origin", origin.id(), "node", nodeOf(origin));
      sink.accept(ConditionGauge.ORIGIN_UP, labels, origin.online() ? 1 : 0);
      sink.accept(ConditionGauge.ORIGIN_BUDGET_EXHAUSTED, labels, origin.budgetExhausted() ? 1 : 0);
      sink.accept(ConditionGauge.ORIGIN_STALLED, labels, origin.stalled() ? 1 : 0);
      sink.accept(ConditionGauge.ORIGIN_DEVICE_FAILING, labels, origin.deviceFailing() ? 1 : 0);
      boolean conflict = origin.flags().contains(OriginState.RETENTION_CONFLICT);
      sink.accept(ConditionGauge.ORIGIN_RETENTION_CONFLICT, labels, conflict ? 1 : 0);
      collectImpairments(origin, labels, sink);
      if (origin.online()) {
        // A missing value would keep an alert firing after the origin's limit was lifted.
        double free =
            origin.reportsCapacity() ? origin.freeBytes() / (double) origin.totalBytes() : 1;
        sink.accept(ConditionGauge.ORIGIN_USED_RATIO, labels, 1 - free);
      }
    }
    for (var origin : allOrigins()) {
      var labels = Map.of("origin", origin.id(), "node", nodeOf(origin));
      sink.accept(ConditionGauge.ORIGIN_DISABLED, labels, isDisabled(origin) ? 1 : 0);
    }
    for (var id : requireNonNullElse(unconfiguredIds, List.<String>of())) {
      if (origins().stream().noneMatch(origin -> origin.id().equals(id))) {
        sink.accept(ConditionGauge.ORIGIN_UP, Map.of("origin", id, "node", env.node()), 0);
      }
    }
  }

  void collect(GaugeSink sink) {
    collectLive(sink);
    collectInputs(sink);
    collectCapacity(sink);
    collectNodes(sink);
    collectDatabaseRepairs(sink);
    sink.acceptIfKnown(ConditionGauge.ABANDONED_UPLOAD_BYTES, Map.of(), abandonedBytes);
    if (database != null) {
      collectReplication(database, sink);
    }
    if (env.bus().isClustered()) {
      int value = survival == Survival.YES ? 1 : survival == Survival.NO ? 0 : -1;
      sink.accept(ConditionGauge.CLUSTER_SURVIVES_MACHINE_LOSS, Map.of(), value);
    }
    if (fence != null) {
      sink.accept(ConditionGauge.CATALOG_FENCED, Map.of(), fence.isUnfenced() ? 0 : 1);
    }
    services.forEach(
        (name, up) -> sink.accept(ConditionGauge.SERVICE_UP, Map.of("service", name), up ? 1 : 0));
    lastFailureByTaskType.forEach((type, time) ->
        sink.accept(
            ConditionGauge.TASK_FAILURE_AGE_SECONDS, Map.of("task", type), ageSeconds(time)));
    collectHealProgress(sink);
    jobs.collect(sink);
    notifications.collect(sink);
    collectSite(sink);
    if (verification != null) {
      sink.accept(ConditionGauge.VERIFICATION_AGE_RATIO, Map.of(), verification.ageRatio());
      sink.accept(
          ConditionGauge.VERIFICATION_BANDWIDTH_RATIO, Map.of(), verification.bandwidthRatio());
    }
    var durability = collector.durability();
    if (durability != null) {
      double degraded =
          durability.buckets().stream()
              .mapToDouble(b -> Math.max(b.countDegraded(), b.concentratedObjects()))
              .sum();
      sink.accept(ConditionGauge.OBJECTS_DEGRADED, Map.of(), degraded);
      sink.accept(
          ConditionGauge.OBJECTS_AWAITING_UPLOAD,
          Map.of(),
          durability.buckets().stream()
              .mapToDouble(bucket -> bucket.awaitingUpload().objects())
              .sum());
      collectVerificationAge(durability, sink);
    }
  }

  /// A file origin, which has no incarnation, is read-only only if it is configured that way.
  private static void collectImpairments(
      OriginState origin, Map<String, String> labels, GaugeSink sink) {
    boolean degraded =
        origin.online() && !(MetricsCollector.isHealthy(origin) && origin.hasCurrentKeys());
    boolean readOnly =
        origin.incarnation() != null && origin.flags().contains(OriginState.READ_ONLY);
    sink.accept(ConditionGauge.ORIGIN_DEGRADED, labels, degraded ? 1 : 0);
    sink.accept(ConditionGauge.ORIGIN_READ_ONLY, labels, readOnly ? 1 : 0);
    sink.accept(ConditionGauge.ORIGIN_SAFE_MODE, labels, origin.safeModeReason() == null ? 0 : 1);
    // Nothing creates files on a read-only origin, and such file systems report no free inodes.
    if (origin.online()
        && origin.freeInodes() >= 0
        && !origin.flags().contains(OriginState.READ_ONLY)) {
      sink.accept(ConditionGauge.ORIGIN_FREE_INODES, labels, (double) origin.freeInodes());
    }
  }

  /// A repair in the future was recorded under a wrong clock, and counts as that long ago.
  private void collectDatabaseRepairs(GaugeSink sink) {
    var ages = new HashMap<Map<String, String>, Long>();
    for (var repair : databaseRepairs) {
      ages.merge(
          Map.of(
              "cause",
              repair.cause().label(),
              "directory",
              requireNonNullElse(repair.directory(), "none")),
          Duration.between(repair.at(), env.clock().instant()).abs().toSeconds(),
          Math::min);
    }
    ages.forEach((labels, age) ->
        sink.accept(ConditionGauge.DATABASE_REBUILD_AGE_SECONDS, labels, age.doubleValue()));
  }

  /// Only a cluster needs synchronous commits. An unknown mode counts as not synchronous.
  private void collectReplication(DatabaseStatus status, GaugeSink sink) {
    if (env.bus().isClustered()) {
      boolean synchronous = status.commits() == CommitMode.SYNCHRONOUS;
      sink.accept(ConditionGauge.DATABASE_COMMITS_SYNCHRONOUS, Map.of(), synchronous ? 1 : 0);
    }
    var replication = status.replication();
    if (replication == null) {
      return;
    }
    boolean blocked = status.commits() == CommitMode.BLOCKED;
    sink.accept(ConditionGauge.DATABASE_COMMITS_BLOCKED, Map.of(), blocked ? 1 : 0);
    sink.accept(ConditionGauge.DATABASE_STANDBYS, Map.of(), replication.standbys().size());
    sink.accept(ConditionGauge.DATABASE_STANDBYS_MISSING, Map.of(), replication.missingStandbys());
    replication.standbys().stream()
        .map(Standby::lagBytes)
        .filter(Objects::nonNull)
        .max(Long::compare)
        .ifPresent(lag ->
            sink.accept(ConditionGauge.DATABASE_STANDBY_LAG_BYTES, Map.of(), lag.doubleValue()));
  }

  private String nodeOf(OriginState origin) {
    return origin.node() == null ? env.node() : origin.node();
  }

  private void collectNodes(GaugeSink sink) {
    for (var node : requireNonNullElse(nodes, List.<NodeRow>of())) {
      boolean up =
          node.name().equals(env.node())
              || (node.live() && env.bus().reachablePeers().contains(node.name()));
      var labels = Map.of("node", node.name());
      sink.accept(ConditionGauge.NODE_UP, labels, up ? 1 : 0);
      var seconds = remainingSeconds(node.certificateExpires());
      sink.acceptIfKnown(ConditionGauge.NODE_CERTIFICATE_REMAINING_SECONDS, labels, seconds);
    }
    for (var node : respondingNodes) {
      var labels = Map.of("node", node.node());
      if (node.host() != null) {
        collectHost(node.host(), labels, sink);
      }
      var seconds = remainingSeconds(node.httpsCertificateExpires());
      sink.acceptIfKnown(ConditionGauge.HTTPS_CERTIFICATE_REMAINING_SECONDS, labels, seconds);
    }
  }

  private void collectHost(HostCondition host, Map<String, String> labels, GaugeSink sink) {
    sink.acceptIfKnown(ConditionGauge.NODE_FREE_BYTES, labels, host.freeBytes());
    if (host.clockSuspect() != null) {
      sink.accept(ConditionGauge.NODE_CLOCK_SUSPECT, labels, host.clockSuspect() ? 1 : 0);
    }
    if (host.dateUnconfirmed() != null) {
      sink.accept(ConditionGauge.DATE_UNCONFIRMED, labels, host.dateUnconfirmed() ? 1 : 0);
    }
    var seconds = remainingSeconds(host.databaseCertificateExpires());
    sink.acceptIfKnown(ConditionGauge.DATABASE_CERTIFICATE_REMAINING_SECONDS, labels, seconds);
  }

  private @Nullable Double remainingSeconds(@Nullable Instant time) {
    return time == null ? null : Math.max(0, time.toEpochMilli() - env.clock().millis()) / 1_000.0;
  }

  /// Omits the former names of a node that runs alone.
  private List<NodeRow> currentNodes(NodeRows registered) {
    return registered.rows().stream()
        .filter(node -> node.address() != null || node.name().equals(env.node()))
        .toList();
  }

  private void collectHealProgress(GaugeSink sink) {
    double completed = collector.get(MetricDefinition.HEALS_COMPLETED);
    if (Double.isNaN(completed)) {
      return;
    }
    if (completed > healsCompleted) {
      lastHealProgress = env.clock().instant();
    }
    healsCompleted = completed;
    double queued =
        collector.get(MetricDefinition.HEALS_DUE)
            + collector.get(MetricDefinition.HEALS_WAITING)
            + collector.get(MetricDefinition.HEALS_RUNNING);
    boolean stalled = queued > 0 && ageSeconds(lastHealProgress) > HEAL_PROGRESS_WINDOW.toSeconds();
    sink.accept(ConditionGauge.HEAL_STALLED, Map.of(), stalled ? 1 : 0);
  }

  /// A shard that was moved, compacted or found by a catalog rebuild looks as if it had never been
  /// verified, so such data counts as no older than the last deep scan of the whole store.
  private void collectVerificationAge(DurabilityReport report, GaugeSink sink) {
    if (lastDeepScan == null) {
      return;
    }
    // Periodic deep scans do not read remote origins, so they say nothing about those.
    var remoteOldest = verification == null ? null : verification.remoteOldest();
    double oldestSeconds = remoteOldest == null ? 0 : ageSeconds(remoteOldest);
    for (var bucket : report.buckets()) {
      var oldest = bucket.oldestVerified();
      if (oldest != null) {
        var verified = bucket.oldestIsVerified() ? oldest : later(oldest, lastDeepScan);
        oldestSeconds = Math.max(oldestSeconds, ageSeconds(verified));
      }
    }
    sink.accept(ConditionGauge.VERIFICATION_AGE_SECONDS, Map.of(), oldestSeconds);
  }

  private double ageSeconds(Instant time) {
    return Math.max(0, env.clock().millis() - time.toEpochMilli()) / 1_000.0;
  }
}
