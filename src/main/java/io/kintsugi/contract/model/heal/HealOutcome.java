package io.kintsugi.contract.model.heal;

import io.kintsugi.contract.model.LabeledEnum;

/// How one attempt at a heal task ended.
public enum HealOutcome implements LabeledEnum {
  HEALED,
  /// No damage was found.
  HEALTHY,
  RETRY,
  UNRECOVERABLE,
  /// The segment was deleted.
  GONE,
  /// The task is requeued immediately, without counting a failure.
  INTERRUPTED,
  /// The worker no longer holds the claim. This outcome is never stored.
  CLAIM_LOST;

  @Override
  public String toString() {
    return label();
  }
}
