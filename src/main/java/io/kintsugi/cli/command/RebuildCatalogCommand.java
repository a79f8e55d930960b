package io.kintsugi.cli.command;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.cli.AdminApiClient;
import io.kintsugi.cli.KintsugiCli;
import io.kintsugi.cli.Subcommand;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/// `kintsugi rebuild-catalog`: restores the catalog from the journal on the origins and waits for
/// the result.
@Command(
    name = "rebuild-catalog",
    mixinStandardHelpOptions = true,
    description = {
      "Rebuilds the catalog from the origins.",
      "Use it after the database was lost or restored from an old backup."
    })
public final class RebuildCatalogCommand extends Subcommand implements Callable<Integer> {
  private static final long POLL_MILLIS = 300;

  /// The counts that mean something to a user, with their labels.
  private static final List<Map.Entry<String, String>> CONTENTS =
      List.of(
          Map.entry("buckets", "Buckets"),
          Map.entry("objects", "Objects"),
          Map.entry("versions", "Object versions"),
          Map.entry("open_uploads", "Unfinished uploads"),
          Map.entry("origins", "Origins"),
          Map.entry("policies", "Policies"),
          Map.entry("changes", "Journaled changes"));

  @Option(names = "--dry-run", description = "Only shows what would be restored.")
  private boolean dryRun;

  @Option(
      names = "--accept-gap",
      description = "Continues although changes are missing or may be on unreadable origins.")
  private boolean acceptGap;

  @Option(
      names = "--from-empty",
      description =
          "Discards the current catalog first, including changes that were never journaled.")
  private boolean fromEmpty;

  @Override
  public Integer call() throws InterruptedException {
    var api = api();
    var request =
        AdminApiClient.object()
            .put("dry_run", dryRun)
            .put("accept_gap", acceptGap)
            .put("from_empty", fromEmpty);
    var view = api.post("/admin/catalog/rebuild", request);
    while (view.path("rebuild").path("ended").isNull()) {
      Thread.sleep(POLL_MILLIS);
      view = api.get("/admin/catalog");
    }
    var result = view;
    root().print(result, () -> print(out(), result));
    return result.at("/rebuild/phase").asText().equals("done")
        ? KintsugiCli.EXIT_OK
        : KintsugiCli.EXIT_FAILED;
  }

  private static void print(PrintStream out, JsonNode view) {
    var rebuild = view.path("rebuild");
    var phase = rebuild.path("phase").asText();
    boolean done = phase.equals("done");
    boolean wasDryRun = rebuild.path("dry_run").asBoolean();
    out.println(
        !done
            ? "FAILED: " + rebuild.path("error").asText()
            : wasDryRun ? "Nothing was changed. A rebuild would restore:" : "Catalog restored:");
    for (var content : CONTENTS) {
      var count = rebuild.path("counts").path(content.getKey());
      if (count.isNumber()) {
        out.printf("  %-18s %s%n", content.getValue(), count.asText());
      }
    }
    long first = rebuild.path("from_seq").asLong() + 1;
    long last = rebuild.path("to_seq").asLong();
    out.printf(
        "%s%s, read from %s%n",
        first > last
            ? "no changes after change " + (first - 1)
            : "changes " + first + " to " + last,
        rebuild.path("snapshot_seq").asLong() == 0
            ? ""
            : " (snapshot of " + rebuild.path("snapshot_seq").asText() + ")",
        joinOrigins(rebuild.path("sources")));
    printList(out, "MISSING changes, not found on any reachable origin", rebuild.path("gaps"));
    printList(out, "rejected", rebuild.path("refused"));
    printList(
        out,
        "uncertain: complete on the origins but not journaled; restored",
        rebuild.path("uncertain"));
    printList(out, "not journaled and not restored", rebuild.path("not_imported"));
    if (done && !wasDryRun) {
      out.printf("catalog: %s%n", view.path("state").asText());
    }
  }

  private static String joinOrigins(JsonNode list) {
    var text = new StringBuilder();
    list.forEach(origin -> text.append(text.isEmpty() ? "" : ", ").append(origin.asText()));
    return text.isEmpty() ? "no origin" : text.toString();
  }

  private static void printList(PrintStream out, String title, JsonNode entries) {
    if (!entries.isEmpty()) {
      out.println(title + ":");
      entries.forEach(entry -> out.println("  " + entry.asText()));
    }
  }
}
