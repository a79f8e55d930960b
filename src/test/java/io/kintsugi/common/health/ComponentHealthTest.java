package io.kintsugi.common.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.gateway.rest.RestBusStubs;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests how origin states are summarized as component health (A2, B4).
class ComponentHealthTest {
  private static final Instant NOW = Instant.EPOCH;

  private static OriginState origin(String id, HealthStatus health) {
    return RestBusStubs.origin(id, health, MarkerState.OURS);
  }

  private static ComponentHealth shards(HealthStatus... health) {
    return ComponentHealth.origins(
        List.of(health).stream().map(status -> origin("disk-" + status, status)).toList(), NOW);
  }

  @Test
  @DisplayName("B4: an unhealthy file origin degrades the component")
  void unhealthyFileOriginDegradesHealth() {
    var healthy = shards(HealthStatus.HEALTHY);
    assertThat(healthy.withFileOrigins(null).errorMessage()).contains("unknown");
    assertThat(healthy.withFileOrigins(new Origins(List.of()))).isEqualTo(healthy);
    assertThat(healthy.withFileOrigins(new Origins(List.of(origin("nas", HealthStatus.HEALTHY)))))
        .isEqualTo(healthy);
    var degraded =
        healthy.withFileOrigins(
            new Origins(
                List.of(
                    origin("nas", HealthStatus.UNHEALTHY), origin("box", HealthStatus.HEALTHY))));
    assertThat(degraded.condition()).isEqualTo(ComponentHealth.Condition.DEGRADED);
    assertThat(degraded.status()).isEqualTo(RunState.DEGRADED);
    assertThat(degraded.errorMessage()).contains("1 of 2 file origins", "nas is unhealthy");
  }

  @Test
  void shardOriginProblemsAreListedFirst() {
    var both =
        shards(HealthStatus.UNHEALTHY)
            .withFileOrigins(new Origins(List.of(origin("nas", HealthStatus.DEGRADED))));
    assertThat(both.condition()).isEqualTo(ComponentHealth.Condition.UNHEALTHY);
    assertThat(both.status()).isEqualTo(RunState.FAILED);
    assertThat(both.errorMessage())
        .startsWith("1 of 1: disk-unhealthy is unhealthy")
        .contains("nas is degraded");
  }
}
