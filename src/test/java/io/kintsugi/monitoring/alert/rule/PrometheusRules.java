package io.kintsugi.monitoring.alert.rule;

import static java.util.stream.Collectors.joining;

import io.kintsugi.contract.alert.AlertRule;
import io.kintsugi.contract.alert.Comparison;
import io.vertx.core.json.Json;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Translates the built-in alert rules into a group of Prometheus rules.
///
/// Every node reports the state of the whole store, so a rule takes the worst value among the
/// nodes. `resolveAfterMillis` is not translated, since older versions of Prometheus reject
/// `keep_firing_for`.
public final class PrometheusRules {
  /// Starts the generated part of `rules.yml`.
  static final String HEADER =
      "  # PrometheusRulesTest generates the rest of this file from alert-rules.toml.\n";

  private static final Pattern PLACEHOLDER = Pattern.compile("\\{(\\w+)}");

  /// The placeholders of an [AlertTemplate] that are not labels.
  private static final Map<String, String> VALUES =
      Map.of(
          "value", "{{ $value | humanize }}",
          "percent", "{{ $value | humanizePercentage }}",
          "duration", "{{ $value | humanizeDuration }}",
          "size", "{{ $value | humanize1024 }}B",
          "reason", "`kintsugi system health` shows the reason.");

  /// `database_up` is not exported. `KintsugiCatalogUnavailable` takes the place of its rule.
  private final List<AlertRule> rules =
      BuiltInRules.load().stream()
          .filter(rule -> !rule.name().equals(BuiltInRules.DATABASE_DOWN))
          .toList();

  /// Returns the built-in rules that Prometheus can evaluate.
  public List<AlertRule> rules() {
    return rules;
  }

  public static String alertName(AlertRule rule) {
    return "Kintsugi" + rule.name();
  }

  /// Returns the labels that tell the alerts of a rule apart: those that it selects or prints.
  public static Set<String> labels(AlertRule rule) {
    var labels = new TreeSet<>(rule.selector().labels().keySet());
    PLACEHOLDER
        .matcher(rule.title() + rule.message() + rule.action())
        .results()
        .forEach(placeholder -> labels.add(placeholder.group(1)));
    labels.removeAll(VALUES.keySet());
    return labels;
  }

  String render() {
    return HEADER
        + "  - name: kintsugi-built-in\n    rules:\n"
        + rules.stream().map(this::render).collect(joining("\n"));
  }

  private String render(AlertRule rule) {
    return """
          - alert: %s
            expr: |
              %s
            for: %s
            labels: {severity: %s}
            annotations:
              summary: %s
              description: %s
    """
        .formatted(
            alertName(rule),
            condition(rule) + inhibitions(rule),
            duration(Duration.ofMillis(rule.forMillis())),
            rule.severity().label(),
            template(rule.title()),
            template(rule.message() + " " + rule.action()));
  }

  private static String condition(AlertRule rule) {
    var threshold = BigDecimal.valueOf(rule.threshold());
    if (rule.hysteresis() == 0) {
      return comparison(rule, threshold);
    }
    return """
    (%s
              or %s
              and on (%s) ALERTS{alertname="%s", alertstate="firing"})\
    """
        .formatted(
            comparison(rule, threshold),
            comparison(rule, clearingValue(rule)),
            grouping(rule),
            alertName(rule));
  }

  /// Returns the value at which a firing alert ends.
  public static BigDecimal clearingValue(AlertRule rule) {
    var margin = BigDecimal.valueOf(rule.hysteresis());
    return BigDecimal.valueOf(rule.threshold())
        .add(rule.comparison() == Comparison.ABOVE ? margin.negate() : margin);
  }

  private static String comparison(AlertRule rule, BigDecimal threshold) {
    var selector = rule.selector();
    if (selector.windowMillis() != 0) {
      throw new IllegalArgumentException("Cannot translate the window of rule " + rule.name());
    }
    var matchers =
        new TreeMap<>(selector.labels())
            .entrySet().stream()
                .map(label -> label.getKey() + "=\"" + label.getValue() + "\"")
                .collect(joining(", "));
    boolean above = rule.comparison() == Comparison.ABOVE;
    return "%s by (%s) (kintsugi_%s%s) %s %s"
        .formatted(
            above ? "max" : "min",
            grouping(rule),
            selector.metric(),
            matchers.isEmpty() ? "" : "{" + matchers + "}",
            above ? ">" : "<",
            threshold.stripTrailingZeros().toPlainString());
  }

  /// Omits an inhibitor with a label that the rule lacks, since it might concern something else.
  private String inhibitions(AlertRule rule) {
    var namesByGrouping = new TreeMap<String, List<String>>();
    for (var other : rules) {
      if (rule.inhibitedBy().contains(other.name()) && labels(rule).containsAll(labels(other))) {
        namesByGrouping.computeIfAbsent(grouping(other), _ -> new ArrayList<>()).add(other.name());
      }
    }
    return namesByGrouping.entrySet().stream()
        .map(group ->
            "\n          unless on (%s) ALERTS{alertname=~\"Kintsugi(%s)\"}"
                .formatted(group.getKey(), String.join("|", group.getValue())))
        .collect(joining());
  }

  private static String grouping(AlertRule rule) {
    return "job" + labels(rule).stream().map(label -> ", " + label).collect(joining());
  }

  private static String duration(Duration duration) {
    return duration.toSecondsPart() == 0 ? duration.toMinutes() + "m" : duration.toSeconds() + "s";
  }

  /// Returns a JSON string, which is also valid YAML.
  private static String template(String text) {
    return Json.encode(
        PLACEHOLDER
            .matcher(text)
            .replaceAll(placeholder -> {
              var name = placeholder.group(1);
              return Matcher.quoteReplacement(
                  VALUES.getOrDefault(name, "{{ $labels." + name + " }}"));
            }));
  }
}
