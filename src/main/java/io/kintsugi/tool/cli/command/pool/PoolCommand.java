package io.kintsugi.tool.cli.command.pool;

import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.command.maintenance.PolicyCommand;
import io.kintsugi.tool.cli.command.status.PlanCommand;
import io.kintsugi.tool.cli.connection.QueryString;
import io.kintsugi.tool.cli.output.TextTable;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi pool`: shows and changes the settings that apply to all origins.
@Command(
    name = "pool",
    subcommands = PlanCommand.class,
    description = "Shows and changes placement settings, and plans capacity.")
public final class PoolCommand extends Subcommand implements Callable<Integer> {
  private static final String PATH = "/api/v1/pool";

  @Override
  public Integer call() {
    return show();
  }

  @Command(description = "Shows the settings (the default).")
  int show() {
    // The origins command shows the backends.
    return printFields(api().get(PATH), "backends");
  }

  @Command(description = "Changes settings: 'set strategy=LeastLoaded auto_failover=true'.")
  int set(@Parameters(arity = "1..*", paramLabel = "FIELD=VALUE") Map<String, String> fields) {
    return printFields(api().patch(PATH, PolicyCommand.parseChanges(fields)));
  }

  @Command(description = "Explains where new shards would be placed.")
  int explain(
      @Option(names = "--size", description = "Size of each shard, such as 4MB.")
          @Nullable String size,
      @Option(names = "--count", description = "Number of shards.") @Nullable Integer count,
      @Option(names = "--strategy", description = "Default: the pool's strategy.")
          @Nullable String strategy,
      @Option(names = "--key", description = "The key that ConsistentHash places by.")
          @Nullable String key,
      @Option(
              names = "--storage-class",
              paramLabel = "CLASS",
              description = "Default: the origins of all classes.")
          @Nullable String storageClass) {
    var query =
        new QueryString()
            .add("size", size)
            .add("count", count)
            .add("strategy", strategy)
            .add("key", key)
            .add("storage_class", storageClass);
    var data = api().get(PATH + "/explain" + query);
    return printResult(
        data,
        () -> {
          println("strategy " + data.path("strategy").asText());
          TextTable.ofObjects(data.path("origins")).print(out(), "");
          if (data.hasNonNull("refused")) {
            println("REFUSED: " + data.path("refused").asText());
          }
        });
  }
}
