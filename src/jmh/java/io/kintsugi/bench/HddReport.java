package io.kintsugi.bench;

import static io.kintsugi.bench.MinioBenchmark.print;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/// Prints each result as it arrives, and at the end the median of each figure over the runs.
final class HddReport {
  private record Row(HddCell cell, String side) {}

  private final List<HddCell> cells;
  private final List<String> sides;
  private final Map<Row, List<HddResult>> results = new HashMap<>();

  HddReport(List<HddCell> cells, List<String> sides) {
    this.cells = cells;
    this.sides = sides;
  }

  void add(HddCell cell, String side, HddResult result) {
    results.computeIfAbsent(new Row(cell, side), _ -> new ArrayList<>()).add(result);
    var noted = result;
    for (var entry : result.latencies().entrySet()) {
      var latency = entry.getValue();
      noted =
          noted.withNote(
              "%d %ss p50/p95 %.0f/%.0f ms",
              latency.samples(), entry.getKey(), latency.medianMillis(), latency.p95Millis());
    }
    if (cell.coversWholeDisk()) {
      noted =
          noted.withNote(
              "days per 16 TB %.1f (disk time %.1f)", result.daysByRate(), result.daysByDiskTime());
    }
    var cost = result.perOperation();
    print(
        "%-19s %-8s %7.1f op/s %6.1f MB/s; per op %.1f ms, %.1f seeks, %.1f flushes, %.0f+%.0f KiB;"
            + " busiest disk %.0f%%, CPU %.0f%%%s",
        cell,
        side,
        result.perSecond(),
        result.megabytesPerSecond(),
        1000 * cost.busySeconds(),
        cost.seeks(),
        cost.flushes(),
        cost.readBytes() / 1024,
        cost.writtenBytes() / 1024,
        result.busiestDiskPercent(),
        result.cpuPercent(),
        noted.notes());
  }

  void printMedians() {
    var rows =
        cells.stream().flatMap(cell -> sides.stream().map(side -> new Row(cell, side))).toList();
    printRates(rows);
    printBackgroundWork(rows.stream().filter(row -> row.cell().coversWholeDisk()).toList());
    printStorageClasses(
        rows.stream()
            .filter(row -> row.cell().usesFastDisks() && !row.cell().isAllFast())
            .toList());
    if (sides.size() == 2) {
      printRatios();
    }
  }

  private void printRates(List<Row> rows) {
    print(
        "%n%-28s %8s %13s %7s %9s %13s %5s %7s",
        "medians", "op/s", "by disk time", "MB/s", "seeks/op", "busiest disk", "CPU", "GET ms");
    for (var row : rows) {
      print(
          "%-19s %-8s %8.1f %13s %7.1f %9.1f %12.0f%% %4.0f%% %7s",
          row.cell(),
          row.side(),
          median(row, HddResult::perSecond),
          optional("%.1f", median(row, HddResult::perDiskSecond)),
          median(row, HddResult::megabytesPerSecond),
          median(row, result -> result.perOperation().seeks()),
          median(row, HddResult::busiestDiskPercent),
          median(row, HddResult::cpuPercent),
          optional("%.0f", median(row, HddResult::medianGetMillis)));
    }
  }

  private void printBackgroundWork(List<Row> rows) {
    if (rows.isEmpty()) {
      return;
    }
    print(
        "%n%-28s %8s %13s %13s %13s %18s",
        "per 16 TB", "days", "by disk time", "against idle", "by disk time", "GET against quiet");
    for (var row : rows) {
      var cell = row.cell();
      var idle = new Row(new HddCell(cell.operation(), cell.size(), "idle"), row.side());
      var quiet =
          new Row(new HddCell(HddCell.Operation.QUIET, cell.size(), cell.variant()), row.side());
      print(
          "%-19s %-8s %8.2f %13.2f %13s %13s %18s",
          cell,
          row.side(),
          median(row, HddResult::daysByRate),
          median(row, HddResult::daysByDiskTime),
          optional("%.2f", ratio(row, idle, HddResult::daysByRate)),
          optional("%.2f", ratio(row, idle, HddResult::daysByDiskTime)),
          optional("%.2f", ratio(row, quiet, HddResult::medianGetMillis)));
    }
  }

  /// Compares a transition with a rebuild, and the fast class with a pool of only fast disks.
  private void printStorageClasses(List<Row> rows) {
    if (rows.isEmpty()) {
      return;
    }
    print(
        "%n%-28s %-19s %8s %8s %18s",
        "storage classes", "against", "by MB/s", "by op/s", "GET against quiet");
    for (var row : rows) {
      var cell = row.cell();
      var operation =
          switch (cell.operation()) {
            case FASTPUT -> HddCell.Operation.ALLFASTPUT;
            case FASTGET -> HddCell.Operation.ALLFASTGET;
            default -> HddCell.Operation.REBUILD;
          };
      var baseline = new Row(new HddCell(operation, cell.size(), cell.variant()), row.side());
      var quiet =
          new Row(new HddCell(HddCell.Operation.QUIET, cell.size(), cell.variant()), row.side());
      print(
          "%-19s %-8s %-19s %8s %8s %18s",
          cell,
          row.side(),
          baseline.cell(),
          optional("%.2f", ratio(row, baseline, HddResult::megabytesPerSecond)),
          optional("%.2f", ratio(row, baseline, HddResult::perSecond)),
          optional("%.2f", ratio(row, quiet, HddResult::medianGetMillis)));
    }
  }

  private void printRatios() {
    print("%n%-28s %8s %13s", String.join(" against ", sides), "by rate", "by disk time");
    for (var cell : cells) {
      print(
          "%-28s %8.2f %13s",
          cell,
          ratioOfSides(cell, HddResult::perSecond),
          optional("%.2f", ratioOfSides(cell, HddResult::perDiskSecond)));
    }
    printWorst("disk time", HddResult::perDiskSecond);
    printWorst("rate", HddResult::perSecond);
  }

  private void printWorst(String name, ToDoubleFunction<HddResult> figure) {
    var worst =
        Collections.min(cells, Comparator.comparingDouble(cell -> ratioOfSides(cell, figure)));
    print("worst ratio by %s (%s): %.2f", name, worst, ratioOfSides(worst, figure));
  }

  private double ratioOfSides(HddCell cell, ToDoubleFunction<HddResult> figure) {
    return ratio(new Row(cell, sides.getFirst()), new Row(cell, sides.getLast()), figure);
  }

  private double ratio(Row row, Row baseline, ToDoubleFunction<HddResult> figure) {
    return row.equals(baseline) ? Double.NaN : median(row, figure) / median(baseline, figure);
  }

  /// Returns NaN for a row that was not measured.
  private double median(Row row, ToDoubleFunction<HddResult> figure) {
    var runs = results.getOrDefault(row, List.of());
    var values = runs.stream().mapToDouble(figure).sorted().toArray();
    int count = values.length;
    return count == 0 ? Double.NaN : (values[(count - 1) / 2] + values[count / 2]) / 2;
  }

  private static String optional(String format, double value) {
    return Double.isFinite(value) ? String.format(Locale.ROOT, format, value) : "-";
  }
}
