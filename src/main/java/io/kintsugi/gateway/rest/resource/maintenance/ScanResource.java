package io.kintsugi.gateway.rest.resource.maintenance;

import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.catalog.CatalogScanContract.IssuePage;
import io.kintsugi.contract.catalog.CatalogScanContract.ListIssues;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.ListScans;
import io.kintsugi.contract.maintenance.ScanContract.Progress;
import io.kintsugi.contract.maintenance.ScanContract.ScanId;
import io.kintsugi.contract.maintenance.ScanContract.ScanStarted;
import io.kintsugi.contract.maintenance.ScanContract.ScanStatus;
import io.kintsugi.contract.maintenance.ScanContract.StartScan;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanSelection;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.contract.model.scan.ScanStrategy;
import io.kintsugi.contract.model.scan.ScanTarget;
import io.kintsugi.contract.origin.DeviceCheck;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.JsonNumbers;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;

/// REST endpoints to start, inspect, pause, resume and cancel scans.
public record ScanResource(RuntimeEnvironment env) {
  private static final int ISSUES_PER_PAGE = 1_000;

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/admin/scan/start", this::start).withReader(this::readStart),
        RestRoute.get("/admin/scan", this::list),
        RestRoute.get("/admin/scan/{id}/status", this::status),
        RestRoute.post("/admin/scan/{id}/pause", controlHandler(ScanContract.PAUSE_SCAN)),
        RestRoute.post("/admin/scan/{id}/resume", controlHandler(ScanContract.RESUME_SCAN)),
        RestRoute.post("/admin/scan/{id}/cancel", controlHandler(ScanContract.CANCEL_SCAN)));
  }

  private Future<RestResponse> start(RestRequest httpRequest) {
    var request = httpRequest.body(this::readStart);
    return env.bus().request(ScanContract.START_SCAN, request).map(ScanResource::startedResponse);
  }

  private StartScan readStart(JsonFieldReader body) {
    var priority = Priority.parse(body.textOrEmpty("priority"));
    var strategy = Objects.requireNonNull(body.object("strategy"));
    var mode = strategy.choice("mode", ScanMode.class);
    var scope = strategy.object("scope");
    var buckets = scope == null ? null : scope.texts("buckets");
    var system = scope == null ? null : scope.flag("include_system_objects");
    var maxObjects = scope == null ? null : scope.longValue("max_objects");
    return new StartScan(
        LabeledEnum.parse(ScanStrategy.class, strategy.requiredText("type")),
        mode,
        buckets == null ? List.of() : buckets,
        Boolean.TRUE.equals(system),
        maxObjects,
        priority.orElse(Priority.NORMAL),
        new ScanSelection(
            strategy.pastTime("since", env.clock().instant()),
            strategy.number("sample_rate"),
            strategy.flag("favor_unscanned"),
            strategy.objects("targets").stream().map(ScanResource::readTarget).toList()));
  }

  private static ScanTarget readTarget(JsonFieldReader target) {
    return new ScanTarget(
        target.requiredText("bucket"),
        target.text("object"),
        target.text("prefix"),
        target.text("version_id"));
  }

  private static RestResponse startedResponse(ScanStarted scan) {
    return RestResponse.data(
        new JsonObject()
            .put("scan_id", scan.scanId())
            .put("status", scan.status().toString())
            .put("estimated_duration", DurationFormat.format(scan.estimatedMillis()))
            .put("estimated_duration_seconds", JsonNumbers.seconds(scan.estimatedMillis()))
            .put("estimate_measured", scan.measured())
            .put("estimated_objects", scan.estimatedObjects()));
  }

  private Future<RestResponse> list(RestRequest httpRequest) {
    var request =
        httpRequest.query(query ->
            new ListScans(
                query.choice("status", ScanState.class),
                query.text("after"),
                query.requiredInt("limit")));
    return env.bus()
        .request(ScanContract.LIST_SCANS, request)
        .map(page -> {
          var scans = page.scans().stream().map(ScanResource::toJson).toList();
          return RestResponse.data(
              new JsonObject().put("scans", scans).put("next_after", page.nextAfter()));
        });
  }

  private Future<RestResponse> status(RestRequest httpRequest) {
    long after = httpRequest.query(query -> query.requiredLong("issues_after"));
    var id = httpRequest.taskId();
    var bus = env.bus();
    return bus.request(ScanContract.GET_SCAN, new ScanId(id))
        .compose(scan ->
            bus.request(
                    CatalogScanContract.LIST_ISSUES,
                    new ListIssues(scan.scanId(), after, ISSUES_PER_PAGE))
                .map(issues -> RestResponse.data(withIssues(scan, issues))));
  }

  /// Returns the status of a scan without its issues.
  public Future<JsonObject> getProgress(String scanId) {
    return env.bus().request(ScanContract.GET_SCAN, new ScanId(scanId)).map(ScanResource::toJson);
  }

  private Function<RestRequest, Future<RestResponse>> controlHandler(
      RpcMethod<ScanId, ScanStatus> call) {
    return httpRequest ->
        env.bus()
            .request(call, new ScanId(httpRequest.taskId()))
            .map(scan -> RestResponse.data(toJson(scan)));
  }

  private static JsonObject withIssues(ScanStatus scan, IssuePage issues) {
    var list = issues.issues().stream().map(ScanResource::toJson).toList();
    var counts = new JsonObject();
    for (int i = 0; i < issues.bySeverity().size() && i < JsonNumbers.SEVERITIES.size(); i++) {
      counts.put(JsonNumbers.SEVERITIES.get(i), issues.bySeverity().get(i));
    }
    var after = issues.nextAfter();
    List<DeviceCheck> devices = Objects.requireNonNullElse(scan.devices(), List.of());
    return toJson(scan)
        .put("devices", devices.stream().map(ScanResource::toJson).toList())
        .put("issues", list)
        .put("issues_by_severity", counts)
        .put(
            "issues_next",
            after == null
                ? null
                : "/admin/scan/" + scan.scanId() + "/status?issues_after=" + after);
  }

  private static JsonObject toJson(DeviceCheck check) {
    var probeMillis = check.probeMillis();
    return new JsonObject()
        .put("origin", check.originId())
        .put("status", check.status().label())
        .put("reason", check.reason())
        .put("checked_at", ResponseEnvelope.time(check.checkedAt()))
        .put("marker", check.marker() == null ? null : check.marker().label())
        .put("writable", check.writable())
        .put("free_bytes", check.freeBytes())
        .put("free_inodes", check.freeInodes())
        .put("probe_latency_ms", probeMillis == null ? null : JsonNumbers.rounded(probeMillis))
        .put("device", check.device())
        .put("io_errors", check.health().ioErrors())
        .put("smart", check.health().smart().label());
  }

  private static JsonObject toJson(Issue issue) {
    return new JsonObject()
        .put("issue_type", issue.type().label())
        .put("severity", issue.severity().label())
        .put("bucket", issue.bucket())
        .put("object", issue.object())
        .put("version_id", issue.versionId())
        .put("description", issue.description())
        .put("detected_at", ResponseEnvelope.time(issue.detected()));
  }

  private static JsonObject toJson(ScanStatus scan) {
    var body =
        new JsonObject()
            .put("scan_id", scan.scanId())
            .put("status", scan.status().toString())
            .put("strategy", scan.strategy().toString())
            .put("mode", scan.mode().toString())
            .put("priority", scan.priority().label())
            .put("progress", toJson(scan.progress()))
            .put("created_at", ResponseEnvelope.time(scan.created()))
            .put("ended_at", ResponseEnvelope.timeOrNull(scan.ended()))
            .put("reason", ResponseEnvelope.reasonOrNull(scan.reason()));
    List<String> unreachable = scan.unreachableOrigins();
    long shards = scan.progress().unreachableShards();
    var warning =
        "%d shards could not be checked%s; their integrity is unknown"
            .formatted(
                shards, unreachable.isEmpty() ? "" : " on " + String.join(", ", unreachable));
    return body.put("complete", scan.complete())
        .put("unreachable_origins", unreachable)
        .put("warning", shards == 0 ? null : warning);
  }

  private static JsonObject toJson(Progress progress) {
    var remaining = progress.remainingMillis();
    return new JsonObject()
        .put("objects_scanned", progress.objectsScanned())
        .put("objects_total", progress.objectsTotal())
        .put("bytes_scanned", progress.bytesScanned())
        .put("physical_bytes", progress.physicalBytes())
        .put("issues_detected", progress.issuesDetected())
        .put("unreachable_shards", progress.unreachableShards())
        .put("completion_percentage", JsonNumbers.rounded(progress.completionPercentage()))
        .put("scan_rate_ops", JsonNumbers.rounded(progress.scanRateOps()))
        .put("scan_rate_bps", Math.round(progress.scanRateBps()))
        .put("elapsed_time", DurationFormat.format(progress.elapsedMillis()))
        .put("elapsed_seconds", JsonNumbers.seconds(progress.elapsedMillis()))
        .put("estimated_remaining", remaining == null ? null : DurationFormat.format(remaining))
        .put(
            "estimated_remaining_seconds",
            remaining == null ? null : JsonNumbers.seconds(remaining));
  }
}
