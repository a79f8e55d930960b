package io.kintsugi.gateway.rest.resource.maintenance;

import io.kintsugi.common.capacity.DurationEstimatorLoader;
import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.catalog.CatalogHealContract.HealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTaskSummary;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTasks;
import io.kintsugi.contract.catalog.CatalogHealContract.ListHealTasks;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.CauseBacklog;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract.GetHealBacklog;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.HealId;
import io.kintsugi.contract.maintenance.HealContract.ListHeals;
import io.kintsugi.contract.maintenance.HealContract.RequestHeal;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealStatus;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.EstimateJsonMapper;
import io.kintsugi.gateway.rest.support.JsonNumbers;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// REST endpoints to submit, inspect and cancel heal requests, and to list heal tasks.
public record HealResource(MessageBus bus) {
  private static final int DEFAULT_RETRIES = 3;

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/admin/heal/request", this::submit),
        RestRoute.get("/admin/heal", this::list),
        RestRoute.get("/admin/heal/queue", _ -> queue()),
        RestRoute.get("/admin/heal/backlog", _ -> backlog()),
        RestRoute.get("/admin/heal/{id}/status", handlerById(HealContract.GET_HEAL)),
        RestRoute.post("/admin/heal/{id}/cancel", handlerById(HealContract.CANCEL_HEAL)));
  }

  private Future<RestResponse> submit(RestRequest httpRequest) {
    var request = httpRequest.body(HealResource::readRequest);
    httpRequest.addLogContext("bucket", request.bucket());
    httpRequest.addLogContext("object", request.key());
    return bus.request(HealContract.REQUEST_HEAL, request).map(HealResource::queuedResponse);
  }

  private static RequestHeal readRequest(JsonFieldReader body) {
    var bucket = body.requiredText("bucket");
    var object = body.requiredText("object");
    var version = body.text("version_id");
    var mode = body.choiceOr("mode", HealMode.ON_DEMAND);
    var priority = Priority.parse(body.textOrEmpty("priority"));
    var defaultPriority = mode == HealMode.EMERGENCY ? Priority.EMERGENCY : Priority.NORMAL;
    var retries = body.intValue("max_retries");
    return new RequestHeal(
        bucket,
        object,
        version,
        priority.orElse(defaultPriority),
        mode,
        retries == null ? DEFAULT_RETRIES : retries);
  }

  private static RestResponse queuedResponse(HealRequest heal) {
    return RestResponse.data(
        new JsonObject()
            .put("heal_request_id", heal.requestId())
            .put("status", heal.status().toString())
            .put("priority", heal.priority().label())
            .put("estimated_start", ResponseEnvelope.timeOrNull(heal.estimatedStart()))
            .put("queue_position", heal.queuePosition()));
  }

  private Future<RestResponse> list(RestRequest httpRequest) {
    var request =
        httpRequest.query(query ->
            new ListHeals(
                query.choice("status", HealStatus.class),
                query.text("after"),
                query.requiredInt("limit")));
    var page = bus.request(HealContract.LIST_HEALS, request);
    return listTasks(request)
        .compose(tasks ->
            page.map(requests -> {
              var heals = requests.requests().stream().map(HealResource::toJson).toList();
              return RestResponse.data(
                  new JsonObject()
                      .put("heals", heals)
                      .put("active", tasks.active().stream().map(HealResource::toJson).toList())
                      .put(
                          "automatic",
                          tasks.automatic().stream().map(HealResource::toJson).toList())
                      .put("next_after", requests.nextAfter()));
            }));
  }

  private Future<RestResponse> queue() {
    var stats = bus.request(HealContract.GET_HEAL_STATS, new HealContract.GetHealStats());
    var estimator = DurationEstimatorLoader.load(bus);
    var moves =
        bus.request(CatalogRepairHistoryContract.GET_HEAL_BACKLOG, new GetHealBacklog())
            .map(backlog ->
                backlog.causes().stream()
                    .filter(queue -> queue.cause().isMove())
                    .mapToLong(CauseBacklog::open)
                    .sum());
    return Future.all(stats, estimator, moves)
        .map(_ -> {
          var rebuild = estimator.result().map(EstimateJsonMapper::currentRebuild).orElse(null);
          return RestResponse.data(
              toJson(stats.result()).put("moves", moves.result()).put("current_rebuild", rebuild));
        });
  }

  public static JsonObject toJson(HealContract.HealStats stats) {
    return new JsonObject()
        .put("queued", stats.queued())
        .put("waiting", stats.waiting())
        .put("running", stats.running())
        .put("unrecoverable", stats.unrecoverable())
        .put("completed", stats.completed())
        .put("failed", stats.failed());
  }

  /// Tasks appear only on the first page.
  private Future<HealTasks> listTasks(ListHeals request) {
    return request.after() == null
        ? bus.request(
            HealContract.LIST_HEAL_TASKS, new ListHealTasks(request.status(), request.max()))
        : Future.succeededFuture(new HealTasks(List.of(), List.of()));
  }

  private Future<RestResponse> backlog() {
    return bus.request(CatalogRepairHistoryContract.GET_HEAL_BACKLOG, new GetHealBacklog())
        .map(backlog -> RestResponse.list("causes", backlog.causes(), HealResource::backlogToJson));
  }

  private static JsonObject backlogToJson(CauseBacklog backlog) {
    return new JsonObject()
        .put("cause", backlog.cause().label())
        .put("open", backlog.open())
        .put("running", backlog.running())
        .put("completed_last_minute", backlog.completedLastMinute())
        .put("reason", backlog.reason());
  }

  private static JsonObject toJson(HealTaskSummary heal) {
    return new JsonObject()
        .put("task_id", heal.taskId())
        .put("status", heal.status().toString())
        .put("bucket", heal.bucket())
        .put("object", heal.key())
        .put("version_id", heal.versionId())
        .put("priority", heal.priority().label())
        .put("mode", heal.mode().toString())
        .put("other_objects", heal.otherKeys())
        .put("unlisted_versions", heal.unlistedVersions())
        .put("cause", heal.cause().label())
        .put("attempt", heal.attempt())
        .put("started_at", ResponseEnvelope.timeOrNull(heal.started()));
  }

  private Function<RestRequest, Future<RestResponse>> handlerById(
      RpcMethod<HealId, HealRequest> call) {
    return httpRequest ->
        bus.request(call, new HealId(httpRequest.taskId()))
            .map(heal -> RestResponse.data(toJson(heal)));
  }

  private static JsonObject toJson(HealRequest heal) {
    return new JsonObject()
        .put("heal_request_id", heal.requestId())
        .put("status", heal.status().toString())
        .put("result", result(heal))
        .put("bucket", heal.bucket())
        .put("object", heal.key())
        .put("version_id", heal.versionId())
        .put("priority", heal.priority().label())
        .put("mode", heal.mode().toString())
        .put("queue_position", heal.queuePosition())
        .put("retries", heal.retries())
        .put("max_retries", heal.maxRetries())
        .put("created_at", ResponseEnvelope.time(heal.created()))
        .put("estimated_start", ResponseEnvelope.timeOrNull(heal.estimatedStart()))
        .put("ended_at", ResponseEnvelope.timeOrNull(heal.ended()))
        .put("reason", ResponseEnvelope.reasonOrNull(heal.reason()));
  }

  private static @Nullable JsonObject result(HealRequest heal) {
    var result = heal.result();
    return heal.ended() == null || result == null ? null : toJson(result);
  }

  private static JsonObject toJson(HealResult result) {
    var checks = new JsonArray();
    for (var check : result.validations()) {
      checks.add(
          new JsonObject()
              .put("validation_type", check.type())
              .put("passed", check.passed())
              .put("details", check.details())
              .put("duration", DurationFormat.format(check.durationMillis()))
              .put("duration_seconds", JsonNumbers.seconds(check.durationMillis())));
    }
    return new JsonObject()
        .put("success", result.success())
        .put("shards_repaired", result.shardsRepaired())
        .put("total_shards", result.totalShards())
        .put("duration", DurationFormat.format(result.durationMillis()))
        .put("duration_seconds", JsonNumbers.seconds(result.durationMillis()))
        .put("strategy_used", result.strategyUsed())
        .put("validation_results", checks);
  }
}
