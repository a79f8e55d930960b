package io.kintsugi.tool.cli.command.maintenance;

import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.command.access.AuditCommand;
import io.kintsugi.tool.cli.command.status.SafetyExitCode;
import io.kintsugi.tool.cli.command.status.StatusCommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/// `kintsugi system`: inspects the node, and starts and stops background scanning and healing.
@Command(
    name = "system",
    subcommands = AuditCommand.class,
    description = "Inspects the node, and starts and stops scanning and healing.")
public final class SystemCommand extends Subcommand {
  @Command(description = "Starts scanning and healing, or updates their settings.")
  int start(
      @Option(
              names = "--set",
              paramLabel = "FIELD=VALUE",
              description = "Changes a setting, such as heal.max_workers=4.")
          @Nullable Map<String, String> changes) {
    var body = PolicyCommand.parseFields(changes == null ? Map.of() : changes);
    return printMessage(
        api().post("/admin/system/start", body), "Scanning and healing are running.");
  }

  @Command(description = "Stops scanning and healing. Reads and writes continue.")
  int stop() {
    return printMessage(
        api().post("/admin/system/stop", null),
        "Scanning and healing are stopped. Resume them with 'kintsugi system start'.");
  }

  @Command(description = "Lists the components (Vert.x verticles) of the node.")
  int verticles() {
    var data = api().get("/admin/verticles");
    return printTable(data, TextTable.ofObjects(data.path("verticles")));
  }

  @Command(description = "Shows component health; fails if the node is unhealthy.")
  int health() {
    var data = SafetyExitCode.fetchHealth(() -> api().getHealth("/api/v1/health"));
    var status = data.path("status").asText();
    var table = new TextTable("COMPONENT", "STATUS", "MESSAGE").row("overall", status, "-");
    for (var component : data.path("components").properties()) {
      var health = component.getValue();
      table.row(
          component.getKey(), health.path("status").asText(), health.path("message").asText("-"));
    }
    data.path("absent").forEach(name -> table.row(name.asText(), "absent", "-"));
    if (!root().json()) {
      StatusCommand.printSafety(out(), data);
      out().println();
    }
    printTable(data, table);
    int outcome = exitCodeFor(status.equals("healthy") || status.equals("degraded"));
    return SafetyExitCode.of(data, outcome);
  }

  @Command(description = "Shows the state of the catalog and its journal.")
  int catalog() {
    return printFields(api().get("/admin/catalog"));
  }

  @Command(description = "Shows statistics of the offline cache.")
  int cache() {
    return printFields(api().get("/api/v1/cache"));
  }

  @Command(description = "Shows and sets the log level of each feature.")
  int logging(
      @Option(
              names = "--set",
              paramLabel = "FEATURE=LEVEL",
              description = "Sets a level: trace, debug, info, warn, error or off.")
          @Nullable Map<String, String> changes) {
    var body = AdminApiClient.object();
    if (changes != null) {
      changes.forEach(body.putObject("levels")::put);
    }
    var data =
        changes == null ? api().get("/admin/logging") : api().put("/admin/logging", body, null);
    var table = new TextTable("FEATURE", "LEVEL");
    for (var level : data.path("levels").properties()) {
      table.row(level.getKey(), level.getValue().asText());
    }
    return printTable(data, table);
  }
}
