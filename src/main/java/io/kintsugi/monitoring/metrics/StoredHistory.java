package io.kintsugi.monitoring.metrics;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateResult;
import io.kintsugi.contract.analytics.AnalyticsContract.GroupSummary;
import io.kintsugi.contract.analytics.AnalyticsContract.SampleFilter;
import io.kintsugi.contract.metrics.MetricsContract.MetricValue;
import io.kintsugi.contract.metrics.MetricsContract.MetricValues;
import io.kintsugi.contract.metrics.MetricsContract.QueryMetrics;
import io.kintsugi.contract.metrics.MetricsContract.QuerySeries;
import io.kintsugi.contract.metrics.MetricsContract.Series;
import io.kintsugi.contract.metrics.MetricsContract.SeriesList;
import io.kintsugi.contract.metrics.MetricsContract.SeriesPoint;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Extends the answers from this process's memory with the history that analytics has stored. While
/// analytics is down, the answers from memory stand.
final class StoredHistory {
  static final Duration RETENTION = Duration.ofDays(400);
  private static final long TIMEOUT_MILLIS = 5_000;

  /// Every node reports the cluster's total of these counters, so they must not be added up.
  private static final Set<MetricDefinition> CLUSTER_WIDE =
      Set.of(
          MetricDefinition.HEALS_COMPLETED,
          MetricDefinition.HEALS_FAILED,
          MetricDefinition.COLLECTED_BYTES);

  private final RuntimeEnvironment env;
  private final HistoryRecorder recorder;
  private final long intervalMillis;
  private final Instant startedAt;

  /// Creates a reader of the history that `recorder` flushes every `interval`.
  StoredHistory(RuntimeEnvironment env, HistoryRecorder recorder, Duration interval) {
    this.env = env;
    this.recorder = recorder;
    intervalMillis = interval.toMillis();
    startedAt = env.clock().instant();
  }

  static boolean isClusterWide(String counter) {
    return CLUSTER_WIDE.stream().anyMatch(metric -> metric.metricName().equals(counter));
  }

  /// Adds the counter increases of earlier runs and other nodes. If some of them are unavailable,
  /// the result starts no earlier than this process.
  Future<MetricValues> query(QueryMetrics query, double[] currentValues, MetricsHistory memory) {
    var end = env.clock().instant();
    boolean tooLong = query.periodMillis() > RETENTION.toMillis();
    var inMemory =
        new QueryMetrics(
            tooLong
                ? query.periodMillis()
                : Math.min(query.periodMillis(), MetricsHistory.RETENTION.toMillis()),
            query.metrics());
    var local = MetricsResponseBuilder.build(inMemory, currentValues, memory, end);
    var start = end.minusMillis(query.periodMillis());
    if (inMemory.equals(query) && !start.isBefore(startedAt) && !env.bus().isClustered()) {
      return Future.succeededFuture(local);
    }
    var increases = new HashMap<MetricDefinition, Future<Double>>();
    Function<MetricDefinition, Future<Double>> increase =
        counter ->
            increases.computeIfAbsent(
                counter, _ -> increase(counter, start, currentValues[counter.slot()]));
    var values = local.metrics().stream().map(value -> extend(value, increase)).toList();
    return Future.all(values)
        .map(all -> new MetricValues(start, end, all.<MetricValue>list()))
        .otherwise(cause ->
            KintsugiException.from(cause).is(FailureReason.RAFT)
                    && local.start().isBefore(startedAt)
                ? new MetricValues(startedAt, end, local.metrics())
                : local);
  }

  private static Future<MetricValue> extend(
      MetricValue local, Function<MetricDefinition, Future<Double>> increase) {
    var metric =
        MetricDefinition.findByName(local.name()).orElseThrow().stream()
            .filter(definition -> definition.labels().equals(local.labels()))
            .findFirst()
            .orElseThrow();
    var value = Future.succeededFuture(local.value());
    if (metric == MetricDefinition.HEAL_SUCCESS_RATE) {
      var failures = increase.apply(MetricDefinition.HEALS_FAILED);
      value =
          increase
              .apply(MetricDefinition.HEALS_COMPLETED)
              .compose(healed ->
                  failures.map(failed -> healed + failed > 0 ? healed / (healed + failed) : 1));
    } else if (metric.kind() == MetricDefinition.Kind.COUNTER) {
      // A batch on its way to analytics is counted only in memory.
      value = increase.apply(metric).map(stored -> Math.max(stored, local.value()));
    }
    return value.map(total -> new MetricValue(local.name(), total, local.unit(), local.labels()));
  }

  private Future<Double> increase(MetricDefinition counter, Instant start, double currentValue) {
    var filter =
        SampleFilter.of(
            AnalyticsContract.SYSTEM_PREFIX + counter.metricName(),
            start.toEpochMilli(),
            Long.MAX_VALUE,
            counter.labels());
    return request(new AggregateQuery(filter, List.of(HistoryRecorder.INSTANCE_TAG), 0, 0, false))
        .map(result -> {
          if (result.partial()) {
            throw KintsugiException.of(
                FailureCode.UNAVAILABLE, "The history is incomplete", FailureReason.RAFT);
          }
          var byNode = new HashMap<@Nullable String, Double>();
          byNode.put(
              env.node(),
              Double.isNaN(currentValue) ? 0 : recorder.unflushedIncrease(counter, currentValue));
          for (var group : result.aggregates().groups()) {
            byNode.merge(
                group.labels().get(HistoryRecorder.INSTANCE_TAG),
                group.summary().sum(),
                Double::sum);
          }
          var totals =
              byNode.values().stream().mapToDouble(Double::doubleValue).summaryStatistics();
          return CLUSTER_WIDE.contains(counter) ? totals.getMax() : totals.getSum();
        });
  }

  private Future<AggregateResult> request(AggregateQuery query) {
    return env.bus().request(AnalyticsContract.AGGREGATE, query, TIMEOUT_MILLIS);
  }

  /// Puts this node's stored points before those in memory. Only the increases of a counter are
  /// stored, so its absolute values have no earlier points.
  Future<SeriesList> extend(QuerySeries query, SeriesList inMemory) {
    var name = HistoryRecorder.withoutPrefix(query.metric());
    long now = env.clock().millis();
    long from = now - query.periodMillis();
    long to = Math.max(startedAt.toEpochMilli(), now - MetricsHistory.RETENTION.toMillis());
    if (from >= to || HistoryRecorder.isCounter(name) != query.rate()) {
      return Future.succeededFuture(inMemory);
    }
    var tags = new HashMap<>(query.labels());
    tags.put(HistoryRecorder.INSTANCE_TAG, env.node());
    long step = Math.ceilDiv(query.periodMillis(), query.maxPoints());
    var filter = SampleFilter.of(AnalyticsContract.SYSTEM_PREFIX + name, from, to, tags);
    return request(new AggregateQuery(filter, AggregateQuery.EACH_SERIES, step, step, false))
        .map(result -> merge(result.aggregates().groups(), inMemory, query.rate(), to))
        .otherwise(inMemory);
  }

  private SeriesList merge(
      List<GroupSummary> stored, SeriesList inMemory, boolean rate, long storedUntilMillis) {
    var points = new LinkedHashMap<Map<String, String>, List<SeriesPoint>>();
    inMemory
        .series()
        .forEach(series -> points.put(series.labels(), new ArrayList<>(series.points())));
    double scale = rate ? 1_000.0 / intervalMillis : 1;
    for (var group : stored) {
      var labels = new HashMap<>(group.labels());
      labels.remove(HistoryRecorder.INSTANCE_TAG);
      var earlier =
          group.windows().stream()
              .map(window ->
                  new SeriesPoint(
                      Math.min(window.endMillis(), storedUntilMillis),
                      scale * window.summary().average()));
      points.computeIfAbsent(labels, _ -> new ArrayList<>()).addAll(0, earlier.toList());
    }
    return new SeriesList(
        points.entrySet().stream()
            .limit(SeriesStore.MAX_CHART_SERIES)
            .map(entry -> new Series(entry.getKey(), entry.getValue()))
            .toList(),
        inMemory.truncated() || points.size() > SeriesStore.MAX_CHART_SERIES);
  }
}
