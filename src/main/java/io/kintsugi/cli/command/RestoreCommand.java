package io.kintsugi.cli.command;

import io.kintsugi.cli.CliException;
import io.kintsugi.cli.Subcommand;
import io.kintsugi.contract.BackupContract;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi restore`: restores a file that `kintsugi backup` wrote.
@Command(
    name = "restore",
    mixinStandardHelpOptions = true,
    description = {
      "Restores a backup.",
      "Users, tokens, keys and alerts return to their state at the time of the backup."
    })
public final class RestoreCommand extends Subcommand implements Callable<Integer> {
  @Parameters(paramLabel = "FILE")
  private Path file = Path.of("");

  @Option(names = "--dry-run", description = "Verifies the backup without changing anything.")
  private boolean dryRun;

  @Override
  public Integer call() {
    var data = api().postBytes("/admin/restore?dry_run=" + dryRun, readFile());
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
                            + ": the feature is not deployed or not available");
              }
              var createdAt = data.path("created_at").asText();
              out()
                  .println(
                      dryRun
                          ? "Nothing was changed. The backup of " + createdAt + " can be restored."
                          : "Restored the backup of "
                              + createdAt
                              + ". Remove again any credential that was revoked since then.");
            });
  }

  private byte[] readFile() {
    try (var input = Files.newInputStream(file)) {
      var content = input.readNBytes(BackupContract.MAX_BACKUP_BYTES + 1);
      if (content.length > BackupContract.MAX_BACKUP_BYTES) {
        throw new CliException("USAGE", file + " is too large to be a backup");
      }
      return content;
    } catch (IOException e) {
      throw CliException.fileError("USAGE", "read", file, e);
    }
  }
}
