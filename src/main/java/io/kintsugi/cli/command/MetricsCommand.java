package io.kintsugi.cli.command;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.cli.AdminApiClient;
import io.kintsugi.cli.QueryString;
import io.kintsugi.cli.Subcommand;
import io.kintsugi.cli.output.TextTable;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi metrics`: shows the node's metrics.
@Command(name = "metrics", mixinStandardHelpOptions = true, description = "Shows metrics.")
public final class MetricsCommand extends Subcommand implements Callable<Integer> {
  @Override
  public Integer call() {
    return list(null, null);
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Lists metrics over a period (the default).")
  int list(
      @Parameters(paramLabel = "METRIC", arity = "0..*", description = "Default: all.")
          @Nullable List<String> names,
      @Option(names = "--period", description = "Such as 1h or 24h.") @Nullable String period) {
    var query =
        new QueryString()
            .add("period", period)
            .add("metrics", names == null ? null : String.join(",", names));
    var data = api().get("/metrics/system" + query);
    var table = new TextTable("METRIC", "VALUE");
    addRows(table, "", data.path("metrics"));
    return printTable(data, table);
  }

  @Command(
      mixinStandardHelpOptions = true,
      description = "Prints all metrics in Prometheus text format.")
  int export() {
    var text = api().getText("/metrics/prometheus");
    return root().print(AdminApiClient.object().put("prometheus", text), () -> out().print(text));
  }

  /// Adds a row for each value below `node`, named by its dotted path.
  private static void addRows(TextTable table, String prefix, JsonNode node) {
    for (var field : node.properties()) {
      var name = prefix + field.getKey();
      var value = field.getValue();
      if (value.isObject()) {
        addRows(table, name + ".", value);
      } else {
        table.row(name, value.isArray() ? value.toString() : value.asText("-"));
      }
    }
  }
}
