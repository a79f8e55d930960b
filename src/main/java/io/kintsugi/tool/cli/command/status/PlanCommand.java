package io.kintsugi.tool.cli.command.status;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.units.DecimalText;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.output.ValueFormat;
import io.kintsugi.tool.cli.support.CliException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/// `kintsugi pool plan`: shows the capacity and tolerance that a change of disks would give.
@Command(
    name = "plan",
    description = "Shows what adding, removing or replacing disks would give. Changes nothing.")
public final class PlanCommand extends Subcommand implements Callable<Integer> {
  @Option(
      names = "--add",
      paramLabel = "SIZE[@NODE]",
      description = "A new disk, such as 4TB, or 4TB@n2 in a cluster. Repeatable.")
  private List<String> added = new ArrayList<>();

  @Option(
      names = "--storage-class",
      paramLabel = "CLASS",
      description = "The class of the new disks.")
  private @Nullable String storageClass;

  @Option(names = "--remove", paramLabel = "ID", description = "An origin to remove. Repeatable.")
  private List<String> removed = new ArrayList<>();

  @Option(
      names = "--replace",
      paramLabel = "ID=SIZE",
      description = "An origin and the size of its new disk. Repeatable.")
  private Map<String, String> replaced = new LinkedHashMap<>();

  @Override
  public Integer call() {
    var body = AdminApiClient.object();
    for (var disk : added) {
      var parts = disk.split("@", -1);
      if (parts.length > 2) {
        throw new CliException("USAGE", "invalid disk '" + disk + "'; expected SIZE or SIZE@NODE");
      }
      var entry =
          body.withArrayProperty("add")
              .addObject()
              .put("size", parts[0])
              .put("storage_class", storageClass);
      if (parts.length == 2) {
        entry.put("node", parts[1]);
      }
    }
    removed.forEach(id -> body.withArrayProperty("remove").add(id));
    replaced.forEach((id, size) ->
        body.withArrayProperty("replace").addObject().put("id", id).put("size", size));
    var data = api().post("/api/v1/pool/plan", body);
    return printResult(data, () -> print(data.path("present"), data.path("planned")));
  }

  private void print(JsonNode present, JsonNode planned) {
    println("Now      " + describePool(present));
    for (var layout : present.path("layouts")) {
      println("         " + StatusCommand.describeUsable(layout));
    }
    println("Planned  " + describePool(planned));
    out().println();
    var table = new TextTable("LAYOUT", "BUCKETS", "SURVIVES", "USABLE AT ONCE", "ONCE REBALANCED");
    for (var layout : planned.path("layouts")) {
      var before = layout.path("present_layout").asText();
      var after = layout.path("layout").asText();
      table.row(
          before.equals(after) ? after : before + " -> " + after,
          String.valueOf(layout.path("buckets").size()),
          describeTolerance(layout),
          removed.isEmpty() ? StatusCommand.formatRoom(layout.path("immediate_bytes")) : "-",
          StatusCommand.formatRoom(layout.path("usable_bytes")));
    }
    table.print(out(), "");
    out().println();
    for (var layout : planned.path("layouts")) {
      if (!layout.path("fits").asBoolean()) {
        out()
            .printf(
                "Too few disks or nodes for %s. Change the layout of: %s%n",
                layout.path("layout").asText(),
                isOfClass(layout)
                    ? "that storage class"
                    : ValueFormat.join(layout.path("buckets")));
      }
    }
    boolean hasClasses = planned.path("layouts").valueStream().anyMatch(PlanCommand::isOfClass);
    var ratio = planned.path("used_ratio");
    out()
        .printf(
            "The present data %s%s.%n",
            planned.path("data_fits").asBoolean() ? "fits" : "DOES NOT FIT",
            ratio.isNumber()
                ? ": it takes "
                    + DecimalText.percentage(100 * ratio.asDouble(), 0)
                    + (hasClasses ? "% of the fullest storage class" : "% of the pool")
                : "");
    if (added.isEmpty() && removed.isEmpty() && replaced.isEmpty()) {
      println("Try a change with --add SIZE, --remove ID or --replace ID=SIZE.");
    }
  }

  private static boolean isOfClass(JsonNode layout) {
    return layout.path("layout").asText().contains("@");
  }

  private static String describePool(JsonNode pool) {
    var unknown = pool.path("unknown_origins");
    return "%s, %s%s; new buckets get %s"
        .formatted(
            UnitFormat.count(pool.path("origins").asLong(), "origin"),
            UnitFormat.bytes(pool.path("total_bytes").asLong()),
            unknown.isEmpty() ? "" : " (unknown: " + ValueFormat.join(unknown) + ")",
            pool.path("default_layout").asText());
  }

  private static String describeTolerance(JsonNode layout) {
    var groups = layout.path("survives_group_losses");
    return StatusCommand.describeLosses(layout)
        + (groups.isNumber() && layout.path("survives_losses").asInt() >= 0
            ? " (nodes or zones: " + groups.asInt() + ")"
            : "");
  }
}
