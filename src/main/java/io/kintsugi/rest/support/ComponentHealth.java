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

/// How one part of the node is, in the words of both health calls.
///
/// @param status for /status/health
/// @param condition for /api/v1/health
@Pure
public record ComponentHealth(
    String name,
    String status,
    Condition condition,
    Instant lastCheck,
    @Nullable String errorMessage) {
  private static final String STOPPED = "Stopped";

  /// Worst last.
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

  /// A part that told of itself. Data is served without it, so its failure only degrades.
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

  /// Somebody wished that it does nothing, and nothing else is wrong.
  public boolean isStopped() {
    return status.equals(STOPPED) && errorMessage == null;
  }

  /// The same part with something that a person should know of.
  ///
  /// @param more null: nothing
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

  /// The same part, if nothing is read or written while it has failed.
  public ComponentHealth vital() {
    return condition == Condition.DEGRADED && status.equals("Failed")
        ? new ComponentHealth(name, status, Condition.UNHEALTHY, lastCheck, errorMessage)
        : this;
  }

  /// A part that did not tell.
  ///
  /// @param vital without it no data is served
  public static ComponentHealth silent(
      String name, KintsugiException failure, boolean vital, Instant now) {
    var message =
        failure.is(FailureCode.TIMEOUT) || failure.is(FailureCode.UNAVAILABLE)
            ? "does not answer"
            : "answers with an error (" + failure.code() + ")";
    return new ComponentHealth(
        name, "Failed", vital ? Condition.UNHEALTHY : Condition.UNKNOWN, now, message);
  }

  public static ComponentHealth catalog(Instant now) {
    return new ComponentHealth("catalog", "Running", Condition.HEALTHY, now, null);
  }

  /// All origins as one part: failed once none of them is usable.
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
      return new ComponentHealth("origins", "Failed", Condition.UNHEALTHY, now, "there are none");
    }
    boolean all = origins.stream().noneMatch(ComponentHealth::isUsable);
    return new ComponentHealth(
        "origins",
        all ? "Failed" : "Degraded",
        all ? Condition.UNHEALTHY : Condition.DEGRADED,
        now,
        bad.size() + " of " + origins.size() + ": " + String.join("; ", bad));
  }

  /// The same part with origins for plain files beside: what lies on others is there without them,
  /// so that they only degrade it.
  ///
  /// @param files null: nobody told of them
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
    var said = bad.size() + " of " + files.origins().size() + " for files: ";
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
