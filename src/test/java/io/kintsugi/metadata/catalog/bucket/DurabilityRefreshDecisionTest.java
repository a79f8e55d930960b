package io.kintsugi.metadata.catalog.bucket;

import static io.kintsugi.metadata.catalog.bucket.DurabilityRefreshDecision.JOIN_RUNNING;
import static io.kintsugi.metadata.catalog.bucket.DurabilityRefreshDecision.RECOMPUTE;
import static io.kintsugi.metadata.catalog.bucket.DurabilityRefreshDecision.REUSE_UNLESS_WORSE;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/// Tests when the durability report is recomputed (G5).
class DurabilityRefreshDecisionTest {
  private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

  @Test
  void cheapReportIsAlwaysRecomputed() {
    assertThat(DurabilityRefreshDecision.decide(0, SECOND / 100)).isEqualTo(RECOMPUTE);
    assertThat(DurabilityRefreshDecision.decide(0, DurabilityRefreshDecision.CHEAP_NANOS))
        .isEqualTo(RECOMPUTE);
  }

  @Test
  void expensiveReportIsCachedForTenTimesItsDuration() {
    assertThat(DurabilityRefreshDecision.decide(4 * SECOND, 3 * SECOND))
        .isEqualTo(REUSE_UNLESS_WORSE);
    assertThat(DurabilityRefreshDecision.decide(30 * SECOND, 3 * SECOND))
        .isEqualTo(REUSE_UNLESS_WORSE);
    assertThat(DurabilityRefreshDecision.decide(30 * SECOND + 1, 3 * SECOND)).isEqualTo(RECOMPUTE);
  }

  @Test
  void callerJoinsLongRunningQuery() {
    assertThat(DurabilityRefreshDecision.decide(SECOND / 10, -1)).isEqualTo(RECOMPUTE);
    assertThat(DurabilityRefreshDecision.decide(SECOND, -1)).isEqualTo(JOIN_RUNNING);
  }
}
