package io.kintsugi.gateway.rest.analytics;

import io.kintsugi.contract.analytics.AnalyticsContract.Summary;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Locale;

/// The aggregation functions of the API.
enum AggregateFunction {
  AVG,
  MIN,
  MAX,
  SUM,
  COUNT,
  P50,
  P95,
  P99;

  static AggregateFunction parse(String label) {
    return valueOf(label.toUpperCase(Locale.ROOT));
  }

  String label() {
    return name().toLowerCase(Locale.ROOT);
  }

  boolean isPercentile() {
    return this == P50 || this == P95 || this == P99;
  }

  double of(Summary summary) {
    return switch (this) {
      case AVG -> summary.average();
      case MIN -> summary.min();
      case MAX -> summary.max();
      case SUM -> summary.sum();
      case COUNT -> (double) summary.count();
      case P50 -> summary.p50();
      case P95 -> summary.p95();
      case P99 -> summary.p99();
    };
  }

  /// As in SQL, everything but the count of no samples is null.
  static JsonObject toJson(List<AggregateFunction> functions, Summary summary) {
    var json = new JsonObject();
    for (var function : functions) {
      if (function == COUNT) {
        json.put("count", summary.count());
      } else {
        json.put(function.label(), summary.count() == 0 ? null : function.of(summary));
      }
    }
    return json;
  }
}
