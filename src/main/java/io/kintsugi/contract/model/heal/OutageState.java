package io.kintsugi.contract.model.heal;

import io.kintsugi.contract.model.LabeledEnum;

/// The state of an origin during an outage.
public enum OutageState implements LabeledEnum {
  DOWN,
  /// Down for longer than `rebuild_after`.
  OUT,
  /// Marked as lost by an operator.
  LOST,
  /// Up again, but not yet stable.
  RETURNING;

  /// Returns whether the origin's shards should be rebuilt elsewhere.
  public boolean isOut() {
    return this == OUT || this == LOST;
  }

  @Override
  public String toString() {
    return label();
  }
}
