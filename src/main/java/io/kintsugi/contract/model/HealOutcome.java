package io.kintsugi.contract.model;

import com.fasterxml.jackson.annotation.JsonValue;

/// How one attempt at a heal task ended.
public enum HealOutcome {
  HEALED("healed"),
  /// No damage was found.
  HEALTHY("healthy"),
  RETRY("retry"),
  UNRECOVERABLE("unrecoverable"),
  /// The segment was deleted.
  GONE("gone"),
  /// The task is requeued immediately, without counting a failure.
  INTERRUPTED("interrupted"),
  /// The worker no longer holds the claim. This outcome is never stored.
  CLAIM_LOST("lost");

  private final String label;

  HealOutcome(String label) {
    this.label = label;
  }

  @JsonValue
  @Override
  public String toString() {
    return label;
  }
}
