package io.kintsugi.rest.support;

import io.kintsugi.contract.model.Priority;
import io.kintsugi.web.JsonFieldReader;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The allowed values of enumerated request fields.
public final class ApiEnumValues {
  public static final List<String> STRATEGIES = List.of("Full", "Incremental", "Smart", "Targeted");
  public static final List<String> SCAN_MODES = List.of("Quick", "Normal", "Deep");
  public static final List<String> SCAN_STATES =
      List.of("Started", "Scanning", "Paused", "Completed", "Cancelled", "Failed");
  public static final List<String> HEAL_MODES =
      List.of("RealTime", "Background", "OnDemand", "Emergency");
  public static final List<String> HEAL_STATES =
      List.of("Queued", "Running", "Completed", "Failed", "Cancelled", "Unrecoverable");
  static final List<String> PRIORITIES =
      Arrays.stream(Priority.values()).map(Priority::label).toList();
  public static final List<String> PLACEMENTS =
      List.of(
          "RoundRobin",
          "SizeBased",
          "LeastLoaded",
          "CostAware",
          "LatencyAware",
          "Replicated",
          "ConsistentHash");
  public static final List<String> BUCKET_CLASSES = List.of("critical", "important", "standard");
  public static final List<String> ON_SHORTAGE = List.of("degrade", "refuse");
  public static final List<String> VERSIONING = List.of("Enabled", "Suspended");
  public static final List<String> LOG_LEVELS =
      List.of("trace", "debug", "info", "warn", "error", "off");

  private ApiEnumValues() {}

  public static @Nullable Priority priority(JsonFieldReader fields, String name) {
    var label = fields.choice(name, PRIORITIES);
    return label == null ? null : Priority.parse(label).orElse(null);
  }
}
