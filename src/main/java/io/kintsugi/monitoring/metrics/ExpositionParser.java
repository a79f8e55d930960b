package io.kintsugi.monitoring.metrics;

import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Reads samples from the Prometheus text format. Recording the exported text guarantees that rules
/// and charts use the same names and labels as Prometheus.
@Pure
final class ExpositionParser {
  private static final Pattern LABEL = Pattern.compile("(\\w+)=\"((?:[^\"\\\\]++|\\\\.)*+)\"");
  private static final Pattern ESCAPE = Pattern.compile("\\\\(.)");

  private ExpositionParser() {}

  /// Skips comments and values that are not finite. Histogram buckets would crowd the other series
  /// out of the history, so only the compact form of the [LatencyHistogram] is kept.
  static List<MetricSample> parse(String text) {
    // A label may hold a carriage return, which the format does not escape.
    var byIsBucket =
        Stream.of(text.split("\n", -1))
            .filter(line -> !line.isEmpty() && !line.startsWith("#"))
            .filter(line -> !line.endsWith("NaN") && !line.endsWith("Inf"))
            .map(ExpositionParser::parseLine)
            .collect(Collectors.partitioningBy(sample -> sample.labels().containsKey("le")));
    var samples = new ArrayList<>(byIsBucket.getOrDefault(false, List.of()));
    samples.addAll(LatencyHistogram.toCounters(byIsBucket.getOrDefault(true, List.of())));
    return samples;
  }

  private static MetricSample parseLine(String line) {
    int space = line.lastIndexOf(' ');
    int brace = line.indexOf('{');
    var labels = new HashMap<String, String>();
    LABEL
        .matcher(line)
        .results()
        .forEach(label -> labels.put(label.group(1), unescape(label.group(2))));
    return new MetricSample(
        line.substring(0, brace < 0 ? space : brace),
        Map.copyOf(labels),
        Double.parseDouble(line.substring(space + 1)));
  }

  private static String unescape(String value) {
    return ESCAPE
        .matcher(value)
        .replaceAll(escape ->
            escape.group(1).equals("n") ? "\n" : Matcher.quoteReplacement(escape.group(1)));
  }
}
