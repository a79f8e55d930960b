package io.kintsugi.tool.cli.output;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.units.DurationFormat;

/// Describes the estimated durations of scans, rebuilds and drains.
public final class EstimateFormat {
  public static final String NOT_MEASURED = "not measured yet";

  private static final long MINUTE = 60;
  private static final long HOUR = 60 * MINUTE;

  private EstimateFormat() {}

  /// Rounds to the precision that an estimate has, such as `2d5h`. Returns `-` for null.
  public static String duration(JsonNode seconds) {
    if (!seconds.isNumber()) {
      return "-";
    }
    double value = seconds.asDouble();
    long unit = value >= 10 * HOUR ? HOUR : value >= 10 * MINUTE ? MINUTE : 1;
    return DurationFormat.format(Math.round(value / unit) * unit * 1_000);
  }

  /// Describes a `TimeEstimate` of the REST API and what it rests on.
  public static String describe(JsonNode estimate) {
    if (!estimate.isObject()) {
      return NOT_MEASURED;
    }
    var basis =
        switch (estimate.path("basis").asText()) {
          case "rebuild" -> "a measured rebuild";
          case "limited-reads" -> "read rates under the scan bandwidth limit";
          default -> "read rates";
        };
    return "about " + duration(estimate.path("seconds")) + ", from " + basis;
  }

  /// Describes what is left of a rebuild or drain.
  public static String describeRemainder(JsonNode work) {
    return "%s and %s left%s"
        .formatted(
            UnitFormat.count(work.path("segments_left").asLong(), "segment"),
            UnitFormat.bytes(work.path("bytes_left").asLong()),
            work.hasNonNull("eta_seconds") ? ", about " + duration(work.path("eta_seconds")) : "");
  }
}
