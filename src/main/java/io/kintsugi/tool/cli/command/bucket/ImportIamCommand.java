package io.kintsugi.tool.cli.command.bucket;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.QueryString;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.support.CliException;
import io.kintsugi.tool.cli.support.InputFiles;
import java.nio.file.Path;
import java.util.StringJoiner;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi import iam`: imports the users, groups, keys and policies of MinIO.
@Command(
    name = "iam",
    description = {
      "Imports the archive of 'mc admin cluster iam export'.",
      "Nothing that exists is changed. Exits with 1 if something was skipped."
    })
public final class ImportIamCommand extends Subcommand implements Callable<Integer> {
  private static final int MAX_ARCHIVE_BYTES = 4 << 20;

  @Parameters(paramLabel = "FILE")
  private Path file = Path.of("");

  @Option(names = "--dry-run", description = "Lists the result without changing anything.")
  private boolean dryRun;

  @Option(
      names = "--root-user",
      paramLabel = "NAME",
      description =
          "MinIO's root user, whose service accounts become keys of admin (default: $KINTSUGI_SOURCE_ACCESS_KEY).")
  private @Nullable String rootUser;

  @Override
  public Integer call() {
    var rootName =
        rootUser == null ? root().environment().get("KINTSUGI_SOURCE_ACCESS_KEY") : rootUser;
    var query = new QueryString().add("dry_run", dryRun).add("root_user", rootName);
    var data = api().postBytes("/api/v1/iam/import" + query, readArchive());
    printResult(data, () -> print(data));
    return exitCodeFor(data.at("/outcomes/skipped").asInt() == 0);
  }

  private byte[] readArchive() {
    var archive = InputFiles.readBytes(file, MAX_ARCHIVE_BYTES + 1);
    if (archive.length > MAX_ARCHIVE_BYTES) {
      throw new CliException("USAGE", "Cannot import " + file + ": it is larger than 4 MiB");
    }
    return archive;
  }

  private void print(JsonNode data) {
    var table = new TextTable("KIND", "NAME", "OUTCOME", "NOTES");
    for (var item : data.path("items")) {
      var notes = new StringJoiner(" ");
      item.path("notes").forEach(note -> notes.add(note.asText()));
      table.row(
          item.path("kind").asText(),
          item.path("name").asText(),
          item.path("outcome").asText(),
          notes.toString());
    }
    table.print(out(), "");
    var counts = data.path("outcomes");
    println(
        "%s %s, unchanged %s, skipped %s."
            .formatted(
                dryRun ? "Nothing was changed. Would create" : "Created",
                counts.path("created"),
                counts.path("unchanged"),
                counts.path("skipped")));
  }
}
