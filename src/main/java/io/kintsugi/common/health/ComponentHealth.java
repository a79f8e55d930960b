package io.kintsugi.common.health;

import io.kintsugi.contract.catalog.CatalogDirectoryContract.UnconfiguredOrigin;
import io.kintsugi.contract.metrics.NodeSnapshot;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.node.ClusterContract.MachineLossVerdict;
import io.kintsugi.contract.node.ClusterContract.Survival;
import io.kintsugi.contract.node.MemberContract.ServiceState;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// The health of one node component, as reported by the two health endpoints.
///
/// @param status the value for `/status/health`
/// @param condition the value for `/api/v1/health`
@Pure
public record ComponentHealth(
    String name,
    RunState status,
    Condition condition,
    Instant lastCheck,
    @Nullable String errorMessage) {

  private static final int MAX_FINDINGS = 3;

  /// Ordered from best to worst.
  public enum Condition implements LabeledEnum {
    HEALTHY,
    UNKNOWN,
    DEGRADED,
    UNHEALTHY
  }

  /// Converts the status of a background subsystem. Its failure only degrades the node, because
  /// data can still be served.
  public static ComponentHealth of(String name, SubsystemStatus subsystem) {
    boolean failed = subsystem.status() == RunState.FAILED;
    boolean degraded =
        failed || subsystem.errorMessage() != null || subsystem.status() == RunState.STOPPED;
    return new ComponentHealth(
        name,
        subsystem.status(),
        degraded ? Condition.DEGRADED : Condition.HEALTHY,
        subsystem.lastCheck(),
        subsystem.errorMessage());
  }

  /// Returns whether the component was stopped by an operator and reports no error.
  public boolean isStopped() {
    return status == RunState.STOPPED && errorMessage == null;
  }

  /// Returns whether the component degrades the node. One that was stopped on purpose does not.
  public boolean isImpaired() {
    return condition != Condition.HEALTHY && !isStopped();
  }

  /// Appends a warning, if not null, and marks a healthy component as degraded.
  public ComponentHealth withWarning(@Nullable String warning) {
    if (warning == null) {
      return this;
    }
    return new ComponentHealth(
        name,
        status,
        condition == Condition.HEALTHY ? Condition.DEGRADED : condition,
        lastCheck,
        errorMessage == null ? warning : errorMessage + "; " + warning);
  }

  /// Escalates a failure to unhealthy, for components that reads and writes depend on.
  public ComponentHealth asCritical() {
    return condition == Condition.DEGRADED && status == RunState.FAILED
        ? new ComponentHealth(name, status, Condition.UNHEALTHY, lastCheck, errorMessage)
        : this;
  }

  /// Describes a component whose status request failed.
  ///
  /// @param critical whether reads and writes depend on the component
  public static ComponentHealth unresponsive(
      String name, KintsugiException failure, boolean critical, Instant now) {
    var message =
        failure.is(FailureCode.TIMEOUT) || failure.is(FailureCode.UNAVAILABLE)
            ? "not responding"
            : "status request failed (" + failure.code() + ")";
    return new ComponentHealth(
        name, RunState.FAILED, critical ? Condition.UNHEALTHY : Condition.UNKNOWN, now, message);
  }

  public static ComponentHealth healthy(String name, Instant now) {
    return new ComponentHealth(name, RunState.RUNNING, Condition.HEALTHY, now, null);
  }

  /// Summarizes the verticles of all nodes. A failed one only degrades the node, because a verticle
  /// that object I/O needs is required to start and has a component of its own.
  ///
  /// @param missingNodes the registered nodes that cannot be reached
  public static ComponentHealth services(
      List<ServiceState> failed, List<String> missingNodes, Instant now) {
    var problems = new ArrayList<String>();
    failed.forEach(one -> problems.add(one.name() + " on " + one.node() + ": " + one.problem()));
    missingNodes.forEach(node -> problems.add("node " + node + " is unreachable"));
    return problems.isEmpty()
        ? healthy("services", now)
        : new ComponentHealth(
            "services", RunState.DEGRADED, Condition.DEGRADED, now, String.join("; ", problems));
  }

  /// Returns null unless everything that the verdict depends on can be seen. A warning degrades the
  /// component too.
  static @Nullable ComponentHealth cluster(@Nullable MachineLossVerdict verdict, Instant now) {
    if (verdict == null || !verdict.monitored()) {
      return null;
    }
    var text =
        verdict.findings().stream()
            .limit(MAX_FINDINGS)
            .map(finding -> finding.reason() + " " + finding.remedy())
            .collect(Collectors.joining(" "));
    return text.isEmpty()
        ? healthy("cluster", now)
        : new ComponentHealth(
            "cluster",
            RunState.DEGRADED,
            verdict.survives() == Survival.UNKNOWN ? Condition.UNKNOWN : Condition.DEGRADED,
            now,
            "Survives the loss of any one machine: %s. %s"
                .formatted(verdict.survives().label(), text));
  }

  private static ComponentHealth unknown(String name, @Nullable String reason, Instant now) {
    return new ComponentHealth(name, RunState.FAILED, Condition.UNKNOWN, now, reason);
  }

  /// Checks that a shard origin is usable and that none is nearly full.
  ///
  /// @param origins null if their state is unknown
  public static ComponentHealth storage(@Nullable Origins origins, Instant now) {
    if (origins == null) {
      return unknown("storage", "the origin list is unavailable", now);
    }
    var usable = origins.origins().stream().filter(ComponentHealth::isUsable).toList();
    if (usable.isEmpty()) {
      return new ComponentHealth(
          "storage", RunState.FAILED, Condition.UNHEALTHY, now, "no origin is usable");
    }
    var full = usable.stream().filter(ComponentHealth::isAlmostFull).map(OriginState::id).toList();
    return healthy("storage", now)
        .withWarning(full.isEmpty() ? null : "more than 95% used: " + String.join(", ", full));
  }

  /// Describes optional hardware by its group in a snapshot. Returns nothing if it is absent.
  ///
  /// @param snapshot null if the metrics feature does not respond
  public static Optional<ComponentHealth> hardware(
      String name, @Nullable NodeSnapshot snapshot, Instant now) {
    var group = snapshot == null ? null : snapshot.groups().get(name);
    if (group == null) {
      return Optional.of(unknown(name, "metrics are unavailable", now));
    }
    return switch (group.state()) {
      case PRESENT -> Optional.of(healthy(name, now));
      case UNKNOWN -> Optional.of(unknown(name, group.error(), now));
      case ABSENT -> Optional.empty();
    };
  }

  /// Summarizes the shard origins as one component, which is unhealthy if none is usable.
  public static ComponentHealth origins(List<OriginState> origins, Instant now) {
    var problems = describeProblems(origins);
    if (problems.isEmpty() && !origins.isEmpty()) {
      return new ComponentHealth("origins", RunState.RUNNING, Condition.HEALTHY, now, null);
    }
    if (origins.isEmpty()) {
      return new ComponentHealth(
          "origins", RunState.FAILED, Condition.UNHEALTHY, now, "no origins are registered");
    }
    boolean noneUsable = origins.stream().noneMatch(ComponentHealth::isUsable);
    return new ComponentHealth(
        "origins",
        noneUsable ? RunState.FAILED : RunState.DEGRADED,
        noneUsable ? Condition.UNHEALTHY : Condition.DEGRADED,
        now,
        problems.size() + " of " + origins.size() + ": " + String.join("; ", problems));
  }

  /// Adds the problems of file origins, which can at most degrade the component.
  ///
  /// @param files null if their state is unknown
  public ComponentHealth withFileOrigins(@Nullable Origins files) {
    if (files == null) {
      return condition == Condition.UNHEALTHY
          ? this
          : withWarning("the state of the file origins is unknown");
    }
    var problems = describeProblems(files.origins());
    var summary = problems.size() + " of " + files.origins().size() + " file origins: ";
    return withProblems(summary, problems);
  }

  /// Adds the origins that are in use but not in the configuration.
  public ComponentHealth withUnconfiguredOrigins(List<UnconfiguredOrigin> origins) {
    var problems = origins.stream().map(origin -> origin.id() + " is " + origin.reason()).toList();
    return withProblems("", problems);
  }

  private ComponentHealth withProblems(String summary, List<String> problems) {
    if (problems.isEmpty()) {
      return this;
    }
    var newStatus = condition == Condition.HEALTHY ? RunState.DEGRADED : status;
    return new ComponentHealth(name, newStatus, condition, lastCheck, errorMessage)
        .withWarning(summary + String.join("; ", problems));
  }

  static boolean isAlmostFull(OriginState origin) {
    return origin.reportsCapacity() && origin.freeBytes() < origin.totalBytes() / 20;
  }

  private static boolean isHealthy(OriginState origin) {
    return origin.health() == HealthStatus.HEALTHY && origin.owned();
  }

  private static boolean isUsable(OriginState origin) {
    return origin.health() != HealthStatus.UNHEALTHY && origin.owned();
  }

  private static List<String> describeProblems(List<OriginState> origins) {
    var impaired = origins.stream().filter(origin -> !isHealthy(origin));
    return impaired.map(ComponentHealth::describeProblem).sorted().toList();
  }

  private static String describeProblem(OriginState origin) {
    var state = origin.owned() ? origin.health() : origin.marker();
    var reason = origin.reason();
    return origin.id() + " is " + state + (reason == null ? "" : " (" + reason + ")");
  }
}
