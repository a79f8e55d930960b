package io.kintsugi.tool.cli.command.monitoring;

import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.ArrayList;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/// `kintsugi workers`: lists and removes analytics workers.
@Command(
    name = "workers",
    mixinStandardHelpOptions = true,
    description = "Manages analytics workers.")
public final class WorkersCommand extends Subcommand implements Callable<Integer> {
  private static final String PATH = "/api/v1/analytics/workers";

  @Override
  public Integer call() {
    return list();
  }

  @Command(mixinStandardHelpOptions = true, description = "Lists the workers (the default).")
  int list() {
    var data = api().get(PATH);
    var table = new TextTable("ID", "STATUS", "SIZE", "FREE", "PARTITIONS");
    for (var worker : data.path("workers")) {
      var roles = new ArrayList<String>();
      worker
          .path("partitions")
          .forEach(one -> roles.add(one.path("partition") + ":" + one.path("role").asText()));
      table.row(
          worker.path("id").asText(),
          worker.path("status").asText(),
          worker.path("total_size").asText("-"),
          worker.path("free_space").asText("-"),
          String.join(" ", roles));
    }
    return printTable(data, table, "No workers.");
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Moves a worker's replicas to the others.")
  int remove(@Parameters(paramLabel = "ID") String id) {
    return printMessage(
        api().delete(PATH + "/" + AdminApiClient.escape(id)),
        "Worker " + id + " is leaving. Stop it once 'kintsugi workers' no longer lists it.");
  }
}
