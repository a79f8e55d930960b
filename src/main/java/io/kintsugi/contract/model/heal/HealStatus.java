package io.kintsugi.contract.model.heal;

import io.kintsugi.contract.model.LabeledEnum;

/// The state of a heal request or task.
public enum HealStatus implements LabeledEnum {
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

  @Override
  public String label() {
    return label;
  }

  @Override
  public String toString() {
    return label;
  }
}
