package io.kintsugi.heal.queue;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class ClaimPrefetchPolicyTest {

  private final ClaimPrefetchPolicy policy = new ClaimPrefetchPolicy();

  private void startHeals(int heals) {
    for (int i = 0; i < heals; i++) {
      policy.recordStart(0);
    }
  }

  @Test
  void prefetchesOnlyWhileHealsAreFast() {
    startHeals(8);
    assertThat(policy.prefetchCount(8, 0)).isZero();
    startHeals(4);
    assertThat(policy.prefetchCount(8, 0)).isEqualTo(12);
    startHeals(1000);
    assertThat(policy.prefetchCount(8, 0)).isEqualTo(ClaimPrefetchPolicy.MAX_PREFETCH);
    assertThat(policy.prefetchCount(8, Duration.ofSeconds(1).toNanos())).isZero();
  }

  @Test
  void doesNotPrefetchWithFewWorkers() {
    startHeals(1000);
    assertThat(policy.prefetchCount(2, 0)).isZero();
  }
}
