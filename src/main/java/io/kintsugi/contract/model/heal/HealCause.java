package io.kintsugi.contract.model.heal;

import io.kintsugi.contract.model.LabeledEnum;

/// Why a heal task was queued.
public enum HealCause implements LabeledEnum {
  SCAN,
  READ,
  WRITE,
  /// An origin was replaced.
  REPLACE,
  /// An origin was removed from the pool.
  REMOVED,
  /// An operator requested the heal.
  REQUEST,
  /// A shard is on an origin that is out.
  BACKFILL,
  /// A shard has an excess copy.
  TRIM,
  /// The segment does not have its storage class or its layout.
  RESTRIPE,
  DRAIN,
  REBALANCE;

  /// Returns the id under which all automatic heals of this cause are listed as one task.
  public String taskId() {
    return "auto/" + label();
  }

  public boolean isDamage() {
    return this == SCAN || this == READ || this == WRITE || this == REPLACE;
  }

  /// Returns whether the loss of a disk queues tasks of this cause.
  public boolean isRebuild() {
    return this == SCAN || this == REPLACE || this == REMOVED || this == BACKFILL;
  }

  /// Returns whether the task moves intact shards.
  public boolean isMove() {
    return this == DRAIN || this == REBALANCE;
  }

  @Override
  public String toString() {
    return label();
  }
}
