package io.kintsugi.cli.command;

import io.kintsugi.cli.KintsugiCli;
import io.kintsugi.cli.output.TextTable;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/// `kintsugi status`: shows the health of the node and its subsystems.
@Command(
    name = "status",
    mixinStandardHelpOptions = true,
    description = "Shows the health of the node and its subsystems.")
public final class StatusCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Override
  public Integer call() {
    var root = KintsugiCli.of(java.util.Objects.requireNonNull(spec));
    var data = root.api().get("/status/health");
    return root.print(
        data,
        () -> {
          var out = root.out();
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
