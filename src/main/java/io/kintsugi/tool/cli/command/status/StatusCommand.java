package io.kintsugi.tool.cli.command.status;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.command.recovery.ClusterKeyCommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.EstimateFormat;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.output.ValueFormat;
import io.kintsugi.tool.cli.support.CliException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.function.Supplier;
import picocli.CommandLine.Command;

/// `kintsugi status`: shows capacity, durability, the subsystems and the safety verdict.
@Command(name = "status", description = "Shows whether the data is safe, capacity and health.")
public final class StatusCommand extends Subcommand implements Callable<Integer> {
  private static final String DURABILITY_PATH = "/api/v1/durability?order=risk&limit=1000";

  @Override
  public Integer call() {
    var api = api();
    var status = (ObjectNode) SafetyExitCode.fetchHealth(() -> api.get("/status/health"));
    var timeout = Duration.ofSeconds(SafetyExitCode.hasFailedComponent(status) ? 1 : 15);
    status.set("capacity", fetchSection(() -> api.get("/api/v1/pool/capacity", timeout)));
    status.set("durability", fetchSection(() -> api.get(DURABILITY_PATH, timeout)));
    status.set("cluster_key", fetchSection(() -> api.get(ClusterKeyCommand.PATH, timeout)));
    printResult(status, () -> print(status));
    var durability = status.path("durability");
    int outcome = exitCodeFor(!durability.has("error"));
    return SafetyExitCode.of(
        status, exitCodeFor(outcome, DurabilityCommand.hasUnreadable(durability)));
  }

  /// Prints the verdict of a health response, and each finding with its remedy.
  public static void printSafety(PrintStream out, JsonNode health) {
    out.println(health.at("/safety/summary").asText("The node gave no safety verdict."));
    var survivable = health.at("/safety/detail").asText();
    if (!survivable.isEmpty()) {
      out.println(survivable);
    }
    for (var finding : health.at("/safety/findings")) {
      var severity = finding.path("severity").asText().toUpperCase(Locale.ROOT);
      out.printf("  %-11s %s%n", severity, finding.path("message").asText());
      out.printf("  %-11s %s%n", "", finding.path("remedy").asText());
    }
  }

  /// The health must still be shown when the catalog is fenced, down or frozen.
  private static JsonNode fetchSection(Supplier<JsonNode> request) {
    try {
      return request.get();
    } catch (CliException | UncheckedIOException e) {
      return AdminApiClient.object().put("error", e.getMessage());
    }
  }

  private void print(JsonNode status) {
    var version = status.path("version").asText("-");
    var uptime = ValueFormat.format("uptime_seconds", status.path("uptime_seconds"));
    out().printf("%s  version %s  up %s%n", status.path("status").asText(), version, uptime);
    var durability = status.path("durability");
    status.at("/capacity/layouts").forEach(layout -> printLine("Usable", describeUsable(layout)));
    printSection("Capacity", status.path("capacity"), StatusCommand::describeCapacity);
    printSection("Stored", durability, StatusCommand::describeObjects);
    printSection("Durability", durability, StatusCommand::describeDurability);
    if (durability.path("objects").asLong() > 0) {
      printEstimates(status.at("/capacity/estimates"));
    }
    if (status.hasNonNull("machine_loss")) {
      printLine(
          "Cluster",
          "survives the loss of any one machine: " + status.at("/machine_loss/survives").asText());
      for (var finding : status.at("/machine_loss/findings")) {
        printLine("", finding.path("reason").asText() + " " + finding.path("remedy").asText());
      }
    }
    durability.path("warnings").forEach(warning -> printLine("Warning", warning.asText()));
    if (!status.at("/cluster_key/copy_confirmed").asBoolean(true)) {
      printLine("Reminder", ClusterKeyCommand.reminder(status.path("cluster_key")));
    }
    out().println();
    if (status.at("/capacity/storage_classes").isArray()) {
      StorageClassTable.of(status.at("/capacity/storage_classes")).print(out(), "  ");
      out().println();
    }
    var table = new TextTable("SUBSYSTEM", "STATUS", "LAST CHECK", "ERROR");
    for (var subsystem : status.path("subsystems").properties()) {
      var state = subsystem.getValue();
      table.row(
          subsystem.getKey(),
          state.path("status").asText(),
          state.path("last_check").asText("-"),
          subsystem.getKey().equals("cluster") && state.hasNonNull("error_message")
              ? "see above"
              : state.path("error_message").asText("-"));
    }
    table.print(out(), "  ");
    out().println();
    printSafety(out(), status);
  }

  private void printEstimates(JsonNode estimates) {
    if (!estimates.isObject()) {
      return;
    }
    var unmeasured = estimates.path("unmeasured_origins");
    printLine(
        "Deep scan",
        describeLongest("all data", estimates.path("verification"))
            + (estimates.hasNonNull("verification") && !unmeasured.isEmpty()
                ? "; " + EstimateFormat.NOT_MEASURED + " on " + ValueFormat.join(unmeasured)
                : ""));
    printLine("Rebuild", describeLongest("one disk", estimates.path("rebuild")));
    if (estimates.hasNonNull("current_rebuild")) {
      var rebuild = estimates.path("current_rebuild");
      var blocked =
          rebuild.hasNonNull("blocked_reason")
              ? ". " + rebuild.path("blocked_reason").asText()
              : "";
      printLine("To rebuild", EstimateFormat.describeRemainder(rebuild) + blocked);
    }
  }

  private static String describeLongest(String subject, JsonNode estimate) {
    return estimate.isObject()
        ? "%s takes %s (longest: %s)"
            .formatted(subject, EstimateFormat.describe(estimate), estimate.path("origin").asText())
        : "duration " + EstimateFormat.NOT_MEASURED;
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
    var unknown = capacity.path("unknown_origins");
    return capacity.path("total_bytes").asLong() == 0
        ? "unknown"
        : "%s free of %s before parity%s"
            .formatted(
                UnitFormat.bytes(capacity.path("free_bytes").asLong()),
                UnitFormat.bytes(capacity.path("total_bytes").asLong()),
                unknown.isEmpty() ? "" : "; unknown on " + ValueFormat.join(unknown));
  }

  /// Describes the room of one layout. Names the limiting origins if they waste a tenth of it.
  static String describeUsable(JsonNode layout) {
    var usable = layout.path("usable_bytes");
    var name =
        layout.path("layout").asText()
            + (layout.has("overflow")
                ? " with its overflow into " + ValueFormat.join(layout.path("overflow"))
                : "");
    if (!usable.isNumber()) {
      return "no known limit for " + name;
    }
    long capacityBytes = layout.path("capacity_bytes").asLong();
    if (capacityBytes == 0) {
      return "nothing fits as " + name + ": too few origins accept writes";
    }
    var text =
        "%s more fits as %s (%d%% full)"
            .formatted(formatRoom(usable), name, percentFull(usable, capacityBytes));
    long unusableBytes = layout.path("unusable_bytes").asLong();
    return unusableBytes > usable.asLong() / 10 && !layout.path("limited_by").isEmpty()
        ? "%s; limited by %s, which leaves %s of the others unused"
            .formatted(
                text, ValueFormat.join(layout.path("limited_by")), UnitFormat.bytes(unusableBytes))
        : text;
  }

  static int percentFull(JsonNode usable, long capacityBytes) {
    return Math.clamp(
        Math.round(100 - 100 * usable.asDouble() / capacityBytes),
        0,
        usable.asLong() > 0 ? 99 : 100);
  }

  static String describeLosses(JsonNode report) {
    int losses = report.path("survives_losses").asInt();
    return losses < 0 ? "UNREADABLE" : losses + (losses == 1 ? " loss" : " losses");
  }

  static String formatRoom(JsonNode bytes) {
    return ValueFormat.bytes(bytes, bytes.isMissingNode() ? "unknown" : "no known limit");
  }

  private static String describeObjects(JsonNode durability) {
    return "%s (%s)"
        .formatted(
            UnitFormat.count(durability.path("objects").asLong(), "object version"),
            UnitFormat.bytes(durability.path("bytes").asLong()));
  }

  private static String describeDurability(JsonNode durability) {
    var weakest =
        durability
            .path("buckets")
            .valueStream()
            .filter(bucket -> bucket.path("objects").asLong() > 0)
            .min(
                Comparator.comparingInt((JsonNode bucket) -> bucket.path("survives_losses").asInt())
                    .thenComparingInt(bucket -> bucket.path("spare_shards").asInt()))
            .orElse(null);
    if (weakest == null) {
      return "no objects";
    }
    var name = weakest.path("bucket").asText();
    int losses = weakest.path("survives_losses").asInt();
    if (losses < 0) {
      return "UNREADABLE objects in bucket " + name + "; see 'kintsugi durability'";
    }
    int shards = weakest.path("spare_shards").asInt();
    var noun = losses == 1 ? "loss" : "losses";
    var tolerance =
        shards > losses
            ? "%d further %s of a disk or server, %d of a shard".formatted(losses, noun, shards)
            : "%d further shard %s".formatted(losses, noun);
    return "survives %s (weakest bucket: %s)%s"
        .formatted(tolerance, name, describeBacklog(durability));
  }

  private static String describeBacklog(JsonNode durability) {
    long bytes = durability.at("/upload_backlog/bytes").asLong();
    return bytes == 0 ? "" : "; " + UnitFormat.bytes(bytes) + " to upload to remote origins";
  }
}
