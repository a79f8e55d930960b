package io.kintsugi.tool.cli.output;

import static io.kintsugi.core.UntrustedText.oneLine;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Prints the progress and the result of a catalog rebuild, given its REST representation.
public final class RebuildPrinter {
  /// The counts that mean something to a user, with their labels.
  private static final List<Map.Entry<String, String>> CONTENTS =
      List.of(
          Map.entry("buckets", "Buckets"),
          Map.entry("objects", "Objects"),
          Map.entry("versions", "Object versions"),
          Map.entry("retained_versions", "Retained versions"),
          Map.entry("open_uploads", "Unfinished uploads"),
          Map.entry("users", "Users"),
          Map.entry("credentials", "Keys and tokens"),
          Map.entry("origins", "Origins"),
          Map.entry("storage_classes", "Storage classes"),
          Map.entry("policies", "Policies"),
          Map.entry("alert_rules", "Alert rules"),
          Map.entry("alert_channels", "Alert channels"),
          Map.entry("notification_targets", "Event targets"),
          Map.entry("changes", "Journaled changes"));

  private static final Map<String, PhaseText> PHASES =
      Map.of(
          "reading", new PhaseText("Reading the journal", "bytes"),
          "loading", new PhaseText("Loading the snapshot", "records"),
          "replaying", new PhaseText("Replaying changes", "changes"),
          "importing", new PhaseText("Finding latest writes", "origins"),
          "finishing", new PhaseText("Finishing", ""));

  private record PhaseText(String label, String unit) {}

  private final PrintStream progressOut;
  private @Nullable ProgressBar bar;
  private @Nullable PhaseText phase;
  private long total;

  public RebuildPrinter(PrintStream progressOut) {
    this.progressOut = progressOut;
  }

  /// Shows one progress bar per phase. Call it with every polled state, including the last.
  public void showProgress(JsonNode rebuild) {
    var name = rebuild.path("phase").asText();
    var current = PHASES.get(name);
    if (bar != null && phase != null && !phase.equals(current)) {
      if (!name.equals("failed")) {
        show(bar, phase, total, 1);
      }
      bar.end();
      bar = null;
    }
    phase = current;
    if (current != null) {
      if (bar == null) {
        bar = new ProgressBar(progressOut, "%-21s".formatted(current.label()));
      }
      total = rebuild.path("phase_total").asLong();
      long completed = rebuild.path("phase_completed").asLong();
      show(bar, current, completed, total == 0 ? 0 : (double) completed / total);
    }
  }

  private void show(ProgressBar target, PhaseText text, long completed, double fraction) {
    target.show(fraction, total == 0 ? "" : completed + " of " + total + " " + text.unit());
  }

  public static void printResult(PrintStream out, JsonNode rebuild) {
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
        rebuild.path("sources").isEmpty()
            ? "no origin"
            : ValueFormat.join(rebuild.path("sources")));
    printList(out, "MISSING changes, not found on any reachable origin", rebuild.path("gaps"));
    printList(out, "rejected", rebuild.path("refused"));
    printList(
        out,
        "uncertain: complete on the origins but not journaled; restored",
        rebuild.path("uncertain"));
    printList(out, "not journaled and not restored", rebuild.path("not_imported"));
    if (done && rebuild.path("caveat").isTextual()) {
      out.println("NOTE: " + rebuild.path("caveat").asText());
    }
    if (done && rebuild.path("loss_accepted").asBoolean()) {
      out.println(
          """
          WARNING: This rebuild leaves out changes that are missing or discarded. Deleted objects may
          reappear, and revoked credentials may work again. Check 'kintsugi keys list' and
          'kintsugi tokens list'.\
          """);
    }
  }

  private static void printList(PrintStream out, String title, JsonNode entries) {
    if (!entries.isEmpty()) {
      out.println(title + ":");
      entries.forEach(entry -> out.println("  " + oneLine(entry.asText())));
    }
  }
}
