package io.kintsugi.tool.cli.command.monitoring;

import io.kintsugi.tool.cli.command.CollectionCommand;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.ArrayList;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/// `kintsugi metrics workers`: lists and removes analytics workers.
@Command(name = "workers", description = "Manages analytics workers.")
public final class WorkersCommand extends CollectionCommand {
  public WorkersCommand() {
    super("/api/v1/analytics/workers");
  }

  @Override
  @Command(description = "Lists the workers (the default).")
  protected int list() {
    var data = api().get(path());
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

  @Command(description = "Moves a worker's replicas to the others.")
  int remove(@Parameters(paramLabel = "ID") String id) {
    return printMessage(
        api().delete(path(id)),
        "Worker "
            + id
            + " is leaving. Stop it once 'kintsugi metrics workers' no longer lists it.");
  }
}
