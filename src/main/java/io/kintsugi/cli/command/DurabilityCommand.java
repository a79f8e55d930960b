package io.kintsugi.cli.command;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.cli.KintsugiCli;
import io.kintsugi.cli.output.TextTable;
import io.kintsugi.cli.output.UnitFormat;
import java.io.PrintStream;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/// `kintsugi durability`: shows how many more shard losses each bucket can tolerate.
@Command(
    name = "durability",
    mixinStandardHelpOptions = true,
    description = "Shows how many more shard losses each bucket tolerates.")
public final class DurabilityCommand implements Callable<Integer> {
  @Spec private @Nullable CommandSpec spec;

  @Override
  public Integer call() {
    var root = KintsugiCli.of(Objects.requireNonNull(spec));
    var data = root.api().get("/api/v1/durability");
    return root.print(data, () -> print(root.out(), data, ""));
  }

  public static void print(PrintStream out, JsonNode durability, String indent) {
    var table =
        new TextTable("BUCKET", "LAYOUT", "OBJECTS", "SIZE", "SURVIVES", "OLDEST VERIFICATION");
    for (var bucket : durability.path("buckets")) {
      int survives = bucket.path("survives_losses").asInt();
      table.row(
          bucket.path("bucket").asText(),
          BucketsCommand.formatLayout(bucket.path("layout")),
          bucket.path("objects").asText(),
          UnitFormat.bytes(bucket.path("bytes").asLong()),
          survives < 0 ? "DATA LOST" : survives + " further losses",
          bucket.hasNonNull("oldest_verified") ? bucket.path("oldest_verified").asText() : "never");
    }
    table.print(out, indent);
    for (var bucket : durability.path("buckets")) {
      if (bucket.hasNonNull("warning")) {
        out.printf(
            "%sUNKNOWN in %s: %s%n",
            indent, bucket.path("bucket").asText(), bucket.path("warning").asText());
      }
    }
  }
}
