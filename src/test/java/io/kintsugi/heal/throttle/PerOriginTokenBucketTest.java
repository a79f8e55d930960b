package io.kintsugi.heal.throttle;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.SimulatedTime;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the per-origin heal rate limit in simulated time (A9).
class PerOriginTokenBucketTest {
  private static final long RATE = 1_000_000;
  private static final int REQUEST_BYTES = 100_000;

  private final SimulatedTime time = new SimulatedTime(null);
  private final PerOriginTokenBucket limiter = new PerOriginTokenBucket(time);

  private List<Future<Void>> acquire(String origin, int count) {
    var permits = new ArrayList<Future<Void>>();
    for (int i = 0; i < count; i++) {
      permits.add(limiter.acquire(origin, REQUEST_BYTES));
    }
    return permits;
  }

  private static long countGranted(List<Future<Void>> permits) {
    return permits.stream().filter(Future::succeeded).count();
  }

  @Test
  @DisplayName("A9: throughput never exceeds the rate plus one burst")
  void enforcesRate() {
    limiter.setRate(RATE);
    var permits = acquire("a", 200);
    long before = countGranted(permits);
    assertThat(before).isBetween(1L, 2L);
    for (int second = 1; second <= 10; second++) {
      time.advance(Duration.ofSeconds(1));
      assertThat(countGranted(permits) - before).isBetween(10L * second - 1, 10L * second + 1);
    }
  }

  @Test
  void limitsOriginsIndependently() {
    limiter.setRate(RATE);
    acquire("a", 50);
    assertThat(countGranted(acquire("b", 1))).isEqualTo(1);
  }

  @Test
  void grantsImmediatelyWhenUnlimited() {
    assertThat(countGranted(acquire("a", 1_000))).isEqualTo(1_000);
  }

  @Test
  void reschedulesWaitersOnRateChange() {
    limiter.setRate(RATE);
    var permits = acquire("a", 100);
    limiter.setRate(10 * RATE);
    time.advance(Duration.ofSeconds(1));
    assertThat(countGranted(permits)).isGreaterThan(95);
    limiter.setRate(RATE);
    var more = acquire("a", 100);
    limiter.setRate(AdaptiveHealRate.UNBOUNDED);
    assertThat(countGranted(more)).isEqualTo(100);
  }

  @Test
  void grantsInArrivalOrder() {
    limiter.setRate(RATE);
    var permits = acquire("a", 20);
    time.advance(Duration.ofMillis(700));
    long granted = countGranted(permits);
    assertThat(permits.subList(0, (int) granted)).allMatch(Future::succeeded);
  }

  @Test
  void oversizedRequestIncursBoundedDebt() {
    limiter.setRate(RATE);
    assertThat(limiter.acquire("a", 100 * RATE).succeeded()).isTrue();
    var next = limiter.acquire("a", REQUEST_BYTES);
    time.advance(Duration.ofMillis(4_900));
    assertThat(next.succeeded()).isFalse();
    time.advance(Duration.ofMillis(200));
    assertThat(next.succeeded()).isTrue();
  }

  @Test
  void smallRequestPaysMinimumCost() {
    limiter.setRate(RATE);
    var permits = new ArrayList<Future<Void>>();
    for (int i = 0; i < 100; i++) {
      permits.add(limiter.acquire("a", 1));
    }
    time.advance(Duration.ofSeconds(1));
    assertThat(countGranted(permits))
        .isLessThan(RATE * 5 / 4 / PerOriginTokenBucket.MIN_COST_BYTES + 2);
  }
}
