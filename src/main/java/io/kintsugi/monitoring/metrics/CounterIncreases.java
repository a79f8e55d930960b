package io.kintsugi.monitoring.metrics;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateResult;
import io.kintsugi.contract.analytics.AnalyticsContract.SampleFilter;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Adds up the increases of counters on all nodes and across restarts. Unlike a chart, a total is
/// not rounded to time steps.
final class CounterIncreases {
  private static final long TIMEOUT_MILLIS = 5_000;

  /// The increases since `start`, which is later than requested if only memory could be read.
  record Totals(Instant start, Map<MetricDefinition, Double> byCounter) {
    double of(MetricDefinition counter) {
      return byCounter.getOrDefault(counter, 0.0);
    }
  }

  private final RuntimeEnvironment env;
  private final MetricsCollector collector;
  private final SeriesStore store;
  private final HistoryRecorder recorder;
  private final Instant startedAt;

  CounterIncreases(
      RuntimeEnvironment env,
      MetricsCollector collector,
      SeriesStore store,
      HistoryRecorder recorder) {
    this.env = env;
    this.collector = collector;
    this.store = store;
    this.recorder = recorder;
    startedAt = env.clock().instant();
  }

  /// Never fails. The current values of the counters must be known.
  Future<Totals> since(Instant start, Set<MetricDefinition> counters) {
    var inMemory = new HashMap<MetricDefinition, Double>();
    counters.forEach(counter ->
        inMemory.put(
            counter, store.increaseSince(counter, start.toEpochMilli(), collector.get(counter))));
    var memoryStart =
        Collections.max(
            List.of(start, startedAt, env.clock().instant().minus(SeriesStore.RETENTION)));
    var local = new Totals(memoryStart, inMemory);
    if (memoryStart.equals(start) && !env.bus().isClustered()) {
      return Future.succeededFuture(local);
    }
    // A batch on its way to analytics is counted only in memory, so the higher total holds.
    var totals = new HashMap<>(inMemory);
    var requests =
        counters.stream()
            .map(counter ->
                readStored(counter, start).map(total -> totals.merge(counter, total, Math::max)))
            .toList();
    return Future.all(requests).map(new Totals(start, totals)).otherwise(local);
  }

  private Future<Double> readStored(MetricDefinition counter, Instant start) {
    var key = AnalyticsContract.SYSTEM_PREFIX + counter.metricName();
    var filter = SampleFilter.of(key, start.toEpochMilli(), Long.MAX_VALUE, counter.labels());
    var query = new AggregateQuery(filter, List.of(HistoryRecorder.INSTANCE_TAG), 0, 0, false);
    double currentValue = collector.get(counter);
    return env.bus()
        .request(AnalyticsContract.AGGREGATE, query, TIMEOUT_MILLIS)
        .map(
            stored -> addNodes(counter, stored, recorder.unflushedIncrease(counter, currentValue)));
  }

  private double addNodes(MetricDefinition counter, AggregateResult stored, double unflushed) {
    if (stored.partial()) {
      throw KintsugiException.unavailable("The history is incomplete");
    }
    var byNode = new HashMap<@Nullable String, Double>();
    byNode.put(env.node(), unflushed);
    for (var group : stored.aggregates().groups()) {
      byNode.merge(
          group.labels().get(HistoryRecorder.INSTANCE_TAG), group.summary().sum(), Double::sum);
    }
    return HistoryCombiner.addNodes(
        counter.metricName(), byNode.values().stream().mapToDouble(Double::doubleValue));
  }
}
