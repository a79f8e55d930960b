package io.kintsugi.contract.model;

import com.fasterxml.jackson.annotation.JsonValue;

/// The state of an on-demand heal request.
public enum HealStatus {
  QUEUED("Queued"),
  RUNNING("Running"),
  COMPLETED("Completed"),
  FAILED("Failed"),
  CANCELLED("Cancelled"),
  UNRECOVERABLE("Unrecoverable");

  private final String label;

  HealStatus(String label) {
    this.label = label;
  }

  @JsonValue
  @Override
  public String toString() {
    return label;
  }
}
