package io.kintsugi.gateway.rest.analytics;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.analytics.AnalyticsContract.LatestSamples;
import io.kintsugi.contract.analytics.AnalyticsContract.Sample;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests how user metrics appear in Prometheus (A11).
class UserMetricExpositionTest {
  private static List<String> render(Sample... samples) {
    return UserMetricExposition.render(new LatestSamples(List.of(samples), 0, false))
        .lines()
        .filter(line -> !line.startsWith("#"))
        .toList();
  }

  @Test
  void makesTagsValidAndDistinctLabels() {
    var tags =
        Map.of("a.b", "1", "a-b", "2", "9x", "3", "le", "4", "metric", "5", "myHost", "\"\\");
    assertThat(render(new Sample("Latency.ms", 2.5, 0, tags)))
        .startsWith(
            "kintsugi_user_metric{a_b=\"2\",a_b_=\"1\",metric=\"Latency.ms\",myhost=\"\\\"\\\\\","
                + "tag_9x=\"3\",tag_le=\"4\",tag_metric=\"5\"} 2.5");
  }

  @Test
  void omitsDuplicatesAndSamplesThatPrometheusWroteBack() {
    assertThat(
            render(
                new Sample("a", 1, 0, Map.of()),
                new Sample("a", 2, 0, Map.of("host", "")),
                new Sample("kintsugi_user_metric", 1, 0, Map.of("metric", "a"))))
        .containsExactly(
            "kintsugi_user_metric{metric=\"a\"} 1.0", "kintsugi_user_series_omitted 2");
  }
}
