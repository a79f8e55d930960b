package io.kintsugi.contract.model.task;

import com.fasterxml.jackson.annotation.JsonValue;

/// State of the system or one of its subsystems, as reported by `/status/health`.
public enum RunState {
  IDLE("Idle"),
  SCANNING("Scanning"),
  HEALING("Healing"),
  RUNNING("Running"),
  PAUSED("Paused"),
  STOPPED("Stopped"),
  DEGRADED("Degraded"),
  FAILED("Failed");

  private final String label;

  RunState(String label) {
    this.label = label;
  }

  @JsonValue
  @Override
  public String toString() {
    return label;
  }
}
