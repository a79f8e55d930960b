package io.kintsugi.tool.cli.command.monitoring;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.connection.QueryString;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.ValueFormat;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi metrics`: shows the node's metrics.
@Command(
    name = "metrics",
    subcommands = WorkersCommand.class,
    description = "Shows metrics, and manages the workers that store them.")
public final class MetricsCommand extends Subcommand implements Callable<Integer> {
  @Override
  public Integer call() {
    return list(null, null);
  }

  @Command(description = "Lists metrics over a period (the default).")
  int list(
      @Parameters(paramLabel = "METRIC", arity = "0..*", description = "Default: all.")
          @Nullable List<String> names,
      @Option(names = "--period", description = "Such as 1h or 24h.") @Nullable String period) {
    var query =
        new QueryString()
            .add("period", period)
            .add("metrics", names == null ? null : String.join(",", names));
    var data = api().get("/metrics/system" + query);
    var table = new TextTable("METRIC", "VALUE");
    for (var metric : data.path("metrics").properties()) {
      table.row(
          metric.getKey(), ValueFormat.format(metric.getKey(), metric.getValue().path("value")));
    }
    return printTable(data, table);
  }

  @Command(description = "Shows current system, storage, task, API and hardware metrics.")
  int show() {
    var data = api().get("/api/v1/monitoring/metrics");
    var table = new TextTable("GROUP", "METRIC", "VALUE");
    for (var group : data.properties()) {
      for (var field : group.getValue().properties()) {
        if (!field.getValue().asText().equals("present")) {
          table.row(
              group.getKey(), field.getKey(), ValueFormat.format(field.getKey(), field.getValue()));
        }
      }
    }
    return printTable(data, table);
  }

  @Command(description = "Prints all metrics in Prometheus text format.")
  int export() {
    var text = api().getText("/metrics/prometheus");
    return printResult(AdminApiClient.object().put("prometheus", text), () -> out().print(text));
  }

  @Command(description = "Lists the metrics that have a history, which alert rules can use.")
  int names() {
    var data = api().get("/api/v1/monitoring/metric-names");
    return printResult(data, () -> data.path("names").forEach(name -> println(name.asText())));
  }

  @Command(description = "Shows the history of a metric.")
  int history(
      @Parameters(paramLabel = "METRIC", description = "A Prometheus name.") String metric,
      @Option(names = "--period", description = "Up to 24h; default: 1h.") @Nullable String period,
      @Option(
              names = "--points",
              defaultValue = "12",
              description = "Points per series; default: 12.")
          int points,
      @Option(
              names = "--label",
              paramLabel = "NAME=VALUE",
              description = "Selects series; repeatable.")
          @Nullable List<String> labels,
      @Option(names = "--rate", description = "Shows a counter's increase per second.")
          boolean rate) {
    var query =
        new QueryString()
            .add("metric", metric)
            .add("period", period)
            .add("points", points)
            .add("rate", rate)
            .add("labels", labels == null ? null : String.join(",", labels));
    var data = api().get("/api/v1/monitoring/series" + query);
    var table = new TextTable("LABELS", "TIME", "VALUE");
    for (var series : data.path("series")) {
      for (var point : series.path("points")) {
        var time = Instant.ofEpochSecond(point.path(0).asLong() / 1000);
        table.row(
            MonitoringOutput.labels(series.path("labels")),
            time.toString(),
            ValueFormat.format(rate ? metric + "_per_second" : metric, point.path(1)));
      }
    }
    if (data.path("truncated").asBoolean()) {
      err().println("kintsugi: more series match; select some with --label");
    }
    return printTable(
        data,
        table,
        "No values of " + metric + " in this period. 'kintsugi metrics names' lists the names.");
  }

  @Command(description = "Aggregates a stored metric. Kintsugi's own are named kintsugi.METRIC.")
  int query(
      @Parameters(index = "0", paramLabel = "METRIC") String metric,
      @Parameters(
              index = "1..*",
              paramLabel = "NAME=VALUE",
              description =
                  "from, to, window, rolling, tags, hosts, datacenters, agg, group_by, order_by, limit.")
          @Nullable Map<String, String> parameters) {
    var query = new QueryString().add("metric", metric);
    if (parameters != null) {
      parameters.forEach(query::add);
    }
    var data = api().get("/aggregate" + query);
    var table = new TextTable("GROUP", "WINDOW", "VALUES");
    addAggregates(table, "all", data.path("aggregations"), data.path("windows"));
    for (var field : data.properties()) {
      if (field.getKey().startsWith("by_")) {
        for (var group : field.getValue().properties()) {
          addAggregates(table, group.getKey(), group.getValue(), group.getValue().path("windows"));
        }
      }
    }
    if (data.path("is_partial").asBoolean()) {
      table.row("PARTIAL", "-", "workers are down, so samples may be missing");
    }
    return printTable(data, table);
  }

  private static void addAggregates(
      TextTable table, String group, JsonNode total, JsonNode windows) {
    table.row(group, "-", formatAggregates(total));
    windows.forEach(
        window -> table.row(group, window.path("start").asText(), formatAggregates(window)));
  }

  private static String formatAggregates(JsonNode values) {
    return values.properties().stream()
        .filter(field -> field.getValue().isNumber())
        .map(field -> field.getKey() + "=" + ValueFormat.number(field.getValue().doubleValue()))
        .collect(Collectors.joining(" "));
  }
}
