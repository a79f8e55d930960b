package io.kintsugi.storage.origin.health;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.storage.origin.OriginFixture;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.json.JsonObject;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the health state machine, latency percentiles and rate limiting (B3, B4).
class HealthStateTest {
  private static final HealthThresholds LOCAL = HealthThresholds.LOCAL;
  private static final HealthThresholds REMOTE = HealthThresholds.REMOTE;

  @Test
  @DisplayName("test_health_monitor_basic")
  void statusIsUnknownUntilProbed() {
    assertThat(HealthState.UNKNOWN.reportedStatus(false)).isEqualTo(HealthStatus.UNKNOWN);
    assertThat(HealthState.UNKNOWN.onOperationFailed(REMOTE, 0, "x").reportedStatus(false))
        .isEqualTo(HealthStatus.UNKNOWN);
    assertThat(HealthState.UNKNOWN.onProbeSucceeded(REMOTE, 0).reportedStatus(false))
        .isEqualTo(HealthStatus.HEALTHY);
    assertThat(HealthStatus.UNKNOWN.isUp()).isFalse();
  }

  @Test
  @DisplayName("test_per_origin_health_threshold")
  void localOriginFailsAfterOneErrorAndRemoteAfterThree() {
    assertThat(HealthThresholds.forKind(OriginKind.LOCAL).fall()).isEqualTo(1);
    assertThat(HealthThresholds.forKind(OriginKind.SFTP).fall()).isEqualTo(3);
    var local = HealthState.UNKNOWN.onProbeSucceeded(LOCAL, 0).onOperationFailed(LOCAL, 1, "x");
    assertThat(local.status()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(local.onProbeSucceeded(LOCAL, 2).status()).isEqualTo(HealthStatus.HEALTHY);
    var remote = HealthState.UNKNOWN.onProbeSucceeded(REMOTE, 0).onOperationFailed(REMOTE, 1, "x");
    assertThat(remote.status()).isEqualTo(HealthStatus.DEGRADED);
    remote = remote.onProbeFailed(REMOTE, 2, "y").onProbeFailed(REMOTE, 3, "z");
    assertThat(remote.status()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(remote.reason()).isEqualTo("z");
    assertThat(remote.failures()).isEqualTo(3);
    remote = remote.onProbeSucceeded(REMOTE, 4);
    assertThat(remote.status()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(remote.onProbeSucceeded(REMOTE, 5).status()).isEqualTo(HealthStatus.HEALTHY);
  }

  @Test
  @DisplayName("B4: thresholds are configurable per origin kind")
  void thresholdsAreConfigurablePerKind() {
    var config =
        new JsonObject()
            .put(
                "health",
                new JsonObject()
                    .put("local", new JsonObject().put("fall", 2))
                    .put("sftp", new JsonObject().put("fall", 5))
                    .put("remote", new JsonObject().put("rise", 4).put("slowMillis", 700)));
    assertThat(thresholds(config, OriginKind.LOCAL).fall()).isEqualTo(2);
    assertThat(thresholds(config, OriginKind.S3).fall()).isEqualTo(3);
    assertThat(thresholds(config, OriginKind.S3).rise()).isEqualTo(4);
    assertThat(thresholds(config, OriginKind.SFTP).fall()).isEqualTo(5);
    assertThat(thresholds(config, OriginKind.SFTP).rise()).isEqualTo(4);
    assertThat(thresholds(config, OriginKind.NFS).slowThreshold())
        .isEqualTo(Duration.ofMillis(700));
    config.getJsonObject("health").getJsonObject("local").put("fall", 0);
    assertThatThrownBy(() -> thresholds(config, OriginKind.LOCAL)).hasMessageContaining("fall");
  }

  @Test
  void impairedOriginIsDegraded() {
    assertThat(HealthState.UNKNOWN.onProbeSucceeded(LOCAL, 0).reportedStatus(true))
        .isEqualTo(HealthStatus.DEGRADED);
  }

  @Test
  void successfulProbeDoesNotClearOperationFailures() {
    var health = HealthState.UNKNOWN.onProbeSucceeded(REMOTE, 0);
    for (int i = 1; i < 3; i++) {
      health = health.onOperationFailed(REMOTE, i, "x").onProbeSucceeded(REMOTE, i);
      assertThat(health.status()).isEqualTo(HealthStatus.DEGRADED);
    }
    assertThat(health.onOperationSucceeded().failures()).isZero();
    health = health.onOperationFailed(REMOTE, 3, "x");
    assertThat(health.status()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(health.onProbeSucceeded(REMOTE, 4).failures()).isZero();
  }

  @Test
  @DisplayName("An origin that flaps every 5 s for 5 minutes changes status at most five times")
  void flappingIsDamped() {
    for (var thresholds : List.of(LOCAL, REMOTE)) {
      var health = HealthState.UNKNOWN.onProbeSucceeded(thresholds, 0);
      int changes = 0;
      for (long millis = 0; millis < 300_000; millis += 1_000) {
        boolean down = millis / 5_000 % 2 == 1;
        var next =
            down
                ? health.onProbeFailed(thresholds, millis, "down")
                : health.onProbeSucceeded(thresholds, millis);
        changes += next.status() == health.status() ? 0 : 1;
        health = next;
      }
      assertThat(changes).isBetween(1, 5);
      assertThat(health.isInCooldown(thresholds, 300_000)).isTrue();
      // The origin recovers after the cooldown.
      for (long millis = 300_000; millis < 320_000; millis += 1_000) {
        health = health.onProbeSucceeded(thresholds, millis);
      }
      assertThat(health.status()).isEqualTo(HealthStatus.HEALTHY);
    }
  }

  @Test
  void cooldownGrowsWithEjectionsAndDecays() {
    assertThat(LOCAL.cooldownAfter(1)).isZero();
    assertThat(LOCAL.cooldownAfter(2)).isEqualTo(Duration.ofSeconds(1));
    assertThat(LOCAL.cooldownAfter(4)).isEqualTo(Duration.ofSeconds(100));
    assertThat(REMOTE.cooldownAfter(2)).isEqualTo(Duration.ofSeconds(10));
    assertThat(LOCAL.cooldownAfter(100)).isEqualTo(Duration.ofMinutes(5));
    var health = HealthState.UNKNOWN.onProbeSucceeded(LOCAL, 0);
    health = health.onProbeFailed(LOCAL, 1_000, "x").onProbeSucceeded(LOCAL, 2_000);
    health = health.onProbeFailed(LOCAL, 3_000, "x");
    assertThat(health.ejections()).isEqualTo(2);
    health = health.onProbeSucceeded(LOCAL, 13_000);
    assertThat(health.onProbeFailed(LOCAL, 100_000, "x").ejections()).isEqualTo(3);
    assertThat(health.onProbeFailed(LOCAL, 13_000 + 600_000, "x").ejections()).isEqualTo(1);
  }

  @Test
  void jitterIsTwentyPercent() {
    var pause = Duration.ofSeconds(30);
    assertThat(HealthThresholds.withJitter(pause, 0)).isEqualTo(Duration.ofSeconds(24));
    assertThat(HealthThresholds.withJitter(pause, 0.5)).isEqualTo(pause);
    assertThat(HealthThresholds.withJitter(pause, 1)).isEqualTo(Duration.ofSeconds(36));
  }

  @Test
  void latencyUsesLastHundredSamples() {
    var latency = new LatencyWindow();
    assertThat(latency.percentileMillis(0.5)).isEqualTo(10);
    latency.add(7_000_000, false);
    assertThat(latency.percentileMillis(0.5)).isEqualTo(7);
    for (int i = 1; i <= 100; i++) {
      latency.add(i * 1_000_000L, false);
    }
    assertThat(latency.percentileMillis(0.5)).isEqualTo(50);
    assertThat(latency.percentileMillis(0.99)).isEqualTo(99);
  }

  private static HealthThresholds thresholds(JsonObject overrides, OriginKind kind) {
    var settings = OriginFixture.settings(List.of(), Path.of("cluster.key"));
    return HealthThresholds.of(TestVerticles.override(settings, overrides), kind);
  }
}
