package io.kintsugi.gateway.rest.support;

import io.kintsugi.contract.alert.Alert;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.vertx.core.json.JsonObject;
import java.util.Map;
import java.util.TreeMap;

/// The public JSON form of an alert.
public final class AlertJson {
  private AlertJson() {}

  public static JsonObject of(Alert alert) {
    return new JsonObject()
        .put("id", alert.id())
        .put("rule", alert.rule())
        .put("state", alert.state().label())
        .put("severity", alert.severity().label())
        .put("source", alert.source().label())
        .put("title", alert.title())
        .put("message", alert.message())
        .put("action", alert.action())
        .put("resource_type", alert.resourceType())
        .put("resource_id", alert.resourceId())
        .put("labels", labels(alert.labels()))
        .put("value", alert.value())
        .put("no_data", alert.noData())
        .put("clear_since", ResponseEnvelope.timeOrNull(alert.clearSince()))
        .put("silenced_by", alert.silencedBy())
        .put("inhibited_by", alert.inhibitedBy())
        .put("acknowledged", alert.acknowledgedAt() != null)
        .put("acknowledged_at", ResponseEnvelope.timeOrNull(alert.acknowledgedAt()))
        .put("acknowledged_by", alert.acknowledgedBy())
        .put("created_at", ResponseEnvelope.timeOrNull(alert.createdAt()))
        .put("fired_at", ResponseEnvelope.timeOrNull(alert.firedAt()))
        .put("resolved_at", ResponseEnvelope.timeOrNull(alert.resolvedAt()))
        .put("resolved_by", alert.resolvedBy());
  }

  /// Returns the labels sorted by name.
  public static JsonObject labels(Map<String, String> labels) {
    return new JsonObject(new TreeMap<String, Object>(labels));
  }
}
