package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.LabeledEnum;

/// An operator's command for a drain. A rebalance supports only start and cancel.
public enum DrainAction implements LabeledEnum {
  START,
  PAUSE,
  RESUME,
  CANCEL;

  @Override
  public String toString() {
    return label();
  }
}
