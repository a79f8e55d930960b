package io.kintsugi.bench;

import static io.kintsugi.bench.EverydayRow.repeat;
import static io.kintsugi.bench.EverydayRow.row;

import io.kintsugi.bench.EverydayRow.Task;
import java.net.URI;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/// The rows of [EverydayBenchmark] for the dashboard: the requests with which its pages load their
/// data, on as many connections as a browser opens. Rendering is not measured.
@NullMarked
final class DashboardRows {
  private static final int CONNECTIONS = 6;
  private static final String LATENCY = "s3_request_duration_seconds";
  private static final String REQUESTS = LATENCY + "_count";

  static final List<EverydayRow> ALL =
      List.of(
          page(
              "overview",
              20,
              "session",
              "durability?order=risk&limit=200",
              "durability/trees",
              "health",
              "origins",
              "pool/capacity",
              "monitoring/alerts?state=firing",
              "/admin/catalog"),
          page(
              "buckets",
              20,
              "buckets?limit=200",
              "trees",
              "session/buckets",
              "bucket-exposure?names={bucket}",
              "buckets?deleted=true"),
          page(
              "objects",
              100,
              "buckets/{bucket}/rights",
              "buckets/{bucket}/objects?limit=100&prefix=data/&delimiter=/",
              "buckets/{bucket}/uploads",
              "buckets/{bucket}/object?key={key}",
              "buckets/{bucket}/versions?limit=51&prefix={key}&delimiter=/",
              "buckets/{bucket}/shards?key={key}"),
          page(
              "history",
              20,
              "buckets/{deleted}/activity",
              "buckets/{deleted}/history?limit=100",
              "buckets/{deleted}/restores"),
          page(
              "bucket-settings",
              20,
              "buckets/{bucket}",
              "buckets/{bucket}/settings",
              "buckets/{bucket}/cors",
              "notifications/buckets/{bucket}",
              "pool/layouts?bucket={bucket}",
              "/admin/policy/retention/buckets/{bucket}"),
          page(
              "trees",
              20,
              "trees/{tree}",
              "trees/{tree}/files?limit=100&prefix=data/&delimiter=/",
              "trees/{tree}/pending",
              "trees/{tree}/verify"),
          page(
              "storage",
              20,
              "origins",
              "origins/disk-1",
              "origins/disk-1/health",
              "origins/disk-1/stats",
              "pool",
              "nodes",
              "gc"),
          page(
              "tasks",
              10,
              "tasks",
              "/admin/scan?limit=10",
              "/admin/heal?limit=50",
              "/admin/heal/queue",
              "outages",
              "/status/health",
              "/admin/policy/retention/sweep"),
          page(
              "access",
              20,
              "users",
              "groups",
              "access-policies",
              "keys?limit=200",
              "tokens?limit=200",
              "audit?limit=100"),
          page(
              "alerts",
              20,
              "monitoring/alerts",
              "monitoring/rules",
              "monitoring/silences",
              "monitoring/channels"),
          page(
              "charts",
              10,
              history("1h", REQUESTS, "rate&group_by=instance"),
              history("1h", REQUESTS, "rate&group_by=status"),
              history("1h", REQUESTS, "rate&group_by=operation"),
              history("1h", REQUESTS, "increase&group_by=operation,status"),
              history("1h", LATENCY, "percentiles"),
              history("1h", LATENCY, "percentiles&group_by=operation"),
              history("1h", "s3_received_bytes_total,s3_sent_bytes_total", "rate"),
              history("1h", "shards_repaired_total", "increase"),
              history("1h", "gateway_transfers", "sum"),
              history("2m", "gateway_transfers", "sum"),
              history("1h", "pool_usable_bytes", "avg&group_by=layout"),
              history("2m", "pool_usable_bytes", "avg&group_by=layout"),
              history("1h", "stored_bytes", "avg"),
              history("2m", "stored_bytes", "avg"),
              history("10m", "pool_full_in_seconds", "avg&group_by=layout"),
              history("10m", "node_full_in_seconds", "avg&group_by=node"),
              "requests"),
          page(
              "query",
              10,
              "analytics/metrics",
              "analytics/tags?metric={metric}",
              "/aggregate?metric={metric}&agg=avg&window=1m"),
          page("transfers", 20, "imports", "replication", "notifications/targets"),
          page(
              "system",
              20,
              "/admin/verticles",
              "/admin/logging",
              "/admin/cluster-key",
              "cache",
              "analytics/workers"));

  private DashboardRows() {}

  private static String history(String period, String metrics, String statistic) {
    return "monitoring/history?points=180&period=%s&metrics=%s&statistic=%s"
        .formatted(period, metrics, statistic);
  }

  /// @param paths below `/api/v1/` unless they start with a slash; see [RequestTemplate]
  private static EverydayRow page(String name, int loads, String... paths) {
    Task work =
        (side, in) -> {
          var template = new RequestTemplate(side, paths);
          var rest = side.rest();
          return repeat(
              in.count(),
              1,
              i -> {
                var filled = template.fill(i, true);
                repeat(
                        filled.size(),
                        CONNECTIONS,
                        n -> rest.call("GET " + URI.create("/api/v1/").resolve(filled.get(n))))
                    .run();
              });
        };
    return row("page-" + name, loads, 0, "{count} loads of " + paths.length + " requests", work)
        .alone();
  }
}
