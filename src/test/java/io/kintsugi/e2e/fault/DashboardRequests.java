package io.kintsugi.e2e.fault;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// The requests that the dashboard's pages send when they are opened on an [AgedStore].
final class DashboardRequests {
  /// Each line has a page and some of its paths. Relative ones are under `/api/v1`. A filter loads
  /// the whole list, which the lines `all-` stand for.
  private static final String PAGES =
      """
      overview session durability?order=risk&limit=200 durability/trees health origins pool/capacity
      overview /admin/catalog /admin/heal/queue outages /status/health /admin/policy/heal
      overview buckets?limit=1 keys?limit=2 monitoring/channels /admin/cluster-key
      overview monitoring/alerts?state=firing
      buckets buckets?limit=500 trees durability?limit=500 bucket-exposure?names=generated,versioned
      bucket buckets/generated/settings buckets/generated/cors pool/layouts?bucket=generated users
      bucket notifications/buckets/generated /admin/policy/retention/buckets/generated
      objects buckets/generated/objects?limit=100&delimiter=/ buckets/generated/uploads?limit=100
      objects buckets/generated/objects?limit=100&prefix=backups/ buckets/generated/rights
      versions buckets/versioned/versions?limit=100 buckets/versioned/objects?limit=100
      origins origins nodes origins/disk-1 origins/disk-1/health origins/disk-1/stats
      pool pool pool/explain?size=1048576&count=12
      healing /admin/heal/queue outages /status/health /admin/policy/heal /admin/policy/scan
      scans /admin/scan?limit=10
      tasks tasks /admin/heal?limit=20 /status/health
      expiry /admin/policy/retention /admin/policy/retention/sweep gc
      alerts /status/health monitoring/alerts?state=firing monitoring/alerts?state=resolved
      rules monitoring/rules monitoring/metric-names monitoring/silences monitoring/alerts
      users users groups access-policies keys?limit=500 tokens?limit=500 login
      keys keys?limit=500 tokens?limit=500
      all-keys keys
      all-buckets buckets
      audit audit?limit=50 users
      requests requests
      replication replication replication/kept?limit=100
      integrations imports notifications/targets
      system /status/health /admin/logging /admin/verticles /admin/catalog gc cache nodes
      """;

  /// Each line has the metrics of a chart, its statistic and its grouping.
  private static final String CHARTS =
      """
      s3_request_duration_seconds_count&statistic=rate&group_by=instance
      s3_request_duration_seconds_count&statistic=rate&group_by=status
      s3_request_duration_seconds_count&statistic=rate&group_by=operation
      s3_request_duration_seconds&statistic=percentiles
      s3_request_duration_seconds_count&statistic=increase&group_by=operation,status
      s3_request_duration_seconds&statistic=percentiles&group_by=operation
      s3_received_bytes_total,s3_sent_bytes_total&statistic=rate
      gateway_transfers&statistic=sum
      pool_usable_bytes&statistic=avg&group_by=layout
      stored_bytes&statistic=avg
      shards_repaired_total&statistic=increase
      """;

  /// The charts that are loaded when the user scrolls to them.
  private static final String DEFERRED_CHARTS =
      """
      heal_queue_due,heal_queue_waiting,heal_queue_running,heal_queue_unrecoverable&statistic=max
      objects_degraded,objects_without_spare,objects_unreadable&statistic=max
      repaired_bytes_total&statistic=rate&group_by=instance
      scan_rate_bytes_per_second&statistic=avg
      origin_latency_p99_seconds&statistic=max&group_by=origin
      origin_used_ratio&statistic=avg&group_by=origin
      host_cpu_usage_ratio&statistic=avg&group_by=instance
      host_memory_used_bytes&statistic=avg&group_by=instance
      """;

  private DashboardRequests() {}

  /// Returns the paths by page, for the pages that need no analytics.
  static Map<String, List<String>> ofCatalogPages() {
    var pages = new LinkedHashMap<String, List<String>>();
    for (var line : PAGES.lines().toList()) {
      var words = line.split(" ", -1);
      Stream.of(words)
          .skip(1)
          .map(path -> path.startsWith("/") ? path : "/api/v1/" + path)
          .forEach(pages.computeIfAbsent(words[0], _ -> new ArrayList<>())::add);
    }
    return pages;
  }

  static Map<String, List<String>> ofAllPages() {
    var pages = ofCatalogPages();
    pages.put("query", List.of("/api/v1/analytics/metrics", "/api/v1/analytics/workers"));
    for (var period : List.of("1h", "365d")) {
      var history = "/api/v1/monitoring/history?points=180&period=" + period + "&metrics=";
      var forecast = "/api/v1/monitoring/history?points=180&period=10m&statistic=avg&metrics=";
      var others =
          Stream.of(
              "/api/v1/nodes",
              "/api/v1/monitoring/alerts?limit=1000",
              forecast + "pool_full_in_seconds&group_by=layout",
              forecast + "node_full_in_seconds&group_by=node");
      pages.put(
          "charts of " + period,
          Stream.concat(others, CHARTS.lines().map(history::concat)).toList());
      pages.put("lower charts of " + period, DEFERRED_CHARTS.lines().map(history::concat).toList());
    }
    return pages;
  }
}
