package io.kintsugi.contract.origin;

import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Bus API for inspecting and overriding the health of origins. Requests name their origin, so
/// addressing them with `at(originId)` is optional.
public final class OriginHealthContract {
  /// Published once when no shard origin is healthy or degraded, and again only after one has
  /// recovered.
  public static final Topic<AllOriginsUnhealthy> ALL_ORIGINS_UNHEALTHY =
      new Topic<>("origin.event.all-origins-unhealthy.v1", AllOriginsUnhealthy.class).local();

  public static final RpcMethod<GetOriginHealth, OriginHealth> GET_ORIGIN_HEALTH =
      new RpcMethod<>(
          "origin.call.get-origin-health.v1", GetOriginHealth.class, OriginHealth.class);

  /// Overrides the measured health until a deadline. The override survives restarts.
  public static final RpcMethod<ForceHealth, OriginHealth> FORCE_HEALTH =
      new RpcMethod<>("origin.call.force-health.v1", ForceHealth.class, OriginHealth.class);

  /// Reports an outage of all shard origins.
  ///
  /// @param origins ordered by fewest consecutive failures, then by priority
  public record AllOriginsUnhealthy(List<String> origins, Instant at) {
    public AllOriginsUnhealthy {
      origins = List.copyOf(origins);
    }
  }

  public record GetOriginHealth(String originId) {}

  /// An operator's health override.
  ///
  /// @param state healthy or unhealthy; null clears the override
  /// @param until within the next 30 days; ignored when clearing
  public record ForceHealth(
      String originId,
      @Nullable HealthStatus state,
      @Nullable Instant until,
      AcceptedRisks accepted) {
    public ForceHealth(String originId, @Nullable HealthStatus state, @Nullable Instant until) {
      this(originId, state, until, AcceptedRisks.NONE);
    }
  }

  /// The detailed health report of one origin.
  ///
  /// @param measured the health without any override
  /// @param forcedUntil null if there is no override
  /// @param consecutiveFailures of probes and operations together
  /// @param consecutiveSuccesses successful probes since the last failure
  /// @param fall consecutive failures that make the origin unhealthy
  /// @param rise consecutive successful probes that make it healthy again
  /// @param ejections how often it recently stopped being healthy; each one lengthens the cooldown
  /// @param ejectedUntil the end of the current cooldown, or null
  /// @param nextProbe null while a probe is running
  /// @param lastErrors oldest first
  /// @param transitions oldest first
  public record OriginHealth(
      String id,
      HealthStatus health,
      HealthStatus measured,
      @Nullable Instant forcedUntil,
      List<String> flags,
      @Nullable String reason,
      int consecutiveFailures,
      int consecutiveSuccesses,
      int fall,
      int rise,
      int ejections,
      @Nullable Instant ejectedUntil,
      @Nullable Instant nextProbe,
      ProbeStats probes,
      OperationStats operations,
      List<HealthError> lastErrors,
      List<HealthTransition> transitions,
      List<BreakerStats> breakers,
      DeviceHealth device) {
    public OriginHealth {
      flags = List.copyOf(flags);
      lastErrors = List.copyOf(lastErrors);
      transitions = List.copyOf(transitions);
      breakers = List.copyOf(breakers);
    }
  }

  /// Statistics of health probes.
  ///
  /// @param lastAt null before the first probe
  public record ProbeStats(long total, long failed, @Nullable Instant lastAt, double lastMillis) {}

  /// Statistics of regular I/O operations.
  ///
  /// @param slow operations that exceeded the slow threshold
  /// @param samples the number of recent operations in the percentiles, including timeouts
  /// @param stuckThreads I/O threads that are blocked past their deadline
  public record OperationStats(
      long total,
      long failed,
      long slow,
      int samples,
      double p50Millis,
      double p95Millis,
      double p99Millis,
      int threads,
      int stuckThreads) {}

  /// A recent failure.
  ///
  /// @param operation `probe`, `read`, `write` or `list`
  public record HealthError(Instant at, String operation, String code, String message) {}

  public record HealthTransition(Instant at, HealthStatus from, HealthStatus to, String reason) {}

  /// The state of the circuit breaker for one operation type.
  ///
  /// @param operation `read`, `write` or `list`
  /// @param state `closed`, `open` or `half-open`
  /// @param calls the calls in the sliding window, to which `failures` and `slow` refer
  /// @param rejected calls rejected since startup
  /// @param openings times opened since startup
  /// @param openUntil null unless open
  public record BreakerStats(
      String operation,
      String state,
      int calls,
      int failures,
      int slow,
      long rejected,
      long openings,
      @Nullable Instant openUntil) {}

  private OriginHealthContract() {}
}
