package io.kintsugi.monitoring.metrics;

import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Derives the gauges of the buckets that have a quota. There can be tens of thousands, so they
/// bypass the meter registry, in which every scrape would register them again.
@Pure
final class QuotaGauges {
  static final String LABEL = "bucket";

  private static final List<ConditionGauge> GAUGES =
      List.copyOf(
          EnumSet.range(
              ConditionGauge.BUCKET_QUOTA_USED_RATIO, ConditionGauge.BUCKET_USED_OBJECTS));

  private QuotaGauges() {}

  static List<MetricSample> sample(List<Bucket> buckets) {
    return GAUGES.stream().flatMap(gauge -> sample(gauge, buckets).stream()).toList();
  }

  private static List<MetricSample> sample(ConditionGauge gauge, List<Bucket> buckets) {
    var name = MetricDefinition.PREFIX + gauge.metricName();
    var samples = new ArrayList<MetricSample>();
    for (var bucket : buckets) {
      var value = valueOf(gauge, bucket);
      if (value != null) {
        samples.add(new MetricSample(name, Map.of(LABEL, bucket.name()), value.doubleValue()));
      }
    }
    return samples;
  }

  private static @Nullable Number valueOf(ConditionGauge gauge, Bucket bucket) {
    return switch (gauge) {
      case BUCKET_QUOTA_USED_RATIO -> bucket.quota().usedRatio(bucket.usage());
      case BUCKET_QUOTA_BYTES -> bucket.quota().maxBytes();
      case BUCKET_QUOTA_OBJECTS -> bucket.quota().maxObjects();
      case BUCKET_USED_BYTES -> bucket.usage().bytes();
      case BUCKET_USED_OBJECTS -> bucket.usage().countedObjects();
      default -> null;
    };
  }

  /// Returns the Prometheus text format, in which no character of a bucket's name needs an escape.
  static String render(List<Bucket> buckets) {
    var text = new StringBuilder();
    for (var gauge : GAUGES) {
      var name = MetricDefinition.PREFIX + gauge.metricName();
      var samples = sample(gauge, buckets);
      if (!samples.isEmpty()) {
        text.append("# HELP %s %s\n# TYPE %s gauge\n".formatted(name, gauge.help(), name));
      }
      for (var sample : samples) {
        text.append(name).append("{" + LABEL + "=\"").append(sample.labels().get(LABEL));
        text.append("\"} ").append(sample.value()).append('\n');
      }
    }
    return text.toString();
  }
}
