package io.kintsugi.gateway.rest.analytics;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.LatestQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.LatestSamples;
import io.kintsugi.contract.analytics.AnalyticsContract.Sample;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/// Renders the latest values of the metrics that users store in the Prometheus text format.
///
/// They all form one gauge, with the key as the label `metric`. No key can then collide with
/// another key or with a built-in name, or break Prometheus's naming rules.
public final class UserMetricExposition {
  private static final String NAME = "kintsugi_user_metric";
  private static final Duration MAX_AGE = Duration.ofHours(1);

  private static final Pattern INVALID_CHARACTER = Pattern.compile("[^a-z0-9_]");

  /// Label names that are invalid, or have a meaning here or in Prometheus.
  private static final Pattern RESERVED_LABEL =
      Pattern.compile("[0-9_].*|metric|job|instance|le|quantile");

  private UserMetricExposition() {}

  public static Future<String> scrape(RuntimeEnvironment env) {
    long now = env.clock().millis();
    var query = new LatestQuery(List.of(), now - MAX_AGE.toMillis(), now + 1);
    return env.bus()
        .request(AnalyticsContract.GET_LATEST_SAMPLES, query)
        .compose(latest -> env.compute(() -> render(latest)));
  }

  static String render(LatestSamples latest) {
    var values = new TreeMap<String, Double>();
    long omitted = latest.omittedSeries();
    for (var sample : latest.samples()) {
      // Prometheus may write this gauge back, and each round trip would add more series.
      if (sample.key().equals(NAME) || values.putIfAbsent(labels(sample), sample.value()) != null) {
        omitted++;
      }
    }
    var text = new StringBuilder();
    if (!values.isEmpty()) {
      text.append(header(NAME, "Latest value of a metric that a user stored"));
    }
    values.forEach((labels, value) -> text.append(NAME + labels + " " + value + "\n"));
    var omittedName = "kintsugi_" + LatestSamples.OMITTED_METRIC;
    return text.append(header(omittedName, "Series of user metrics that are not exported"))
        .append(omittedName + " " + omitted + "\n")
        .toString();
  }

  private static String header(String name, String help) {
    return "# HELP %1$s %2$s\n# TYPE %1$s gauge\n".formatted(name, help);
  }

  private static String labels(Sample sample) {
    var labels = new TreeMap<String, String>();
    labels.put("metric", sample.key());
    new TreeMap<>(sample.tags())
        .forEach((tag, value) -> {
          var name = INVALID_CHARACTER.matcher(tag.toLowerCase(Locale.ROOT)).replaceAll("_");
          name = RESERVED_LABEL.matcher(name).matches() ? "tag_" + name : name;
          // Prometheus treats an empty label as absent.
          while (!value.isEmpty() && labels.putIfAbsent(name, value) != null) {
            name += "_";
          }
        });
    return labels.entrySet().stream()
        .map(label -> label.getKey() + "=\"" + escape(label.getValue()) + "\"")
        .collect(Collectors.joining(",", "{", "}"));
  }

  /// Tag values contain no control characters.
  private static String escape(String value) {
    return value.replace("\\", "\\\\").replace("\"", "\\\"");
  }
}
