package io.kintsugi.contract.model.task;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// The status of one subsystem of a node.
public record SubsystemStatus(
    String name, RunState status, Instant lastCheck, @Nullable String errorMessage) {
  public record GetStatus() {}
}
