package io.kintsugi.tool.cli.command.monitoring;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.command.CollectionCommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.connection.QueryString;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi alerts`: lists, creates, acknowledges and resolves alerts.
@Command(
    name = "alerts",
    subcommands = {RulesCommand.class, SilencesCommand.class, ChannelsCommand.class},
    description = "Manages alerts and their rules, silences and channels.")
public final class AlertsCommand extends CollectionCommand {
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

  public AlertsCommand() {
    super("/api/v1/monitoring/alerts");
  }

  @Override
  protected int list() {
    return list(new AlertFilter());
  }

  @Command(description = "Lists alerts, urgent and new ones first (the default).")
  int list(@Mixin AlertFilter filter) {
    var data = api().get(path() + filter.toQuery());
    if (data.path("alerts").isEmpty()) {
      return printMessage(data, filter.state.equals("firing") ? "No firing alerts." : "No alerts.");
    }
    var table =
        TextTable.of(data.path("alerts"))
            .column("ALERT", "id")
            .column("SEVERITY", "severity")
            .column("STATE", AlertsCommand::state)
            .column("SINCE", "created_at")
            .column("TITLE", "title");
    return printResult(
        data,
        () -> {
          table.print(out(), "");
          if (data.hasNonNull("next_after")) {
            println(
                "More alerts follow; continue with --after " + data.path("next_after").asText());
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

  @Command(description = "Shows an alert and what to do about it.")
  int show(@Parameters(paramLabel = "ALERT") String id) {
    return printFields(api().get(path(id)));
  }

  @Command(description = "Raises an alert that fires until it is resolved by hand.")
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
    return report("Raised", api().post(path(), body));
  }

  @Command(description = "Stops the reminders for an alert.")
  int acknowledge(@Parameters(paramLabel = "ALERT") String id) {
    return report("Acknowledged", api().post(path(id) + "/acknowledge", null));
  }

  @Command(description = "Ends an alert. Its rule raises a new one if the problem persists.")
  int resolve(@Parameters(paramLabel = "ALERT") String id) {
    return report("Resolved", api().post(path(id) + "/resolve", null));
  }

  private int report(String verb, JsonNode alert) {
    return printMessage(alert, verb + " alert " + alert.path("id").asText());
  }
}
