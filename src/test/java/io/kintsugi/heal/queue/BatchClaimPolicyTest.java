package io.kintsugi.heal.queue;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.SimulatedTime;
import java.time.Duration;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

class BatchClaimPolicyTest {
  private final SimulatedTime time = new SimulatedTime(null);
  private final BatchClaimPolicy policy = new BatchClaimPolicy(time);

  @Test
  @DisplayName("every claim searches for small segments while some are found")
  void searchesWhileSegmentsAreFound() {
    assertThat(policy.maxBatchSize()).isEqualTo(512);
    policy.recordSearch(1);
    assertThat(policy.maxBatchSize()).isEqualTo(512);
  }

  @Test
  @DisplayName("an empty search pauses searching for two seconds unless damage is reported")
  void pausesAfterEmptySearch() {
    policy.recordSearch(0);
    time.advance(Duration.ofMillis(1_999));
    assertThat(policy.maxBatchSize()).isNull();
    time.advance(Duration.ofMillis(1));
    assertThat(policy.maxBatchSize()).isEqualTo(512);
    policy.recordSearch(0);
    policy.onDamageReported();
    assertThat(policy.maxBatchSize()).isEqualTo(512);
  }
}
