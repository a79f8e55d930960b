package io.kintsugi.heal.queue;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class ClaimPrefetchPolicyTest {

  private final ClaimPrefetchPolicy lookahead = new ClaimPrefetchPolicy();

  private void begin(int heals) {
    for (int i = 0; i < heals; i++) {
      lookahead.begun(0);
    }
  }

  @Test
  void tasksAreClaimedAheadOnlyWhileWorkersComeBackQuickly() {
    begin(8);
    assertThat(lookahead.tasks(8, 0)).isZero();
    begin(4);
    assertThat(lookahead.tasks(8, 0)).isEqualTo(12);
    begin(1000);
    assertThat(lookahead.tasks(8, 0)).isEqualTo(ClaimPrefetchPolicy.MAX);
    assertThat(lookahead.tasks(8, Duration.ofSeconds(1).toNanos())).isZero();
  }

  @Test
  void fewWorkersKeepTheOrderOfTheQueueExactly() {
    begin(1000);
    assertThat(lookahead.tasks(2, 0)).isZero();
  }
}
