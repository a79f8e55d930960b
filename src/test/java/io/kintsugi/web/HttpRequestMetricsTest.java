package io.kintsugi.web;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.MetricsContract;
import io.kintsugi.contract.MetricsContract.Usage;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.VertxEnvironment;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the HTTP request counters (D3).
class HttpRequestMetricsTest {
  private final Vertx vertx = Vertx.vertx();

  @AfterEach
  void close() {
    vertx.close().await();
  }

  @Test
  @DisplayName("D3: sub-millisecond request durations accumulate")
  void accumulatesSubMillisecondDurations() throws Exception {
    var time = new SimulatedTime(VertxEnvironment.of(vertx, new JsonObject()));
    var published = new LinkedBlockingQueue<Usage>();
    time.bus().subscribe(MetricsContract.USAGE_COUNTED, published::add);
    time.bus().registered().await();
    var metrics = new HttpRequestMetrics(time, "s3");
    long millis = 0;
    for (int second = 0; second < 2; second++) {
      for (int i = 0; i < 1_001; i++) {
        metrics.recordRequest("GET", 200, 999_000);
      }
      time.advance(Duration.ofSeconds(1));
      var usage =
          Objects.requireNonNull(published.poll(20, TimeUnit.SECONDS), "no metrics were published");
      millis +=
          usage.increments().getOrDefault("request_duration_millis_total{method=\"GET\"}", 0L);
    }
    assertThat(millis).isEqualTo(1_999);
  }
}
