package io.kintsugi.gateway.rest.resource.monitoring;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.metrics.MetricsContract.ListMetricNames;
import io.kintsugi.contract.metrics.MetricsContract.QuerySeries;
import io.kintsugi.contract.metrics.MetricsContract.Series;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.support.AlertJson;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// REST endpoints for the recent history of any exported metric.
public record SeriesResource(MessageBus bus) {
  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/monitoring/series", this::series)
            .withReader(SeriesResource::readLabels),
        RestRoute.get("/api/v1/monitoring/metric-names", _ -> names()));
  }

  private Future<RestResponse> names() {
    return bus.request(MetricsContract.LIST_METRIC_NAMES, new ListMetricNames())
        .map(list -> RestResponse.data(new JsonObject().put("names", list.names())));
  }

  private Future<RestResponse> series(RestRequest httpRequest) {
    var request =
        httpRequest.query(query ->
            new QuerySeries(
                query.requiredText("metric"),
                readLabels(query),
                requireNonNullElse(query.durationMillis("period"), 0L),
                query.requiredInt("points"),
                query.isSet("rate")));
    return bus.request(MetricsContract.QUERY_SERIES, request)
        .map(list ->
            RestResponse.data(
                new JsonObject()
                    .put("series", list.series().stream().map(SeriesResource::toJson).toList())
                    .put("truncated", list.truncated())));
  }

  static Map<String, String> readLabels(JsonFieldReader query) {
    var labels = new HashMap<String, String>();
    var text = query.text("labels");
    if (text != null) {
      for (var pair : text.split(",", -1)) {
        var parts = pair.split("=", 2);
        if (parts.length != 2) {
          query.reject("labels", "must be a list such as method=GET,status=2xx");
          break;
        }
        labels.put(parts[0], parts[1]);
      }
    }
    return labels;
  }

  private static JsonObject toJson(Series series) {
    var points = series.points().stream().map(one -> JsonArray.of(one.epochMillis(), one.value()));
    return JsonObject.of("labels", AlertJson.labels(series.labels()), "points", points.toList());
  }
}
