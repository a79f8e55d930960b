package io.kintsugi.monitoring.alert.rule;

import io.kintsugi.contract.metrics.MetricsContract.SeriesSelector;
import io.kintsugi.contract.metrics.MetricsContract.SeriesValue;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// The metric values of one evaluation. A selector without an entry has no data.
///
/// @param resources the existing values of resource labels; see [AggregatedSeries]
/// @param userMetrics the metrics whose labels name no resources
public record Observations(
    Map<SeriesSelector, List<SeriesValue>> values,
    Map<String, List<String>> resources,
    Set<String> userMetrics) {

  /// Returns whether the labels name a resource that is known not to exist any more.
  boolean isRemoved(String metric, Map<String, String> labels) {
    return !userMetrics.contains(metric)
        && resources.entrySet().stream()
            .anyMatch(resource ->
                labels.containsKey(resource.getKey())
                    && !resource.getValue().contains(labels.get(resource.getKey())));
  }
}
