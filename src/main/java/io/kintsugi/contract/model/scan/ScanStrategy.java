package io.kintsugi.contract.model.scan;

import io.kintsugi.contract.model.LabeledEnum;

/// How a scan selects its data.
public enum ScanStrategy implements LabeledEnum {
  FULL("Full"),
  INCREMENTAL("Incremental"),
  SMART("Smart"),
  TARGETED("Targeted");

  private final String label;

  ScanStrategy(String label) {
    this.label = label;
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
