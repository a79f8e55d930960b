package io.kintsugi.contract.model.scan;

import io.kintsugi.contract.model.LabeledEnum;

/// How thoroughly a scan checks each shard.
public enum ScanMode implements LabeledEnum {
  /// Name and size.
  QUICK("Quick"),
  /// Also header and footer.
  NORMAL("Normal"),
  /// Also every block.
  DEEP("Deep");

  private final String label;

  ScanMode(String label) {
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
