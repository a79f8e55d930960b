package io.kintsugi.tool.cli.command.pool;

import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/// `kintsugi logging`: shows and changes log levels at runtime.
@Command(
    name = "logging",
    mixinStandardHelpOptions = true,
    description = "Shows and sets the log level of each feature.")
public final class LoggingCommand extends Subcommand implements Callable<Integer> {
  @Option(
      names = "--set",
      paramLabel = "FEATURE=LEVEL",
      description = "Sets a level: trace, debug, info, warn, error or off.")
  private @Nullable Map<String, String> changes;

  @Override
  public Integer call() {
    var api = api();
    var body = AdminApiClient.object();
    if (changes != null) {
      var levels = body.putObject("levels");
      changes.forEach(levels::put);
    }
    var data = changes == null ? api.get("/admin/logging") : api.put("/admin/logging", body, null);
    var table = new TextTable("FEATURE", "LEVEL");
    for (var level : data.path("levels").properties()) {
      table.row(level.getKey(), level.getValue().asText());
    }
    return printTable(data, table);
  }
}
