package io.kintsugi.tool.cli.command.monitoring;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.connection.QueryString;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi alerts`: lists, creates, acknowledges and resolves alerts.
@Command(name = "alerts", mixinStandardHelpOptions = true, description = "Manages alerts.")
public final class AlertsCommand extends Subcommand implements Callable<Integer> {
  private static final String PATH = "/api/v1/monitoring/alerts";

  static final class AlertFilter {
    @Option(
        names = "--state",
        description = "pending, firing (the default), resolved, or all for the last two.")
    private String state = "firing";

    @Option(names = "--severity", description = "info, warning or critical.")
    private @Nullable String severity;

    @Option(names = "--source", description = "system, storage, task, api, scst, tape or vtl.")
    private @Nullable String source;

    @Option(
        names = "--acknowledged",
        arity = "1",
        paramLabel = "true|false",
        description = "Filters by acknowledgement.")
    private @Nullable Boolean acknowledged;

    @Option(names = "--rule", description = "The rule that raised the alert.")
    private @Nullable String rule;

    @Option(
        names = "--resource",
        paramLabel = "ID",
        description = "The origin, node or other resource concerned.")
    private @Nullable String resource;

    @Option(names = "--limit", description = "The number of alerts to list (default: 100).")
    private @Nullable Integer limit;

    @Option(names = "--after", paramLabel = "ALERT", description = "Continues after this alert.")
    private @Nullable String after;

    QueryString toQuery() {
      return new QueryString()
          .add("state", state.equals("all") ? null : state)
          .add("severity", severity)
          .add("source", source)
          .add("acknowledged", acknowledged)
          .add("rule", rule)
          .add("resource_id", resource)
          .add("limit", limit)
          .add("after", after);
    }
  }

  @Override
  public Integer call() {
    return list(new AlertFilter());
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Lists alerts, newest first (the default).")
  int list(@Mixin AlertFilter filter) {
    var data = api().get(PATH + filter.toQuery());
    if (data.path("alerts").isEmpty()) {
      return printMessage(data, filter.state.equals("firing") ? "No firing alerts." : "No alerts.");
    }
    var table = new TextTable("ALERT", "SEVERITY", "STATE", "SINCE", "TITLE");
    for (var alert : data.path("alerts")) {
      table.row(
          alert.path("id").asText(),
          alert.path("severity").asText(),
          state(alert),
          alert.path("created_at").asText(),
          MonitoringOutput.text(alert, "title"));
    }
    return root()
        .print(
            data,
            () -> {
              table.print(out(), "");
              if (data.hasNonNull("next_after")) {
                out()
                    .println(
                        "More alerts follow; continue with --after "
                            + data.path("next_after").asText());
              }
            });
  }

  private static String state(JsonNode alert) {
    return alert.path("state").asText()
        + (alert.path("acknowledged").asBoolean() ? ", acknowledged" : "")
        + (alert.hasNonNull("silenced_by") ? ", silenced" : "")
        + (alert.hasNonNull("inhibited_by") ? ", inhibited" : "")
        + (alert.path("no_data").asBoolean() ? ", no data" : "");
  }

  @Command(mixinStandardHelpOptions = true, description = "Shows an alert and what to do about it.")
  int show(@Parameters(paramLabel = "ALERT") String id) {
    return printFields(api().get(alertPath(id)));
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Raises an alert that fires until it is resolved by hand.")
  int add(
      @Parameters(paramLabel = "TITLE") String title,
      @Option(
              names = "--severity",
              paramLabel = "SEVERITY",
              description = "info, warning (the default) or critical.")
          @Nullable String severity,
      @Option(
              names = "--source",
              paramLabel = "SOURCE",
              description = "system (the default), storage, task, api, scst, tape or vtl.")
          @Nullable String source,
      @Option(names = "--message", paramLabel = "TEXT", description = "Details of the problem.")
          @Nullable String message,
      @Option(names = "--label", paramLabel = "NAME=VALUE", description = "A label; repeatable.")
          @Nullable Map<String, String> labels) {
    var body =
        AdminApiClient.object()
            .put("title", title)
            .put("severity", severity)
            .put("source", source)
            .put("message", message);
    MonitoringOutput.putLabels(body, "labels", labels);
    return report("Raised", api().post(PATH, body));
  }

  @Command(mixinStandardHelpOptions = true, description = "Stops the reminders for an alert.")
  int acknowledge(@Parameters(paramLabel = "ALERT") String id) {
    return report("Acknowledged", api().post(alertPath(id) + "/acknowledge", null));
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Ends an alert. Its rule raises a new one if the problem persists.")
  int resolve(@Parameters(paramLabel = "ALERT") String id) {
    return report("Resolved", api().post(alertPath(id) + "/resolve", null));
  }

  private int report(String verb, JsonNode alert) {
    return printMessage(alert, verb + " alert " + alert.path("id").asText());
  }

  private static String alertPath(String id) {
    return PATH + "/" + AdminApiClient.escape(id);
  }
}
