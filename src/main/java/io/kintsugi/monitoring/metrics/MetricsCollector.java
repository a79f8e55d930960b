package io.kintsugi.monitoring.metrics;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.BucketList;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.GetHealQueue;
import io.kintsugi.contract.catalog.CatalogHealContract.HealQueueStats;
import io.kintsugi.contract.maintenance.GcContract;
import io.kintsugi.contract.maintenance.GcContract.GcReport;
import io.kintsugi.contract.maintenance.GcContract.GetGcReport;
import io.kintsugi.contract.maintenance.GcContract.OriginGcReport;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.GetHealStats;
import io.kintsugi.contract.maintenance.HealContract.HealStats;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.IssueFound;
import io.kintsugi.contract.maintenance.ScanContract.ListScans;
import io.kintsugi.contract.maintenance.ScanContract.ScanEnded;
import io.kintsugi.contract.maintenance.ScanContract.ScanList;
import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.contract.model.scan.Severity;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/// Maintains the current value of each [MetricDefinition] from bus events and by polling other
/// features. Confined to the metrics event loop.
///
/// When a source stops responding, its metrics become unknown and are no longer exported, so
/// monitoring sees a gap instead of stale values.
final class MetricsCollector {
  private static final Logger LOG = LoggerFactory.getLogger(MetricsCollector.class);
  private static final int MAX_SCANS = 100;
  private static final long TIMEOUT_MILLIS = 10_000;

  /// The delay between polls is at least this multiple of the last poll's duration.
  private static final int BACKOFF_FACTOR = 20;

  /// Short, because a source may simply not be deployed yet during startup.
  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

  private static final int FAILURE_THRESHOLD = 3;

  /// These sources have a row per bucket, and change only through activity, which ends the wait. An
  /// idle node therefore reads [#BUCKETS_PER_IDLE_POLL] rows per idle interval on average.
  private static final Set<String> BUCKET_SOURCES = Set.of("buckets", "durability");

  private static final int BUCKETS_PER_IDLE_POLL = 500;

  private static final Duration MIN_QUEUE_REFRESH_DELAY = Duration.ofMillis(200);

  private static final Map<Severity, MetricDefinition> BY_SEVERITY =
      new EnumMap<>(
          Map.of(
              Severity.CRITICAL, MetricDefinition.ISSUES_CRITICAL,
              Severity.HIGH, MetricDefinition.ISSUES_HIGH,
              Severity.MEDIUM, MetricDefinition.ISSUES_MEDIUM,
              Severity.LOW, MetricDefinition.ISSUES_LOW));

  private final RuntimeEnvironment env;
  private final IdlePacer pacer;
  private final Duration pollInterval;
  private final Map<MetricDefinition, Double> values = new EnumMap<>(MetricDefinition.class);
  private final Map<String, OriginState> origins = new TreeMap<>();
  private final TreeMap<String, Integer> consecutiveFailures = new TreeMap<>();

  private final Map<String, Long> collectedBytesByOrigin = new HashMap<>();
  private final BucketTrafficCounters traffic = new BucketTrafficCounters();

  /// Sum of the per-origin increases, so the counter does not drop when an origin is removed.
  private long collectedBytes;

  private final Map<MetricDefinition, String> sourceByMetric =
      new EnumMap<>(MetricDefinition.class);

  /// The source whose response is being recorded, if any.
  private @Nullable String currentSource;

  private @Nullable DurabilityReport lastDurability;
  private List<Bucket> lastBuckets = List.of();
  private List<String> treeNames = List.of();
  private boolean queueRefreshPending;
  private Duration queueRefreshDelay = MIN_QUEUE_REFRESH_DELAY;

  MetricsCollector(RuntimeEnvironment env, Duration pollInterval) {
    this.env = env;
    this.pollInterval = pollInterval;
    pacer = new IdlePacer(env);

    set(MetricDefinition.SCANS_COMPLETED, 0);
    BY_SEVERITY.values().forEach(metric -> set(metric, 0));
  }

  void start() {
    var bus = env.bus();
    bus.subscribe(ScanContract.ISSUE_FOUND.local(), this::onIssueFound);
    bus.subscribe(ScanContract.SCAN_ENDED.local(), this::onScanEnded);
    bus.subscribe(HealContract.HEAL_ENDED.local(), _ -> scheduleQueueRefresh());
    bus.subscribe(OriginContract.ORIGIN_CHANGED, this::onOriginChanged);
    bus.subscribe(MetricsContract.TRAFFIC_COUNTED, event -> event.buckets().forEach(traffic::add));
    env.every(Duration.ofHours(1), traffic::decay);
    poll("durability", CatalogContract.GET_DURABILITY, new GetDurability(), this::recordDurability);
    poll("buckets", CatalogContract.LIST_BUCKETS, new ListBuckets(), this::recordBuckets);
    poll("queue", CatalogHealContract.GET_HEAL_QUEUE, new GetHealQueue(), this::recordHealQueue);
    poll("healing", HealContract.GET_HEAL_STATS, new GetHealStats(), this::recordHealStats);
    poll("origins", OriginContract.LIST_ORIGINS, new ListOrigins(), this::recordOrigins);
    poll("gc", GcContract.GET_GC_REPORT, new GetGcReport(), this::recordGcStats);
    poll(
        "scans",
        ScanContract.LIST_SCANS,
        new ListScans(ScanState.SCANNING, null, MAX_SCANS),
        this::recordScans);
  }

  void pollCatalogFreeSpace(Supplier<Future<Long>> freeBytesProbe) {
    freeBytesProbe
        .get()
        .onComplete(free -> {
          set(MetricDefinition.CATALOG_FREE_BYTES, free.succeeded() ? free.result() : Double.NaN);
          pacer.after(pollInterval, () -> pollCatalogFreeSpace(freeBytesProbe));
        });
  }

  private <Q extends Record, A extends Record> void poll(
      String source, RpcMethod<Q, A> call, Q request, Consumer<A> listener) {
    int idleIntervals =
        pacer.isIdle() && BUCKET_SOURCES.contains(source)
            ? 1 + (lastBuckets.size() / BUCKETS_PER_IDLE_POLL)
            : 1;
    long startNanos = env.nanos();
    env.bus()
        .request(call, request, TIMEOUT_MILLIS)
        .onSuccess(response -> {
          currentSource = source;
          listener.accept(response);
          currentSource = null;
          if (consecutiveFailures.getOrDefault(source, 0) >= FAILURE_THRESHOLD) {
            LOG.debug("Metrics source recovered source={}", source);
          }
          consecutiveFailures.put(source, 0);
        })
        .onFailure(cause -> {
          if (consecutiveFailures.merge(source, 1, Integer::sum) == FAILURE_THRESHOLD) {
            boolean loggedByCatalog = KintsugiException.from(cause).is(FailureReason.CATALOG);
            LOG.atLevel(loggedByCatalog ? Level.DEBUG : Level.INFO)
                .log("Metrics source unavailable source={} error={}", source, cause.getMessage());
            sourceByMetric.forEach((metric, metricSource) -> {
              if (metricSource.equals(source)) {
                set(metric, Double.NaN);
              }
            });
          }
        })
        .onComplete(result -> {
          Runnable again = () -> poll(source, call, request, listener);
          if (result.succeeded()) {
            pacer.after(
                nextDelay(pollInterval, env.nanos() - startNanos),
                IdlePacer.IDLE_INTERVAL.multipliedBy(idleIntervals),
                again);
          } else {
            env.after(retryDelay(), again);
          }
        });
  }

  private static Duration nextDelay(Duration minimum, long elapsedNanos) {
    return Duration.ofNanos(Math.max(minimum.toNanos(), elapsedNanos * BACKOFF_FACTOR));
  }

  private Duration retryDelay() {
    return pollInterval.compareTo(RETRY_DELAY) < 0 ? pollInterval : RETRY_DELAY;
  }

  /// Refreshes the queue metrics shortly after a heal ends. Refreshes are coalesced, and back off
  /// when the queue is slow to count.
  private void scheduleQueueRefresh() {
    if (queueRefreshPending) {
      return;
    }
    queueRefreshPending = true;
    env.after(
        queueRefreshDelay,
        () -> {
          long startNanos = env.nanos();
          env.bus()
              .request(CatalogHealContract.GET_HEAL_QUEUE, new GetHealQueue(), TIMEOUT_MILLIS)
              .onSuccess(this::recordHealQueue)
              .onFailure(cause ->
                  LOG.debug("Failed to refresh heal queue metrics error={}", cause.getMessage()))
              .onComplete(_ -> {
                queueRefreshPending = false;
                queueRefreshDelay = nextDelay(MIN_QUEUE_REFRESH_DELAY, env.nanos() - startNanos);
              });
        });
  }

  private void onIssueFound(IssueFound event) {
    var metric = BY_SEVERITY.get(event.issue().severity());
    if (metric != null) {
      set(metric, get(metric) + 1);
    }
  }

  private void onScanEnded(ScanEnded event) {
    if (event.status() == ScanState.COMPLETED) {
      set(MetricDefinition.SCANS_COMPLETED, get(MetricDefinition.SCANS_COMPLETED) + 1);
    }
  }

  /// Ignores events until the full list is loaded, because the totals would be incomplete.
  private void onOriginChanged(OriginState origin) {
    if (isKnown(MetricDefinition.ORIGINS)) {
      origins.put(origin.id(), origin);
      updateOriginTotals();
    }
  }

  private void recordOrigins(OriginContract.Origins response) {
    origins.clear();
    response.origins().forEach(origin -> origins.put(origin.id(), origin));
    updateOriginTotals();
  }

  private void updateOriginTotals() {
    var all = origins.values();
    set(MetricDefinition.ORIGINS, all.size());
    set(MetricDefinition.ORIGINS_HEALTHY, all.stream().filter(MetricsCollector::isHealthy).count());
    var disks = new HashSet<String>();
    var withCapacity =
        all.stream()
            .filter(
                origin -> origin.reportsCapacity() && disks.add(SnapshotCollector.diskOf(origin)))
            .toList();
    set(
        MetricDefinition.ORIGIN_BYTES,
        withCapacity.stream().mapToLong(OriginState::totalBytes).sum());
    set(
        MetricDefinition.ORIGIN_FREE_BYTES,
        withCapacity.stream().mapToLong(OriginState::freeBytes).sum());
  }

  static boolean isHealthy(OriginState origin) {
    return origin.health() == HealthStatus.HEALTHY && origin.owned();
  }

  private void recordBuckets(BucketList list) {
    lastBuckets = list.buckets();
    var total = lastBuckets.stream().map(Bucket::usage).reduce(BucketUsage.ZERO, BucketUsage::plus);
    set(MetricDefinition.OBJECTS, total.objects());
    set(MetricDefinition.BYTES, total.bytes() - total.partBytes());
    set(MetricDefinition.BUCKETS, lastBuckets.size());
    env.bus()
        .request(TreeContract.LIST_TREES, new TreeContract.ListTrees(), TIMEOUT_MILLIS)
        .onSuccess(all -> treeNames = all.trees().stream().map(TreeContract.Tree::name).toList())
        .onComplete(_ -> {
          var names = new HashSet<>(treeNames);
          lastBuckets.forEach(bucket -> names.add(bucket.name()));
          traffic.select(names);
        });
  }

  private void recordDurability(DurabilityReport durability) {
    lastDurability = durability;
    long unreadable = durability.buckets().stream().mapToLong(b -> b.countBelow(0)).sum();
    long withoutSpare =
        durability.buckets().stream()
            .mapToLong(b -> b.countWithoutSpare() + b.concentratedObjects())
            .sum();
    set(MetricDefinition.OBJECTS_UNREADABLE, unreadable);
    set(MetricDefinition.OBJECTS_WITHOUT_SPARE, withoutSpare);
  }

  private void recordHealQueue(HealQueueStats queue) {
    set(MetricDefinition.HEALS_DUE, queue.due());
    set(MetricDefinition.HEALS_WAITING, queue.waiting());
    set(MetricDefinition.HEALS_RUNNING, queue.running());
    set(MetricDefinition.HEALS_UNRECOVERABLE, queue.unrecoverable());
    set(MetricDefinition.HEALS_COMPLETED, queue.completed());
    set(MetricDefinition.HEALS_FAILED, queue.failed());
    long attempts = queue.completed() + queue.failed();
    set(
        MetricDefinition.HEAL_SUCCESS_RATE,
        attempts == 0 ? 1 : queue.completed() / (double) attempts);
  }

  private void recordHealStats(HealStats stats) {
    set(MetricDefinition.SHARDS_REPAIRED, stats.shardsRepaired());
    set(MetricDefinition.BYTES_REPAIRED, stats.bytesRepaired());
  }

  private void recordGcStats(GcReport stats) {
    var origins = stats.origins();
    for (var origin : origins) {
      long bytes = origin.collectedBytes();
      var previous = collectedBytesByOrigin.put(origin.originId(), bytes);
      collectedBytes += previous == null ? 0 : Math.max(0, bytes - previous);
    }
    set(MetricDefinition.COLLECTED_BYTES, collectedBytes);
    set(MetricDefinition.ORPHANS, origins.stream().mapToLong(OriginGcReport::orphans).sum());
    set(
        MetricDefinition.QUARANTINE_BYTES,
        origins.stream().mapToLong(OriginGcReport::quarantinedBytes).sum());
  }

  private void recordScans(ScanList list) {
    set(MetricDefinition.SCANS_RUNNING, list.scans().size());
    set(
        MetricDefinition.SCAN_RATE,
        list.scans().stream().mapToDouble(scan -> scan.progress().scanRateOps()).sum());
    set(
        MetricDefinition.SCAN_BYTES_RATE,
        list.scans().stream().mapToDouble(scan -> scan.progress().scanRateBps()).sum());
  }

  private void set(MetricDefinition metric, long value) {
    set(metric, (double) value);
  }

  private void set(MetricDefinition metric, double value) {
    if (currentSource != null) {
      sourceByMetric.put(metric, currentSource);
    }
    values.put(metric, value);
  }

  /// Returns NaN if the value is unknown.
  double get(MetricDefinition metric) {
    return values.getOrDefault(metric, Double.NaN);
  }

  boolean isKnown(MetricDefinition metric) {
    return !Double.isNaN(get(metric));
  }

  /// Returns the last durability report, or null while that source is unavailable.
  @Nullable DurabilityReport durability() {
    return isKnown(MetricDefinition.OBJECTS_UNREADABLE) ? lastDurability : null;
  }

  /// Returns the buckets with their usage, or null while that source is unavailable.
  @Nullable List<Bucket> buckets() {
    return isKnown(MetricDefinition.BUCKETS) ? lastBuckets : null;
  }

  /// Keeps the traffic while the catalog is unavailable, which is when its errors matter.
  BucketSeries bucketSeries() {
    return new BucketSeries(requireNonNullElse(buckets(), List.of()), traffic.snapshot());
  }

  /// Returns whether the latest poll of each source succeeded.
  Map<String, Boolean> sources() {
    return consecutiveFailures.entrySet().stream()
        .collect(Collectors.toMap(Map.Entry::getKey, entry -> entry.getValue() == 0));
  }

  List<String> unavailableSources() {
    return consecutiveFailures.entrySet().stream()
        .filter(entry -> entry.getValue() >= FAILURE_THRESHOLD)
        .map(Map.Entry::getKey)
        .toList();
  }

  /// Returns the origins' last known states, or none while that source is unavailable.
  List<OriginState> origins() {
    return isKnown(MetricDefinition.ORIGINS) ? List.copyOf(origins.values()) : List.of();
  }
}
