package io.kintsugi.tool.cli.command.bucket;

import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.connection.QueryString;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.output.ValueFormat;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi replication kept`: lists and discards the writes that only this site had.
@Command(
    name = "kept",
    description = "Lists the writes that only this site had. S3 reads them by their version id.")
final class KeptVersionsCommand extends Subcommand implements Callable<Integer> {
  private static final String PATH = ReplicationCommand.PATH + "/kept";

  @Option(names = "--bucket", paramLabel = "NAME", description = "Only this bucket.")
  @Nullable String bucket;

  @Option(names = "--after", paramLabel = "POSITION", description = "Continues a long list.")
  long after;

  @Override
  public Integer call() {
    var page = api().get(PATH + new QueryString().add("bucket", bucket).add("after", after));
    var table =
        TextTable.of(page.path("versions"))
            .column("BUCKET", "bucket")
            .column("KEY", "key")
            .column("VERSION", "version_id")
            .column(
                "SIZE",
                row -> row.hasNonNull("etag") ? ValueFormat.bytes(row.path("size"), "") : "marker")
            .column("WRITTEN", "modified_at")
            .column("LOCKED", "locked");
    int exitCode = printTable(page, table, "No versions are kept.");
    if (page.hasNonNull("next")) {
      err().println("There are more. Add --after " + page.path("next"));
    }
    return exitCode;
  }

  @Command(description = "Gives up kept versions. Those past the soft-delete period are destroyed.")
  int discard(
      @Parameters(paramLabel = "BUCKET") String name,
      @Parameters(paramLabel = "VERSION", description = "A version id, or all.") String version) {
    var body = AdminApiClient.object().put("bucket", name);
    body.put("version_id", version.equals("all") ? null : version);
    long discarded = 0;
    long locked = 0;
    do {
      var page = api().post(PATH + "/discard", body);
      discarded += page.path("discarded").asLong();
      locked += page.path("locked").asLong();
      body.set("after", page.get("next"));
    } while (body.hasNonNull("after"));
    var remainder = locked == 0 ? "" : " Object Lock still protects " + locked + ".";
    printMessage(
        AdminApiClient.object().put("discarded", discarded).put("locked", locked),
        "Discarded " + UnitFormat.count(discarded, "version") + "." + remainder);
    return exitCodeFor(locked == 0);
  }
}
