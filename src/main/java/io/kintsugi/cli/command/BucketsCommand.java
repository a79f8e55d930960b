package io.kintsugi.cli.command;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.cli.AdminApiClient;
import io.kintsugi.cli.CliException;
import io.kintsugi.cli.Subcommand;
import io.kintsugi.cli.output.TextTable;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi buckets`: lists, creates and configures buckets.
@Command(
    name = "buckets",
    mixinStandardHelpOptions = true,
    description = "Lists, creates and configures buckets.")
public final class BucketsCommand extends Subcommand implements Callable<Integer> {
  @Parameters(arity = "0..1", paramLabel = "BUCKET", description = "The bucket to show or change.")
  private @Nullable String name;

  @Option(
      names = "--layout",
      paramLabel = "K+M",
      description = "Data and parity shards. Existing objects are re-encoded.")
  private @Nullable String layout;

  @Option(names = "--class", description = "critical, important or standard.")
  private @Nullable String bucketClass;

  @Option(names = "--strategy", description = "Placement strategy, such as RoundRobin.")
  private @Nullable String strategy;

  @Option(
      names = "--versioning",
      description = "Enabled (keeps overwritten and deleted objects) or Suspended.")
  private @Nullable String versioning;

  @Override
  public Integer call() {
    var changes = changes();
    if (name == null && !changes.isEmpty()) {
      throw new CliException("USAGE", "specify the bucket to change");
    }
    var path = "/api/v1/buckets" + (name == null ? "" : "/" + AdminApiClient.escape(name));
    var data = changes.isEmpty() ? api().get(path) : api().put(path, changes, null);
    var table = new TextTable("BUCKET", "LAYOUT", "CLASS", "STRATEGY", "VERSIONING", "WARNING");
    for (var bucket : name == null ? data.path("buckets") : List.of(data)) {
      table.row(
          bucket.path("name").asText(),
          formatLayout(bucket.path("layout")),
          bucket.path("class").asText("-"),
          bucket.path("strategy").asText("-"),
          bucket.hasNonNull("versioning") ? bucket.path("versioning").asText() : "-",
          bucket.hasNonNull("warning") ? bucket.path("warning").asText() : "-");
    }
    return printTable(data, table);
  }

  private JsonNode changes() {
    var body = AdminApiClient.object();
    if (layout != null) {
      var parts = layout.split("\\+", -1);
      if (parts.length != 2 || !parts[0].matches("\\d{1,2}") || !parts[1].matches("\\d{1,2}")) {
        throw new CliException(
            "USAGE", "invalid layout '" + layout + "'; expected K+M, such as 6+2");
      }
      body.putObject("layout")
          .put("k", Integer.parseInt(parts[0]))
          .put("m", Integer.parseInt(parts[1]));
    }
    if (bucketClass != null) {
      body.put("class", bucketClass);
    }
    if (strategy != null) {
      body.put("strategy", strategy);
    }
    if (versioning != null) {
      body.put("versioning", versioning);
    }
    return body;
  }

  /// Formats a layout as `k+m`.
  public static String formatLayout(JsonNode layout) {
    return layout.isObject()
        ? layout.path("k").asText() + "+" + layout.path("m").asText()
        : layout.asText("-");
  }
}
