package io.kintsugi.cli.command;

import io.kintsugi.cli.Subcommand;
import io.kintsugi.cli.output.TextTable;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;

/// `kintsugi status`: shows the health of the node and its subsystems.
@Command(
    name = "status",
    mixinStandardHelpOptions = true,
    description = "Shows the health of the node and its subsystems.")
public final class StatusCommand extends Subcommand implements Callable<Integer> {
  @Override
  public Integer call() {
    var data = api().get("/status/health");
    return root()
        .print(
            data,
            () -> {
              var out = out();
              out.printf(
                  "%s  version %s  up %s s%n",
                  data.path("status").asText(),
                  data.path("version").asText("-"),
                  data.path("uptime_seconds").asText("-"));
              var table = new TextTable("SUBSYSTEM", "STATUS", "LAST CHECK", "ERROR");
              for (var subsystem : data.path("subsystems").properties()) {
                var state = subsystem.getValue();
                table.row(
                    subsystem.getKey(),
                    state.path("status").asText(),
                    state.path("last_check").asText("-"),
                    state.path("error_message").asText("-").replace("null", "-"));
              }
              table.print(out, "  ");
            });
  }
}
