package io.kintsugi.contract.model.heal;

import io.kintsugi.contract.model.LabeledEnum;

/// How a heal was initiated, which determines its urgency and thoroughness.
public enum HealMode implements LabeledEnum {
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

  @Override
  public String label() {
    return label;
  }

  @Override
  public String toString() {
    return label;
  }
}
