package io.kintsugi.contract.alert;

import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// One occurrence of a problem, from its detection to its resolution.
///
/// @param rule the rule that raised the alert, or null if it was created through the API
/// @param action what the operator should do
/// @param labels the labels of the series that raised the alert
/// @param value the last known value of that series
/// @param noData whether the series is currently missing, which freezes the alert's state
/// @param silencedBy the id of a silence that suppresses notifications
/// @param inhibitedBy the rule of an alert that suppresses this one
/// @param createdAt when the condition began to hold
/// @param clearSince when the condition ceased to hold, if the alert has not ended yet
/// @param resolvedBy the user who resolved the alert, or null if its rule did
public record Alert(
    String id,
    @Nullable String rule,
    AlertState state,
    AlertSeverity severity,
    AlertSource source,
    String title,
    String message,
    String action,
    @Nullable String resourceType,
    @Nullable String resourceId,
    Map<String, String> labels,
    @Nullable Double value,
    boolean noData,
    @Nullable String silencedBy,
    @Nullable String inhibitedBy,
    Instant createdAt,
    @Nullable Instant firedAt,
    @Nullable Instant clearSince,
    @Nullable Instant acknowledgedAt,
    @Nullable String acknowledgedBy,
    @Nullable Instant resolvedAt,
    @Nullable String resolvedBy) {
  public Alert {
    labels = Map.copyOf(labels);
  }
}
