package io.kintsugi.gateway.web;

import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Tells a scraper of MinIO's Prometheus paths where the metrics are. A redirect would hide that
/// they have other names and need another token.
public final class MinioMetricsPaths {
  private static final Pattern PATHS =
      Pattern.compile("/minio/(v2/metrics|metrics/v3|prometheus/metrics)(/.*)?");

  private MinioMetricsPaths() {}

  public static boolean contains(String path) {
    return PATHS.matcher(path).matches();
  }

  /// Says where the metrics are instead.
  ///
  /// @param restPort null if this node has none
  public static String advice(@Nullable Integer restPort) {
    return "Kintsugi's Prometheus metrics are at /metrics on %s. They have other names than MinIO's, and need a token with the permission monitoring:read."
        .formatted(restPort == null ? "the REST port" : "port " + restPort + " of this node");
  }
}
