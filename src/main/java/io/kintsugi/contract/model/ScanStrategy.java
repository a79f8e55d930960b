package io.kintsugi.contract.model;

/// How a scan selects its data. The API defines four strategies; only [#FULL] is implemented.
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
