package io.kintsugi.contract.alert;

import io.kintsugi.contract.model.LabeledEnum;

/// The side of the threshold on which a rule alerts. Equality never alerts.
public enum Comparison implements LabeledEnum {
  ABOVE,
  BELOW
}
