package io.kintsugi.metrics;

import io.kintsugi.contract.MetricsContract;
import io.kintsugi.contract.MetricsContract.AggregatedSeries;
import io.kintsugi.contract.MetricsContract.MetricNames;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Records the exported series in a [SeriesStore] and serves the queries over them.
final class SeriesRequestHandler {
  private static final Logger LOG = LoggerFactory.getLogger(SeriesRequestHandler.class);

  private final RuntimeEnvironment env;
  private final ConditionCollector conditions;
  private final SeriesStore store = new SeriesStore();
  private boolean full;

  SeriesRequestHandler(RuntimeEnvironment env, ConditionCollector conditions) {
    this.env = env;
    this.conditions = conditions;
  }

  void register() {
    var bus = env.bus();
    bus.handle(MetricsContract.LIST_METRIC_NAMES, _ -> Future.succeededFuture(names()));
    bus.handle(
        MetricsContract.QUERY_SERIES,
        query -> Future.succeededFuture(store.query(query, env.clock().millis())));
    bus.handle(
        MetricsContract.AGGREGATE_SERIES,
        request ->
            Future.succeededFuture(
                new AggregatedSeries(
                    request.selectors().stream().map(store::aggregate).toList(),
                    conditions.resources())));
  }

  /// Records one scrape in the Prometheus text format.
  void record(String exposition) {
    int dropped = store.add(env.clock().millis(), ExpositionParser.parse(exposition));
    if (dropped > 0 && !full) {
      LOG.warn(
          "Series history is full; new series are hidden from rules and charts limit={} dropped={}",
          SeriesStore.MAX_SERIES,
          dropped);
    }
    full = dropped > 0;
  }

  /// Includes declared metrics that have no value yet.
  private MetricNames names() {
    var names = new TreeSet<>(store.names());
    names.addAll(MetricDefinition.names());
    Arrays.stream(ConditionGauge.values()).map(ConditionGauge::metricName).forEach(names::add);
    return new MetricNames(List.copyOf(names));
  }
}
