package io.kintsugi.gateway.rest.analytics;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateResult;
import io.kintsugi.contract.analytics.AnalyticsContract.SampleFilter;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/// REST endpoints that list the metrics and tags that a query can name.
public final class CompletionResource {
  /// Listing the metrics reads all samples of the period, so it does not cover the whole history.
  private static final Duration METRICS_PERIOD = Duration.ofDays(7);

  private static final int MAX_METRICS = 10_000;
  private static final int MAX_TAG_VALUES = 1_000;

  private final RuntimeEnvironment env;

  public CompletionResource(RuntimeEnvironment env) {
    this.env = env;
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/analytics/metrics", _ -> listMetrics()),
        RestRoute.get("/api/v1/analytics/tags", this::listTags));
  }

  private Future<RestResponse> listMetrics() {
    var key = AnalyticsContract.KEY_LABEL;
    var filter =
        new SampleFilter(
            null,
            env.clock().millis() - METRICS_PERIOD.toMillis(),
            SampleParser.END_OF_TIME_MILLIS,
            Map.of(),
            Map.of(key, List.of("*")));
    return aggregate(filter, List.of(key))
        .compose(result ->
            env.compute(() -> {
              var names = valuesByTag(result).getOrDefault(key, new TreeSet<>());
              return respond("metrics", names.stream().limit(MAX_METRICS).toList(), result);
            }));
  }

  private Future<RestResponse> listTags(RestRequest request) {
    var metric = request.query(fields -> fields.requiredText("metric"));
    var filter = SampleFilter.of(metric, 0, SampleParser.END_OF_TIME_MILLIS, Map.of());
    return aggregate(filter, AggregateQuery.EACH_SERIES)
        .compose(result -> env.compute(() -> respond("tags", tagsOf(result), result)));
  }

  private Future<AggregateResult> aggregate(SampleFilter filter, List<String> groupBy) {
    return env.bus()
        .request(AnalyticsContract.AGGREGATE, new AggregateQuery(filter, groupBy, 0, 0, false));
  }

  private static List<JsonObject> tagsOf(AggregateResult result) {
    return valuesByTag(result).entrySet().stream()
        .map(tag ->
            new JsonObject()
                .put("name", tag.getKey())
                .put("values", tag.getValue().stream().limit(MAX_TAG_VALUES).toList()))
        .toList();
  }

  private static SortedMap<String, SortedSet<String>> valuesByTag(AggregateResult result) {
    var values = new TreeMap<String, SortedSet<String>>();
    for (var group : result.aggregates().groups()) {
      group
          .labels()
          .forEach((name, value) -> values.computeIfAbsent(name, _ -> new TreeSet<>()).add(value));
    }
    return values;
  }

  private static RestResponse respond(String name, List<?> items, AggregateResult result) {
    return RestResponse.data(JsonObject.of(name, items, "is_partial", result.partial()));
  }
}
