package io.kintsugi.contract.model;

import com.fasterxml.jackson.annotation.JsonValue;

/// How a heal was initiated, which determines its urgency and thoroughness.
public enum HealMode {
  /// A client read or write found the damage.
  REAL_TIME("RealTime"),
  BACKGROUND("Background"),
  /// Verifies every shard, not only the reported ones.
  ON_DEMAND("OnDemand"),
  /// Runs at the highest priority, without rate limit or batching.
  EMERGENCY("Emergency");

  private final String label;

  HealMode(String label) {
    this.label = label;
  }

  @JsonValue
  @Override
  public String toString() {
    return label;
  }
}
