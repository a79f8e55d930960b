package io.kintsugi.monitoring.metrics;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.HealEnded;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.ScanEnded;
import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.metrics.NodeSnapshot;
import io.kintsugi.contract.metrics.NodeSnapshot.MetricGroup;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.monitoring.metrics.collector.HostSampler;
import io.micrometer.core.instrument.MeterRegistry;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/// Assembles [NodeSnapshot]s from the host samplers, the polled metrics and bus events. Confined to
/// the metrics event loop.
final class SnapshotCollector {
  private static final Duration REQUEST_SAMPLE_INTERVAL = Duration.ofSeconds(5);

  private final RuntimeEnvironment env;
  private final MetricsCollector collector;
  private final RequestRateWindow requests;
  private final Map<String, Supplier<Future<MetricGroup>>> sources = new HashMap<>();
  private long completedTasks;
  private long failedTasks;
  private long timedTasks;
  private long taskMillis;

  SnapshotCollector(
      RuntimeEnvironment env,
      MetricsCollector collector,
      List<HostSampler> samplers,
      MeterRegistry meters) {
    this.env = env;
    this.collector = collector;
    requests = new RequestRateWindow(meters, second());
    samplers.forEach(sampler -> sources.put(sampler.name(), sampler::group));
    sources.put("storage", () -> Future.succeededFuture(storage()));
    sources.put("tasks", () -> Future.succeededFuture(tasks()));
    sources.put("api", () -> Future.succeededFuture(requests.summarize(second())));
  }

  void start(Duration publishInterval) {
    var bus = env.bus();
    env.every(REQUEST_SAMPLE_INTERVAL, () -> requests.sample(second()));
    bus.subscribe(ScanContract.SCAN_ENDED.local(), this::onScanEnded);
    bus.subscribe(HealContract.HEAL_ENDED.local(), this::onHealEnded);
    bus.handle(MetricsContract.GET_SNAPSHOT, request -> take(request.groups()));
    env.every(
        publishInterval,
        () ->
            take(List.of())
                .onSuccess(snapshot -> bus.publish(MetricsContract.SNAPSHOT_TAKEN, snapshot)));
  }

  private Future<NodeSnapshot> take(List<String> names) {
    var groups = new HashMap<String, MetricGroup>();
    var readings =
        sources.keySet().stream()
            .filter(name -> names.isEmpty() || names.contains(name))
            .map(name ->
                requireNonNull(sources.get(name))
                    .get()
                    .andThen(group -> groups.put(name, group.result())))
            .toList();
    return Future.all(readings)
        .map(_ -> new NodeSnapshot(env.node(), env.clock().instant(), groups));
  }

  private long second() {
    return Duration.ofNanos(env.nanos()).toSeconds();
  }

  private void onScanEnded(ScanEnded scan) {
    if (scan.status() == ScanState.COMPLETED) {
      completedTasks++;
      recordDuration(scan.progress().elapsedMillis());
    } else if (scan.status() == ScanState.FAILED) {
      failedTasks++;
    }
  }

  private void onHealEnded(HealEnded heal) {
    switch (heal.outcome()) {
      case HEALED, HEALTHY -> {
        completedTasks++;
        var result = heal.result();
        if (result != null) {
          recordDuration(result.durationMillis());
        }
      }
      case RETRY, UNRECOVERABLE -> failedTasks++;
      case GONE, INTERRUPTED, CLAIM_LOST -> {}
    }
  }

  private void recordDuration(long millis) {
    timedTasks++;
    taskMillis += millis;
  }

  private MetricGroup tasks() {
    double pending =
        collector.get(MetricDefinition.HEALS_DUE) + collector.get(MetricDefinition.HEALS_WAITING);
    double running =
        collector.get(MetricDefinition.HEALS_RUNNING)
            + collector.get(MetricDefinition.SCANS_RUNNING);
    if (Double.isNaN(pending + running)) {
      return MetricGroup.unknown("the scan list or the heal queue is unavailable");
    }
    var values = new HashMap<String, Double>();
    values.put("total_tasks", pending + running + completedTasks + failedTasks);
    values.put("pending_tasks", pending);
    values.put("running_tasks", running);
    values.put("completed_tasks", (double) completedTasks);
    values.put("failed_tasks", (double) failedTasks);
    if (timedTasks > 0) {
      values.put("avg_duration_seconds", taskMillis / 1000.0 / timedTasks);
    }
    return MetricGroup.present(values);
  }

  /// Origins with the same node, device and size share a file system, which is one disk.
  private MetricGroup storage() {
    if (!collector.isKnown(MetricDefinition.ORIGINS)) {
      return MetricGroup.unknown("the origin list is unavailable");
    }
    var origins = collector.origins();
    var disks = new HashSet<String>();
    double capacity = 0;
    double available = 0;
    for (var origin : origins) {
      if (origin.online() && origin.reportsCapacity() && disks.add(diskOf(origin))) {
        capacity += origin.totalBytes();
        available += origin.freeBytes();
      }
    }
    var values = new HashMap<String, Double>();
    values.put("total_repositories", (double) origins.size());
    values.put(
        "active_repositories", (double) origins.stream().filter(OriginState::online).count());
    values.put("total_disks", (double) disks.size());
    if (capacity > 0) {
      values.put("total_capacity_bytes", capacity);
      values.put("used_capacity_bytes", capacity - available);
      values.put("available_bytes", available);
      values.put("usage_percent", 100 * (capacity - available) / capacity);
    }
    return MetricGroup.present(values);
  }

  static String diskOf(OriginState origin) {
    return origin.device() == null
        ? origin.id()
        : origin.node() + " " + origin.device() + " " + origin.totalBytes();
  }
}
