package io.kintsugi.storage.origin.health;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginHealthContract.HealthError;
import io.kintsugi.contract.origin.OriginHealthContract.HealthTransition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SimulatedTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests probe scheduling and health transitions in simulated time (B4).
class HealthMonitorTest {
  private final SimulatedTime time = new SimulatedTime(null);
  private final List<Long> probedMillis = new ArrayList<>();
  private @Nullable String error;
  private boolean billsRequests;
  private final HealthMonitor monitor =
      new HealthMonitor(
          time,
          HealthThresholds.LOCAL,
          () -> Duration.ofSeconds(30),
          () -> billsRequests,
          this::probe);

  private void probe() {
    probedMillis.add(time.nanos() / 1_000_000);
    monitor.recordMarker(true, null);
    monitor.recordProbe(error, 5_000_000, false);
    monitor.updateReportedStatus(null);
  }

  private static KintsugiException failure(String text) {
    return KintsugiException.of(FailureCode.UNAVAILABLE, text);
  }

  @Test
  @DisplayName("B4: origins are probed every 30 s with 20% jitter")
  void probesEveryThirtySecondsWithJitter() {
    probe();
    time.advance(Duration.ofMinutes(60));
    assertThat(probedMillis).hasSizeBetween(100, 150);
    for (int i = 1; i < probedMillis.size(); i++) {
      assertThat(probedMillis.get(i) - probedMillis.get(i - 1)).isBetween(24_000L, 36_000L);
    }
    assertThat(probedMillis.stream().map(millis -> millis % 1_000).distinct().count())
        .isGreaterThan(20);
    assertThat(monitor.reportedStatus()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(monitor.probeStats().failed()).isZero();
    assertThat(monitor.probeStats().lastMillis()).isEqualTo(5);
  }

  @Test
  void billedOriginIsProbedRarelyButAtOnceAfterAFailedRequest() {
    billsRequests = true;
    monitor.setThresholds(HealthThresholds.REMOTE);
    probe();
    time.advance(Duration.ofDays(1));
    assertThat(probedMillis).hasSizeBetween(80, 120);

    error = "gone";
    monitor.recordFailure(IoOperationType.READ, failure("connection refused"));
    time.advance(Duration.ofSeconds(3));
    assertThat(monitor.reportedStatus()).isEqualTo(HealthStatus.UNHEALTHY);
  }

  @Test
  void billedOriginBacksOffDuringAnOutageAndIsTakenBackWithinMinutes() {
    billsRequests = true;
    monitor.setThresholds(HealthThresholds.REMOTE);
    error = "gone";
    probe();
    time.advance(Duration.ofDays(1));
    assertThat(probedMillis).hasSizeLessThan(400);

    error = null;
    time.advance(Duration.ofMinutes(6).plusSeconds(3));
    assertThat(monitor.reportedStatus()).isEqualTo(HealthStatus.HEALTHY);
  }

  @Test
  @DisplayName("B8: a closed monitor stops probing")
  void closeStopsProbing() {
    probe();
    monitor.close();
    monitor.recordProbe("it is being stopped", 1, false);
    monitor.recordFailure(IoOperationType.READ, failure("it is being stopped"));
    time.advance(Duration.ofMinutes(10));
    assertThat(probedMillis).hasSize(1);
  }

  @Test
  @DisplayName("B4: a failed operation counts immediately and triggers a probe")
  void operationFailureTriggersProbe() {
    probe();
    error = "gone";
    monitor.recordFailure(IoOperationType.READ, failure("Input/output error"));
    monitor.updateReportedStatus(null);
    assertThat(monitor.reportedStatus()).isEqualTo(HealthStatus.UNHEALTHY);
    time.advance(Duration.ofMillis(1));
    assertThat(probedMillis).hasSize(2);
    assertThat(monitor.errors())
        .extracting(HealthError::operation, HealthError::message)
        .containsExactly(tuple("read", "Input/output error"), tuple("probe", "gone"));
    error = null;
    time.advance(Duration.ofMillis(2_500));
    assertThat(monitor.reportedStatus()).isEqualTo(HealthStatus.HEALTHY);
  }

  /// Simulates a client that sends ten requests per second unless the origin is unhealthy.
  @Test
  @DisplayName("test_health_check: an origin that flaps every 5 s causes few client errors")
  void flappingOriginCausesFewClientErrors() {
    probe();
    int requests = 0;
    int failed = 0;
    for (int tenth = 0; tenth < 3_000; tenth++) {
      error = tenth / 50 % 2 == 1 ? "down" : null;
      if (monitor.reportedStatus() != HealthStatus.UNHEALTHY) {
        requests++;
        if (error == null) {
          monitor.recordSuccess();
        } else {
          failed++;
          monitor.recordFailure(IoOperationType.READ, failure("down"));
          monitor.updateReportedStatus(null);
        }
      }
      time.advance(Duration.ofMillis(100));
    }
    assertThat(failed).isBetween(1, 5);
    assertThat(requests).isGreaterThan(60);
    // Includes the initial transition from unknown.
    assertThat(monitor.transitions()).hasSizeBetween(2, 10);
    assertThat(monitor.reportedStatus()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(monitor.ejectedUntil()).isNotNull();
    error = null;
    time.advance(Duration.ofMinutes(5));
    assertThat(monitor.reportedStatus()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(monitor.ejectedUntil()).isNull();
  }

  @Test
  void overrideAppliesUntilExpiry() {
    probe();
    var until = time.clock().instant().plusSeconds(60);
    monitor.setOverride(HealthStatus.UNHEALTHY, until, () -> monitor.updateReportedStatus(null));
    assertThat(monitor.reportedStatus()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(monitor.forcedUntil()).isEqualTo(until);
    assertThat(monitor.reason(null)).contains("operator");
    time.advance(Duration.ofSeconds(59));
    assertThat(monitor.reportedStatus()).isEqualTo(HealthStatus.UNHEALTHY);
    time.advance(Duration.ofSeconds(1));
    assertThat(monitor.reportedStatus()).isEqualTo(HealthStatus.HEALTHY);
    monitor.setOverride(
        HealthStatus.UNHEALTHY, until.plusSeconds(60), () -> monitor.updateReportedStatus(null));
    monitor.setOverride(null, null, () -> monitor.updateReportedStatus(null));
    assertThat(monitor.reportedStatus()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(monitor.transitions())
        .extracting(HealthTransition::to)
        .containsExactly(
            HealthStatus.HEALTHY,
            HealthStatus.UNHEALTHY,
            HealthStatus.HEALTHY,
            HealthStatus.UNHEALTHY,
            HealthStatus.HEALTHY);
  }
}
