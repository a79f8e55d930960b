package io.kintsugi.contract.model.scan;

import io.kintsugi.contract.model.LabeledEnum;

/// The life-cycle state of a scan.
public enum ScanState implements LabeledEnum {
  STARTED("Started"),
  SCANNING("Scanning"),
  PAUSED("Paused"),
  COMPLETED("Completed"),
  CANCELLED("Cancelled"),
  FAILED("Failed");

  private final String label;

  ScanState(String label) {
    this.label = label;
  }

  public boolean isFinal() {
    return this == COMPLETED || this == CANCELLED || this == FAILED;
  }

  @Override
  public String label() {
    return label;
  }

  @Override
  public String toString() {
    return label;
  }
}
