package io.kintsugi.rest.resource;

import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.HealContract.HealId;
import io.kintsugi.contract.HealContract.ListHeals;
import io.kintsugi.contract.HealContract.RequestHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.ActiveHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.HealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.ListActive;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.rest.support.ApiEnumValues;
import io.kintsugi.rest.support.JsonNumbers;
import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.rest.support.RestResponse;
import io.kintsugi.rest.support.RestRoute;
import io.kintsugi.web.DurationFormat;
import io.kintsugi.web.JsonFieldReader;
import io.kintsugi.web.ResponseEnvelope;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// REST endpoints to submit, inspect and cancel heal requests, and to list running heals.
public final class HealResource {
  private static final String RUNNING = "Running";
  private static final int RETRIES = 3;
  private static final int RETRIES_MAX = 100;
  private static final int HEALS_PER_PAGE = 100;
  private static final int HEALS_PER_PAGE_MAX = 1_000;

  private final RuntimeEnvironment env;

  public HealResource(RuntimeEnvironment env) {
    this.env = env;
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/admin/heal/request", this::request),
        RestRoute.get("/admin/heal", this::list),
        RestRoute.get("/admin/heal/{id}/status", onOne(HealContract.GET_HEAL)),
        RestRoute.post("/admin/heal/{id}/cancel", onOne(HealContract.CANCEL_HEAL)));
  }

  private Future<RestResponse> request(RestRequest asked) {
    var request = asked.body(HealResource::readRequest);
    asked.about("bucket", request.bucket());
    asked.about("object", request.key());
    return env.bus().request(HealContract.REQUEST_HEAL, request).map(HealResource::queued);
  }

  private static RequestHeal readRequest(JsonFieldReader body) {
    var bucket = body.requiredText("bucket");
    var object = body.requiredText("object");
    var version = body.text("version_id");
    var mode =
        Objects.requireNonNullElse(body.choice("mode", ApiEnumValues.HEAL_MODES), "OnDemand");
    var priority = ApiEnumValues.priority(body, "priority");
    var usual = mode.equals("Emergency") ? Priority.EMERGENCY : Priority.NORMAL;
    var retries = body.wholeInt("max_retries", 0, RETRIES_MAX);
    return new RequestHeal(
        bucket,
        object,
        version,
        priority == null ? usual : priority,
        mode,
        retries == null ? RETRIES : retries);
  }

  private static RestResponse queued(HealRequest heal) {
    return RestResponse.data(
        new JsonObject()
            .put("heal_request_id", heal.requestId())
            .put("status", heal.status())
            .put("priority", heal.priority().label())
            .put("estimated_start", ResponseEnvelope.timeOrNull(heal.estimatedStart()))
            .put("queue_position", heal.queuePosition()));
  }

  private Future<RestResponse> list(RestRequest asked) {
    var request =
        asked.query(query ->
            new ListHeals(
                query.choice("status", ApiEnumValues.HEAL_STATES),
                query.text("after"),
                (int) query.whole("limit", 1, HEALS_PER_PAGE_MAX, HEALS_PER_PAGE)));
    var page = env.bus().request(HealContract.LIST_HEALS, request);
    return active(request)
        .compose(active ->
            page.map(requests -> {
              var heals = new JsonArray();
              requests.requests().forEach(heal -> heals.add(body(heal)));
              return RestResponse.data(
                  new JsonObject()
                      .put("heals", heals)
                      .put("active", active)
                      .put("next_after", requests.nextAfter()));
            }));
  }

  /// Running heals appear only on the first page, and only if the status filter includes them.
  private Future<JsonArray> active(ListHeals request) {
    boolean wanted = request.status() == null || request.status().equals(RUNNING);
    if (!wanted || request.after() != null) {
      return Future.succeededFuture(new JsonArray());
    }
    return env.bus()
        .request(HealContract.LIST_ACTIVE, new ListActive(request.max()))
        .map(active -> {
          var heals = new JsonArray();
          active.heals().forEach(heal -> heals.add(body(heal)));
          return heals;
        });
  }

  private static JsonObject body(ActiveHeal heal) {
    return new JsonObject()
        .put("task_id", heal.taskId())
        .put("status", RUNNING)
        .put("bucket", heal.bucket())
        .put("object", heal.key())
        .put("version_id", heal.versionId())
        .put("priority", heal.priority().label())
        .put("mode", heal.mode())
        .put("cause", heal.cause())
        .put("attempt", heal.attempt())
        .put("started_at", ResponseEnvelope.time(heal.started()));
  }

  private Function<RestRequest, Future<RestResponse>> onOne(RpcMethod<HealId, HealRequest> call) {
    return asked -> {
      asked.nothing();
      return env.bus()
          .request(call, new HealId(asked.task()))
          .map(heal -> RestResponse.data(body(heal)));
    };
  }

  private static JsonObject body(HealRequest heal) {
    return new JsonObject()
        .put("heal_request_id", heal.requestId())
        .put("status", heal.status())
        .put("result", result(heal))
        .put("bucket", heal.bucket())
        .put("object", heal.key())
        .put("version_id", heal.versionId())
        .put("priority", heal.priority().label())
        .put("mode", heal.mode())
        .put("queue_position", heal.queuePosition())
        .put("retries", heal.retries())
        .put("max_retries", heal.maxRetries())
        .put("created_at", ResponseEnvelope.time(heal.created()))
        .put("estimated_start", ResponseEnvelope.timeOrNull(heal.estimatedStart()))
        .put("ended_at", ResponseEnvelope.timeOrNull(heal.ended()))
        .put("reason", heal.reason());
  }

  private static @Nullable JsonObject result(HealRequest heal) {
    var result = heal.result();
    return heal.ended() == null || result == null ? null : body(result);
  }

  private static JsonObject body(HealResult result) {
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
