package io.kintsugi.gateway.rest.support;

import io.kintsugi.core.Pure;
import java.util.List;

/// Number conversions for REST responses.
@Pure
public final class JsonNumbers {
  /// In the order of a scan's issue counts by severity.
  public static final List<String> SEVERITIES = List.of("low", "medium", "high", "critical");

  private static final double HUNDREDTHS = 100;
  private static final double MILLIS_PER_SECOND = 1_000;

  private JsonNumbers() {}

  public static double seconds(long millis) {
    return millis / MILLIS_PER_SECOND;
  }

  /// Rounds down to two decimals, so progress never shows 100 early. Non-finite values become 0.
  public static double rounded(double value) {
    return Double.isFinite(value) ? Math.floor(value * HUNDREDTHS) / HUNDREDTHS : 0;
  }
}
