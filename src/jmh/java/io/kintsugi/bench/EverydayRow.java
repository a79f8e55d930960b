package io.kintsugi.bench;

import io.kintsugi.bench.BenchTasks.Step;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/// One row of [EverydayBenchmark]. Rows whose name starts with `tls-` run over TLS.
///
/// @param text a description, in which [RowInputs#describe] fills in the inputs
/// @param baseline another way to do the same on Kintsugi, with which the row is compared
@NullMarked
record EverydayRow(
    String name, RowInputs usual, String text, Goal goal, Task work, @Nullable Task baseline) {
  /// Prepares one turn, and returns the part that is timed.
  interface Task {
    Step prepare(EverydaySide side, RowInputs inputs) throws Exception;
  }

  /// What a row is compared with, and the ratio of times that it must and should reach.
  enum Goal {
    /// Counts in the geometric means.
    EVERYDAY(true, 0.9, 1.3),
    /// Counts in the geometric means, but has no ratio of its own to reach.
    COPY(true, 0, 0),
    /// An S3 feature that fewer clients use. It counts only in the means of all rows.
    FEATURE(true, 0.9, 1.3),
    /// Each turn needs a server that has just started.
    COLD(true, 0, 0),
    TREE(false, 0.5, 0.8),
    EXTRACT(false, 0.5, 1),
    NONE(false, 0, 0);

    final boolean runsOnMinio;
    final double required;
    final double target;

    Goal(boolean runsOnMinio, double required, double target) {
      this.runsOnMinio = runsOnMinio;
      this.required = required;
      this.target = target;
    }
  }

  /// Returns the rows in the order in which they run. The last one takes a disk away.
  static List<EverydayRow> all() {
    return Stream.of(
            RequestRows.ALL,
            TransferRows.ALL,
            ListingRows.ALL,
            FeatureRows.ALL,
            TreeRows.ALL,
            RestRows.ALL,
            GrpcRows.ALL,
            DashboardRows.ALL,
            CliRows.ALL,
            List.of(TransferRows.DEGRADED))
        .flatMap(List::stream)
        .toList();
  }

  static EverydayRow named(String name) {
    return all().stream().filter(row -> row.name.equals(name)).findFirst().orElseThrow();
  }

  /// Returns a row that is compared with MinIO.
  static EverydayRow row(String name, int count, long sizeBytes, String text, Task work) {
    return new EverydayRow(name, new RowInputs(count, sizeBytes), text, Goal.EVERYDAY, work, null);
  }

  EverydayRow as(Goal other) {
    return new EverydayRow(name, usual, text, other, work, baseline);
  }

  /// Compares the row with another task on Kintsugi.
  EverydayRow against(String what, Task other) {
    return new EverydayRow(name, usual, text + ", against " + what, Goal.NONE, work, other);
  }

  /// Measures the row on Kintsugi only.
  EverydayRow alone() {
    return as(Goal.NONE);
  }

  boolean usesTls() {
    return name.startsWith("tls-");
  }

  /// A single operation without a size cannot be made smaller for a warm-up.
  boolean warmsUp() {
    return usual.count() > 1 || usual.sizeBytes() > 0;
  }

  static Step repeat(int count, int clients, BenchTasks.Action<Integer> action) {
    return () -> check(BenchTasks.repeat(count, clients, action).size(), count);
  }

  static void check(long seen, long expected) {
    if (seen != expected) {
      throw new IllegalStateException("Expected " + expected + ", but saw " + seen);
    }
  }
}
