package io.kintsugi.heal.repair;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogOutageContract.Trim;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests which copies of a duplicated shard are dropped.
class ExcessReplicaPolicyTest {
  private static final String WRITE = "000000000000000a0000000000000001";
  private static final String FIRST = "000000000000000a0000000000000002";
  private static final String ADDED = "000000000000000b0000000000000001";

  private static ShardObservation copy(String attempt, ShardStatus evidence, boolean deep) {
    var location = new ShardLocation(3, attempt, "on-" + attempt.substring(15, 16), "i", true);
    return ShardObservation.of(location, evidence, deep, "");
  }

  private static List<Trim> trims(boolean sound, ShardObservation... copies) {
    return ExcessReplicaPolicy.of(WRITE, List.of(copies), sound, _ -> true, _ -> false);
  }

  @Test
  void whatWasWrittenWithTheSegmentStays() {
    var first = copy(FIRST, ShardStatus.HEALTHY, true);
    var added = copy(ADDED, ShardStatus.HEALTHY, true);
    assertThat(trims(true, added, first)).containsExactly(new Trim(3, ADDED, FIRST));
    assertThat(trims(false, added, first)).as("intact copies are not included").isEmpty();
  }

  @Test
  void nothingGoesOnTheWordOfAShallowLook() {
    var first = copy(FIRST, ShardStatus.HEALTHY, false);
    var added = copy(ADDED, ShardStatus.HEALTHY, false);
    assertThat(trims(true, added, first)).isEmpty();
    assertThat(trims(true, copy(ADDED, ShardStatus.HEALTHY, true), first))
        .as("the verified copy is retained")
        .containsExactly(new Trim(3, FIRST, ADDED));
  }

  @Test
  void aDamagedCopyBesideASoundOneGoes() {
    for (var damage : List.of(ShardStatus.MISSING, ShardStatus.CORRUPT, ShardStatus.STALE)) {
      assertThat(trims(false, copy(FIRST, damage, true), copy(ADDED, ShardStatus.HEALTHY, false)))
          .containsExactly(new Trim(3, FIRST, ADDED));
    }
  }

  @Test
  void whatCannotBeSeenStaysAndTheLastOneToo() {
    var added = copy(ADDED, ShardStatus.HEALTHY, true);
    for (var unseen : List.of(ShardStatus.UNREACHABLE, ShardStatus.UNKNOWN)) {
      assertThat(trims(true, copy(FIRST, unseen, false), added)).isEmpty();
    }
    var absent = copy(FIRST, ShardStatus.ABSENT, false);
    assertThat(
            ExcessReplicaPolicy.of(WRITE, List.of(absent, added), true, "on-b"::equals, _ -> false))
        .as("its origin may come back")
        .isEmpty();
    assertThat(trims(false, absent, added))
        .as("unreadable on a stable origin")
        .containsExactly(new Trim(3, FIRST, ADDED));
    assertThat(trims(false, absent, copy(ADDED, ShardStatus.HEALTHY, false)))
        .as("the other copy is unverified")
        .isEmpty();
    assertThat(trims(true, added)).isEmpty();
    assertThat(
            trims(
                true,
                copy(FIRST, ShardStatus.MISSING, true),
                copy(ADDED, ShardStatus.CORRUPT, true)))
        .isEmpty();
  }

  @Test
  void nothingIsReliedOnThatHasJustReturned() {
    var first = copy(FIRST, ShardStatus.HEALTHY, true);
    var added = copy(ADDED, ShardStatus.HEALTHY, true);
    assertThat(
            ExcessReplicaPolicy.of(WRITE, List.of(first, added), true, "on-b"::equals, _ -> false))
        .isEmpty();
  }

  @Test
  void aDamagedCopyCountsAsLongAsItIsThere() {
    var sound = copy(FIRST, ShardStatus.HEALTHY, true);
    var rotten = copy(ADDED, ShardStatus.CORRUPT, true);
    assertThat(ExcessReplicaPolicy.damaged(List.of(sound, rotten), _ -> false))
        .containsExactly(rotten);
    assertThat(
            ExcessReplicaPolicy.damaged(
                List.of(sound, copy(ADDED, ShardStatus.ABSENT, false)), _ -> true))
        .as("an absent copy may return intact")
        .isEmpty();
    assertThat(
            ExcessReplicaPolicy.damaged(
                List.of(rotten, copy(FIRST, ShardStatus.MISSING, true)), _ -> true))
        .as("a shard without an intact copy needs a rebuild")
        .isEmpty();
  }
}
