package io.kintsugi.tool.cli.command.bucket;

import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.connection.QueryString;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi buckets retained`: lists the versions that a restore can bring back by their id.
@Command(
    name = "retained",
    description = "Lists the deleted and overwritten versions that can still be restored.")
final class RetainedVersionsCommand extends Subcommand implements Callable<Integer> {
  @Parameters(paramLabel = "BUCKET")
  private String bucket = "";

  @Option(names = "--prefix", paramLabel = "PREFIX", description = "Only these keys.")
  private @Nullable String prefix;

  @Override
  public Integer call() {
    var result = AdminApiClient.object();
    var versions = result.putArray("versions");
    var path = "/api/v1/buckets/" + AdminApiClient.escape(bucket) + "/history";
    String after = null;
    do {
      var query =
          new QueryString().add("retained", "true").add("prefix", prefix).add("after", after);
      var page = api().get(path + query);
      page.path("objects").forEach(versions::add);
      after = page.path("next").textValue();
    } while (after != null);

    var table =
        TextTable.of(versions)
            .column("KEY", "key")
            .column("VERSION", "version_id")
            .column("SIZE", version -> UnitFormat.bytes(version.path("size").asLong()))
            .column("MODIFIED", "modified")
            .column("DELETED", "deleted");
    return printTable(result, table, "No versions are retained.");
  }
}
