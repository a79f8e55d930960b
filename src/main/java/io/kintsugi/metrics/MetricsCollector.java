package io.kintsugi.metrics;

import io.kintsugi.contract.GcContract;
import io.kintsugi.contract.GcContract.Collection;
import io.kintsugi.contract.GcContract.GetCollection;
import io.kintsugi.contract.GcContract.OriginCollection;
import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.HealContract.GetHealing;
import io.kintsugi.contract.HealContract.Healing;
import io.kintsugi.contract.MetricsContract;
import io.kintsugi.contract.MetricsContract.Usage;
import io.kintsugi.contract.ScanContract;
import io.kintsugi.contract.ScanContract.IssueFound;
import io.kintsugi.contract.ScanContract.ListScans;
import io.kintsugi.contract.ScanContract.ScanEnded;
import io.kintsugi.contract.ScanContract.ScanList;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.GetStanding;
import io.kintsugi.contract.catalog.CatalogContract.Standing;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.GetQueue;
import io.kintsugi.contract.catalog.CatalogHealContract.Queue;
import io.kintsugi.contract.model.Severity;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Maintains the current value of each [MetricDefinition] from bus events and by polling other
/// features. Confined to the metrics event loop.
///
/// When a source stops responding, its metrics become unknown and are no longer exported, so
/// monitoring sees a gap instead of stale values.
final class MetricsCollector {
  private static final Logger LOG = LoggerFactory.getLogger(MetricsCollector.class);
  private static final int SCANS_MAX = 100;
  private static final long TIMEOUT_MILLIS = 10_000;

  /// The delay between polls is at least this multiple of the last poll's duration.
  private static final int REST_FACTOR = 20;

  /// Short, because a source may simply not be deployed yet during startup.
  private static final Duration RETRY = Duration.ofSeconds(1);

  private static final int TIMEOUT_FAILURES = 3;

  private static final Duration SOON = Duration.ofMillis(200);

  private final RuntimeEnvironment env;
  private final Duration period;
  private final double[] now = new double[MetricDefinition.values().length];
  private final UsageCounters usage = new UsageCounters();
  private final Map<String, OriginState> origins = new TreeMap<>();
  private final TreeMap<String, Integer> failures = new TreeMap<>();

  private final Map<String, Long> collected = new HashMap<>();

  /// Sum of the per-origin increases, so the counter does not drop when an origin is removed.
  private long collectedBytes;

  private final Map<MetricDefinition, String> tellers = new EnumMap<>(MetricDefinition.class);

  /// The source whose response is being recorded, if any.
  private @Nullable String teller;

  private boolean lookingSoon;
  private Duration soon = SOON;

  MetricsCollector(RuntimeEnvironment env, Duration period) {
    this.env = env;
    this.period = period;
    Arrays.fill(now, Double.NaN);
    set(MetricDefinition.SCANS_COMPLETED, 0);
    BY_SEVERITY.values().forEach(figure -> set(figure, 0));
  }

  void start() {
    var bus = env.bus();
    bus.subscribe(MetricsContract.USAGE, this::counted);
    bus.subscribe(ScanContract.ISSUE_FOUND, this::found);
    bus.subscribe(ScanContract.SCAN_ENDED, this::ended);
    bus.subscribe(HealContract.HEAL_ENDED, _ -> queueMoved());
    bus.subscribe(OriginContract.ORIGIN_CHANGED, this::changed);
    poll("durability", CatalogContract.GET_STANDING, new GetStanding(), this::stands);
    poll("queue", CatalogHealContract.GET_QUEUE, new GetQueue(), this::queued);
    poll("healing", HealContract.GET_HEALING, new GetHealing(), this::heals);
    poll("origins", OriginContract.LIST_ORIGINS, new ListOrigins(), this::lists);
    poll("collection", GcContract.GET_COLLECTION, new GetCollection(), this::collects);
    poll("scans", ScanContract.LIST_SCANS, new ListScans("Scanning", null, SCANS_MAX), this::scans);
  }

  void watch(Supplier<Future<Long>> room) {
    room.get()
        .onComplete(free -> {
          set(MetricDefinition.CATALOG_FREE_BYTES, free.succeeded() ? free.result() : Double.NaN);
          env.after(period, () -> watch(room));
        });
  }

  private <Q extends Record, A extends Record> void poll(
      String name, RpcMethod<Q, A> call, Q request, Consumer<A> listener) {
    long begun = env.nanos();
    env.bus()
        .request(call, request, TIMEOUT_MILLIS)
        .onSuccess(response -> {
          teller = name;
          listener.accept(response);
          teller = null;
          if (failures.getOrDefault(name, 0) >= TIMEOUT_FAILURES) {
            LOG.info("Metrics source recovered source={}", name);
          }
          failures.remove(name);
        })
        .onFailure(cause -> {
          if (failures.merge(name, 1, Integer::sum) == TIMEOUT_FAILURES) {
            LOG.info("Metrics source unavailable source={} error={}", name, cause.getMessage());
            tellers.forEach((figure, by) -> {
              if (by.equals(name)) {
                set(figure, Double.NaN);
              }
            });
          }
        })
        .onComplete(asked ->
            env.after(
                asked.succeeded() ? rest(period, env.nanos() - begun) : retry(),
                () -> poll(name, call, request, listener)));
  }

  private static Duration rest(Duration least, long tookNanos) {
    return Duration.ofNanos(Math.max(least.toNanos(), tookNanos * REST_FACTOR));
  }

  private Duration retry() {
    return period.compareTo(RETRY) < 0 ? period : RETRY;
  }

  /// Refreshes the queue metrics shortly after a heal ends. Refreshes are coalesced, and back off
  /// when the queue is slow to count.
  private void queueMoved() {
    if (lookingSoon) {
      return;
    }
    lookingSoon = true;
    env.after(
        soon,
        () -> {
          long begun = env.nanos();
          env.bus()
              .request(CatalogHealContract.GET_QUEUE, new GetQueue(), TIMEOUT_MILLIS)
              .onSuccess(this::queued)
              .onFailure(cause -> LOG.debug("queue={}", cause.getMessage()))
              .onComplete(_ -> {
                lookingSoon = false;
                soon = rest(SOON, env.nanos() - begun);
              });
        });
  }

  private void counted(Usage event) {
    usage.add(event);
  }

  private void found(IssueFound event) {
    var figure = BY_SEVERITY.get(event.issue().severity());
    if (figure != null) {
      set(figure, get(figure) + 1);
    }
  }

  private static final Map<Severity, MetricDefinition> BY_SEVERITY =
      new EnumMap<>(
          Map.of(
              Severity.CRITICAL, MetricDefinition.ISSUES_CRITICAL,
              Severity.HIGH, MetricDefinition.ISSUES_HIGH,
              Severity.MEDIUM, MetricDefinition.ISSUES_MEDIUM,
              Severity.LOW, MetricDefinition.ISSUES_LOW));

  private void ended(ScanEnded event) {
    if (event.status().equals("Completed")) {
      set(MetricDefinition.SCANS_COMPLETED, get(MetricDefinition.SCANS_COMPLETED) + 1);
    }
  }

  /// Ignores events until the full list is loaded, because the totals would be incomplete.
  private void changed(OriginState origin) {
    if (isKnown(MetricDefinition.ORIGINS)) {
      origins.put(origin.id(), origin);
      sumOrigins();
    }
  }

  private void lists(OriginContract.Origins all) {
    origins.clear();
    all.origins().forEach(origin -> origins.put(origin.id(), origin));
    sumOrigins();
  }

  private void sumOrigins() {
    var all = origins.values();
    set(MetricDefinition.ORIGINS, all.size());
    set(MetricDefinition.ORIGINS_HEALTHY, all.stream().filter(MetricsCollector::isHealthy).count());
    var told = all.stream().filter(OriginMetricsWriter::tellsRoom).toList();
    set(MetricDefinition.ORIGIN_BYTES, told.stream().mapToLong(OriginState::totalBytes).sum());
    set(MetricDefinition.ORIGIN_FREE_BYTES, told.stream().mapToLong(OriginState::freeBytes).sum());
  }

  private static boolean isHealthy(OriginState origin) {
    return origin.health().equals("healthy") && origin.marker().equals("ours");
  }

  private void stands(Standing standing) {
    set(MetricDefinition.OBJECTS, standing.objects());
    set(MetricDefinition.BYTES, standing.bytes());
    set(MetricDefinition.BUCKETS, standing.buckets().size());
    long lost = 0;
    long bare = 0;
    for (var bucket : standing.buckets()) {
      for (var entry : bucket.objectsBySpare().entrySet()) {
        if (entry.getKey().startsWith("-")) {
          lost += entry.getValue();
        } else if (entry.getKey().equals("0")) {
          bare += entry.getValue();
        }
      }
    }
    set(MetricDefinition.OBJECTS_LOST, lost);
    set(MetricDefinition.OBJECTS_BARE, bare);
  }

  private void queued(Queue queue) {
    set(MetricDefinition.HEALS_DUE, queue.due());
    set(MetricDefinition.HEALS_WAITING, queue.waiting());
    set(MetricDefinition.HEALS_RUNNING, queue.running());
    set(MetricDefinition.HEALS_UNRECOVERABLE, queue.unrecoverable());
    set(MetricDefinition.HEALS_COMPLETED, queue.completed());
    set(MetricDefinition.HEALS_FAILED, queue.failed());
    long tried = queue.completed() + queue.failed();
    set(MetricDefinition.HEAL_SUCCESS_RATE, tried == 0 ? 1 : queue.completed() / (double) tried);
  }

  private void heals(Healing healing) {
    set(MetricDefinition.SHARDS_REPAIRED, healing.shardsRepaired());
    set(MetricDefinition.BYTES_REPAIRED, healing.bytesRepaired());
  }

  private void collects(Collection collection) {
    var origins = collection.origins();
    for (var origin : origins) {
      long bytes = origin.collectedBytes();
      var before = collected.put(origin.originId(), bytes);
      collectedBytes += before == null ? 0 : Math.max(0, bytes - before);
    }
    set(MetricDefinition.COLLECTED_BYTES, collectedBytes);
    set(MetricDefinition.ORPHANS, origins.stream().mapToLong(OriginCollection::orphans).sum());
    set(
        MetricDefinition.QUARANTINE_BYTES,
        origins.stream().mapToLong(OriginCollection::quarantinedBytes).sum());
  }

  private void scans(ScanList list) {
    set(MetricDefinition.SCANS_RUNNING, list.scans().size());
    set(
        MetricDefinition.SCAN_RATE,
        list.scans().stream().mapToDouble(scan -> scan.progress().scanRateOps()).sum());
    set(
        MetricDefinition.SCAN_BYTES_RATE,
        list.scans().stream().mapToDouble(scan -> scan.progress().scanRateBps()).sum());
  }

  private void set(MetricDefinition figure, long value) {
    set(figure, (double) value);
  }

  private void set(MetricDefinition figure, double value) {
    if (teller != null) {
      tellers.put(figure, teller);
    }
    now[figure.slot()] = value;
  }

  /// Returns NaN if the value is unknown.
  double get(MetricDefinition figure) {
    return now[figure.slot()];
  }

  private boolean isKnown(MetricDefinition figure) {
    return !Double.isNaN(get(figure));
  }

  double[] sample() {
    return now.clone();
  }

  List<String> silent() {
    return failures.entrySet().stream()
        .filter(entry -> entry.getValue() >= TIMEOUT_FAILURES)
        .map(Map.Entry::getKey)
        .toList();
  }

  PrometheusTextWriter write() {
    var text = new PrometheusTextWriter();
    for (var figure : MetricDefinition.values()) {
      if (isKnown(figure)) {
        text.family(MetricDefinition.PREFIX + figure.metric(), figure.kind().label(), figure.help())
            .sample(figure.labels(), get(figure));
      }
    }
    if (isKnown(MetricDefinition.ORIGINS)) {
      OriginMetricsWriter.write(text, origins.values());
    }
    usage.write(text);
    return text;
  }
}
