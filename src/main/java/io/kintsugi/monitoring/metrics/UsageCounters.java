package io.kintsugi.monitoring.metrics;

import io.kintsugi.contract.metrics.MetricsContract.Usage;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Pattern;

/// Applies the increments that other features publish on the bus to Micrometer counters. Malformed
/// increments and series beyond the limit are dropped and counted.
final class UsageCounters {
  /// Bounds memory use; well above the number of series that the node produces.
  private static final int MAX_SERIES = 2_000;

  private static final Pattern SERIES =
      Pattern.compile("([a-z][a-z0-9_]{0,99})(?:\\{((?:[a-z_]+=\"[^\"\\\\\\n]{0,200}\",?)*)})?");
  private static final Pattern SOURCE = Pattern.compile("[a-z][a-z0-9]{0,31}");
  private static final Pattern LABEL = Pattern.compile("([a-z_]+)=\"([^\"]*)\"");

  private final MeterRegistry registry;
  private final Map<String, Counter> counters = new HashMap<>();
  private final Counter dropped;

  UsageCounters(MeterRegistry registry) {
    this.registry = registry;
    dropped =
        Counter.builder(MetricDefinition.PREFIX + "usage_dropped_total")
            .description("Counter increments dropped as malformed or over the series limit")
            .register(registry);
  }

  void add(Usage usage) {
    usage.increments().forEach((series, increment) -> add(usage.source(), series, increment));
  }

  private void add(String source, String series, long increment) {
    var prefix = MetricDefinition.PREFIX + source + "_";
    var parsed = SERIES.matcher(series);
    var counter = counters.get(prefix + series);
    boolean overLimit = counter == null && counters.size() >= MAX_SERIES;
    if (overLimit || increment < 0 || !SOURCE.matcher(source).matches() || !parsed.matches()) {
      dropped.increment();
      return;
    }
    if (counter == null) {
      var builder = Counter.builder(prefix + parsed.group(1)).description("Counted by " + source);
      LABEL.matcher(series).results().forEach(label -> builder.tag(label.group(1), label.group(2)));
      counter = builder.register(registry);
      counters.put(prefix + series, counter);
    }
    counter.increment((double) increment);
  }
}
