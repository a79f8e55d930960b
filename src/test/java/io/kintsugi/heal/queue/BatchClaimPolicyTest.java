package io.kintsugi.heal.queue;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.SimulatedTime;
import java.time.Duration;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

class BatchClaimPolicyTest {
  private final SimulatedTime time = new SimulatedTime(null);
  private final BatchClaimPolicy search = new BatchClaimPolicy(time);

  @Test
  @DisplayName("every claim searches for small segments while some are found")
  void whileThereAreSome() {
    assertThat(search.max()).isEqualTo(512);
    search.found(1);
    assertThat(search.max()).isEqualTo(512);
  }

  @Test
  @DisplayName("an empty search pauses searching for two seconds unless damage is reported")
  void inVain() {
    search.found(0);
    time.pass(Duration.ofMillis(1_999));
    assertThat(search.max()).isNull();
    time.pass(Duration.ofMillis(1));
    assertThat(search.max()).isEqualTo(512);
    search.found(0);
    search.damageReported();
    assertThat(search.max()).isEqualTo(512);
  }
}
