package io.kintsugi.maintenance.heal.repair;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.shard.ShardHeaders;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.maintenance.heal.HealFixture;
import io.kintsugi.testing.BlockForgery;
import io.kintsugi.testing.StoredSegment;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests repair strategy names (A6), the retry schedule and stripe reconstruction.
class RepairHelpersTest {
  private static ShardObservation lost(int index) {
    return ShardObservation.of(
        new ShardLocation(index, "a", "disk", "1", true), ShardStatus.MISSING, true, "");
  }

  private static ShardObservation manifest(int index) {
    return new ShardObservation(
        new ShardLocation(index, "a", "disk", "1", true),
        ShardStatus.CORRUPT,
        true,
        true,
        false,
        "");
  }

  @Test
  void namesRepairAfterItsSources() {
    var layout = new ErasureLayout(4, 2);
    assertThat(HealResultFactory.strategyName(layout, List.of())).isNull();
    assertThat(HealResultFactory.strategyName(layout, List.of(lost(5))))
        .isEqualTo("DataShardRepair");
    assertThat(HealResultFactory.strategyName(layout, List.of(lost(0), lost(3))))
        .isEqualTo("ParityShardRepair");
    assertThat(HealResultFactory.strategyName(layout, List.of(lost(3), lost(4))))
        .isEqualTo("HybridRepair");
    assertThat(HealResultFactory.strategyName(layout, List.of(manifest(0), manifest(5))))
        .isEqualTo("ManifestRepair");
    assertThat(HealResultFactory.strategyName(layout, List.of(manifest(0), lost(5))))
        .isEqualTo("DataShardRepair");
  }

  @Test
  void replicatedLayoutUsesReplicaRepair() {
    var layout = new ErasureLayout(1, 2);
    assertThat(HealResultFactory.strategyName(layout, List.of(lost(0), lost(2))))
        .isEqualTo("ReplicaRepair");
    assertThat(HealResultFactory.strategyName(layout, List.of(manifest(1))))
        .isEqualTo("ManifestRepair");
  }

  @ParameterizedTest
  @CsvSource({
    "1,PT5S",
    "2,PT30S",
    "3,PT1M",
    "4,PT2M",
    "5,PT4M",
    "9,PT64M",
    "10,PT64M",
    "500,PT64M"
  })
  void retryDelayGrowsUpToLimit(int attempt, Duration delay) {
    assertThat(HealBackoff.delayAfter(attempt)).isEqualTo(delay);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1, 2})
  void rebuiltStripesMatchOriginals(int firstStripe) {
    var stored = HealFixture.segment(new ErasureLayout(4, 2), 3_000_000, 7);
    var header = ShardHeaders.of(stored.segment(), 0);
    assertThat(header.blocks()).isEqualTo(3);
    var sources = HealFixture.blocks(stored, firstStripe, 1, 2, 4, 5);
    var built =
        StripeReconstructor.rebuild(
            header,
            StoredSegment.KEY,
            firstStripe,
            buffers(sources),
            HealFixture.digests(header, 0, 3));
    assertThat(built.corruptSources()).isEmpty();
    for (int lost : new int[] {0, 3}) {
      var blocks = HealFixture.blocks(stored, firstStripe, lost).getOrDefault(lost, List.of());
      assertThat(built.blocks().getOrDefault(lost, List.of())).containsExactlyElementsOf(blocks);
    }
  }

  /// Target blocks reach their origin before the shard's hash is known, and carry valid tags.
  @Test
  void forgedSourceBlockYieldsNoOutput() {
    var stored = HealFixture.segment(new ErasureLayout(4, 2), 3_000_000, 7);
    var header = ShardHeaders.of(stored.segment(), 0);
    var sources = HealFixture.blocks(stored, 0, 0, 1, 2, 3);
    BlockForgery.forgePayload(sources.getOrDefault(2, List.of()).get(1), 0);
    var built =
        StripeReconstructor.rebuild(
            header, StoredSegment.KEY, 0, buffers(sources), HealFixture.digests(header, 5));
    assertThat(built.corruptSources()).containsExactly(2);
    assertThat(built.blocks()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 2})
  void corruptSourceBlockYieldsNoOutput(int corruptStripe) {
    var stored = HealFixture.segment(new ErasureLayout(4, 2), 3_000_000, 7);
    var header = ShardHeaders.of(stored.segment(), 0);
    var sources = HealFixture.blocks(stored, 0, 0, 1, 2, 3);
    sources.getOrDefault(2, List.of()).get(corruptStripe)[100] ^= 1;
    var built =
        StripeReconstructor.rebuild(
            header, StoredSegment.KEY, 0, buffers(sources), HealFixture.digests(header, 5));
    assertThat(built.corruptSources()).containsExactly(2);
    assertThat(built.blocks()).isEmpty();
  }

  private static Map<Integer, List<Buffer>> buffers(Map<Integer, List<byte[]>> blocks) {
    var buffers = new HashMap<Integer, List<Buffer>>();
    blocks.forEach((index, all) -> buffers.put(index, all.stream().map(Buffer::buffer).toList()));
    return buffers;
  }
}
