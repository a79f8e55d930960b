package io.kintsugi.storage.origin.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.DeviceCheck;
import io.kintsugi.contract.origin.DeviceHealth;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.gateway.rest.RestBusStubs;
import io.kintsugi.storage.origin.marker.OriginInitializer.Ownership;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy.Observation;
import io.kintsugi.storage.origin.marker.ShardOriginProbeResult;
import java.time.Instant;
import org.junit.jupiter.api.Test;

/// Tests the verdict on a device whose marker cannot be read (A15).
class DeviceAssessmentTest {
  private static DeviceCheck assess(Observation observation) {
    var probe = new ShardOriginProbeResult(null, observation, null, false, false, null, null, true);
    var ownership = new Ownership(MarkerState.UNREADABLE, null, null, "why", probe, false);
    return DeviceAssessment.assess(
        ownership, RestBusStubs.health(null), DeviceHealth.UNKNOWN, Instant.EPOCH);
  }

  @Test
  void pulledDiskIsUnhealthy() {
    var check = assess(new Observation.RootMissing());
    assertThat(check.status()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(check.reason()).isEqualTo("why");
    assertThat(check.freeBytes()).isNull();
  }

  @Test
  void probeWithoutAnAnswerIsUnknown() {
    assertThat(assess(new Observation.Failed("why", false)).status())
        .isEqualTo(HealthStatus.UNKNOWN);
    assertThat(assess(new Observation.OutOfDescriptors("why")).status())
        .isEqualTo(HealthStatus.UNKNOWN);
  }
}
