package io.kintsugi.bench;

import static io.kintsugi.bench.MinioBenchmark.print;

import io.kintsugi.bench.EverydayRow.Goal;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.function.ToDoubleFunction;
import org.jspecify.annotations.NullMarked;

/// Prints the rows of [EverydayBenchmark] as they end, and then the geometric means and misses. A
/// ratio is the other side's time divided by ours, so above 1 is better.
@NullMarked
final class EverydayReport {
  /// The resolution of CPU times.
  private static final double TICK_SECONDS = 0.01;

  private static final double REQUIRED_WALL_MEAN = 1.4;
  private static final double REQUIRED_CPU_MEAN = 1.3;
  private static final double TARGET_MEAN = 2;

  private record Ratios(EverydayRow row, double wall, double cpu) {}

  private final boolean againstMinio;
  private final List<Ratios> results = new ArrayList<>();
  private final List<String> failed = new ArrayList<>();

  /// @param againstMinio false against another build, for which no ratios are required
  EverydayReport(boolean againstMinio) {
    this.againstMinio = againstMinio;
    print("%n%-20s %-27s  %-13s  %s", "", "Kintsugi, seconds", "other side", "ratios");
    print(
        "%-20s %6s %6s %6s %6s  %6s %6s  %6s %6s  %s",
        "row", "wall", "cpu", "pg", "jit", "wall", "cpu", "wall", "cpu", "goal by wall time");
  }

  /// @param other is empty if the row is measured alone
  void add(EverydayRow row, RowInputs inputs, List<TurnCost> own, List<TurnCost> other) {
    var ours = TurnCost.median(own);
    var comparison = "";
    if (!other.isEmpty()) {
      var theirs = TurnCost.median(other);
      double cpuRatio = Math.max(theirs.cpu(), TICK_SECONDS) / Math.max(ours.cpu(), TICK_SECONDS);
      var ratios = new Ratios(row, theirs.wall() / ours.wall(), cpuRatio);
      results.add(ratios);
      comparison =
          String.format(
              Locale.ROOT,
              "%6.2f %6.2f  %6.2f %6.2f  %s",
              theirs.wall(),
              theirs.cpu(),
              ratios.wall,
              ratios.cpu,
              verdict(ratios.wall, row.goal().required, row.goal().target));
    }
    var text = againstMinio ? row.text() : row.text().replaceFirst(", against .*", "");
    print(
        "%-20s %6.2f %6.2f %6.2f %6.2f  %-49s %s",
        row.name(),
        ours.wall(),
        ours.cpu(),
        ours.database(),
        ours.compiler(),
        comparison,
        inputs.describe(text));
  }

  void addFailure(EverydayRow row, Exception failure) {
    Throwable cause = failure;
    while (cause instanceof ExecutionException && cause.getCause() != null) {
      cause = cause.getCause();
    }
    failed.add(row.name());
    print("%-20s FAILED: %.600s", row.name(), cause.toString().replaceAll("\\s+", " "));
  }

  /// Returns the exit status, which is 1 if a row could not be measured.
  int finish() {
    print("");
    printMeans("everyday rows", Set.of(Goal.EVERYDAY, Goal.COPY));
    if (results.stream().anyMatch(result -> result.row.goal() == Goal.FEATURE)) {
      printMeans("everyday and feature rows", Set.of(Goal.EVERYDAY, Goal.COPY, Goal.FEATURE));
    }
    var missed =
        results.stream()
            .filter(result -> againstMinio && result.wall < result.row.goal().required)
            .sorted(Comparator.comparingDouble(Ratios::wall))
            .map(result -> String.format(Locale.ROOT, "%s %.2f", result.row.name(), result.wall))
            .toList();
    if (!missed.isEmpty()) {
      print("Below the required ratio: %s", String.join(", ", missed));
    }
    if (!failed.isEmpty()) {
      print("FAILED, and missing from the means: %s", String.join(", ", failed));
    }
    return failed.isEmpty() ? 0 : 1;
  }

  private void printMeans(String title, Set<Goal> goals) {
    var rows = results.stream().filter(result -> goals.contains(result.row.goal())).toList();
    if (rows.isEmpty()) {
      return;
    }
    long all = EverydayRow.all().stream().filter(row -> goals.contains(row.goal())).count();
    double wall = geometricMean(rows, Ratios::wall);
    double cpu = geometricMean(rows, Ratios::cpu);
    boolean complete = rows.size() == all;
    print("Geometric mean of %d of the %d %s", rows.size(), all, title);
    print(
        "  by wall time  %5.2f  %s",
        wall, complete ? verdict(wall, REQUIRED_WALL_MEAN, TARGET_MEAN) : "");
    print(
        "  by server CPU %5.2f  %s",
        cpu, complete ? verdict(cpu, REQUIRED_CPU_MEAN, TARGET_MEAN) : "");
  }

  private static double geometricMean(List<Ratios> rows, ToDoubleFunction<Ratios> ratio) {
    return Math.exp(rows.stream().mapToDouble(ratio).map(Math::log).average().orElseThrow());
  }

  private String verdict(double ratio, double required, double target) {
    if (!againstMinio || required == 0) {
      return "";
    }
    if (ratio >= target) {
      return "target " + target + " met";
    }
    return "required " + required + (ratio >= required ? " met" : " MISSED");
  }
}
