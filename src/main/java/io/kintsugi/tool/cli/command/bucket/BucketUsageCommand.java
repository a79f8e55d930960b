package io.kintsugi.tool.cli.command.bucket;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.tool.cli.command.ObjectArgument.ObjectName;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.connection.QueryString;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi buckets usage`: shows what fills a bucket.
@Command(
    name = "usage",
    description = "Shows the largest prefixes, with their current, old and retained bytes.")
final class BucketUsageCommand extends Subcommand implements Callable<Integer> {
  private static final Duration PROGRESS_INTERVAL = Duration.ofSeconds(5);

  @Parameters(paramLabel = "BUCKET[/PREFIX]", description = "Such as photos or photos/2026/.")
  private String target = "";

  @Option(names = "--limit", paramLabel = "N", description = "How many prefixes; 20 by default.")
  private int limit = 20;

  @Override
  public Integer call() {
    var result = measure(ObjectName.parse(target));
    return printResult(result, () -> print(result));
  }

  private JsonNode measure(ObjectName name) {
    var path = "/api/v1/buckets/" + AdminApiClient.escape(name.bucket()) + "/usage";
    var started = Instant.now();
    var reported = started;
    var direct = AdminApiClient.object();
    var total = AdminApiClient.object();
    List<JsonNode> largest = new ArrayList<>();
    String after = null;
    do {
      var query = new QueryString().add("prefix", name.key()).add("limit", limit);
      var page = api().get(path + query.add("after", after));
      add(direct, page.path("direct"), 1);
      add(total, page.path("total"), 1);
      page.path("prefixes").forEach(largest::add);
      largest.sort(Comparator.comparingLong(usage -> -usage.path("total_bytes").asLong()));
      largest.subList(Math.min(limit, largest.size()), largest.size()).clear();
      after = page.path("next").textValue();
      if (after != null && Instant.now().isAfter(reported.plus(PROGRESS_INTERVAL))) {
        reported = Instant.now();
        progressOut().println("Counted " + total.path("versions") + " versions so far");
      }
    } while (after != null);

    var others = total.deepCopy();
    add(others, direct, -1);
    largest.forEach(usage -> add(others, usage, -1));
    var result = AdminApiClient.object().put("bucket", name.bucket()).put("prefix", name.key());
    result.put("started_at", started.truncatedTo(ChronoUnit.SECONDS).toString());
    result.put("ended_at", Instant.now().truncatedTo(ChronoUnit.SECONDS).toString());
    result.putArray("prefixes").addAll(largest);
    result.set("other_prefixes", others);
    result.set("direct", direct);
    result.set("total", total);
    return result;
  }

  /// An amount that the caller may not see stays null.
  private static void add(ObjectNode sums, JsonNode amounts, int sign) {
    for (var field : amounts.properties()) {
      var name = field.getKey();
      if (field.getValue().isNumber()) {
        sums.put(name, sums.path(name).asLong() + sign * field.getValue().asLong());
      } else if (field.getValue().isNull()) {
        sums.putNull(name);
      }
    }
  }

  private void print(JsonNode result) {
    var total = result.path("total");
    if (total.path("versions").asLong() == 0) {
      println("Nothing is stored there.");
      return;
    }
    var table =
        new TextTable("PREFIX", "TOTAL", "CURRENT", "OLD", "RETAINED", "SHARED", "VERSIONS");
    result.path("prefixes").forEach(usage -> addRow(table, usage.path("prefix").asText(), usage));
    addRow(table, "(other prefixes)", result.path("other_prefixes"));
    addRow(table, "(objects at this level)", result.path("direct"));
    addRow(table, "(total)", total);
    table.print(out(), "");
    if (total.path("shared_bytes").isNull()) {
      println("Copies that share their data each count in full.");
    } else if (total.path("shared_bytes").asLong() > 0) {
      println("Shared data is divided among its names, and is freed only with the last of them.");
    }
    println(
        "Counted from %s to %s, without unfinished uploads. Changes in that time may be missing."
            .formatted(result.path("started_at").asText(), result.path("ended_at").asText()));
  }

  private static void addRow(TextTable table, String label, JsonNode sums) {
    if (sums.path("versions").asLong() > 0) {
      table.row(
          label,
          formatBytes(sums.path("total_bytes")),
          formatBytes(sums.path("current_bytes")),
          formatBytes(sums.path("noncurrent_bytes")),
          formatBytes(sums.path("retained_bytes")),
          formatBytes(sums.path("shared_bytes")),
          sums.path("versions").asText());
    }
  }

  private static String formatBytes(JsonNode bytes) {
    return bytes.isNumber() ? UnitFormat.bytes(bytes.asLong()) : "-";
  }
}
