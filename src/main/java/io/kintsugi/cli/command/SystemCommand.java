package io.kintsugi.cli.command;

import io.kintsugi.cli.Subcommand;
import io.kintsugi.cli.output.TextTable;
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
    return printFields(api().post("/admin/system/start", body));
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Stops scanning and healing. Reads and writes continue.")
  int stop() {
    return printFields(api().post("/admin/system/stop", null));
  }

  @Command(mixinStandardHelpOptions = true, description = "Lists the verticles of the node.")
  int verticles() {
    var data = api().get("/admin/verticles");
    return printTable(data, TextTable.ofObjects(data.path("verticles")));
  }
}
