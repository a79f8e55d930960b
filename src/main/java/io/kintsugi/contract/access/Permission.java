package io.kintsugi.contract.access;

import com.fasterxml.jackson.annotation.JsonValue;
import io.kintsugi.contract.model.LabeledEnum;
import java.util.Locale;

/// A class of API calls that a token may make. [#ADMIN] includes all others.
public enum Permission implements LabeledEnum {
  /// Read health, status, metrics and alerts.
  MONITORING_READ,
  /// Change alerts and monitoring settings.
  MONITORING_WRITE,
  /// Submit metrics.
  METRICS_WRITE,
  /// Every call, including access to all data through the REST API.
  ADMIN;

  @JsonValue
  @Override
  public String label() {
    return name().toLowerCase(Locale.ROOT).replace('_', ':');
  }
}
