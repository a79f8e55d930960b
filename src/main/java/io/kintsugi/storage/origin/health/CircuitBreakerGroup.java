package io.kintsugi.storage.origin.health;

import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The circuit breakers of one origin. Reads, writes and listings have separate breakers, because
/// an origin that fails writes may still serve reads.
public final class CircuitBreakerGroup {
  private final Map<IoOperationType, OriginCircuitBreaker> breakers =
      new EnumMap<>(IoOperationType.class);

  public CircuitBreakerGroup(
      Vertx vertx, RuntimeEnvironment env, String originId, Duration slowThreshold) {
    for (var operation : IoOperationType.values()) {
      if (operation != IoOperationType.PROBE) {
        breakers.put(
            operation, new OriginCircuitBreaker(vertx, env, originId, operation, slowThreshold));
      }
    }
  }

  /// Probes map to the listing breaker.
  OriginCircuitBreaker get(IoOperationType operation) {
    return Objects.requireNonNull(
        breakers.get(operation == IoOperationType.PROBE ? IoOperationType.LIST : operation));
  }

  void onProbeSucceeded(long nanos, boolean recovered) {
    breakers.values().forEach(breaker -> breaker.onProbeSucceeded(nanos, recovered));
  }

  /// Describes the first breaker that is not closed, or returns null.
  @Nullable String openReason() {
    for (var entry : breakers.entrySet()) {
      if (!entry.getValue().isClosed()) {
        return "circuit breaker open for " + entry.getKey().label() + " operations";
      }
    }
    return null;
  }

  List<OriginHealthContract.BreakerStats> stats() {
    return breakers.values().stream().map(OriginCircuitBreaker::stats).toList();
  }
}
