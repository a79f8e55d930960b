package io.kintsugi.contract.model;

import com.fasterxml.jackson.annotation.JsonValue;

/// How thoroughly a scan checks each shard.
public enum ScanMode {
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

  @JsonValue
  @Override
  public String toString() {
    return label;
  }
}
