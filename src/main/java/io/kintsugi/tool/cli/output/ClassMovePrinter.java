package io.kintsugi.tool.cli.output;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.units.DurationFormat;
import java.io.PrintStream;
import java.util.Locale;

/// Prints how much data goes to other storage classes.
public final class ClassMovePrinter {
  private ClassMovePrinter() {}

  public static void print(PrintStream out, JsonNode moves, boolean dryRun) {
    if (moves.path("classes").isEmpty()) {
      return;
    }
    TextTable.of(moves.path("classes"))
        .column("MOVES FROM", "from")
        .column("TO", "to")
        .column("COUNT", "count")
        .column("SIZE", move -> UnitFormat.bytes(move.path("bytes").asLong()))
        .print(out, "");
    if (moves.path("sampled").asBoolean()) {
      out.println("These figures are projected from a sample of the bucket.");
    }
    if (dryRun) {
      out.println(
          moves.has("seconds")
              ? "The move takes %s %s."
                  .formatted(
                      moves.path("seconds_is_minimum").asBoolean() ? "at least" : "about",
                      DurationFormat.format(moves.path("seconds").asLong() * 1_000))
              : "The duration is unknown until a deep scan has measured the origins.");
    }
    if (moves.has("monthly_cost_change")) {
      out.printf(
          Locale.ROOT,
          "The monthly cost of storage changes by %+.2f.%n",
          moves.path("monthly_cost_change").asDouble());
    }
  }
}
