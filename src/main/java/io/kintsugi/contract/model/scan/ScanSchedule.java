package io.kintsugi.contract.model.scan;

import io.kintsugi.contract.model.LabeledEnum;

/// Decides how much of the store a periodic scan covers.
public enum ScanSchedule implements LabeledEnum {
  /// Full scans while the store is small, and rolling scans once it is large.
  AUTO("auto"),
  /// Full scans at any size.
  FULL("full");

  private final String label;

  ScanSchedule(String label) {
    this.label = label;
  }

  @Override
  public String label() {
    return label;
  }
}
