package io.kintsugi.tool.cli.command.monitoring;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.connection.QueryString;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.ValueFormat;
import io.kintsugi.tool.cli.support.CliException;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi rules`: manages and tries out alert rules.
@Command(name = "rules", mixinStandardHelpOptions = true, description = "Manages alert rules.")
public final class RulesCommand extends Subcommand implements Callable<Integer> {
  private static final String PATH = "/api/v1/monitoring/rules";
  private static final int MAX_POINTS = 1_000;

  static final class RuleOptions {
    @Parameters(paramLabel = "RULE")
    private String name = "";

    @Option(names = "--metric", description = "A name from 'kintsugi rules metrics'.")
    private @Nullable String metric;

    @Option(
        names = "--label",
        paramLabel = "NAME=VALUE",
        description = "Selects only series with this label; repeatable.")
    private @Nullable Map<String, String> labels;

    @Option(
        names = "--aggregation",
        description = "last (the default), avg, min, max, increase or rate.")
    private @Nullable String aggregation;

    @Option(
        names = "--window",
        paramLabel = "DURATION",
        description = "The period of the aggregation, 30s to 24h (default: 5m).")
    private @Nullable String window;

    @Option(names = "--above", paramLabel = "NUMBER", description = "Alerts on higher values.")
    private @Nullable Double above;

    @Option(names = "--below", paramLabel = "NUMBER", description = "Alerts on lower values.")
    private @Nullable Double below;

    @Option(
        names = "--hysteresis",
        paramLabel = "NUMBER",
        description = "How far past the threshold the value must return to clear the alert.")
    private @Nullable Double hysteresis;

    @Option(
        names = "--for",
        paramLabel = "DURATION",
        description = "How long the condition must hold before the alert fires.")
    private @Nullable String pendingFor;

    @Option(
        names = "--resolve-after",
        paramLabel = "DURATION",
        description = "How long the condition must be clear before the alert ends.")
    private @Nullable String resolveAfter;

    @Option(names = "--severity", description = "info, warning (the default) or critical.")
    private @Nullable String severity;

    @Option(
        names = "--source",
        description = "system (the default), storage, task, api, scst, tape or vtl.")
    private @Nullable String source;

    @Option(
        names = "--group-by",
        split = ",",
        paramLabel = "LABEL",
        description = "Sends separate notifications for each value of these labels.")
    private @Nullable List<String> groupBy;

    @Option(
        names = "--inhibited-by",
        split = ",",
        paramLabel = "RULE",
        description = "Rules whose alerts suppress this rule's.")
    private @Nullable List<String> inhibitedBy;

    @Option(
        names = "--title",
        description = "May contain {value}, {percent}, {duration} and {LABEL}.")
    private @Nullable String title;

    @Option(names = "--message", description = "Details of the problem.")
    private @Nullable String message;

    @Option(names = "--action", description = "What the operator should do.")
    private @Nullable String action;

    @Option(
        names = "--enabled",
        arity = "1",
        paramLabel = "true|false",
        description = "Disabling a rule resolves its alerts.")
    private @Nullable Boolean enabled;

    ObjectNode toJson() {
      if (above != null && below != null) {
        throw new CliException("USAGE", "--above and --below exclude each other");
      }
      var body =
          AdminApiClient.object()
              .put("name", name)
              .put("metric", metric)
              .put("aggregation", aggregation)
              .put("window", window)
              .put("hysteresis", hysteresis)
              .put("for", pendingFor)
              .put("resolve_after", resolveAfter)
              .put("severity", severity)
              .put("source", source)
              .put("title", title)
              .put("message", message)
              .put("action", action)
              .put("enabled", enabled);
      if (above != null) {
        body.put("comparison", "above").put("threshold", above);
      } else if (below != null) {
        body.put("comparison", "below").put("threshold", below);
      }
      MonitoringOutput.putLabels(body, "labels", labels);
      MonitoringOutput.putList(body, "group_by", groupBy);
      MonitoringOutput.putList(body, "inhibited_by", inhibitedBy);
      return body;
    }
  }

  @Override
  public Integer call() {
    return list();
  }

  @Command(mixinStandardHelpOptions = true, description = "Lists rules (the default).")
  int list() {
    var data = api().get(PATH);
    var table = new TextTable("RULE", "SEVERITY", "CONDITION", "FOR", "ENABLED");
    for (var rule : data.path("rules")) {
      table.row(
          rule.path("name").asText(),
          rule.path("severity").asText(),
          condition(rule),
          rule.path("for").asText(),
          rule.path("enabled").asBoolean() ? "yes" : "no");
    }
    return printTable(data, table);
  }

  private static String condition(JsonNode rule) {
    var series =
        rule.path("metric").asText()
            + (rule.path("labels").isEmpty()
                ? ""
                : "{" + MonitoringOutput.labels(rule.path("labels")) + "}");
    var aggregation = rule.path("aggregation").asText();
    return (aggregation.equals("last")
            ? series
            : aggregation + "(" + series + ", " + rule.path("window").asText() + ")")
        + (rule.path("comparison").asText().equals("above") ? " > " : " < ")
        + number(rule.path("threshold"));
  }

  private static String number(JsonNode value) {
    return ValueFormat.number(value.doubleValue());
  }

  @Command(mixinStandardHelpOptions = true, description = "Shows a rule.")
  int show(@Parameters(paramLabel = "RULE") String name) {
    return printFields(api().get(rulePath(name)));
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Creates a rule. Requires --metric, and --above or --below.")
  int add(@Mixin RuleOptions options) {
    var rule = api().post(PATH, options.toJson());
    return printMessage(rule, "Added rule " + options.name + ": " + condition(rule));
  }

  @Command(mixinStandardHelpOptions = true, description = "Changes the given settings of a rule.")
  int set(@Mixin RuleOptions options) {
    var rule = api().patch(rulePath(options.name), options.toJson());
    return printMessage(rule, "Changed rule " + options.name + ": " + condition(rule));
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Shows which series a new or changed rule would alert on, without storing it.")
  int test(@Mixin RuleOptions options) {
    var data = api().post(PATH + "/dry-run", options.toJson());
    var table = new TextTable("SERIES", "VALUE", "ALERT");
    for (var series : data.path("series")) {
      table.row(
          MonitoringOutput.labels(series.path("labels")),
          number(series.path("value")),
          series.path("breaching").asBoolean() ? MonitoringOutput.text(series, "title") : "-");
    }
    return root()
        .print(
            data,
            () -> {
              table.print(out(), "");
              out()
                  .printf(
                      "%d of %d series would alert.%n",
                      data.path("breaching").asInt(), data.path("selected").asInt());
            });
  }

  @Command(mixinStandardHelpOptions = true, description = "Deletes a rule and resolves its alerts.")
  int remove(@Parameters(paramLabel = "RULE") String name) {
    return printMessage(api().delete(rulePath(name)), "Removed rule " + name);
  }

  @Command(mixinStandardHelpOptions = true, description = "Gives a built-in rule its defaults.")
  int reset(@Parameters(paramLabel = "RULE") String name) {
    var rule = api().post(rulePath(name) + "/reset", AdminApiClient.object());
    return printMessage(rule, "Reset rule " + name + ": " + condition(rule));
  }

  @Command(mixinStandardHelpOptions = true, description = "Lists the metrics that rules can use.")
  int metrics() {
    var data = api().get("/api/v1/monitoring/metric-names");
    return root()
        .print(data, () -> data.path("names").forEach(name -> out().println(name.asText())));
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Summarizes a metric's recent values, to help choose a threshold.")
  int history(
      @Parameters(paramLabel = "METRIC") String metric,
      @Option(
              names = "--period",
              paramLabel = "DURATION",
              description = "At most 24h (default: 1h).")
          @Nullable String period,
      @Option(names = "--rate", description = "Shows a counter's increase per second.")
          boolean rate) {
    var query =
        new QueryString()
            .add("metric", metric)
            .add("period", period)
            .add("rate", rate)
            .add("points", MAX_POINTS);
    var data = api().get("/api/v1/monitoring/series" + query);
    var table = new TextTable("SERIES", "MIN", "MAX", "LAST");
    for (var series : data.path("series")) {
      var values = series.path("points").valueStream().map(point -> point.path(1)).toList();
      if (!values.isEmpty()) {
        var order = Comparator.comparingDouble(JsonNode::doubleValue);
        table.row(
            MonitoringOutput.labels(series.path("labels")),
            number(Collections.min(values, order)),
            number(Collections.max(values, order)),
            number(values.getLast()));
      }
    }
    return printTable(data, table, MonitoringOutput.noValues(metric));
  }

  private static String rulePath(String name) {
    return PATH + "/" + AdminApiClient.escape(name);
  }
}
