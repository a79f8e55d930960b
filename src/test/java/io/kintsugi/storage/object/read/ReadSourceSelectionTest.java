package io.kintsugi.storage.object.read;

import static io.kintsugi.common.placement.OriginRank.Tier.DEGRADED;
import static io.kintsugi.common.placement.OriginRank.Tier.HEALTHY;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.storage.object.read.ReadSourceSelection.Candidate;
import io.kintsugi.storage.object.read.ReadSourceSelection.Preference;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ReadSourceSelectionTest {
  private static final int K = 3;

  private final List<Candidate> shards = new ArrayList<>();

  private void addGood(int... indexes) {
    for (int index : indexes) {
      shards.add(new Candidate(index, "a" + index, Preference.GOOD, rank(HEALTHY, 100, 10), false));
    }
  }

  private void addPoor(int... indexes) {
    for (int index : indexes) {
      shards.add(
          new Candidate(index, "p" + index, Preference.POOR, rank(DEGRADED, 100, 10), false));
    }
  }

  private void addArrived(int... indexes) {
    for (int index : indexes) {
      shards.add(
          new Candidate(index, "h" + index, Preference.ARRIVED, rank(DEGRADED, 100, 10), false));
    }
  }

  private void addRanked(int index, OriginRank rank) {
    shards.add(new Candidate(index, "r" + index, Preference.GOOD, rank, false));
  }

  private static OriginRank rank(OriginRank.Tier tier, int priority, double millis) {
    return new OriginRank(tier, 0, priority, millis);
  }

  private Object choose(int first, int last) {
    return switch (ReadSourceSelection.choose(K, first, last, shards, false)) {
      case ReadSourceSelection.Direct(var chosen) -> "direct " + indexes(chosen);
      case ReadSourceSelection.Rebuild(var chosen) -> "rebuild " + indexes(chosen);
      case ReadSourceSelection.Insufficient() -> "lost";
    };
  }

  private static List<Integer> indexes(List<Candidate> chosen) {
    return chosen.stream().map(Candidate::index).toList();
  }

  @Test
  void readsDataShardsDirectly() {
    addGood(0, 1, 2, 3, 4);
    assertThat(choose(0, 2)).isEqualTo("direct [0, 1, 2]");
    assertThat(choose(1, 1)).isEqualTo("direct [1]");
  }

  @Test
  void prefersDataShardsForReconstruction() {
    addGood(0, 2, 3, 4);
    assertThat(choose(0, 2)).isEqualTo("rebuild [0, 2, 3]");
    assertThat(choose(1, 1)).isEqualTo("rebuild [0, 2, 3]");
    assertThat(choose(2, 2)).isEqualTo("direct [2]");
  }

  @Test
  void reconstructsFromParity() {
    addGood(1, 3, 4);
    assertThat(choose(0, 2)).isEqualTo("rebuild [1, 3, 4]");
  }

  @Test
  void reportsInsufficientShards() {
    addGood(1, 3);
    assertThat(choose(0, 0)).isEqualTo("lost");
    assertThat(choose(1, 1)).isEqualTo("direct [1]");
  }

  @Test
  void countsReplicasOfOneShardOnce() {
    addGood(1, 3);
    addPoor(1, 3);
    assertThat(choose(0, 0)).isEqualTo("lost");
  }

  @Test
  void replacesPoorShardWithParity() {
    addGood(0, 2, 4);
    addPoor(1, 3);
    assertThat(choose(0, 2)).isEqualTo("rebuild [0, 2, 4]");
  }

  @Test
  void usesPoorShardsAsLastResort() {
    addGood(0);
    addPoor(1, 2);
    assertThat(choose(0, 2)).isEqualTo("direct [0, 1, 2]");
    assertThat(choose(2, 2)).isEqualTo("direct [2]");
  }

  /// Otherwise a read could wait forever for a replica that it has already replaced.
  @Test
  void prefersPoorShardToLateShard() {
    addGood(0, 2);
    shards.add(new Candidate(1, "l1", Preference.LATE, rank(HEALTHY, 100, 10), false));
    addPoor(3, 4);
    assertThat(choose(0, 2)).isEqualTo("rebuild [0, 2, 3]");
    assertThat(choose(1, 1)).isEqualTo("rebuild [0, 2, 3]");
    assertThat(ReadSourceSelection.choose(1, 0, 0, shards.subList(2, 4), false))
        .isEqualTo(new ReadSourceSelection.Direct(List.of(shards.get(3))));
  }

  @Test
  void waitsForLateShardWithoutAlternatives() {
    shards.add(new Candidate(0, "l0", Preference.LATE, rank(HEALTHY, 100, 10), false));
    addPoor(1, 2);
    assertThat(choose(0, 2)).isEqualTo("direct [0, 1, 2]");
  }

  @Test
  void prefersArrivedBlocks() {
    addGood(3, 4);
    addArrived(0, 1, 2);
    assertThat(choose(0, 2)).isEqualTo("direct [0, 1, 2]");
  }

  @Test
  void readsBestReplica() {
    shards.add(new Candidate(0, "far", Preference.GOOD, rank(HEALTHY, 200, 1), false));
    shards.add(new Candidate(1, "ill", Preference.GOOD, rank(DEGRADED, 100, 1), false));
    shards.add(new Candidate(2, "near", Preference.GOOD, rank(HEALTHY, 100, 5), false));
    shards.add(new Candidate(3, "nearer", Preference.GOOD, rank(HEALTHY, 100, 4), false));
    assertThat(ReadSourceSelection.choose(1, 0, 0, shards, false))
        .isEqualTo(new ReadSourceSelection.Direct(List.of(shards.get(3))));
    assertThat(ReadSourceSelection.choose(1, 0, 0, List.of(), false))
        .isEqualTo(new ReadSourceSelection.Insufficient());
  }

  @Test
  void exploresSecondBestReplica() {
    addRanked(0, rank(HEALTHY, 100, 5));
    addRanked(1, rank(HEALTHY, 100, 9));
    assertThat(ReadSourceSelection.choose(1, 0, 0, shards, true))
        .isEqualTo(new ReadSourceSelection.Direct(List.of(shards.get(1))));
    shards.removeLast();
    addRanked(1, rank(HEALTHY, 200, 9));
    assertThat(ReadSourceSelection.choose(1, 0, 0, shards, true))
        .isEqualTo(new ReadSourceSelection.Direct(List.of(shards.get(0))));
  }

  /// B3: priority outranks both latency and decoding cost.
  @Test
  void readsFullStripeFromPreferredOrigins() {
    addRanked(0, rank(HEALTHY, 200, 1));
    addRanked(1, rank(HEALTHY, 100, 90));
    addRanked(2, rank(HEALTHY, 100, 90));
    addRanked(3, rank(HEALTHY, 100, 90));
    addRanked(4, rank(HEALTHY, 100, 80));
    assertThat(choose(0, 2)).isEqualTo("rebuild [1, 2, 3]");
    assertThat(choose(0, 0)).isEqualTo("direct [0]");
  }

  @Test
  void doesNotDecodeForLowerLatencyAlone() {
    addRanked(0, rank(HEALTHY, 100, 50));
    addRanked(1, rank(HEALTHY, 100, 50));
    addRanked(2, rank(HEALTHY, 100, 50));
    addRanked(3, rank(HEALTHY, 100, 1));
    assertThat(choose(0, 2)).isEqualTo("direct [0, 1, 2]");
  }

  @Test
  void prefersTheXorParityToFasterOne() {
    addGood(0, 2);
    addRanked(3, rank(HEALTHY, 100, 50));
    addRanked(4, rank(HEALTHY, 100, 1));
    assertThat(choose(0, 2)).isEqualTo("rebuild [0, 2, 3]");
  }

  @Test
  void replacesSlowOriginWithParity() {
    addRanked(0, rank(HEALTHY, 100, 5));
    addRanked(1, rank(HEALTHY, 100, 5).demoted());
    addRanked(2, rank(HEALTHY, 100, 5));
    addRanked(3, rank(HEALTHY, 100, 5));
    assertThat(choose(0, 2)).isEqualTo("rebuild [0, 2, 3]");
  }

  @Test
  void recoverableOnlyWithEnoughUnreachableShards() {
    assertThat(ReadSourceSelection.isRecoverable(3, 2, 1)).isTrue();
    assertThat(ReadSourceSelection.isRecoverable(3, 2, 0)).isFalse();
  }

  @Test
  void fullStripePrefersParityOfThisNodeToDataOfAnother() {
    for (int index = 0; index < 5; index++) {
      shards.add(
          new Candidate(index, "a" + index, Preference.GOOD, rank(HEALTHY, 100, 10), index < 4));
    }

    assertThat(choose(0, 2)).isEqualTo("rebuild [0, 1, 4]");
    assertThat(choose(1, 1)).isEqualTo("direct [1]");
  }

  @Test
  void replicaOfThisNodeIsPreferredToFasterOne() {
    var far = new Candidate(0, "far", Preference.GOOD, rank(HEALTHY, 100, 1), true);
    var near = new Candidate(1, "near", Preference.GOOD, rank(HEALTHY, 100, 5), false);

    assertThat(ReadSourceSelection.choose(1, 0, 0, List.of(far, near), false))
        .isEqualTo(new ReadSourceSelection.Direct(List.of(near)));
  }
}
