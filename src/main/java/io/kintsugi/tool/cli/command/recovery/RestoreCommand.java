package io.kintsugi.tool.cli.command.recovery;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.contract.metadata.BackupContract;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.support.CliException;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi backup restore`: restores a file that `backup create` wrote.
@Command(
    name = "restore",
    description = {
      "Restores a backup.",
      "Policies and alerts return to their saved state. No credential is removed or revived."
    })
public final class RestoreCommand extends Subcommand implements Callable<Integer> {
  @Parameters(paramLabel = "FILE")
  private Path file = Path.of("");

  @Option(names = "--dry-run", description = "Verifies the backup without changing anything.")
  private boolean dryRun;

  @Option(
      names = "--disable-expiry",
      description =
          "Restores the expiry rules that cover existing objects as disabled, and shortens no history.")
  private boolean disableExpiry;

  @Override
  public Integer call() {
    var verified = send(true);
    var data = dryRun ? verified : send(false);
    return printResult(
        data,
        () -> {
          BackupSummary.table(data.path("tables")).print(out(), "");
          for (var schema : data.path("skipped_schemas")) {
            println(
                "SKIPPED " + schema.asText() + ": the feature is not deployed or not available");
          }
          for (var policy : data.path("changed_policies")) {
            println((dryRun ? "Would change policy " : "Changed policy ") + policy.asText());
          }
          data.path("warnings").forEach(warning -> println("WARNING " + warning.asText()));
          var createdAt = data.path("created_at").asText();
          println(
              dryRun
                  ? "Nothing was changed. The backup of " + createdAt + " can be restored."
                  : "Restored the backup of " + createdAt + ".");
        });
  }

  /// Sends the parts of the file in turn, and returns the response to the last, which is the main
  /// one, with the totals of the others.
  private JsonNode send(boolean verifyOnly) {
    try (var input = new BufferedInputStream(Files.newInputStream(file))) {
      long samples = 0;
      boolean skipped = false;
      var policyParts = new ArrayList<JsonNode>();
      var path =
          "/admin/restore?dry_run=" + verifyOnly + (disableExpiry ? "&disable_expiry=true" : "");
      var part = readPart(input);
      while (true) {
        var result = (ObjectNode) api().postBytes(path, part);
        part = readPart(input);
        var table = result.at("/tables/0/table").asText();
        boolean hasOnlyPolicies = table.equals("policies.policy");
        if (part.length > 0 && hasOnlyPolicies) {
          policyParts.add(result);
        } else if (part.length > 0) {
          samples += result.at("/tables/0/rows").asLong();
          skipped |= !result.path("skipped_schemas").isEmpty();
        } else if (hasOnlyPolicies || table.startsWith(BackupSummary.SAMPLES)) {
          throw new CliException("USAGE", file + " is not a complete backup: its end is missing");
        } else {
          for (var other : policyParts) {
            result.withArrayProperty("tables").add(other.at("/tables/0"));
            other.path("warnings").forEach(result.withArrayProperty("warnings")::add);
            other
                .path("changed_policies")
                .forEach(result.withArrayProperty("changed_policies")::add);
          }
          result
              .withArrayProperty("tables")
              .addObject()
              .put("table", BackupSummary.SAMPLES)
              .put("rows", samples);
          if (skipped) {
            result.withArrayProperty("skipped_schemas").add("user metrics");
          }
          return result;
        }
      }
    } catch (IOException e) {
      throw CliException.fileError("USAGE", "read", file, e);
    }
  }

  /// Returns the next two lines that are not blank, or nothing at the end of the file.
  private byte[] readPart(InputStream input) throws IOException {
    var part = new ByteArrayOutputStream();
    for (int lines = 0, next; lines < 2 && (next = input.read()) >= 0; ) {
      if (part.size() > 0 || !Character.isWhitespace(next)) {
        part.write(next);
        lines += next == '\n' ? 1 : 0;
      }
      if (part.size() > BackupContract.MAX_BACKUP_BYTES) {
        throw new CliException("USAGE", file + " is too large to be a backup");
      }
    }
    return part.toByteArray();
  }
}
