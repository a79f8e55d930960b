package io.kintsugi.rest.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.rest.Neighbours;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests how origin states are summarized as component health (A2, B4).
class ComponentHealthTest {
  private static final Instant NOW = Instant.EPOCH;

  private static OriginState origin(String id, String health) {
    return Neighbours.origin(id, health, "ours");
  }

  private static ComponentHealth shards(String... health) {
    return ComponentHealth.origins(
        List.of(health).stream().map(word -> origin("disk-" + word, word)).toList(), NOW);
  }

  @Test
  @DisplayName("B4: an unhealthy file origin degrades the component")
  void filesDegrade() {
    var well = shards("healthy");
    assertThat(well.with(null)).isEqualTo(well);
    assertThat(well.with(new Origins(List.of()))).isEqualTo(well);
    assertThat(well.with(new Origins(List.of(origin("nas", "healthy"))))).isEqualTo(well);
    var ill = well.with(new Origins(List.of(origin("nas", "unhealthy"), origin("box", "healthy"))));
    assertThat(ill.condition()).isEqualTo(ComponentHealth.Condition.DEGRADED);
    assertThat(ill.status()).isEqualTo("Degraded");
    assertThat(ill.errorMessage()).contains("1 of 2 file origins", "nas is unhealthy");
  }

  @Test
  void whatIsWrongWithShardsIsSaidFirst() {
    var both = shards("unhealthy").with(new Origins(List.of(origin("nas", "degraded"))));
    assertThat(both.condition()).isEqualTo(ComponentHealth.Condition.UNHEALTHY);
    assertThat(both.status()).isEqualTo("Failed");
    assertThat(both.errorMessage())
        .startsWith("1 of 1: disk-unhealthy is unhealthy")
        .contains("nas is degraded");
  }
}
