package io.kintsugi.contract.model;

/// The state of an origin during an outage.
public enum OutageState implements LabeledEnum {
  DOWN("away"),
  /// Down for longer than `rebuild_after`.
  OUT("absent"),
  /// Marked as lost by an operator.
  LOST("lost"),
  /// Up again, but not yet stable.
  RETURNING("returning");

  private final String label;

  OutageState(String label) {
    this.label = label;
  }

  /// Returns whether the origin's shards should be rebuilt elsewhere.
  public boolean isOut() {
    return this == OUT || this == LOST;
  }

  @Override
  public String label() {
    return label;
  }

  @Override
  public String toString() {
    return label();
  }
}
