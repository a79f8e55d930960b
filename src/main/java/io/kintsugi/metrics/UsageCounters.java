package io.kintsugi.metrics;

import io.kintsugi.contract.MetricsContract.Usage;
import java.util.TreeMap;
import java.util.regex.Pattern;

/// Accumulates the counter increments that other features publish on the bus. Malformed increments
/// and series beyond the limit are dropped and counted.
final class UsageCounters {
  /// Bounds memory use; well above the number of series that the node produces.
  private static final int MAX_SERIES = 2_000;

  private static final Pattern SERIES =
      Pattern.compile("([a-z][a-z0-9_]{0,99})(?:\\{((?:[a-z_]+=\"[^\"\\\\\\n]{0,200}\",?)*)})?");
  private static final Pattern SOURCE = Pattern.compile("[a-z][a-z0-9]{0,31}");

  private record Series(String family, String labels, String source) implements Comparable<Series> {
    @Override
    public int compareTo(Series other) {
      int byFamily = family.compareTo(other.family);
      return byFamily != 0 ? byFamily : labels.compareTo(other.labels);
    }
  }

  private final TreeMap<Series, Long> totals = new TreeMap<>();
  private long dropped;

  void add(Usage usage) {
    boolean validSource = SOURCE.matcher(usage.source()).matches();
    usage
        .increments()
        .forEach((name, increment) -> {
          var series = SERIES.matcher(name);
          if (!validSource || increment < 0 || !series.matches()) {
            dropped++;
            return;
          }
          var labels = series.group(2) == null ? "" : series.group(2);
          var key =
              new Series(
                  MetricDefinition.PREFIX + usage.source() + "_" + series.group(1),
                  labels,
                  usage.source());
          if (totals.containsKey(key) || totals.size() < MAX_SERIES) {
            totals.merge(key, increment, Long::sum);
          } else {
            dropped++;
          }
        });
  }

  void write(PrometheusTextWriter text) {
    totals.forEach((series, total) ->
        text.family(series.family(), "counter", "Counted by " + series.source())
            .sample(series.labels(), total.doubleValue()));
    text.family(
            MetricDefinition.PREFIX + "usage_dropped_total",
            "counter",
            "Counter increments dropped as malformed or over the series limit")
        .sample("", (double) dropped);
  }
}
