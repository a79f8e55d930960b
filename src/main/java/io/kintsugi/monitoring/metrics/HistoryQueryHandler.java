package io.kintsugi.monitoring.metrics;

import static io.kintsugi.monitoring.metrics.HistoryRecorder.INSTANCE_TAG;
import static java.util.Objects.requireNonNullElseGet;

import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateResult;
import io.kintsugi.contract.analytics.AnalyticsContract.GroupSummary;
import io.kintsugi.contract.analytics.AnalyticsContract.SampleFilter;
import io.kintsugi.contract.metrics.MetricHistoryContract;
import io.kintsugi.contract.metrics.MetricHistoryContract.HistoryQuery;
import io.kintsugi.contract.metrics.MetricHistoryContract.HistoryResult;
import io.kintsugi.contract.metrics.MetricHistoryContract.RecentHistory;
import io.kintsugi.contract.metrics.MetricHistoryContract.RecentHistoryQuery;
import io.kintsugi.contract.metrics.MetricHistoryContract.SeriesGrouping;
import io.kintsugi.contract.metrics.MetricHistoryContract.Statistic;
import io.kintsugi.contract.metrics.MetricHistoryContract.StepSeries;
import io.kintsugi.contract.metrics.MetricHistoryContract.StepSummary;
import io.kintsugi.contract.metrics.MetricHistoryContract.TimeSteps;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// Answers [MetricHistoryContract#QUERY_HISTORY] from analytics and from the memory of all nodes.
///
/// Analytics has the past, including that of nodes that are down. The nodes have their latest hour
/// in finer steps, including what an idle node has not stored yet, so a query causes no writes.
final class HistoryQueryHandler {
  private static final Duration MAX_PERIOD = Duration.ofDays(400);
  private static final long TIMEOUT_MILLIS = 15_000;
  private static final List<Integer> STEP_SECONDS =
      List.of(10, 30, 120, 300, 600, 1_800, 3_600, 10_800, 21_600, 43_200, 86_400);

  /// By default, analytics keeps only hourly summaries of samples that are older.
  private static final Duration MINUTE_RETENTION = Duration.ofDays(14);

  /// The precision with which stored samples are placed in steps shorter than their interval.
  private static final long FINE_WINDOW_MILLIS = 1_000;

  /// A page of charts needs more queries at once than a worker admits from all nodes together.
  private static final int MAX_CONCURRENT_QUERIES = 8;

  /// Every chart of counters reads when the nodes ran. Those of one page share that scan.
  private static final Duration PRESENCE_REUSE = Duration.ofSeconds(3);

  /// The stored samples of one grouping.
  ///
  /// @param complete false if analytics did not answer, or may lack samples
  private record Stored(SeriesGrouping grouping, List<GroupSummary> groups, boolean complete) {}

  private final RuntimeEnvironment env;
  private final SeriesStore store;
  private final long intervalMillis;
  private final TaskLimiter queries = new TaskLimiter(MAX_CONCURRENT_QUERIES);
  private final Map<AggregateQuery, Future<AggregateResult>> recentPresence = new HashMap<>();

  /// Creates a reader of `store`, and of the history that the nodes record every `interval`.
  HistoryQueryHandler(RuntimeEnvironment env, SeriesStore store, Duration interval) {
    this.env = env;
    this.store = store;
    intervalMillis = interval.toMillis();
  }

  void register() {
    env.bus().handle(MetricHistoryContract.QUERY_HISTORY, this::query);
    env.bus().handle(MetricHistoryContract.READ_RECENT_HISTORY, this::readRecent);
  }

  /// Throws VALIDATION_ERROR unless analytics may hold a period of this length.
  static void requireValidPeriod(long periodMillis) {
    if (periodMillis < 1 || periodMillis > MAX_PERIOD.toMillis()) {
      var problem = "must be from 1ms to 400d, the metrics retention period";
      throw KintsugiException.of(
          FailureCode.VALIDATION_ERROR, "period " + problem, "period", problem);
    }
  }

  private Future<RecentHistory> readRecent(RecentHistoryQuery query) {
    var table = new StepTable(query.steps());
    query.groupings().forEach(one -> store.summarize(one, query.steps().fromMillis(), table));
    return Future.succeededFuture(new RecentHistory(env.node(), store.fineSpan(), table.toList()));
  }

  Future<HistoryResult> query(HistoryQuery query) {
    var steps = stepsOf(query, env.clock().millis());
    var groupings = groupingsOf(query);
    var recent = askNodes(query, new RecentHistoryQuery(groupings, steps));
    var stored = Future.all(groupings.stream().map(one -> readStored(query, one, steps)).toList());
    return Future.all(Future.join(recent).otherwiseEmpty(), stored)
        .compose(_ -> env.compute(() -> combine(query, steps, stored.list(), recent)));
  }

  /// Chooses the shortest round step with which the range has at most the requested points, apart
  /// from the one that aligning the steps can add.
  static TimeSteps stepsOf(HistoryQuery query, long nowMillis) {
    boolean hourly = query.fromMillis() < nowMillis - MINUTE_RETENTION.toMillis();
    long needed =
        Math.max(
            Math.ceilDiv(query.toMillis() - query.fromMillis(), query.maxPoints()),
            hourly ? Duration.ofHours(1).toMillis() : 0);
    long day = Duration.ofDays(1).toMillis();
    long step =
        STEP_SECONDS.stream()
            .mapToLong(seconds -> seconds * 1_000L)
            .filter(millis -> millis >= needed)
            .findFirst()
            .orElse(Math.ceilDiv(needed, day) * day);
    return new TimeSteps(
        Math.floorDiv(query.fromMillis(), step) * step,
        Math.ceilDiv(query.toMillis(), step) * step,
        step);
  }

  private static List<SeriesGrouping> groupingsOf(HistoryQuery query) {
    var labels = new HashMap<>(query.labels());
    labels.remove(INSTANCE_TAG);
    var groupBy = new ArrayList<>(query.groupBy());
    groupBy.remove(INSTANCE_TAG);
    var names = query.metrics().stream().map(HistoryRecorder::withoutPrefix).distinct().toList();
    names.forEach(name -> requireApplicable(query.statistic(), name));
    if (query.statistic() == Statistic.PERCENTILES) {
      names = List.of(LatencyHistogram.COUNTER);
      groupBy.add(LatencyHistogram.BOUND);
    }
    var groupings = new ArrayList<SeriesGrouping>();
    names.forEach(name -> groupings.add(new SeriesGrouping(name, labels, groupBy)));
    if (query.statistic().readsCounters()) {
      groupings.add(new SeriesGrouping(HistoryCombiner.PRESENCE_METRIC, Map.of(), List.of()));
    }
    return groupings;
  }

  private static void requireApplicable(Statistic statistic, String metric) {
    var allowed =
        metric.equals(LatencyHistogram.TIMER)
            ? List.of(Statistic.PERCENTILES)
            : HistoryRecorder.isCounter(metric)
                ? List.of(Statistic.RATE, Statistic.INCREASE)
                : List.of(Statistic.AVG, Statistic.MAX, Statistic.SUM);
    if (!allowed.contains(statistic)) {
      var choices = String.join(" or ", allowed.stream().map(Statistic::label).toList());
      var problem = "must be " + choices + " for " + metric;
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST, "statistic " + problem, "statistic", problem);
    }
  }

  private List<Future<RecentHistory>> askNodes(HistoryQuery query, RecentHistoryQuery request) {
    return Stream.concat(Stream.of(env.node()), env.bus().reachablePeers().stream())
        .filter(node -> node.equals(query.labels().getOrDefault(INSTANCE_TAG, node)))
        .map(node ->
            node.equals(env.node())
                ? readRecent(request)
                : env.bus()
                    .request(MetricHistoryContract.READ_RECENT_HISTORY.onNode(node), request))
        .toList();
  }

  private boolean isFine(TimeSteps steps) {
    return steps.stepMillis() < 2 * intervalMillis;
  }

  /// Fails only if the result would be too large.
  private Future<Stored> readStored(HistoryQuery query, SeriesGrouping grouping, TimeSteps steps) {
    var tags = new HashMap<>(grouping.labels());
    var node = query.labels().get(INSTANCE_TAG);
    if (node != null) {
      tags.put(INSTANCE_TAG, node);
    }
    var filter =
        SampleFilter.of(
            AnalyticsContract.SYSTEM_PREFIX + grouping.metric(),
            steps.fromMillis(),
            steps.toMillis() + (isFine(steps) ? intervalMillis : 0),
            tags);
    var groupBy =
        grouping.groupBy().equals(AggregateQuery.EACH_SERIES)
            ? AggregateQuery.EACH_SERIES
            : Stream.concat(grouping.groupBy().stream(), Stream.of(INSTANCE_TAG)).toList();
    long window = isFine(steps) ? FINE_WINDOW_MILLIS : steps.stepMillis();
    var request = new AggregateQuery(filter, groupBy, window, window, false);
    // Only in long steps does a sample that arrives meanwhile make no difference.
    if (grouping.metric().equals(HistoryCombiner.PRESENCE_METRIC) && window > 60 * intervalMillis) {
      recentPresence.computeIfAbsent(request, this::aggregate);
      env.after(PRESENCE_REUSE, () -> recentPresence.remove(request));
    }
    return requireNonNullElseGet(recentPresence.get(request), () -> aggregate(request))
        .map(result -> new Stored(grouping, result.aggregates().groups(), !result.partial()))
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.VALIDATION_ERROR)
                ? Future.failedFuture(cause)
                : Future.succeededFuture(new Stored(grouping, List.of(), false)));
  }

  /// The timeout includes the wait for a turn.
  private Future<AggregateResult> aggregate(AggregateQuery query) {
    long startNanos = env.nanos();
    return queries.run(() -> {
      long leftMillis = TIMEOUT_MILLIS - Duration.ofNanos(env.nanos() - startNanos).toMillis();
      return leftMillis > 0
          ? env.bus().request(AnalyticsContract.AGGREGATE, query, leftMillis)
          : Future.failedFuture(KintsugiException.of(FailureCode.TIMEOUT, "Analytics is busy"));
    });
  }

  private HistoryResult combine(
      HistoryQuery query, TimeSteps steps, List<Stored> stored, List<Future<RecentHistory>> nodes) {
    var recent = nodes.stream().filter(Future::succeeded).map(Future::result).toList();
    // Metrics lie in different partitions. A counter that could not be read must not look idle.
    boolean usable =
        !query.statistic().readsCounters()
            || stored.stream().noneMatch(one -> !one.complete() && one.groups().isEmpty());
    var byNode = usable ? summarizeByNode(stored, steps) : Map.<String, List<StepSeries>>of();
    return new HistoryCombiner(query, steps, byNode, recent)
        .combine(recent.size() == nodes.size() && stored.stream().allMatch(Stored::complete));
  }

  private Map<String, List<StepSeries>> summarizeByNode(List<Stored> stored, TimeSteps steps) {
    var tables = new HashMap<String, StepTable>();
    for (var metric : stored) {
      for (var group : metric.groups()) {
        var node = group.labels().getOrDefault(INSTANCE_TAG, "");
        var table = tables.computeIfAbsent(node, _ -> new StepTable(steps));
        if (isFine(steps)) {
          spreadSamples(metric.grouping(), group, table);
        } else {
          addWindows(metric.grouping(), group, table);
        }
      }
    }
    var byNode = new HashMap<String, List<StepSeries>>();
    tables.forEach((node, table) -> byNode.put(node, table.toList()));
    return byNode;
  }

  private void spreadSamples(SeriesGrouping grouping, GroupSummary group, StepTable table) {
    boolean counter = HistoryRecorder.isCounter(grouping.metric());
    var row = table.row(grouping, group.labels());
    for (var window : group.windows()) {
      double value = counter ? window.summary().sum() : window.summary().average();
      row.add(window.startMillis() - intervalMillis, window.startMillis(), value);
    }
  }

  private void addWindows(SeriesGrouping grouping, GroupSummary group, StepTable table) {
    boolean counter = HistoryRecorder.isCounter(grouping.metric());
    for (var window : group.windows()) {
      var samples = window.summary();
      double millis = (double) (samples.count() * intervalMillis);
      table.add(
          grouping,
          group.labels(),
          counter
              ? new StepSummary(window.startMillis(), samples.sum(), 0, 0)
              : new StepSummary(
                  window.startMillis(), samples.average() * millis, millis, samples.max()));
    }
  }
}
