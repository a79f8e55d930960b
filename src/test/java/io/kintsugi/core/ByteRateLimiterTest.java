package io.kintsugi.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.Future;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ByteRateLimiterTest {
  private long bytesPerSecond = 10_000_000;
  private final SimulatedTime time = new SimulatedTime(null);
  private final ByteRateLimiter limiter = new ByteRateLimiter(time, () -> bytesPerSecond);

  @Test
  void grantsTheRatePlusOneSmallBurstAfterIdleTime() {
    time.advance(Duration.ofHours(1));
    var permits = Stream.generate(() -> limiter.acquire(100_000)).limit(200).toList();
    assertThat(permits).filteredOn(Future::succeeded).hasSize(5);
    time.advance(Duration.ofSeconds(1));
    assertThat(permits).filteredOn(Future::succeeded).hasSize(105);
  }

  @Test
  void largeRequestTakesTurnsWithSmallOnes() {
    var large = limiter.acquire(100_000_000);
    var small = limiter.acquire(1_000);
    time.advance(Duration.ofMillis(200));
    assertThat(small.succeeded()).isTrue();
    time.advance(Duration.ofMillis(9_700));
    assertThat(large.succeeded()).isFalse();
    time.advance(Duration.ofMillis(200));
    assertThat(large.succeeded()).isTrue();
  }

  @Test
  void waitingRequestFollowsRateChange() {
    var permit = limiter.acquire(100_000_000);
    bytesPerSecond = 0;
    time.advance(Duration.ofMillis(200));
    assertThat(permit.succeeded()).isTrue();
  }

  @Test
  void queuedRequestsFollowRaisedAndLoweredRate() {
    bytesPerSecond = 1_000_000;
    var permits = Stream.generate(() -> limiter.acquire(1_000_000)).limit(200).toList();
    time.advance(Duration.ofSeconds(2));
    assertThat(permits).filteredOn(Future::succeeded).hasSize(2);
    bytesPerSecond = 50_000_000;
    time.advance(Duration.ofSeconds(2));
    assertThat(permits).filteredOn(Future::succeeded).hasSize(102);
    bytesPerSecond = 5_000_000;
    time.advance(Duration.ofMillis(2_100));
    assertThat(permits).filteredOn(Future::succeeded).hasSize(112);
  }

  @Test
  void cancelledRequestUsesNoBandwidth() {
    var first = limiter.acquire(1_000_000);
    var cancelled = limiter.acquire(1_000_000, () -> true);
    var last = limiter.acquire(1_000_000);
    time.advance(Duration.ofMillis(200));
    assertThat(Stream.of(first, cancelled, last)).allMatch(Future::succeeded);
  }
}
