package io.kintsugi.tool.cli.command.maintenance;

import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/// `kintsugi system`: starts and stops background scanning and healing, and lists the verticles.
@Command(
    name = "system",
    mixinStandardHelpOptions = true,
    synopsisSubcommandLabel = "COMMAND",
    description = "Starts and stops scanning and healing.")
public final class SystemCommand extends Subcommand {
  @Command(
      mixinStandardHelpOptions = true,
      description = "Starts scanning and healing, or updates their settings.")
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

  @Command(
      mixinStandardHelpOptions = true,
      description = "Stops scanning and healing. Reads and writes continue.")
  int stop() {
    return printMessage(
        api().post("/admin/system/stop", null),
        "Scanning and healing are stopped. Resume them with 'kintsugi system start'.");
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Lists the components (Vert.x verticles) of the node.")
  int verticles() {
    var data = api().get("/admin/verticles");
    return printTable(data, TextTable.ofObjects(data.path("verticles")));
  }
}
