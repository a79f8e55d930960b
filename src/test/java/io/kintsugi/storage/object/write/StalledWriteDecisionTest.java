package io.kintsugi.storage.object.write;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class StalledWriteDecisionTest {
  private static final long DROP_AFTER = 2_000;
  private static final long FAIL_AFTER = 30_000;

  @Test
  void keepsShardBelowThreshold() {
    assertThat(decide(2_000, 1, 0, 0, 0)).isEqualTo(StalledWriteDecision.KEEP);
  }

  @Test
  void dropsShardSlowerThanPeers() {
    assertThat(decide(2_001, 1, 0, 0, 0)).isEqualTo(StalledWriteDecision.DROP);
  }

  @Test
  void keepsShardAsSlowAsPeers() {
    assertThat(decide(7_000, 1, 2_000, 2_000, 2_000)).isEqualTo(StalledWriteDecision.KEEP);
    assertThat(decide(8_001, 1, 2_000, 2_000, 2_000)).isEqualTo(StalledWriteDecision.DROP);
  }

  @Test
  void waitsLongerForRequiredShard() {
    assertThat(decide(29_000, 0, 0, 0, 0)).isEqualTo(StalledWriteDecision.KEEP);
    assertThat(decide(30_001, 0, 0, 0, 0)).isEqualTo(StalledWriteDecision.FAIL);
  }

  @Test
  void failsAtHardLimit() {
    assertThat(decide(30_001, 2, 30_001, 30_001)).isEqualTo(StalledWriteDecision.FAIL);
  }

  private static StalledWriteDecision decide(long waited, int spare, long... peers) {
    return StalledWriteDecision.decide(waited, peers, spare, DROP_AFTER, FAIL_AFTER);
  }
}
