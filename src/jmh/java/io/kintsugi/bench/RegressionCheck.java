package io.kintsugi.bench;

import static io.kintsugi.bench.MinioBenchmark.print;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;

/// Decides within six minutes whether a build has lost more than 15 % against another.
///
/// The machine's speed drifts, so only adjacent turns are compared: each pair of turns yields one
/// ratio, the side that goes first alternates, and the median ratio decides. A row that seems to
/// have lost gets more pairs after the other rows, when a disturbance is likely to be over.
final class RegressionCheck {
  /// Runs one turn and returns its operations per second.
  interface TurnRunner {
    double run(Workload row, ComparedStore store, Workload.Turns turns) throws Exception;
  }

  /// @param warmUpTurns the length of the warm-up per side, in turns
  private record Row(Workload workload, int warmUpTurns) {}

  private static final double MIN_RATIO = 0.85;
  private static final int MEASURED_TURNS = 5;
  private static final int MIN_PAIRS = 4;
  private static final int REPETITIONS = 2;

  /// Counted from the start of the JVM. The rest of the six minutes is for the last pair of turns
  /// and for stopping the nodes.
  private static final Duration TIME_LIMIT = Duration.ofSeconds(325);

  /// The first GET and PUT rows warm up the code that they share with the following ones.
  private static final List<Row> ROWS =
      List.of(
          new Row(Workload.named("heal-8m").withObjects(32), 3),
          new Row(Workload.named("get-4k"), 12),
          new Row(Workload.named("get-1m"), 5),
          new Row(Workload.named("get-64m").withObjects(4), 2),
          new Row(Workload.named("get-16k-range").withObjects(2), 2),
          new Row(Workload.named("put-4k"), 10),
          new Row(Workload.named("put-1m"), 5),
          new Row(Workload.named("put-64m"), 2));

  private final ComparedStore current;
  private final ComparedStore baseline;
  private final Duration turn;
  private final TurnRunner runner;

  RegressionCheck(ComparedStore current, ComparedStore baseline, Duration turn, TurnRunner runner) {
    this.current = current;
    this.baseline = baseline;
    this.turn = turn;
    this.runner = runner;
  }

  /// Returns the exit status: 1 if a row has lost, or else 2 if one was not measured.
  int run(Predicate<String> isSelected) throws Exception {
    var rows = ROWS.stream().filter(row -> isSelected.test(row.workload().name())).toList();
    if (rows.isEmpty()) {
      print(
          "No such row. Choose from %s", ROWS.stream().map(row -> row.workload().name()).toList());
      return 2;
    }
    print("%n%-16s %6s %6s %7s %7s %6s", "row", "ratio", "pairs", "lowest", "highest", "time");
    var comparisons = new ArrayList<Comparison>();
    var unmeasured = new ArrayList<String>();
    for (var row : rows) {
      if (hasTime()) {
        var comparison = new Comparison(row);
        comparison.measure();
        if (comparison.isConclusive()) {
          comparisons.add(comparison);
          if (row.workload().kind() == Workload.Kind.HEAL) {
            // Healing needs a store without the objects of the other rows.
            repeatLosing(List.of(comparison));
          }
          continue;
        }
      }
      unmeasured.add(row.workload().name());
    }
    repeatLosing(
        comparisons.stream().filter(each -> each.workload.kind() != Workload.Kind.HEAL).toList());

    var lost =
        comparisons.stream().filter(Comparison::hasLost).map(each -> each.workload.name()).toList();
    if (!unmeasured.isEmpty()) {
      print("%nINCOMPLETE: no time was left for %s", String.join(", ", unmeasured));
    }
    if (!lost.isEmpty()) {
      print("%nFAILED: more than 15 %% slower in %s", String.join(", ", lost));
      return 1;
    }
    print("%nNo measured row is more than 15 %% slower.");
    return unmeasured.isEmpty() ? 0 : 2;
  }

  private static void repeatLosing(List<Comparison> comparisons) throws Exception {
    for (int i = 0; i < REPETITIONS; i++) {
      for (var comparison : comparisons) {
        if (comparison.hasLost() && hasTime()) {
          comparison.measure();
        }
      }
    }
  }

  private static boolean hasTime() {
    return elapsed().compareTo(TIME_LIMIT) < 0;
  }

  private static Duration elapsed() {
    return Duration.ofMillis(ManagementFactory.getRuntimeMXBean().getUptime());
  }

  /// The measurements of one row.
  private final class Comparison {
    private final Workload workload;
    private final Workload.Turns currentTurns;
    private final Workload.Turns baselineTurns;
    private final List<Double> sortedRatios = new ArrayList<>();
    private boolean currentFirst;

    /// Creates the row's objects and warms up both sides.
    Comparison(Row row) throws Exception {
      workload = row.workload();
      currentTurns = workload.setUp(current);
      baselineTurns = workload.setUp(baseline);
      runPairs(row.warmUpTurns(), 1);
    }

    /// Adds pairs to those measured before, and prints the result of all of them.
    void measure() throws Exception {
      sortedRatios.addAll(runPairs(MEASURED_TURNS, MIN_PAIRS));
      Collections.sort(sortedRatios);
      if (isConclusive()) {
        print(
            "%-16s %6.2f %6d %7.2f %7.2f %4d s%s",
            workload.name(),
            medianRatio(),
            sortedRatios.size(),
            sortedRatios.getFirst(),
            sortedRatios.getLast(),
            elapsed().toSeconds(),
            hasLost() ? "   slower" : "");
      }
    }

    boolean isConclusive() {
      return sortedRatios.size() >= MIN_PAIRS;
    }

    boolean hasLost() {
      return medianRatio() < MIN_RATIO;
    }

    private double medianRatio() {
      int count = sortedRatios.size();
      return (sortedRatios.get((count - 1) / 2) + sortedRatios.get(count / 2)) / 2;
    }

    /// Runs pairs for the nominal time of `turns` turns per side, and returns their ratios. There
    /// are fewer pairs if large requests make the turns overrun.
    private List<Double> runPairs(int turns, int minPairs) throws Exception {
      var end = elapsed().plus(turn.multipliedBy(2L * turns));
      var ratios = new ArrayList<Double>();
      while (hasTime() && (ratios.size() < minPairs || elapsed().compareTo(end) < 0)) {
        ratios.add(runPair());
      }
      return ratios;
    }

    private double runPair() throws Exception {
      currentFirst = !currentFirst;
      if (currentFirst) {
        double currentRate = runner.run(workload, current, currentTurns);
        return currentRate / runner.run(workload, baseline, baselineTurns);
      }
      double baselineRate = runner.run(workload, baseline, baselineTurns);
      return runner.run(workload, current, currentTurns) / baselineRate;
    }
  }
}
