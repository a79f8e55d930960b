package io.kintsugi.monitoring.metrics;

import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.metrics.MetricsContract.BucketTraffic;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The series of the largest buckets, the busiest, and those with a quota. The last can be tens of
/// thousands, so all bypass the meter registry, in which every scrape would register them again.
@Pure
record BucketSeries(List<Bucket> buckets, Map<String, BucketTraffic> traffic) {
  static final String LABEL = "bucket";

  List<MetricSample> sample() {
    var bySize = Comparator.comparingLong((Bucket bucket) -> -bucket.usage().countedBytes());
    var largest = buckets.stream().sorted(bySize).limit(SeriesStore.MAX_BUCKETS);
    var withQuota = buckets.stream().filter(bucket -> bucket.quota().hasLimit());
    var samples = new ArrayList<MetricSample>();
    for (var bucket : Stream.concat(largest, withQuota).distinct().toList()) {
      var name = bucket.name();
      var quota = bucket.quota();
      var usage = bucket.usage();
      var usedRatio = quota.hasLimit() ? quota.usedRatio(usage) : null;
      add(samples, ConditionGauge.BUCKET_QUOTA_USED_RATIO, name, usedRatio);
      add(samples, ConditionGauge.BUCKET_QUOTA_BYTES, name, quota.maxBytes());
      add(samples, ConditionGauge.BUCKET_QUOTA_OBJECTS, name, quota.maxObjects());
      add(samples, ConditionGauge.BUCKET_USED_BYTES, name, usage.countedBytes());
      add(samples, ConditionGauge.BUCKET_USED_OBJECTS, name, usage.countedObjects());
    }
    traffic.forEach((name, total) -> {
      add(samples, ConditionGauge.BUCKET_REQUESTS_TOTAL, name, total.requests());
      add(samples, ConditionGauge.BUCKET_CLIENT_ERRORS_TOTAL, name, total.clientErrors());
      add(samples, ConditionGauge.BUCKET_SERVER_ERRORS_TOTAL, name, total.serverErrors());
      add(samples, ConditionGauge.BUCKET_RECEIVED_BYTES_TOTAL, name, total.receivedBytes());
      add(samples, ConditionGauge.BUCKET_SENT_BYTES_TOTAL, name, total.sentBytes());
    });
    return samples;
  }

  private static void add(
      List<MetricSample> samples, ConditionGauge metric, String bucket, @Nullable Number value) {
    if (value != null) {
      var name = MetricDefinition.PREFIX + metric.metricName();
      samples.add(new MetricSample(name, Map.of(LABEL, bucket), value.doubleValue()));
    }
  }

  /// Returns the Prometheus text format, in which no character of a bucket's name needs an escape.
  String render() {
    var byName = sample().stream().collect(Collectors.groupingBy(MetricSample::name));
    var text = new StringBuilder();
    for (var metric : ConditionGauge.values()) {
      var name = MetricDefinition.PREFIX + metric.metricName();
      if (byName.containsKey(name)) {
        var type = name.endsWith("_total") ? "counter" : "gauge";
        text.append("# HELP %s %s\n# TYPE %s %s\n".formatted(name, metric.help(), name, type));
        for (var sample : byName.get(name)) {
          text.append(name).append("{" + LABEL + "=\"").append(sample.labels().get(LABEL));
          text.append("\"} ").append(sample.value()).append('\n');
        }
      }
    }
    return text.toString();
  }
}
