package io.kintsugi.tool.cli.command.recovery;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.support.CliException;
import io.kintsugi.tool.cli.support.PrivateFiles;
import java.io.IOException;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi backup`: saves settings, alerts and metrics to a file, and restores them.
@Command(
    name = "backup",
    subcommands = RestoreCommand.class,
    description = "Saves and restores settings, alerts and metrics.")
public final class BackupCommand extends Subcommand {
  @Command(
      description = {
        "Backs up users, keys, settings, alerts, the audit log and metrics.",
        "The file is encrypted with the cluster key, which you must keep separately."
      })
  int create(
      @Parameters(paramLabel = "FILE") Path file,
      @Option(names = "--force", description = "Replaces an existing file.") boolean force) {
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
      // The main part comes last, so that a file without its end is recognized.
      PrivateFiles.write(
          file,
          writer -> {
            writeFurtherPolicies(writer, data);
            writeUserMetrics(writer, data);
            writer.write(content);
          });
    } catch (IOException e) {
      throw CliException.fileError("FAILED", "write", file, e);
    }
    data.put("file", file.toString()).remove(List.of("content", "next_cursor"));
    return printResult(
        data,
        () -> {
          BackupSummary.table(data.path("tables")).print(out(), "");
          for (var schema : data.path("skipped_schemas")) {
            println(
                "SKIPPED " + schema.asText() + ": unavailable or too large; see the node's log");
          }
          println("Saved " + file + ". Restoring it requires the cluster key.");
        });
  }

  private void writeFurtherPolicies(Writer writer, ObjectNode summary) throws IOException {
    for (JsonNode part = summary; part.hasNonNull("next_cursor"); ) {
      var cursor = AdminApiClient.escape(part.path("next_cursor").asText());
      part = api().post("/admin/backup?cursor=" + cursor, null);
      writer.write(part.path("content").asText());
      part.path("tables").forEach(summary.withArrayProperty("tables")::add);
    }
  }

  /// Adds the number of samples to `summary`, or does nothing if analytics was already found down.
  private void writeUserMetrics(Writer writer, ObjectNode summary) throws IOException {
    long samples = 0;
    try {
      for (var query = ""; ; ) {
        var part = api().post("/admin/backup/metrics" + query, null);
        writer.write(part.path("content").asText());
        samples += part.path("samples").asLong();
        if (!part.hasNonNull("next_cursor")) {
          break;
        }
        query = "?cursor=" + AdminApiClient.escape(part.path("next_cursor").asText());
      }
    } catch (CliException e) {
      if (samples > 0 || summary.path("skipped_schemas").isEmpty()) {
        throw e;
      }
    }
    summary
        .withArrayProperty("tables")
        .addObject()
        .put("table", BackupSummary.SAMPLES)
        .put("rows", samples);
  }
}
