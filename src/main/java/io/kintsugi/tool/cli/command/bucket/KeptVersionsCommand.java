package io.kintsugi.tool.cli.command.bucket;

import com.fasterxml.jackson.databind.JsonNode;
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
    description = "Lists the writes that only this site had, and what a rejoin has overwritten.")
final class KeptVersionsCommand extends Subcommand implements Callable<Integer> {
  private static final String PATH = ReplicationCommand.PATH + "/kept";
  private static final int MAX_VALUE_CHARS = 60;

  @Option(names = "--bucket", paramLabel = "NAME", description = "Only this bucket.")
  @Nullable String bucket;

  @Option(names = "--after", paramLabel = "POSITION", description = "Continues a long list.")
  long after;

  @Option(names = "--after-change", paramLabel = "POSITION", description = "Continues the changes.")
  long afterChange;

  @Override
  public Integer call() {
    var query = new QueryString().add("bucket", bucket).add("after", after);
    var page = api().get(PATH + query.add("after_change", afterChange));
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
    int exitCode =
        printResult(
            page,
            () -> {
              table.print(out(), "", "No versions are kept.");
              printChanges(page);
            });
    if (page.hasNonNull("next")) {
      err().println("There are more. Add --after " + page.path("next"));
    }
    return exitCode;
  }

  private void printChanges(JsonNode page) {
    if (page.path("changes").isEmpty()) {
      return;
    }
    out().println();
    out()
        .println(
            "A rejoin has overwritten these. Their restrictions apply until you discard them.");
    var table =
        TextTable.of(page.path("changes"))
            .column("BUCKET", "bucket")
            .column("KEY", "key")
            .column("VERSION", "version_id")
            .column("SETTING", "setting")
            .column("THIS SITE HAD", KeptVersionsCommand::formatFormer);
    table.print(out(), "");
    if (page.hasNonNull("next_change")) {
      err().println("There are more. Add --after-change " + page.path("next_change"));
    }
  }

  /// `--json` has the whole text.
  private static String formatFormer(JsonNode change) {
    var text = change.path("former").asText().replaceAll("\\s+", " ");
    if (text.length() > MAX_VALUE_CHARS) {
      return text.substring(0, MAX_VALUE_CHARS) + "...";
    }
    return text.isEmpty() ? "none" : text;
  }

  @Command(description = "Gives up kept versions. Those past the soft-delete period are destroyed.")
  int discard(
      @Parameters(paramLabel = "BUCKET") String name,
      @Parameters(paramLabel = "VERSION", description = "A version id, or all.") String version,
      @Option(
              names = "--changes",
              description = "Gives up overwritten changes instead, and their restrictions.")
          boolean changes) {
    var body = AdminApiClient.object().put("bucket", name);
    if (changes) {
      body.put("changes", true);
    }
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
        "Discarded "
            + UnitFormat.count(discarded, changes ? "change" : "version")
            + "."
            + remainder);
    return exitCodeFor(locked == 0);
  }
}
