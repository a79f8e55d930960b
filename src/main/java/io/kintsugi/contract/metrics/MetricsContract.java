package io.kintsugi.contract.metrics;

import io.kintsugi.contract.analytics.Aggregation;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/// Bus API for reporting counters and reading the node's metrics.
public final class MetricsContract {
  /// The S3 gateway's timer in the process's meter registry, by `operation` and `status` class.
  public static final String S3_REQUEST_TIMER = "kintsugi.s3.request.duration";

  /// The upper bounds of that timer's histogram buckets.
  public static final List<Duration> S3_DURATION_BUCKETS =
      LongStream.of(
              1, 2, 3, 5, 7, 10, 15, 25, 40, 65, 100, 160, 250, 400, 650, 1_000, 1_600, 2_500,
              5_000, 10_000, 30_000, 60_000, 120_000)
          .mapToObj(Duration::ofMillis)
          .toList();

  /// Counter increments, which each source aggregates and publishes about once per second.
  public static final Topic<Usage> USAGE_COUNTED =
      new Topic<>("metrics.event.usage-counted.v1", Usage.class).local();

  /// Published by each gateway instance within a second of a request.
  public static final Topic<TrafficByBucket> TRAFFIC_COUNTED =
      new Topic<>("metrics.event.traffic-counted.v1", TrafficByBucket.class).local();

  /// Published by each node every 30 seconds.
  public static final Topic<NodeSnapshot> SNAPSHOT_TAKEN =
      new Topic<>("metrics.event.snapshot-taken.v1", NodeSnapshot.class);

  public static final RpcMethod<GetSnapshot, NodeSnapshot> GET_SNAPSHOT =
      new RpcMethod<>("metrics.call.get-snapshot.v1", GetSnapshot.class, NodeSnapshot.class)
          .local();

  public static final RpcMethod<Scrape, ScrapeResult> SCRAPE =
      new RpcMethod<>("metrics.call.scrape.v1", Scrape.class, ScrapeResult.class);
  public static final RpcMethod<QueryMetrics, MetricValues> QUERY_METRICS =
      new RpcMethod<>("metrics.call.query-metrics.v1", QueryMetrics.class, MetricValues.class);
  public static final RpcMethod<SubsystemStatus.GetStatus, SubsystemStatus> STATUS =
      new RpcMethod<>(
          "metrics.call.status.v1", SubsystemStatus.GetStatus.class, SubsystemStatus.class);

  /// Responds from memory.
  public static final RpcMethod<GetPoolForecast, PoolForecast> GET_POOL_FORECAST =
      new RpcMethod<>(
          "metrics.call.get-pool-forecast.v1", GetPoolForecast.class, PoolForecast.class);

  /// Lists the metrics that the series queries know.
  public static final RpcMethod<ListMetricNames, MetricNames> LIST_METRIC_NAMES =
      new RpcMethod<>(
          "metrics.call.list-metric-names.v1", ListMetricNames.class, MetricNames.class);

  /// Returns each series of a user metric, or of a metric of this node. Fails with VALIDATION_ERROR
  /// for a period out of range, and with INVALID_REQUEST for the rate of a built-in gauge.
  public static final RpcMethod<QuerySeries, SeriesList> QUERY_SERIES =
      new RpcMethod<>("metrics.call.query-series.v1", QuerySeries.class, SeriesList.class);

  /// Reduces series to one value each, for alert rules.
  public static final RpcMethod<AggregateSeries, AggregatedSeries> AGGREGATE_SERIES =
      new RpcMethod<>(
          "metrics.call.aggregate-series.v1", AggregateSeries.class, AggregatedSeries.class);

  /// Counter increments since the previous event from the same source.
  ///
  /// @param source object, origin or tree
  /// @param increments keyed by series, such as `hedges_refused_total{why="budget"}`
  public record Usage(String source, Map<String, Long> increments) {
    public Usage {
      increments = Map.copyOf(increments);
    }
  }

  /// The requests since the previous event. Clients choose the names, so a bucket may not exist.
  public record TrafficByBucket(Map<String, BucketTraffic> buckets) {}

  /// Counts requests and the bytes of their bodies.
  public record BucketTraffic(
      long requests, long clientErrors, long serverErrors, long receivedBytes, long sentBytes) {
    public static final BucketTraffic ZERO = new BucketTraffic(0, 0, 0, 0, 0);

    public static BucketTraffic ofRequest(int status, long receivedBytes, long sentBytes) {
      return new BucketTraffic(
          1, status / 100 == 4 ? 1 : 0, status / 100 == 5 ? 1 : 0, receivedBytes, sentBytes);
    }

    public BucketTraffic plus(BucketTraffic other) {
      return new BucketTraffic(
          requests + other.requests,
          clientErrors + other.clientErrors,
          serverErrors + other.serverErrors,
          receivedBytes + other.receivedBytes,
          sentBytes + other.sentBytes);
    }
  }

  /// Requests this node's snapshot.
  ///
  /// @param groups empty selects all
  public record GetSnapshot(List<String> groups) {
    public GetSnapshot {
      groups = List.copyOf(groups);
    }
  }

  /// Requests all metrics for Prometheus.
  ///
  /// @param componentHealth the caller's health check results, exported as `kintsugi_part_healthy`
  public record Scrape(Map<String, Boolean> componentHealth) {
    public Scrape {
      componentHealth = Map.copyOf(componentHealth);
    }
  }

  /// All metrics in Prometheus text format 0.0.4.
  public record ScrapeResult(String text) {}

  /// Queries metrics over a period that ends now. Fails with VALIDATION_ERROR for an unknown name
  /// or a period outside 1 ms to 400 days, and with UNAVAILABLE if analytics cannot look up a name.
  ///
  /// @param metrics built-in names, with or without unit suffix, and keys of user metrics; empty
  ///   selects all
  public record QueryMetrics(long periodMillis, List<String> metrics) {
    public QueryMetrics {
      metrics = List.copyOf(metrics);
    }
  }

  /// Result of a query. Metrics whose source is unavailable are omitted.
  public record MetricValues(Instant start, Instant end, List<MetricValue> metrics) {
    public MetricValues {
      metrics = List.copyOf(metrics);
    }
  }

  /// One metric in a query result.
  ///
  /// @param value the latest value of a gauge, or the increase of a counter over the period
  public record MetricValue(String name, double value, String unit, Map<String, String> labels) {
    public MetricValue {
      labels = Map.copyOf(labels);
    }
  }

  public record ListMetricNames() {}

  /// Metric names in alphabetical order, without the `kintsugi_` prefix.
  public record MetricNames(List<String> names) {
    public MetricNames {
      names = List.copyOf(names);
    }
  }

  /// Selects the history of a metric over a period that ends now.
  ///
  /// @param metric a Prometheus name, with or without the `kintsugi_` prefix
  /// @param labels labels that a series must all have
  /// @param periodMillis at most 400 days
  /// @param maxPoints 1 to 1,000; the steps are chosen to fit
  /// @param rate whether to return a counter's increase per second. Otherwise a built-in counter
  ///   has its increase per step
  public record QuerySeries(
      String metric, Map<String, String> labels, long periodMillis, int maxPoints, boolean rate) {
    public QuerySeries {
      labels = Map.copyOf(labels);
    }
  }

  /// At most 100 series; `truncated` tells whether more matched.
  public record SeriesList(List<Series> series, boolean truncated) {
    private static final int MAX_SERIES = 100;

    public SeriesList {
      series = List.copyOf(series);
    }

    /// Cuts the series off at the limit.
    public static SeriesList of(List<Series> all, boolean partial) {
      return new SeriesList(
          all.stream().limit(MAX_SERIES).toList(), partial || all.size() > MAX_SERIES);
    }
  }

  /// The points of one series, oldest first. Times without data have no point.
  public record Series(Map<String, String> labels, List<SeriesPoint> points) {
    public Series {
      labels = Map.copyOf(labels);
      points = List.copyOf(points);
    }
  }

  public record SeriesPoint(long epochMillis, double value) {}

  /// Selects the series of a metric that have all of `labels`, and how to reduce each to a value.
  public record SeriesSelector(
      String metric, Map<String, String> labels, Aggregation aggregation, long windowMillis) {
    public SeriesSelector {
      labels = Map.copyOf(labels);
    }
  }

  public record AggregateSeries(List<SeriesSelector> selectors) {
    public AggregateSeries {
      selectors = List.copyOf(selectors);
    }
  }

  /// The result of [#AGGREGATE_SERIES]. Series without a current value are omitted.
  ///
  /// @param values one list per selector, in the order of the request
  /// @param resources for labels such as `origin` and `node`, all values that exist. This tells a
  ///   removed resource from missing data. A label is omitted while its source is unavailable
  /// @param userMetrics the requested metrics that are not built in. Their labels name no resources
  public record AggregatedSeries(
      List<List<SeriesValue>> values,
      Map<String, List<String>> resources,
      List<String> userMetrics) {
    public AggregatedSeries {
      values = List.copyOf(values);
      resources = Map.copyOf(resources);
      userMetrics = List.copyOf(userMetrics);
    }
  }

  /// The aggregate of one series.
  ///
  /// @param partial whether the history is shorter than the window, as it is after a restart
  /// @param reason explains the value; unlike a label, it does not identify the series
  public record SeriesValue(
      Map<String, String> labels, double value, boolean partial, @Nullable String reason) {
    public SeriesValue {
      labels = Map.copyOf(labels);
    }

    public SeriesValue(Map<String, String> labels, double value, boolean partial) {
      this(labels, value, partial, null);
    }
  }

  public record GetPoolForecast() {}

  /// The time until each layout is full, at most a year. Omits those with too little history.
  public record PoolForecast(Map<String, Long> secondsByLayout) {
    public PoolForecast {
      secondsByLayout = Map.copyOf(secondsByLayout);
    }
  }

  private MetricsContract() {}
}
