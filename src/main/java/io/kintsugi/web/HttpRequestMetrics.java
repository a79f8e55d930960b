package io.kintsugi.web;

import io.kintsugi.contract.MetricsContract;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/// Counts the requests, request time and bytes of one HTTP gateway.
public final class HttpRequestMetrics {
  private static final Duration PERIOD = Duration.ofSeconds(1);
  private static final long NANOS_PER_MILLI = 1_000_000;

  /// Other methods share one label to bound cardinality.
  private static final Set<String> METHODS = Set.of("GET", "HEAD", "PUT", "POST", "DELETE");

  private final RuntimeEnvironment env;
  private final String gateway;
  private Map<String, Long> counts = new HashMap<>();

  /// Sub-millisecond remainders, carried over because most small requests take less than 1 ms.
  private final Map<String, Long> remainderNanos = new HashMap<>();

  public HttpRequestMetrics(RuntimeEnvironment env, String gateway) {
    this.env = env;
    this.gateway = gateway;
    env.every(PERIOD, this::publish);
  }

  public void recordRequest(String method, int status, long nanos) {
    var label = "{method=\"" + (METHODS.contains(method) ? method : "other") + "\"";
    add("requests_total" + label + ",status=\"" + status / 100 + "xx\"}", 1);
    var duration = "request_duration_millis_total" + label + "}";
    long sum = remainderNanos.getOrDefault(duration, 0L) + nanos;
    remainderNanos.put(duration, sum % NANOS_PER_MILLI);
    add(duration, sum / NANOS_PER_MILLI);
  }

  public void recordBytes(long received, long sent) {
    add("received_bytes_total", received);
    add("sent_bytes_total", sent);
  }

  private void add(String name, long increment) {
    counts.merge(name, increment, Long::sum);
  }

  private void publish() {
    if (!counts.isEmpty()) {
      var snapshot = counts;
      counts = new HashMap<>();
      env.bus()
          .publish(MetricsContract.USAGE_COUNTED, new MetricsContract.Usage(gateway, snapshot));
    }
  }
}
