package io.kintsugi.tool.cli.command.status;

import io.kintsugi.tool.cli.command.CommandContext;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;

/// `kintsugi health`: shows the health of each component, with an exit code for scripts.
@Command(
    name = "health",
    mixinStandardHelpOptions = true,
    description = "Shows component health; fails if the node is unhealthy.")
public final class HealthCommand extends Subcommand implements Callable<Integer> {
  @Override
  public Integer call() {
    var data = api().getHealth("/api/v1/health");
    var status = data.path("status").asText();
    var table = new TextTable("COMPONENT", "STATUS", "MESSAGE").row("overall", status, "-");
    for (var component : data.path("components").properties()) {
      var health = component.getValue();
      table.row(
          component.getKey(), health.path("status").asText(), health.path("message").asText("-"));
    }
    data.path("absent").forEach(name -> table.row(name.asText(), "absent", "-"));
    printTable(data, table);
    return status.equals("healthy") || status.equals("degraded")
        ? CommandContext.EXIT_OK
        : CommandContext.EXIT_FAILED;
  }
}
