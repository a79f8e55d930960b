package io.kintsugi.cli.command;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.cli.AdminApiClient;
import io.kintsugi.cli.CliException;
import io.kintsugi.cli.Subcommand;
import io.kintsugi.cli.output.TextTable;
import io.kintsugi.cli.output.UnitFormat;
import io.kintsugi.cli.output.ValueFormat;
import java.io.UncheckedIOException;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.function.Supplier;
import picocli.CommandLine.Command;

/// `kintsugi status`: shows capacity, objects, durability and the health of each subsystem.
@Command(
    name = "status",
    mixinStandardHelpOptions = true,
    description = "Shows capacity, objects, durability and subsystem health.")
public final class StatusCommand extends Subcommand implements Callable<Integer> {
  @Override
  public Integer call() {
    var api = api();
    var status = (ObjectNode) api.get("/status/health");
    status.set("capacity", fetchSection(() -> sumCapacity(api.get("/api/v1/origins"))));
    status.set("durability", fetchSection(() -> api.get("/api/v1/durability")));
    status.set("cluster_key", fetchSection(() -> api.get(ClusterKeyCommand.PATH)));
    return root().print(status, () -> print(status));
  }

  /// The health must still be shown when the catalog is fenced or down.
  private static JsonNode fetchSection(Supplier<JsonNode> request) {
    try {
      return request.get();
    } catch (CliException | UncheckedIOException e) {
      return AdminApiClient.object().put("error", e.getMessage());
    }
  }

  /// Origins with the same node, device and size are taken to share a file system and count once.
  private static JsonNode sumCapacity(JsonNode origins) {
    var fileSystems = new HashSet<String>();
    long totalBytes = 0;
    long freeBytes = 0;
    int known = 0;
    int unknown = 0;
    for (var origin : origins.path("origins")) {
      if (!origin.path("role").asText().equals("shards")) {
        continue;
      }
      if (origin.hasNonNull("total_bytes") && !origin.path("health").asText().equals("unhealthy")) {
        known++;
        if (!origin.hasNonNull("device")
            || fileSystems.add(
                origin.path("node").asText()
                    + " "
                    + origin.get("device").asText()
                    + " "
                    + origin.get("total_bytes").asText())) {
          totalBytes += origin.path("total_bytes").asLong();
          freeBytes += origin.path("free_bytes").asLong();
        }
      } else {
        unknown++;
      }
    }
    return AdminApiClient.object()
        .put("total_bytes", totalBytes)
        .put("free_bytes", freeBytes)
        .put("known_origins", known)
        .put("unknown_origins", unknown);
  }

  private void print(JsonNode status) {
    out()
        .printf(
            "%s  version %s  up %s%n",
            status.path("status").asText(),
            status.path("version").asText("-"),
            ValueFormat.format("uptime_seconds", status.path("uptime_seconds")));
    var durability = status.path("durability");
    printSection("Capacity", status.path("capacity"), StatusCommand::describeCapacity);
    printSection("Objects", durability, StatusCommand::describeObjects);
    printSection("Durability", durability, StatusCommand::describeDurability);
    var warnings = new LinkedHashSet<String>();
    for (var bucket : durability.path("buckets")) {
      if (bucket.hasNonNull("warning")) {
        warnings.add(bucket.path("warning").asText());
      }
    }
    warnings.addAll(durability.path("shared_devices").findValuesAsText("warning"));
    durability.path("warnings").forEach(warning -> warnings.add(warning.asText()));
    warnings.forEach(warning -> printLine("Warning", warning));
    if (!status.at("/cluster_key/copy_confirmed").asBoolean(true)) {
      printLine("Reminder", ClusterKeyCommand.reminder(status.path("cluster_key")));
    }
    out().println();
    var table = new TextTable("SUBSYSTEM", "STATUS", "LAST CHECK", "ERROR");
    for (var subsystem : status.path("subsystems").properties()) {
      var state = subsystem.getValue();
      table.row(
          subsystem.getKey(),
          state.path("status").asText(),
          state.path("last_check").asText("-"),
          state.path("error_message").asText("-"));
    }
    table.print(out(), "  ");
  }

  private void printSection(String label, JsonNode section, Function<JsonNode, String> describe) {
    printLine(
        label,
        section.has("error")
            ? "unknown: " + section.path("error").asText().lines().findFirst().orElse("")
            : describe.apply(section));
  }

  private void printLine(String label, String text) {
    out().printf("  %-11s %s%n", label, text);
  }

  private static String describeCapacity(JsonNode capacity) {
    int known = capacity.path("known_origins").asInt();
    int unknown = capacity.path("unknown_origins").asInt();
    return known == 0
        ? "unknown"
        : "%s free of %s before parity%s"
            .formatted(
                UnitFormat.bytes(capacity.path("free_bytes").asLong()),
                UnitFormat.bytes(capacity.path("total_bytes").asLong()),
                unknown == 0
                    ? ""
                    : "; unknown on %d of %d origins".formatted(unknown, known + unknown));
  }

  private static String describeObjects(JsonNode durability) {
    return "%d (%s)"
        .formatted(
            durability.path("objects").asLong(),
            UnitFormat.bytes(durability.path("bytes").asLong()));
  }

  private static String describeDurability(JsonNode durability) {
    int losses = Integer.MAX_VALUE;
    var weakest = "";
    for (var bucket : durability.path("buckets")) {
      if (bucket.path("objects").asLong() > 0 && bucket.path("survives_losses").asInt() < losses) {
        losses = bucket.path("survives_losses").asInt();
        weakest = bucket.path("bucket").asText();
      }
    }
    if (weakest.isEmpty()) {
      return "no objects";
    }
    return losses < 0
        ? "UNREADABLE objects in bucket " + weakest + "; see 'kintsugi durability'"
        : "survives %d further shard %s (weakest bucket: %s)%s"
            .formatted(
                losses, losses == 1 ? "loss" : "losses", weakest, describeBacklog(durability));
  }

  private static String describeBacklog(JsonNode durability) {
    long bytes = durability.at("/upload_backlog/bytes").asLong();
    return bytes == 0 ? "" : "; " + UnitFormat.bytes(bytes) + " to upload to remote origins";
  }
}
