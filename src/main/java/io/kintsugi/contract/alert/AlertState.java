package io.kintsugi.contract.alert;

import io.kintsugi.contract.model.LabeledEnum;

/// The lifecycle of an alert. A condition that returns after resolution creates a new alert.
public enum AlertState implements LabeledEnum {
  /// The condition holds, but not yet for long enough, or another alert inhibits this one.
  PENDING,
  FIRING,
  RESOLVED
}
