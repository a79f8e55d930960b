package io.kintsugi.contract.model;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// The status of one subsystem of a node: Idle, Scanning, Healing, Running, Paused, Stopped or
/// Failed.
public record SubsystemStatus(
    String name, String status, Instant lastCheck, @Nullable String errorMessage) {
  public record GetStatus() {}
}
