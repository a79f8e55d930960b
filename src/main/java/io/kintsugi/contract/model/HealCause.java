package io.kintsugi.contract.model;

import java.util.Locale;

/// Why a heal task was queued. The labels are stored in the catalog; users see [#publicName].
public enum HealCause implements LabeledEnum {
  SCAN("scan"),
  READ("read"),
  WRITE("write"),
  /// An origin was replaced.
  REPLACE("replace"),
  /// An origin was removed from the pool.
  REMOVED("removed"),
  /// An operator requested the heal.
  REQUEST("request"),
  /// A shard is on an origin that is out.
  BACKFILL("absent"),
  /// A shard has an excess copy.
  TRIM("surplus"),
  /// The segment does not have its bucket's layout.
  RESTRIPE("relay"),
  DRAIN("drain"),
  REBALANCE("rebalance");

  private final String label;

  HealCause(String label) {
    this.label = label;
  }

  public String publicName() {
    return name().toLowerCase(Locale.ROOT);
  }

  /// Returns the id under which all automatic heals of this cause are listed as one task.
  public String taskId() {
    return "auto/" + publicName();
  }

  public boolean isDamage() {
    return this == SCAN || this == READ || this == WRITE || this == REPLACE;
  }

  /// Returns whether the task moves intact shards.
  public boolean isMove() {
    return this == DRAIN || this == REBALANCE;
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
