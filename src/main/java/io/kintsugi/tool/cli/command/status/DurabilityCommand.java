package io.kintsugi.tool.cli.command.status;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.output.ValueFormat;
import java.io.PrintStream;
import java.util.List;
import java.util.StringJoiner;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;

/// `kintsugi durability`: shows how many more disks or servers each bucket can lose.
@Command(
    name = "durability",
    description = "Shows how many more disks or servers each bucket can lose.")
public final class DurabilityCommand extends Subcommand implements Callable<Integer> {
  @Override
  public Integer call() {
    var data = api().get("/api/v1/durability");
    int outcome =
        exitCodeFor(printResult(data, () -> printWithWarnings(data)), hasUnreadable(data));
    // Only the verdict knows whether a bucket without a spare shard was promised one.
    return data.findValuesAsText("survives_losses").contains("0")
        ? SafetyExitCode.of(SafetyExitCode.fetchHealth(() -> api().get("/status/health")), outcome)
        : outcome;
  }

  public static boolean hasUnreadable(JsonNode durability) {
    return durability.findValues("survives_losses").stream().anyMatch(spare -> spare.asInt() < 0);
  }

  private void printWithWarnings(JsonNode data) {
    print(out(), data, "");
    data.path("shared_devices").forEach(one -> println("WARNING: " + one.path("warning").asText()));
    var unencrypted = data.path("unencrypted_origins");
    if (!unencrypted.isEmpty()) {
      println("Readable without the cluster key: " + ValueFormat.join(unencrypted));
    }
    data.path("warnings").forEach(text -> println("WARNING: " + text.asText()));
  }

  /// Returns the other tolerances that apply, such as ` (nodes: 1)`.
  private static String describeGroupLosses(JsonNode bucket) {
    var parts = new StringJoiner(", ", " (", ")").setEmptyValue("");
    if (bucket.path("spare_shards").asInt() > bucket.path("survives_losses").asInt()) {
      parts.add("shards: " + bucket.path("spare_shards").asInt());
    }
    for (var unit : List.of("node", "zone")) {
      var field = "survives_" + unit + "_losses";
      if (bucket.hasNonNull(field)) {
        parts.add(unit + "s: " + bucket.path(field).asInt());
      }
    }
    return parts.toString();
  }

  /// Returns the verified share and its age, such as `75%, oldest 2h 5m ago`.
  private static String describeVerification(JsonNode bucket) {
    if (!bucket.hasNonNull("oldest_verified")) {
      return "-";
    }
    // Rounds down, so that only a bucket without an unverified object shows 100%.
    var share = (int) (100 * bucket.path("verified_share").asDouble() + 1e-9) + "%";
    return (bucket.path("verified_share_estimated").asBoolean() ? "about " : "")
        + (bucket.has("verified_share") ? share : "unknown")
        + ", oldest "
        + TasksCommand.formatAge(bucket.path("oldest_verified"));
  }

  private static String describeShare(JsonNode share) {
    long waitingBytes = share.path("waiting_bytes").asLong();
    return "%s in %s as %s%s%s"
        .formatted(
            UnitFormat.bytes(share.path("bytes").asLong()),
            share.path("name").asText(),
            share.path("layout").asText(),
            share.hasNonNull("survives_losses")
                ? ", survives " + StatusCommand.describeLosses(share)
                : "",
            waitingBytes == 0 ? "" : ", " + UnitFormat.bytes(waitingBytes) + " to move in");
  }

  public static void print(PrintStream out, JsonNode durability, String indent) {
    var table =
        new TextTable("BUCKET", "LAYOUT", "VERSIONS", "SIZE", "ROOM", "SURVIVES", "VERIFIED");
    for (var bucket : durability.path("buckets")) {
      int survives = bucket.path("survives_losses").asInt();
      table.row(
          bucket.path("bucket").asText(),
          ValueFormat.format("layout", bucket.path("layout")),
          bucket.path("objects").asText(),
          UnitFormat.bytes(bucket.path("bytes").asLong()),
          StatusCommand.formatRoom(bucket.path("usable_bytes")),
          survives < 0
              ? "UNREADABLE objects"
              : survives
                  + (survives == 1 ? " further loss" : " further losses")
                  + describeGroupLosses(bucket),
          describeVerification(bucket));
    }
    table.print(out, indent, "No buckets.");
    for (var bucket : durability.path("buckets")) {
      if (bucket.path("storage_classes").size() > 1) {
        out.printf(
            "%sCLASSES of %s: %s%n",
            indent,
            bucket.path("bucket").asText(),
            bucket
                .path("storage_classes")
                .valueStream()
                .map(DurabilityCommand::describeShare)
                .collect(Collectors.joining("; ")));
      }
      long uploading = bucket.at("/awaiting_upload/objects").asLong();
      long waiting = uploading - bucket.at("/awaiting_upload/otherwise_intact").asLong();
      if (uploading > 0) {
        out.printf(
            "%sUPLOADING in %s: %d %s (%s) not yet on remote origins%s%n",
            indent,
            bucket.path("bucket").asText(),
            uploading,
            uploading == 1 ? "object" : "objects",
            UnitFormat.bytes(bucket.at("/awaiting_upload/bytes").asLong()),
            waiting > 0 ? "; " + waiting + " of them wait for an origin or a repair" : "");
      }
      if (bucket.hasNonNull("warning") && bucket.path("unreachable_origins").isEmpty()) {
        out.println(indent + "WARNING: " + bucket.path("warning").asText());
      } else if (bucket.hasNonNull("warning")) {
        out.printf(
            "%sUNKNOWN in %s: %s%n",
            indent, bucket.path("bucket").asText(), bucket.path("warning").asText());
      }
    }
    long backlogBytes = durability.at("/upload_backlog/bytes").asLong();
    if (backlogBytes > 0) {
      out.println(indent + "Upload backlog: " + UnitFormat.bytes(backlogBytes));
    }
  }
}
