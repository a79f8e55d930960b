package io.kintsugi.contract.alert;

import io.kintsugi.contract.model.LabeledEnum;

/// The urgency of an alert, from lowest to highest.
public enum AlertSeverity implements LabeledEnum {
  INFO,
  WARNING,
  CRITICAL
}
