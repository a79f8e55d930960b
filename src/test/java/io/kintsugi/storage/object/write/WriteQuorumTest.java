package io.kintsugi.storage.object.write;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.shard.ErasureLayout;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

class WriteQuorumTest {
  @Test
  void commitsWhenAllShardsAreDurable() {
    assertThat(decide(6, 2, 8, 0)).isEqualTo(new WriteQuorum.Commit());
    assertThat(decide(1, 0, 1, 0)).isEqualTo(new WriteQuorum.Commit());
  }

  @Test
  void waitsWithOnlyKDurableShards() {
    assertThat(decide(6, 2, 6, 0)).isEqualTo(new WriteQuorum.Wait());
    assertThat(decide(6, 2, 6, 1)).isEqualTo(new WriteQuorum.Wait());
  }

  @Test
  void waitsBrieflyForStragglers() {
    assertThat(decide(6, 2, 7, 0)).isEqualTo(new WriteQuorum.WaitAtMost(200));
    assertThat(WriteQuorum.decide(new WriteQuorum.ShardCounts(8, 7, 7, 0), 500, 200))
        .isEqualTo(new WriteQuorum.WaitAtMost(2_500));
  }

  @Test
  void commitsDespiteToleratedFailure() {
    assertThat(decide(6, 2, 7, 1)).isEqualTo(new WriteQuorum.Commit());
  }

  @Test
  void failsWhenQuorumIsUnreachable() {
    assertThat(decide(6, 2, 0, 2)).isInstanceOf(WriteQuorum.Fail.class);
    assertThat(decide(2, 1, 2, 1)).isInstanceOf(WriteQuorum.Fail.class);
    assertThat(decide(1, 0, 0, 1)).isInstanceOf(WriteQuorum.Fail.class);
  }

  @Test
  void requiresAllShardsWithoutParity() {
    assertThat(decide(3, 0, 2, 0)).isEqualTo(new WriteQuorum.Wait());
    assertThat(decide(3, 0, 3, 0)).isEqualTo(new WriteQuorum.Commit());
  }

  @Test
  @DisplayName("C1: replicated writes are acknowledged at the configured quorum")
  void replicatedWriteUsesConfiguredQuorum() {
    assertThat(WriteQuorum.decide(new WriteQuorum.ShardCounts(5, 3, 2, 0), 10, 200))
        .isEqualTo(new WriteQuorum.Wait());
    assertThat(WriteQuorum.decide(new WriteQuorum.ShardCounts(5, 3, 3, 0), 10, 200))
        .isEqualTo(new WriteQuorum.WaitAtMost(200));
    assertThat(WriteQuorum.decide(new WriteQuorum.ShardCounts(5, 3, 3, 2), 10, 200))
        .isEqualTo(new WriteQuorum.Commit());
    assertThat(WriteQuorum.decide(new WriteQuorum.ShardCounts(5, 3, 2, 3), 10, 200))
        .isInstanceOf(WriteQuorum.Fail.class);
  }

  private static WriteQuorum decide(int k, int m, int durable, int failed) {
    return WriteQuorum.decide(
        new WriteQuorum.ShardCounts(
            k + m, WriteQuorum.requiredShards(new ErasureLayout(k, m)), durable, failed),
        10,
        200);
  }
}
