package io.kintsugi.rest.support;

import io.kintsugi.core.Pure;
import java.util.List;

/// Numbers as bodies show them.
@Pure
public final class JsonNumbers {
  /// As the counts of [io.kintsugi.contract.catalog.CatalogScanContract.Issues] are ordered.
  public static final List<String> SEVERITIES = List.of("low", "medium", "high", "critical");

  private static final double HUNDREDTHS = 100;
  private static final double MILLIS_PER_SECOND = 1_000;

  private JsonNumbers() {}

  public static double seconds(long millis) {
    return millis / MILLIS_PER_SECOND;
  }

  /// To hundredths, rounded down so that nothing is called complete early; JSON has no NaN.
  public static double rounded(double value) {
    return Double.isFinite(value) ? Math.floor(value * HUNDREDTHS) / HUNDREDTHS : 0;
  }
}
