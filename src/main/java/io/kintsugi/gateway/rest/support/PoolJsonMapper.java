package io.kintsugi.gateway.rest.support;

import io.kintsugi.common.placement.OriginHardware;
import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.UnconfiguredOrigin;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainView;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginView;
import io.kintsugi.contract.origin.OriginRegistryContract.PlacementExplanation;
import io.kintsugi.contract.origin.OriginRegistryContract.PoolView;
import io.kintsugi.contract.origin.OriginRegistryContract.RebalanceView;
import io.kintsugi.contract.origin.OriginRole;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.contract.origin.TrafficBudget;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.List;
import java.util.TreeMap;

/// Converts origins, the pool and their statistics to REST response bodies.
public final class PoolJsonMapper {

  private PoolJsonMapper() {}

  public static JsonObject toJson(OriginView view) {
    var definition = view.definition();
    var budget = TrafficBudget.of(definition);
    var settings = new JsonObject();
    new TreeMap<>(definition.settings()).forEach(settings::put);
    var body =
        toJson(view.state())
            .put("origin_type", definition.kind().label())
            .put("settings", settings)
            .put("credentials", new JsonArray(view.credentials()))
            .put("source", view.source())
            .put("role", role(definition.holdsFiles()))
            .put("remote", definition.remote())
            .put("bandwidth_limit", budget.bytesPerSecond())
            .put("monthly_requests", budget.monthlyRequests())
            .put("monthly_download", budget.monthlyDownloadBytes());
    backend(view).forEach(field -> body.put(field.getKey(), field.getValue()));
    var drain = view.drain();
    return body.put("drain", drain == null ? null : toJson(drain));
  }

  private static JsonObject backend(OriginView view) {
    var definition = view.definition();
    return new JsonObject()
        .put("priority", definition.priority())
        .put("enabled", definition.enabled())
        .put("capacity", definition.capacityBytes())
        .put("used", view.usage().usedBytes())
        .put("cost_per_gb", definition.costPerGb())
        .put("avg_latency_ms", JsonNumbers.rounded(view.state().latencyP50Millis()))
        .put("size_threshold", definition.sizeThresholdBytes())
        .put("healthy", view.state().online())
        .put("read_enabled", definition.readEnabled())
        .put("write_enabled", definition.writeEnabled())
        .put("reserve_bytes", definition.reserveBytes())
        .put("weight", definition.weight());
  }

  public static JsonObject stats(OriginView view) {
    var work = view.ioCounters();
    return new JsonObject()
        .put("id", view.definition().id())
        .put("reads", work.reads())
        .put("writes", work.writes())
        .put("bytes_read", work.bytesRead())
        .put("bytes_written", work.bytesWritten())
        .put("errors", work.errors())
        .put("last_health_check", ResponseEnvelope.time(view.state().lastCheck()))
        .put("capacity", capacity(view))
        .put("used", view.usage().usedBytes())
        .put("live_bytes", view.usage().liveBytes())
        .put("dead_bytes", view.usage().garbageBytes())
        .put("segments", view.usage().segments())
        .put("avg_latency_ms", JsonNumbers.rounded(view.state().latencyP50Millis()))
        .put("latency_p99_ms", JsonNumbers.rounded(view.state().latencyP99Millis()))
        .put("healthy", view.state().online());
  }

  /// Returns the configured capacity in bytes, else the measured one, else 0.
  private static long capacity(OriginView view) {
    long configured = view.definition().capacityBytes();
    return configured > 0 || !view.state().reportsCapacity()
        ? configured
        : view.state().totalBytes();
  }

  public static JsonObject toJson(DrainView drain) {
    return new JsonObject()
        .put("id", drain.originId())
        .put("state", drain.state().label())
        .put("summary", summarize(drain))
        .put("blocked_reason", drain.blockedReason())
        .put("started_at", ResponseEnvelope.timeOrNull(drain.startedAt()))
        .put("segments_left", drain.segmentsLeft())
        .put("bytes_left", drain.bytesLeft())
        .put("moved", drain.movedSegments())
        .put("bytes_moved", drain.movedBytes());
  }

  private static String summarize(DrainView drain) {
    return switch (drain.state()) {
      case NONE, DONE -> "Not being drained";
      case RUNNING -> drain.segmentsLeft() == 0 ? "Draining: moving the journal" : "Draining";
      case PAUSED -> "Drain paused";
      case BLOCKED -> "Drain blocked";
      case DRAINED -> "Drained, safe to remove";
    };
  }

  public static JsonObject toJson(RebalanceView view) {
    var fill = new JsonObject();
    new TreeMap<>(view.utilization()).forEach(fill::put);
    return new JsonObject()
        .put("state", view.state().label())
        .put("origin", view.originId())
        .put("started_at", ResponseEnvelope.timeOrNull(view.startedAt()))
        .put("moved", view.movedSegments())
        .put("bytes_moved", view.movedBytes())
        .put("fill", fill);
  }

  public static JsonObject toJson(PoolConfig config) {
    return new JsonObject()
        .put("strategy", config.strategy().label())
        .put("replication_factor", config.replicationFactor())
        .put(
            "health_check_interval", DurationFormat.formatExact(config.healthCheckIntervalMillis()))
        .put(
            "health_check_interval_seconds",
            JsonNumbers.seconds(config.healthCheckIntervalMillis()))
        .put("auto_failover", config.autoFailover())
        .put("min_healthy_backends", config.minHealthyBackends());
  }

  public static JsonObject toJson(PoolView pool) {
    var backends = new JsonArray();
    pool.origins().forEach(view -> backends.add(backend(view).put("id", view.definition().id())));
    var rebalance = pool.rebalance();
    return toJson(pool.config())
        .put("backends", backends)
        .put("rebalance", rebalance == null ? null : toJson(rebalance));
  }

  public static JsonObject stats(PoolView pool) {
    long capacity = 0;
    long used = 0;
    long reads = 0;
    long writes = 0;
    long errors = 0;
    long healthy = 0;
    double cost = 0;
    double latency = 0;
    for (var view : pool.origins()) {
      capacity += capacity(view);
      used += view.usage().usedBytes();
      reads += view.ioCounters().reads();
      writes += view.ioCounters().writes();
      errors += view.ioCounters().errors();
      healthy += view.state().online() ? 1 : 0;
      cost += view.definition().costPerGb();
      latency += view.state().latencyP50Millis();
    }
    int count = Math.max(1, pool.origins().size());
    return new JsonObject()
        .put("total_backends", pool.origins().size())
        .put("healthy_backends", healthy)
        .put("total_capacity", capacity)
        .put("total_used", used)
        .put("total_reads", reads)
        .put("total_writes", writes)
        .put("total_errors", errors)
        .put("avg_cost_per_gb", cost / count)
        .put("avg_latency_ms", JsonNumbers.rounded(latency / count));
  }

  public static JsonObject toJson(PlacementExplanation explanation) {
    var origins = new JsonArray();
    for (var decision : explanation.candidates()) {
      origins.add(
          new JsonObject()
              .put("id", decision.originId())
              .put("position", decision.position())
              .put("reason", decision.reason())
              .put("rank", decision.rank()));
    }
    return new JsonObject()
        .put("strategy", explanation.strategy().label())
        .put("origins", origins)
        .put("refused", explanation.rejectionReason());
  }

  public static JsonObject toJson(OriginState origin) {
    return new JsonObject()
        .put("id", origin.id())
        .put("kind", origin.kind().label())
        .put("path", origin.path())
        .put("domain", origin.domain())
        .put("device", origin.device())
        .put("hardware", OriginHardware.describe(origin.hardware()))
        .put("storage_class", origin.storageClass())
        .put("node", origin.node())
        .put("zone", origin.zone())
        .put("priority", origin.priority())
        .put("health", origin.health().label())
        .put("marker", origin.marker().label())
        .put("incarnation", origin.incarnation())
        .put("writable", origin.writable())
        .put("encrypted", origin.encrypted())
        .put("total_bytes", origin.reportsCapacity() ? origin.totalBytes() : null)
        .put("free_bytes", origin.reportsCapacity() ? origin.freeBytes() : null)
        .put("free_inodes", origin.freeInodes())
        .put("latency_p50_ms", JsonNumbers.rounded(origin.latencyP50Millis()))
        .put("latency_p99_ms", JsonNumbers.rounded(origin.latencyP99Millis()))
        .put("consecutive_failures", origin.consecutiveFailures())
        .put("last_check", ResponseEnvelope.time(origin.lastCheck()))
        .put("reason", origin.reason())
        .put("safe_mode_reason", origin.safeModeReason())
        .put("flags", new JsonArray(origin.flags()));
  }

  /// Describes the origin as down, with the same fields as a configured one.
  public static JsonObject toJson(UnconfiguredOrigin origin) {
    var kind = origin.kind();
    var state =
        new OriginState(
            origin.id(),
            OriginKind.LOCAL,
            origin.path(),
            origin.id(),
            0,
            HealthStatus.UNHEALTHY,
            MarkerState.UNREADABLE,
            null,
            false,
            0,
            0,
            -1,
            0,
            0,
            0,
            Instant.EPOCH,
            origin.reason(),
            null,
            List.of(OriginState.MISCONFIGURED),
            null,
            null,
            null,
            null,
            false);
    return toJson(state)
        .put("kind", kind == null ? null : kind.label())
        .put("role", role(origin.holdsFiles()));
  }

  public static String role(boolean files) {
    return (files ? OriginRole.FILES : OriginRole.SHARDS).label();
  }
}
