package io.kintsugi.cli.command;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.cli.CliException;
import io.kintsugi.cli.PrivateFiles;
import io.kintsugi.cli.Subcommand;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi backup`: saves the state that the origins cannot rebuild to a file.
@Command(
    name = "backup",
    mixinStandardHelpOptions = true,
    description = {
      "Backs up users, keys, alerts, origin credentials and metrics history.",
      "The file is encrypted with the cluster key, which you must keep separately."
    })
public final class BackupCommand extends Subcommand implements Callable<Integer> {
  @Parameters(paramLabel = "FILE")
  private Path file = Path.of("");

  @Option(names = "--force", description = "Replaces an existing file.")
  private boolean force;

  @Override
  public Integer call() {
    if (Files.exists(file) && !(force && Files.isRegularFile(file))) {
      throw new CliException(
          "USAGE", file + " already exists; choose another name, or replace a file with --force");
    }
    var data = (ObjectNode) api().post("/admin/backup", null);
    var content = data.path("content").asText();
    if (content.isEmpty()) {
      throw new CliException("BAD_RESPONSE", api().base() + " returned no backup");
    }
    try {
      PrivateFiles.write(file, content);
    } catch (IOException e) {
      throw CliException.fileError("FAILED", "write", file, e);
    }
    data.put("file", file.toString()).remove("content");
    return root()
        .print(
            data,
            () -> {
              BackupSummary.table(data.path("tables")).print(out(), "");
              for (var schema : data.path("skipped_schemas")) {
                out()
                    .println(
                        "SKIPPED "
                            + schema.asText()
                            + ": unavailable or too large; see the node's log");
              }
              out().println("Saved " + file + ". Restoring it requires the cluster key.");
            });
  }
}
