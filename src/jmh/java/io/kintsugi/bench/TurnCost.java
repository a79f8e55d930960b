package io.kintsugi.bench;

import io.kintsugi.bench.BenchTasks.Step;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;

/// The cost of one turn, in seconds.
///
/// CPU time is counted until the server is idle again, so it includes the work that a response
/// leaves behind.
///
/// @param cpu the CPU time of the server and its database
/// @param database the part of `cpu` that PostgreSQL used
/// @param compiler the part of `cpu` that the JIT compiler used
@NullMarked
record TurnCost(double wall, double cpu, double database, double compiler) {
  private static final Duration SETTLE_LIMIT = Duration.ofSeconds(1);
  private static final double IDLE_SECONDS_PER_POLL = 0.015;

  /// @param countsCommands whether `cpu` includes the commands that the work runs
  static TurnCost measure(ComparedStore store, Step work, boolean countsCommands) throws Exception {
    var before = settle(store);
    long commandMicros = -ProcessUsage.commandMicros();
    long startNanos = System.nanoTime();
    work.run();
    double wall = (System.nanoTime() - startNanos) / 1e9;
    commandMicros += ProcessUsage.commandMicros();
    var after = settle(store);
    return new TurnCost(
        wall,
        after.cpu - before.cpu + (countsCommands ? commandMicros / 1e6 : 0),
        after.database - before.database,
        // A compiler thread that ends takes its time with it.
        Math.max(0, after.compiler - before.compiler));
  }

  static TurnCost sinceLaunch(ComparedStore store, long wallNanos) throws Exception {
    var total = settle(store);
    return new TurnCost(wallNanos / 1e9, total.cpu, total.database, total.compiler);
  }

  /// Returns the median of each figure.
  static TurnCost median(List<TurnCost> turns) {
    return new TurnCost(
        median(turns, TurnCost::wall),
        median(turns, TurnCost::cpu),
        median(turns, TurnCost::database),
        median(turns, TurnCost::compiler));
  }

  private static double median(List<TurnCost> turns, ToDoubleFunction<TurnCost> figure) {
    var sorted = turns.stream().mapToDouble(figure).sorted().toArray();
    return (sorted[(sorted.length - 1) / 2] + sorted[sorted.length / 2]) / 2;
  }

  /// Waits until the server is idle apart from its compiler, and returns its CPU time so far.
  private static TurnCost settle(ComparedStore store) throws Exception {
    long deadlineNanos = System.nanoTime() + SETTLE_LIMIT.toNanos();
    var latest = usage(store);
    double used;
    do {
      Thread.sleep(BenchTasks.POLL_INTERVAL);
      var earlier = latest;
      latest = usage(store);
      used = (latest.cpu - latest.compiler) - (earlier.cpu - earlier.compiler);
    } while (used > IDLE_SECONDS_PER_POLL && System.nanoTime() < deadlineNanos);
    return latest;
  }

  private static TurnCost usage(ComparedStore store) throws IOException {
    var processes = Stream.concat(store.servers().stream(), store.database().stream()).toList();
    return new TurnCost(
        0,
        ProcessUsage.cpuMicros(processes) / 1e6,
        ProcessUsage.cpuMicros(store.database()) / 1e6,
        ProcessUsage.compilerMicros(store.servers().getFirst()) / 1e6);
  }
}
