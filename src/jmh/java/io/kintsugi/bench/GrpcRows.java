package io.kintsugi.bench;

import static io.kintsugi.bench.EverydayRow.repeat;
import static io.kintsugi.bench.EverydayRow.row;

import io.kintsugi.bench.BenchTasks.Step;
import io.kintsugi.bench.EverydayRow.Task;
import io.kintsugi.gateway.rest.grpc.proto.AdminProto;
import io.vertx.core.json.JsonObject;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/// The rows of [EverydayBenchmark] for the gRPC API. The same calls over REST are the baseline.
@NullMarked
final class GrpcRows {
  static final List<EverydayRow> ALL =
      List.of(
          row(
                  "grpc-status",
                  20,
                  0,
                  "{count} times the system's status",
                  calls("Status/GetSystemStatus"))
              .against("REST", RestRows.requests("GET /status/health")),
          row(
                  "grpc-metrics",
                  5,
                  0,
                  "{count} times the Prometheus metrics",
                  calls("Metrics/GetPrometheusMetrics"))
              .against("REST", RestRows.requests("GET /metrics/prometheus")),
          row(
                  "grpc-policies",
                  100,
                  0,
                  "{count} times the scan, heal and expiry policies",
                  calls("Admin/GetScanPolicy", "Admin/GetHealPolicy", "Admin/GetRetentionPolicy"))
              .against(
                  "REST",
                  RestRows.requests(
                      "GET /admin/policy/scan",
                      "GET /admin/policy/heal",
                      "GET /admin/policy/retention")),
          row(
                  "grpc-expiry",
                  10,
                  0,
                  "{count} dry runs of an expiry rule on the small objects",
                  GrpcRows::expiry)
              .against(
                  "REST",
                  RestRows.requests(
                      "POST /admin/policy/retention/buckets/{bucket}/dry-run {'rules':[{'id':'old','prefix':'data/','expire_after':'30d'}]}")),
          row("grpc-scan", 2, 0, "{count} quick scans of the small objects", GrpcRows::scan)
              .against("REST", GrpcRows::scanOverRest),
          row("grpc-heal", 10, 0, "{count} heal requests for intact objects", GrpcRows::heal)
              .against("REST", GrpcRows::healOverRest));

  private GrpcRows() {}

  private static Task calls(String... methods) {
    return (side, in) -> {
      var grpc = side.grpc();
      return repeat(
          in.count(),
          1,
          _ -> {
            for (var method : methods) {
              grpc.call(method, AdminProto.EmptyRequest.getDefaultInstance());
            }
          });
    };
  }

  private static Step expiry(EverydaySide side, RowInputs in) throws Exception {
    var grpc = side.grpc();
    var rule =
        AdminProto.RetentionRule.newBuilder().setId("old").setPrefix("data/").setExpireAfter("30d");
    var policy =
        AdminProto.BucketRetentionPolicy.newBuilder()
            .setName(DataSet.small(side).bucket())
            .addRules(rule)
            .build();
    return repeat(in.count(), 1, _ -> grpc.call("Admin/DryRunBucketRetentionPolicy", policy));
  }

  private static Step scan(EverydaySide side, RowInputs in) throws Exception {
    var grpc = side.grpc();
    var start = AdminProto.StartScanRequest.newBuilder();
    start
        .getStrategyBuilder()
        .setType("Full")
        .setMode("Quick")
        .getScopeBuilder()
        .addBuckets(DataSet.small(side).bucket());
    return repeat(
        in.count(),
        1,
        _ -> {
          var started =
              AdminProto.ScanStarted.parseFrom(grpc.call("Admin/StartScan", start.build()));
          var query =
              AdminProto.GetScanStatusRequest.newBuilder().setId(started.getScanId()).build();
          RestSession.awaitCompletion(
              () -> AdminProto.Scan.parseFrom(grpc.call("Admin/GetScanStatus", query)).getStatus());
        });
  }

  private static Step scanOverRest(EverydaySide side, RowInputs in) throws Exception {
    var rest = side.rest();
    var start =
        "POST /admin/scan/start {'strategy':{'type':'Full','mode':'Quick','scope':{'buckets':['%s']}}}"
            .formatted(DataSet.small(side).bucket());
    return repeat(
        in.count(), 1, _ -> await(rest, "scan", rest.data(start).path("scan_id").asText()));
  }

  private static Step heal(EverydaySide side, RowInputs in) throws Exception {
    var grpc = side.grpc();
    var objects = DataSet.small(side);
    return repeat(
        in.count(),
        1,
        i -> {
          var request =
              AdminProto.HealRequest.newBuilder()
                  .setBucket(objects.bucket())
                  .setObject(objects.key(i));
          var queued = AdminProto.Heal.parseFrom(grpc.call("Admin/RequestHeal", request.build()));
          var query = AdminProto.TaskRequest.newBuilder().setId(queued.getHealRequestId()).build();
          RestSession.awaitCompletion(
              () -> AdminProto.Heal.parseFrom(grpc.call("Admin/GetHealStatus", query)).getStatus());
        });
  }

  private static Step healOverRest(EverydaySide side, RowInputs in) throws Exception {
    var rest = side.rest();
    var objects = DataSet.small(side);
    return repeat(
        in.count(),
        1,
        i -> {
          var request = JsonObject.of("bucket", objects.bucket(), "object", objects.key(i));
          await(
              rest,
              "heal",
              rest.data("POST /admin/heal/request " + request).path("heal_request_id").asText());
        });
  }

  private static void await(RestSession rest, String kind, String id) throws Exception {
    var status = "GET /admin/" + kind + "/" + id + "/status";
    RestSession.awaitCompletion(() -> rest.data(status).path("status").asText());
  }
}
