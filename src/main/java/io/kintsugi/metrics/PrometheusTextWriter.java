package io.kintsugi.metrics;

import io.kintsugi.core.Pure;
import java.util.Map;
import java.util.TreeMap;

/// Writes Prometheus text format 0.0.4.
@Pure
final class PrometheusTextWriter {
  private final StringBuilder text = new StringBuilder();
  private String family = "";

  PrometheusTextWriter family(String name, String type, String help) {
    if (family.equals(name)) {
      return this;
    }
    if (!family.isEmpty()) {
      text.append('\n');
    }
    family = name;
    text.append("# HELP ").append(name).append(' ').append(escapedHelp(help)).append('\n');
    text.append("# TYPE ").append(name).append(' ').append(type).append('\n');
    return this;
  }

  PrometheusTextWriter sample(Map<String, String> labels, double value) {
    var pairs = new StringBuilder();
    new TreeMap<>(labels)
        .forEach((name, label) ->
            pairs
                .append(pairs.isEmpty() ? "" : ",")
                .append(name)
                .append("=\"")
                .append(escaped(label))
                .append('"'));
    return sample(pairs.toString(), value);
  }

  PrometheusTextWriter sample(String labels, double value) {
    text.append(family);
    if (!labels.isEmpty()) {
      text.append('{').append(labels).append('}');
    }
    text.append(' ').append(number(value)).append('\n');
    return this;
  }

  static String number(double value) {
    if (Double.isNaN(value)) {
      return "NaN";
    }
    if (Double.isInfinite(value)) {
      return value > 0 ? "+Inf" : "-Inf";
    }
    return value == Math.rint(value) && Math.abs(value) < Long.MAX_VALUE
        ? Long.toString((long) value)
        : Double.toString(value);
  }

  private static String escaped(String label) {
    return label.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n");
  }

  private static String escapedHelp(String help) {
    return help.replace("\\", "\\\\").replace("\n", "\\n");
  }

  String with(String others) {
    return others.isEmpty() ? text.toString() : text + "\n" + others;
  }
}
