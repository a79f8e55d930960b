package io.kintsugi.maintenance.heal.repair;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the repair decision for every loss pattern (A6, T1, T7, T14).
class RepairPlanTest {
  private static ShardObservation shard(int index, ShardStatus status) {
    return ShardObservation.of(location(index), status, true, "");
  }

  private static ShardObservation manifestOnly(int index) {
    return new ShardObservation(location(index), ShardStatus.CORRUPT, true, true, false, "");
  }

  private static ShardLocation location(int index) {
    return new ShardLocation(index, "a", "disk-" + index, "1", true);
  }

  private static List<ShardObservation> shards(
      ErasureLayout layout, int lostBits, ShardStatus status) {
    var shards = new ArrayList<ShardObservation>();
    for (int i = 0; i < layout.shards(); i++) {
      shards.add(shard(i, (lostBits >> i & 1) == 1 ? status : ShardStatus.HEALTHY));
    }
    return shards;
  }

  @ParameterizedTest
  @CsvSource({"1,0", "1,2", "2,1", "4,2", "6,2"})
  void rebuildsEveryLossUpToParityAndNoMore(int k, int m) {
    var layout = new ErasureLayout(k, m);
    for (int lost = 0; lost < 1 << layout.shards(); lost++) {
      var plan =
          RepairPlan.decide(
              layout,
              shards(layout, lost, ShardStatus.MISSING),
              Set.of(),
              _ -> OriginRank.of(null));
      int count = Integer.bitCount(lost);
      if (count == 0) {
        assertThat(plan).isEqualTo(new RepairPlan.Healthy());
      } else if (count > m) {
        assertThat(plan).as("lost %s", lost).isInstanceOf(RepairPlan.Unrecoverable.class);
      } else {
        var rebuild = (RepairPlan.Rebuild) plan;
        assertThat(rebuild.sources())
            .hasSize(k)
            .isSorted()
            .doesNotContainAnyElementsOf(rebuild.targets());
        assertThat(rebuild.targets()).hasSize(count).isSorted();
        for (int target : rebuild.targets()) {
          assertThat(lost >> target & 1).isEqualTo(1);
        }
      }
    }
  }

  @Test
  void prefersSourcesOnBetterRankedOrigins() {
    var layout = new ErasureLayout(2, 2);
    var healthy = new OriginRank(OriginRank.Tier.HEALTHY, 0, 100, 10);
    var plan =
        RepairPlan.decide(
            layout,
            shards(layout, 1, ShardStatus.MISSING),
            Set.of(),
            shard -> shard.index() == 1 ? healthy.demoted() : healthy);
    assertThat(plan).isEqualTo(new RepairPlan.Rebuild(List.of(2, 3), List.of(0)));
  }

  @ParameterizedTest
  @CsvSource({"2,1", "4,2", "6,2"})
  void unreachableShardIsNeitherTargetNorPermanentLoss(int k, int m) {
    var layout = new ErasureLayout(k, m);
    for (int unreachableBits = 1; unreachableBits < 1 << layout.shards(); unreachableBits++) {
      var shards = shards(layout, unreachableBits, ShardStatus.UNREACHABLE);
      assertThat(RepairPlan.decide(layout, shards, Set.of(), _ -> OriginRank.of(null)))
          .isInstanceOf(RepairPlan.Deferred.class);
      // Also corrupt the first reachable shard.
      int first = Integer.numberOfTrailingZeros(~unreachableBits);
      if (first < layout.shards()) {
        shards.set(first, shard(first, ShardStatus.CORRUPT));
        var plan = RepairPlan.decide(layout, shards, Set.of(), _ -> OriginRank.of(null));
        if (Integer.bitCount(unreachableBits) + 1 <= m) {
          assertThat(((RepairPlan.Rebuild) plan).targets()).containsExactly(first);
        } else {
          assertThat(plan).isInstanceOf(RepairPlan.Deferred.class);
        }
      }
    }
  }

  @Test
  void lossExceedingParityIsUnrecoverableDespiteUnreachableShard() {
    var layout = new ErasureLayout(4, 2);
    var shards = shards(layout, 0b000111, ShardStatus.CORRUPT);
    shards.set(5, shard(5, ShardStatus.UNREACHABLE));
    assertThat(RepairPlan.decide(layout, shards, Set.of(), _ -> OriginRank.of(null)))
        .isInstanceOf(RepairPlan.Unrecoverable.class);
  }

  /// Covers T9 and T14.
  @Test
  void absentShardIsTargetButNotPermanentLoss() {
    var layout = new ErasureLayout(4, 2);
    var oneAbsent =
        RepairPlan.decide(
            layout,
            shards(layout, 0b000100, ShardStatus.ABSENT),
            Set.of(),
            _ -> OriginRank.of(null));
    assertThat(oneAbsent).isEqualTo(new RepairPlan.Rebuild(List.of(0, 1, 3, 4), List.of(2)));
    var threeAbsent =
        RepairPlan.decide(
            layout,
            shards(layout, 0b000111, ShardStatus.ABSENT),
            Set.of(),
            _ -> OriginRank.of(null));
    assertThat(threeAbsent).isInstanceOf(RepairPlan.Deferred.class);
  }

  @Test
  void unknownShardIsNeitherSourceNorTarget() {
    var layout = new ErasureLayout(2, 1);
    var shards = shards(layout, 0b001, ShardStatus.MISSING);
    shards.set(1, shard(1, ShardStatus.UNKNOWN));
    assertThat(RepairPlan.decide(layout, shards, Set.of(), _ -> OriginRank.of(null)))
        .isInstanceOf(RepairPlan.Deferred.class);
  }

  @Test
  void shardWithDamagedManifestCanBeSourceAndTarget() {
    var layout = new ErasureLayout(2, 1);
    var shards = shards(layout, 0b100, ShardStatus.MISSING);
    shards.set(0, manifestOnly(0));
    assertThat(RepairPlan.decide(layout, shards, Set.of(), _ -> OriginRank.of(null)))
        .isEqualTo(new RepairPlan.Rebuild(List.of(0, 1), List.of(0, 2)));
  }

  @Test
  void rebuildsDamagedManifestFromIntactShards() {
    var layout = new ErasureLayout(2, 1);
    var shards = shards(layout, 0, ShardStatus.MISSING);
    shards.set(0, manifestOnly(0));
    assertThat(RepairPlan.decide(layout, shards, Set.of(), _ -> OriginRank.of(null)))
        .isEqualTo(new RepairPlan.Rebuild(List.of(1, 2), List.of(0)));
  }

  @Test
  void unrecoverableWithoutIntactManifest() {
    var layout = new ErasureLayout(1, 1);
    var shards = List.of(manifestOnly(0), manifestOnly(1));
    assertThat(RepairPlan.decide(layout, shards, Set.of(), _ -> OriginRank.of(null)))
        .isInstanceOf(RepairPlan.Unrecoverable.class);
  }

  @Test
  void verifiesFullyBeforeDeclaringUnrecoverable() {
    var layout = new ErasureLayout(2, 1);
    var shards = shards(layout, 0b011, ShardStatus.MISSING);
    shards.set(0, ShardObservation.of(location(0), ShardStatus.CORRUPT, false, "wrong size"));
    assertThat(RepairPlan.decide(layout, shards, Set.of(), _ -> OriginRank.of(null)))
        .isEqualTo(new RepairPlan.VerifyFirst(List.of(0)));
  }

  @Test
  void excludedShardIsNeitherSourceNorPermanentLoss() {
    var layout = new ErasureLayout(2, 1);
    var shards = shards(layout, 0b001, ShardStatus.MISSING);
    assertThat(RepairPlan.decide(layout, shards, Set.of(1), _ -> OriginRank.of(null)))
        .isInstanceOf(RepairPlan.Deferred.class);
    assertThat(
            RepairPlan.decide(
                new ErasureLayout(2, 2),
                shards(new ErasureLayout(2, 2), 1, ShardStatus.STALE),
                Set.of(1),
                _ -> OriginRank.of(null)))
        .isEqualTo(new RepairPlan.Rebuild(List.of(2, 3), List.of(0)));
  }
}
