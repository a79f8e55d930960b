package io.kintsugi.contract;

import io.kintsugi.contract.model.SubsystemStatus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/// Bus API for reporting counters and reading the node's metrics.
public final class MetricsContract {
  /// Counter increments, which each source aggregates and publishes about once per second.
  public static final Topic<Usage> USAGE_COUNTED =
      new Topic<>("metrics.event.usage-counted.v1", Usage.class).local();

  public static final RpcMethod<Scrape, ScrapeResult> SCRAPE =
      new RpcMethod<>("metrics.call.scrape.v1", Scrape.class, ScrapeResult.class);
  public static final RpcMethod<QueryMetrics, MetricValues> QUERY_METRICS =
      new RpcMethod<>("metrics.call.query-metrics.v1", QueryMetrics.class, MetricValues.class);
  public static final RpcMethod<SubsystemStatus.GetStatus, SubsystemStatus> STATUS =
      new RpcMethod<>(
          "metrics.call.status.v1", SubsystemStatus.GetStatus.class, SubsystemStatus.class);

  /// Counter increments since the previous event from the same source.
  ///
  /// @param source s3, rest, object, origin or tree
  /// @param increments keyed by series, such as `requests_total{method="GET",status="200"}`
  public record Usage(String source, Map<String, Long> increments) {
    public Usage {
      increments = Map.copyOf(increments);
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
  /// or a period outside 1 ms to 24 h.
  ///
  /// @param metrics metric names, with or without unit suffix; empty selects all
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

  private MetricsContract() {}
}
