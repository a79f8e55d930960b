package io.kintsugi.monitoring.analytics.store;

import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.Aggregates;
import io.kintsugi.contract.analytics.AnalyticsContract.GroupSummary;
import io.kintsugi.contract.analytics.AnalyticsContract.Summary;
import io.kintsugi.contract.analytics.AnalyticsContract.WindowSummary;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;

/// Merges the rows of any number of partitions into totals, groups and windows.
///
/// Counts, sums and histograms merge without loss. A percentile is the mean of the bucket that
/// holds the sample of that rank (the nearest-rank method), and so within 1 % of that sample.
@Pure
final class AggregateBuilder {
  static final int MAX_SUMMARIES = 110_000;
  private static final int MAX_BUCKETS = 500_000;

  /// The samples of one group, time step and histogram bucket.
  record Cell(int bucket, long count, double sum, double min, double max) {}

  private static final class Bucket {
    long count;
    double sum;
  }

  private final class Accumulator {
    private final Map<Integer, Bucket> histogram = new HashMap<>();
    private long count;
    private double sum;
    private double min;
    private double max;

    Accumulator() {
      requireAtMost(++summaryCount, MAX_SUMMARIES);
    }

    void add(Cell cell) {
      min = count == 0 ? cell.min() : Math.min(min, cell.min());
      max = count == 0 ? cell.max() : Math.max(max, cell.max());
      count += cell.count();
      sum += cell.sum();
      if (query.percentiles()) {
        var bucket = histogram.computeIfAbsent(cell.bucket(), _ -> newBucket());
        bucket.count += cell.count();
        bucket.sum += cell.sum();
      }
    }

    Summary summarize() {
      var sorted = new TreeMap<>(histogram).values();
      return new Summary(
          count,
          sum,
          min,
          max,
          percentile(sorted, 50),
          percentile(sorted, 95),
          percentile(sorted, 99));
    }

    private double percentile(Collection<Bucket> sorted, int percent) {
      long rank = Math.ceilDiv(count * percent, 100);
      for (var bucket : sorted) {
        rank -= bucket.count;
        if (rank <= 0) {
          return Math.clamp(bucket.sum / bucket.count, min, max);
        }
      }
      return 0;
    }
  }

  private final class Group {
    private final Accumulator total = new Accumulator();
    private final Map<Long, Accumulator> windowsByEnd = new TreeMap<>();

    /// Adds the cell to every window that contains its step and whose last step is in the range.
    void add(long step, Cell cell) {
      total.add(cell);
      long start = step * query.stepMillis();
      for (long end = start + query.stepMillis();
          query.windowMillis() > 0
              && end <= start + query.windowMillis()
              && end - query.stepMillis() < query.filter().toMillis();
          end += query.stepMillis()) {
        windowsByEnd.computeIfAbsent(end, _ -> new Accumulator()).add(cell);
      }
    }

    GroupSummary summarize(Map<String, String> labels) {
      var windows = new ArrayList<WindowSummary>();
      windowsByEnd.forEach((end, window) ->
          windows.add(new WindowSummary(end - query.windowMillis(), end, window.summarize())));
      return new GroupSummary(labels, total.summarize(), windows);
    }
  }

  private final AggregateQuery query;
  private final Group all;
  private final Map<Map<String, String>, Group> groups = new HashMap<>();
  private int summaryCount;
  private int bucketCount;

  AggregateBuilder(AggregateQuery query) {
    this.query = query;
    all = new Group();
  }

  private Bucket newBucket() {
    requireAtMost(++bucketCount, MAX_BUCKETS);
    return new Bucket();
  }

  static void requireAtMost(int size, int limit) {
    if (size > limit) {
      var problem = "produces too large a result; use fewer groups, windows or percentiles";
      throw KintsugiException.of(
          FailureCode.VALIDATION_ERROR, "The query " + problem, "group_by", problem);
    }
  }

  /// Adds a cell whose time step begins at `step * stepMillis`.
  void add(Map<String, String> labels, long step, Cell cell) {
    all.add(step, cell);
    if (!query.groupBy().isEmpty()) {
      groups.computeIfAbsent(labels, _ -> new Group()).add(step, cell);
    }
  }

  Aggregates build() {
    var summaries = new ArrayList<GroupSummary>();
    groups.forEach((labels, group) -> summaries.add(group.summarize(labels)));
    return new Aggregates(all.summarize(Map.of()), summaries);
  }
}
