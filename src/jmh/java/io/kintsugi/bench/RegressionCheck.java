package io.kintsugi.bench;

import static io.kintsugi.bench.MinioBenchmark.print;

import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import java.util.stream.Stream;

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

  /// Creates what a row needs in a store. The result runs one turn and returns its rate.
  private interface SetUp {
    Callable<Double> apply(ComparedStore store) throws Exception;
  }

  /// @param warmUpTurns the length of the warm-up per side, in turns
  /// @param measuredTurns the length of the measurement per side, in turns
  /// @param needsEmptyStore whether the objects of later rows would disturb it, as for healing
  private record Row(
      String name, int warmUpTurns, int measuredTurns, boolean needsEmptyStore, SetUp setUp) {}

  private static final double MIN_RATIO = 0.85;
  private static final int MEASURED_TURNS = 5;
  private static final int MIN_PAIRS = 4;
  private static final int REPETITIONS = 2;

  /// Counted from the start of the JVM. The rest of the six minutes is for the last pair of turns
  /// and for stopping the nodes.
  private static final Duration TIME_LIMIT = Duration.ofSeconds(325);

  /// Rows of [EverydayBenchmark] that are steady, and need no other program and few objects.
  private static final List<String> EVERYDAY_ROWS =
      List.of("delete-single", "tagging", "multipart-small", "rest-small", "page-objects");

  /// Their turns are this share of the usual, so that two seconds hold many of them.
  private static final double EVERYDAY_SCALE = 0.2;

  private final ComparedStore current;
  private final ComparedStore baseline;
  private final Duration turn;
  private final TurnRunner runner;
  private final Path scratch;

  RegressionCheck(
      ComparedStore current,
      ComparedStore baseline,
      Duration turn,
      TurnRunner runner,
      Path scratch) {
    this.current = current;
    this.baseline = baseline;
    this.turn = turn;
    this.runner = runner;
    this.scratch = scratch;
  }

  /// The first GET and PUT rows warm up the code that they share with the following ones.
  private List<Row> allRows() {
    var timed =
        Stream.of(
            timed(Workload.named("heal-8m").withObjects(32), 3),
            timed(Workload.named("get-4k"), 12),
            timed(Workload.named("get-1m"), 5),
            timed(Workload.named("get-64m").withObjects(4), 2),
            timed(Workload.named("get-16k-range").withObjects(2), 2),
            timed(Workload.named("put-4k"), 10),
            timed(Workload.named("put-1m"), 5),
            timed(Workload.named("put-64m"), 2));
    return Stream.concat(timed, EVERYDAY_ROWS.stream().map(this::everyday)).toList();
  }

  private Row timed(Workload workload, int warmUpTurns) {
    SetUp setUp =
        store -> {
          var turns = workload.setUp(store);
          return () -> runner.run(workload, store, turns);
        };
    boolean heals = workload.kind() == Workload.Kind.HEAL;
    return new Row(workload.name(), warmUpTurns, MEASURED_TURNS, heals, setUp);
  }

  private Row everyday(String name) {
    var row = EverydayRow.named(name);
    var chooser = new InputChooser(0, EVERYDAY_SCALE);
    SetUp setUp =
        store -> {
          var side = new EverydaySide(store, chooser, scratch.resolve(store.name() + "-files"));
          return () -> {
            var work = row.work().prepare(side, chooser.choose(name, row.usual()));
            long startNanos = System.nanoTime();
            work.run();
            return 1e9 / (System.nanoTime() - startNanos);
          };
        };
    return new Row(name, 1, 2, false, setUp);
  }

  /// Returns the exit status: 1 if a row has lost, or else 2 if one was not measured.
  int run(Predicate<String> isSelected) throws Exception {
    var rows = allRows().stream().filter(row -> isSelected.test(row.name())).toList();
    if (rows.isEmpty()) {
      print("No such row. Choose from %s", allRows().stream().map(Row::name).toList());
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
          if (row.needsEmptyStore()) {
            repeatLosing(List.of(comparison));
          }
          continue;
        }
      }
      unmeasured.add(row.name());
    }
    repeatLosing(comparisons.stream().filter(each -> !each.row.needsEmptyStore()).toList());

    var lost =
        comparisons.stream().filter(Comparison::hasLost).map(each -> each.row.name()).toList();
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
    private final Row row;
    private final Callable<Double> currentTurn;
    private final Callable<Double> baselineTurn;
    private final List<Double> sortedRatios = new ArrayList<>();
    private boolean currentFirst;

    /// Creates the row's objects and warms up both sides.
    Comparison(Row row) throws Exception {
      this.row = row;
      currentTurn = row.setUp().apply(current);
      baselineTurn = row.setUp().apply(baseline);
      runPairs(row.warmUpTurns(), 1);
    }

    /// Adds pairs to those measured before, and prints the result of all of them.
    void measure() throws Exception {
      sortedRatios.addAll(runPairs(row.measuredTurns(), MIN_PAIRS));
      Collections.sort(sortedRatios);
      if (isConclusive()) {
        print(
            "%-16s %6.2f %6d %7.2f %7.2f %4d s%s",
            row.name(),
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
        double currentRate = currentTurn.call();
        return currentRate / baselineTurn.call();
      }
      double baselineRate = baselineTurn.call();
      return currentTurn.call() / baselineRate;
    }
  }
}
