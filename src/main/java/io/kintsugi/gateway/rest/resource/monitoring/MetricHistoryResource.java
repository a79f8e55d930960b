package io.kintsugi.gateway.rest.resource.monitoring;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.metrics.MetricHistoryContract;
import io.kintsugi.contract.metrics.MetricHistoryContract.HistoryQuery;
import io.kintsugi.contract.metrics.MetricHistoryContract.HistoryResult;
import io.kintsugi.contract.metrics.MetricHistoryContract.HistorySeries;
import io.kintsugi.contract.metrics.MetricHistoryContract.Statistic;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.support.AlertJson;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.List;

/// The REST endpoint for the history of the built-in metrics of all nodes.
public record MetricHistoryResource(RuntimeEnvironment env) {
  private static final Duration DEFAULT_PERIOD = Duration.ofHours(1);
  private static final Duration MAX_PERIOD = Duration.ofDays(400);
  private static final Instant LATEST_END = Instant.parse("9999-01-01T00:00:00Z");

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/monitoring/history", this::history).withReader(this::readQuery));
  }

  private Future<RestResponse> history(RestRequest httpRequest) {
    return env.bus()
        .request(MetricHistoryContract.QUERY_HISTORY, httpRequest.query(this::readQuery))
        .compose(result -> env.compute(() -> RestResponse.data(toJson(result))));
  }

  private HistoryQuery readQuery(JsonFieldReader fields) {
    long periodMillis =
        requireNonNullElse(fields.durationMillis("period"), DEFAULT_PERIOD.toMillis());
    if (periodMillis < 1 || periodMillis > MAX_PERIOD.toMillis()) {
      fields.reject("period", "must be from 1ms to 400d");
    }
    var to = requireNonNullElse(fields.time("to"), env.clock().instant());
    boolean inRange = to.isAfter(Instant.EPOCH) && to.isBefore(LATEST_END);
    if (!inRange) {
      fields.reject("to", "must be between the years 1970 and 9999");
    }
    long toMillis = inRange ? to.toEpochMilli() : 0;
    return new HistoryQuery(
        fields.textsOrEmpty("metrics"),
        fields.choiceOr("statistic", Statistic.AVG),
        SeriesResource.readLabels(fields),
        fields.textsOrEmpty("group_by"),
        toMillis - periodMillis,
        toMillis,
        fields.requiredInt("points"));
  }

  private static JsonObject toJson(HistoryResult result) {
    return new JsonObject()
        .put("from", Instant.ofEpochMilli(result.steps().fromMillis()).toString())
        .put("to", Instant.ofEpochMilli(result.steps().toMillis()).toString())
        .put("step_millis", result.steps().stepMillis())
        .put("observed", result.observed())
        .put("series", result.series().stream().map(MetricHistoryResource::toJson).toList())
        .put("complete", result.complete());
  }

  private static JsonObject toJson(HistorySeries series) {
    var points = series.points().stream().map(one -> JsonArray.of(one.epochMillis(), one.value()));
    return new JsonObject()
        .put("metric", series.metric())
        .put("labels", AlertJson.labels(series.labels()))
        .put("points", points.toList())
        .put("overall", series.overall());
  }
}
