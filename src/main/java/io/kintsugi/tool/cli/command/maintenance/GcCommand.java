package io.kintsugi.tool.cli.command.maintenance;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/// `kintsugi gc`: inspects and triggers garbage collection.
@Command(name = "gc", description = "Shows and runs garbage collection.")
public final class GcCommand extends Subcommand implements Callable<Integer> {

  @Override
  public Integer call() {
    return status();
  }

  @Command(description = "Shows pending garbage (the default).")
  int status() {
    return show(api().get("/api/v1/gc"));
  }

  @Command(description = "Starts a pass now, including pack compaction.")
  int run(
      @Option(
              names = "--confirm-orphans",
              paramLabel = "ORIGIN",
              description =
                  "Lifts the safety limit on the number of orphans for this origin. All other"
                      + " checks still apply.")
          @Nullable String confirmedOrigin,
      @Option(
              names = "--release-orphans",
              description =
                  "Deletes the known orphans within a minute instead of two days. They can then no"
                      + " longer be recovered.")
          boolean releaseOrphans) {
    var body = AdminApiClient.object();
    body.put("confirm_orphans", confirmedOrigin);
    body.put("release_orphans", releaseOrphans);
    return show(api().post("/api/v1/gc/run", body));
  }

  private int show(JsonNode data) {
    return printResult(
        data,
        () -> {
          out()
              .printf(
                  "%s, last pass %s, %s awaiting removal, grace period %s%n",
                  data.path("running").asBoolean() ? "running" : "idle",
                  data.hasNonNull("last_pass") ? data.path("last_pass").asText() : "never",
                  UnitFormat.count(data.path("dead_segments").asLong(), "deleted segment"),
                  DurationFormat.format(data.path("grace_ms").asLong()));
          table(data.path("origins")).print(out(), "");
          println("Orphans are left by crashes. `kintsugi scan start --mode Quick` finds them.");
          if (data.path("origins").valueStream().anyMatch(GcCommand::hasOrphans)) {
            println(
                "They are deleted after two days, or now with `kintsugi gc run --release-orphans`.");
          }
        });
  }

  private static boolean hasOrphans(JsonNode origin) {
    return origin.path("unreferenced").asLong() > 0;
  }

  private static TextTable table(Iterable<JsonNode> origins) {
    return TextTable.of(origins)
        .column("ORIGIN", "id")
        .column("TO DELETE", origin -> amount(origin, "pending_files", "pending_bytes"))
        .column("SPARSE PACKS", origin -> amount(origin, "sparse_packs", "reclaimable_bytes"))
        .column("ORPHANS", "unreferenced")
        .column("QUARANTINE", origin -> amount(origin, "quarantined", "quarantined_bytes"))
        .column("RECLAIMED", origin -> amount(origin, "collected_files", "collected_bytes"))
        .column("LAST PASS", GcCommand::state);
  }

  private static String state(JsonNode origin) {
    return origin.hasNonNull("compacting")
        ? "compacting " + origin.path("compacting").asText()
        : origin.path("state").asText();
  }

  private static String amount(JsonNode origin, String countField, String bytesField) {
    long count = origin.path(countField).asLong();
    return count == 0 ? "-" : count + ", " + UnitFormat.bytes(origin.path(bytesField).asLong());
  }
}
