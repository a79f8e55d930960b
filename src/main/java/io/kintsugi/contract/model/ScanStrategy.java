package io.kintsugi.contract.model;

import com.fasterxml.jackson.annotation.JsonValue;

/// How a scan selects its data. The API defines four strategies; only [#FULL] is implemented.
public enum ScanStrategy {
  FULL("Full"),
  INCREMENTAL("Incremental"),
  SMART("Smart"),
  TARGETED("Targeted");

  private final String label;

  ScanStrategy(String label) {
    this.label = label;
  }

  @JsonValue
  @Override
  public String toString() {
    return label;
  }
}
