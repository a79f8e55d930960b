package io.kintsugi.heal.repair;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.OriginRank;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the repair decision for every loss pattern (A6, T1, T7, T14).
class RepairPlanTest {
  private static ShardObservation shard(int index, ShardStatus evidence) {
    return ShardObservation.of(location(index), evidence, true, "");
  }

  private static ShardObservation manifestOnly(int index) {
    return new ShardObservation(location(index), ShardStatus.CORRUPT, true, true, false, "");
  }

  private static ShardLocation location(int index) {
    return new ShardLocation(index, "a", "disk-" + index, "1", true);
  }

  private static List<ShardObservation> shards(
      ErasureLayout layout, int lostBits, ShardStatus evidence) {
    var shards = new ArrayList<ShardObservation>();
    for (int i = 0; i < layout.shards(); i++) {
      shards.add(shard(i, (lostBits >> i & 1) == 1 ? evidence : ShardStatus.HEALTHY));
    }
    return shards;
  }

  @ParameterizedTest
  @CsvSource({"1,0", "1,2", "2,1", "4,2", "6,2"})
  void everyPatternOfLossUpToParityIsRebuiltAndOneMoreIsExactlyUnrecoverable(int k, int m) {
    var layout = new ErasureLayout(k, m);
    for (int lost = 0; lost < 1 << layout.shards(); lost++) {
      var plan = RepairPlan.of(layout, shards(layout, lost, ShardStatus.MISSING), Set.of());
      int count = Integer.bitCount(lost);
      if (count == 0) {
        assertThat(plan).isEqualTo(new RepairPlan.NothingWrong());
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
  void sourcesLieOnTheOriginsThatComeFirst() {
    var layout = new ErasureLayout(2, 2);
    var well = new OriginRank(OriginRank.Tier.HEALTHY, 0, 100, 10);
    var plan =
        RepairPlan.of(
            layout,
            shards(layout, 1, ShardStatus.MISSING),
            Set.of(),
            shard -> shard.index() == 1 ? well.dawdling() : well);
    assertThat(plan).isEqualTo(new RepairPlan.Rebuild(List.of(2, 3), List.of(0)));
  }

  @ParameterizedTest
  @CsvSource({"2,1", "4,2", "6,2"})
  void whatIsOnlyAwayIsNeverATargetAndNeverMakesALossFinal(int k, int m) {
    var layout = new ErasureLayout(k, m);
    for (int away = 1; away < 1 << layout.shards(); away++) {
      var shards = shards(layout, away, ShardStatus.UNREACHABLE);
      assertThat(RepairPlan.of(layout, shards, Set.of())).isInstanceOf(RepairPlan.NotNow.class);
      // Also corrupt the first reachable shard.
      int first = Integer.numberOfTrailingZeros(~away);
      if (first < layout.shards()) {
        shards.set(first, shard(first, ShardStatus.CORRUPT));
        var plan = RepairPlan.of(layout, shards, Set.of());
        if (Integer.bitCount(away) + 1 <= m) {
          assertThat(((RepairPlan.Rebuild) plan).targets()).containsExactly(first);
        } else {
          assertThat(plan).isInstanceOf(RepairPlan.NotNow.class);
        }
      }
    }
  }

  @Test
  void moreLossThanParityIsFinalEvenIfWhatIsAwayCameBack() {
    var layout = new ErasureLayout(4, 2);
    var shards = shards(layout, 0b000111, ShardStatus.CORRUPT);
    shards.set(5, shard(5, ShardStatus.UNREACHABLE));
    assertThat(RepairPlan.of(layout, shards, Set.of()))
        .isInstanceOf(RepairPlan.Unrecoverable.class);
  }

  /// Covers T9 and T14.
  @Test
  void whatIsAbsentIsATargetAndMayYetReturn() {
    var layout = new ErasureLayout(4, 2);
    var one = RepairPlan.of(layout, shards(layout, 0b000100, ShardStatus.ABSENT), Set.of());
    assertThat(one).isEqualTo(new RepairPlan.Rebuild(List.of(0, 1, 3, 4), List.of(2)));
    var three = RepairPlan.of(layout, shards(layout, 0b000111, ShardStatus.ABSENT), Set.of());
    assertThat(three).isInstanceOf(RepairPlan.NotNow.class);
  }

  @Test
  void aShardOfUnknownStateIsNeitherSourceNorTarget() {
    var layout = new ErasureLayout(2, 1);
    var shards = shards(layout, 0b001, ShardStatus.MISSING);
    shards.set(1, shard(1, ShardStatus.UNKNOWN));
    assertThat(RepairPlan.of(layout, shards, Set.of())).isInstanceOf(RepairPlan.NotNow.class);
  }

  @Test
  void aShardWithADamagedManifestIsTheLastSourceAndATarget() {
    var layout = new ErasureLayout(2, 1);
    var shards = shards(layout, 0b100, ShardStatus.MISSING);
    shards.set(0, manifestOnly(0));
    assertThat(RepairPlan.of(layout, shards, Set.of()))
        .isEqualTo(new RepairPlan.Rebuild(List.of(0, 1), List.of(0, 2)));
  }

  @Test
  void aDamagedManifestAloneIsRebuiltFromSoundShards() {
    var layout = new ErasureLayout(2, 1);
    var shards = shards(layout, 0, ShardStatus.MISSING);
    shards.set(0, manifestOnly(0));
    assertThat(RepairPlan.of(layout, shards, Set.of()))
        .isEqualTo(new RepairPlan.Rebuild(List.of(1, 2), List.of(0)));
  }

  @Test
  void withoutAnySoundManifestNothingIsBuilt() {
    var layout = new ErasureLayout(1, 1);
    var shards = List.of(manifestOnly(0), manifestOnly(1));
    assertThat(RepairPlan.of(layout, shards, Set.of()))
        .isInstanceOf(RepairPlan.Unrecoverable.class);
  }

  @Test
  void beforeALossIsFinalEveryShallowVerdictIsLookedAtDeeply() {
    var layout = new ErasureLayout(2, 1);
    var shards = shards(layout, 0b011, ShardStatus.MISSING);
    shards.set(0, ShardObservation.of(location(0), ShardStatus.CORRUPT, false, "wrong size"));
    assertThat(RepairPlan.of(layout, shards, Set.of()))
        .isEqualTo(new RepairPlan.LookFirst(List.of(0)));
  }

  @Test
  void aDistrustedSourceIsLeftAloneAndMakesNoLossFinal() {
    var layout = new ErasureLayout(2, 1);
    var shards = shards(layout, 0b001, ShardStatus.MISSING);
    assertThat(RepairPlan.of(layout, shards, Set.of(1))).isInstanceOf(RepairPlan.NotNow.class);
    assertThat(
            RepairPlan.of(
                new ErasureLayout(2, 2),
                shards(new ErasureLayout(2, 2), 1, ShardStatus.STALE),
                Set.of(1)))
        .isEqualTo(new RepairPlan.Rebuild(List.of(2, 3), List.of(0)));
  }
}
