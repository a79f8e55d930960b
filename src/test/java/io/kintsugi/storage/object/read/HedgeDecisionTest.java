package io.kintsugi.storage.object.read;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/// Tests when a late read is hedged (G3).
class HedgeDecisionTest {
  private static final long MILLI = 1_000_000;

  @Test
  void hedgesWhileBudgetRemains() {
    assertThat(HedgeDecision.decide(6, 1, 6, 1, 8, 1)).isEqualTo(HedgeDecision.READ_ANOTHER);
    assertThat(HedgeDecision.decide(6, 1, 6, 1, 8, 0.99)).isEqualTo(HedgeDecision.NO_BUDGET);
    assertThat(HedgeDecision.decide(1, 1, 1, 0, 3, 1)).isEqualTo(HedgeDecision.READ_ANOTHER);
  }

  @Test
  void doesNotHedgeWhenMostReadsOrOriginsAreImpaired() {
    assertThat(HedgeDecision.decide(6, 4, 6, 0, 8, 8)).isEqualTo(HedgeDecision.MOST_READS_LATE);
    assertThat(HedgeDecision.decide(6, 3, 6, 0, 8, 8)).isEqualTo(HedgeDecision.READ_ANOTHER);
    assertThat(HedgeDecision.decide(6, 1, 1, 0, 8, 8)).isEqualTo(HedgeDecision.READ_ANOTHER);
    assertThat(HedgeDecision.decide(6, 1, 6, 5, 8, 8))
        .isEqualTo(HedgeDecision.MOST_ORIGINS_IMPAIRED);
    assertThat(HedgeDecision.decide(6, 1, 6, 4, 8, 8)).isEqualTo(HedgeDecision.READ_ANOTHER);
  }

  @Test
  void occasionalLateReadsDoNotMarkOriginSlow() {
    var tracker = new ReadLatencyTracker();
    for (int i = 0; i < 100; i++) {
      assertThat(tracker.hasEnoughSamples()).isEqualTo(i >= 10);
      tracker.recordSample(i * MILLI, i % 20 == 0, 0);
    }
    assertThat(tracker.p95Nanos()).isEqualTo(94 * MILLI);
    assertThat(tracker.isSlow(0)).isFalse();
  }

  @Test
  void onePauseOfTheNodeDoesNotMarkOriginSlow() {
    var tracker = new ReadLatencyTracker();
    for (int i = 0; i < 16; i++) {
      tracker.recordSample(50 * MILLI, true, (100 + i) * MILLI);
    }
    assertThat(tracker.isSlow(120 * MILLI)).isFalse();

    tracker.recordSample(50 * MILLI, true, 170 * MILLI);
    assertThat(tracker.isSlow(170 * MILLI)).isTrue();
  }

  @Test
  void frequentLateReadsMarkOriginSlowTemporarily() {
    var tracker = new ReadLatencyTracker();
    for (int i = -3; i <= 0; i++) {
      long nowNanos = i * 500L * MILLI;
      assertThat(tracker.isSlow(nowNanos)).isFalse();
      tracker.recordSample(1_500 * MILLI, true, nowNanos);
    }
    assertThat(tracker.isSlow(30_000 * MILLI)).isTrue();
    assertThat(tracker.isSlow(30_001 * MILLI)).isFalse();
    assertThat(tracker.isSlow(30_001 * MILLI)).isFalse();
  }
}
