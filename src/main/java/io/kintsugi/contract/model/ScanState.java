package io.kintsugi.contract.model;

import com.fasterxml.jackson.annotation.JsonValue;

/// The life-cycle state of a scan.
public enum ScanState {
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

  @JsonValue
  @Override
  public String toString() {
    return label;
  }
}
