package io.kintsugi.rest.support;

import io.kintsugi.contract.model.SubsystemStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The health of one node component, as reported by the two health endpoints.
///
/// @param status the value for `/status/health`
/// @param condition the value for `/api/v1/health`
@Pure
public record ComponentHealth(
    String name,
    String status,
    Condition condition,
    Instant lastCheck,
    @Nullable String errorMessage) {
  private static final String STOPPED = "Stopped";

  /// Ordered from best to worst.
  public enum Condition {
    HEALTHY("healthy"),
    UNKNOWN("unknown"),
    DEGRADED("degraded"),
    UNHEALTHY("unhealthy");

    private final String label;

    Condition(String label) {
      this.label = label;
    }

    public String label() {
      return label;
    }
  }

  /// Converts the status of a background subsystem. Its failure only degrades the node, because
  /// data can still be served.
  public static ComponentHealth of(String name, SubsystemStatus subsystem) {
    boolean failed = subsystem.status().equals("Failed");
    boolean complains =
        failed || subsystem.errorMessage() != null || subsystem.status().equals(STOPPED);
    return new ComponentHealth(
        name,
        subsystem.status(),
        complains ? Condition.DEGRADED : Condition.HEALTHY,
        subsystem.lastCheck(),
        subsystem.errorMessage());
  }

  /// Returns whether the component was stopped by an operator and reports no error.
  public boolean isStopped() {
    return status.equals(STOPPED) && errorMessage == null;
  }

  /// Appends a warning, if not null, and marks a healthy component as degraded.
  public ComponentHealth complaining(@Nullable String more) {
    if (more == null) {
      return this;
    }
    return new ComponentHealth(
        name,
        status,
        condition == Condition.HEALTHY ? Condition.DEGRADED : condition,
        lastCheck,
        errorMessage == null ? more : errorMessage + "; " + more);
  }

  /// Escalates a failure to unhealthy, for components that reads and writes depend on.
  public ComponentHealth vital() {
    return condition == Condition.DEGRADED && status.equals("Failed")
        ? new ComponentHealth(name, status, Condition.UNHEALTHY, lastCheck, errorMessage)
        : this;
  }

  /// @param critical whether reads and writes depend on the component
  public static ComponentHealth silent(
      String name, KintsugiException failure, boolean vital, Instant now) {
    var message =
        failure.is(FailureCode.TIMEOUT) || failure.is(FailureCode.UNAVAILABLE)
            ? "not responding"
            : "status request failed (" + failure.code() + ")";
    return new ComponentHealth(
        name, "Failed", vital ? Condition.UNHEALTHY : Condition.UNKNOWN, now, message);
  }

  public static ComponentHealth catalog(Instant now) {
    return new ComponentHealth("catalog", "Running", Condition.HEALTHY, now, null);
  }

  /// Summarizes the shard origins as one component, which is unhealthy if none is usable.
  public static ComponentHealth origins(List<OriginState> origins, Instant now) {
    var bad =
        origins.stream()
            .filter(origin -> !isGood(origin))
            .map(ComponentHealth::complaint)
            .sorted()
            .toList();
    if (bad.isEmpty() && !origins.isEmpty()) {
      return new ComponentHealth("origins", "Running", Condition.HEALTHY, now, null);
    }
    if (origins.isEmpty()) {
      return new ComponentHealth("origins", "Failed", Condition.UNHEALTHY, now, "no origins are registered");
    }
    boolean all = origins.stream().noneMatch(ComponentHealth::isUsable);
    return new ComponentHealth(
        "origins",
        all ? "Failed" : "Degraded",
        all ? Condition.UNHEALTHY : Condition.DEGRADED,
        now,
        bad.size() + " of " + origins.size() + ": " + String.join("; ", bad));
  }

  /// Adds the problems of file origins, which can at most degrade the component.
  ///
  /// @param files null if their state is unknown
  public ComponentHealth with(@Nullable Origins files) {
    if (files == null) {
      return this;
    }
    var bad =
        files.origins().stream()
            .filter(origin -> !isGood(origin))
            .map(ComponentHealth::complaint)
            .sorted()
            .toList();
    if (bad.isEmpty()) {
      return this;
    }
    var said = bad.size() + " of " + files.origins().size() + " file origins: ";
    var before = errorMessage == null ? "" : errorMessage + "; ";
    boolean well = condition == Condition.HEALTHY;
    return new ComponentHealth(
        name,
        well ? "Degraded" : status,
        well ? Condition.DEGRADED : condition,
        lastCheck,
        before + said + String.join("; ", bad));
  }

  private static boolean isGood(OriginState origin) {
    return origin.health().equals("healthy") && origin.marker().equals("ours");
  }

  private static boolean isUsable(OriginState origin) {
    return !origin.health().equals("unhealthy") && origin.marker().equals("ours");
  }

  private static String complaint(OriginState origin) {
    var how = origin.marker().equals("ours") ? origin.health() : origin.marker();
    var reason = origin.reason();
    return origin.id() + " is " + how + (reason == null ? "" : " (" + reason + ")");
  }
}
