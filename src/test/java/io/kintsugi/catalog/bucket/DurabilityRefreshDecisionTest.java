package io.kintsugi.catalog.bucket;

import static io.kintsugi.catalog.bucket.DurabilityRefreshDecision.JOIN;
import static io.kintsugi.catalog.bucket.DurabilityRefreshDecision.NEEDED;
import static io.kintsugi.catalog.bucket.DurabilityRefreshDecision.UNLESS_WORSE;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/// Tests when the durability report is recomputed (G5).
class DurabilityRefreshDecisionTest {
  private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

  @Test
  void aCountThatCostsNothingIsMadeForEachWhoAsks() {
    assertThat(DurabilityRefreshDecision.decide(0, SECOND / 100)).isEqualTo(NEEDED);
    assertThat(DurabilityRefreshDecision.decide(0, DurabilityRefreshDecision.CHEAP_NANOS))
        .isEqualTo(NEEDED);
  }

  @Test
  void aCountThatCostsMuchTakesOnePartOfTheTimeInTen() {
    assertThat(DurabilityRefreshDecision.decide(4 * SECOND, 3 * SECOND)).isEqualTo(UNLESS_WORSE);
    assertThat(DurabilityRefreshDecision.decide(30 * SECOND, 3 * SECOND)).isEqualTo(UNLESS_WORSE);
    assertThat(DurabilityRefreshDecision.decide(30 * SECOND + 1, 3 * SECOND)).isEqualTo(NEEDED);
  }

  @Test
  void whoAsksWhileALongCountIsUnderWayWaitsForItAndStartsNoOther() {
    assertThat(DurabilityRefreshDecision.decide(SECOND / 10, -1)).isEqualTo(NEEDED);
    assertThat(DurabilityRefreshDecision.decide(SECOND, -1)).isEqualTo(JOIN);
  }
}
