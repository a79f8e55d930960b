package io.kintsugi.maintenance.heal.repair;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.CatalogOutageContract.ShardTrim;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests which copies of a duplicated shard are dropped.
class ExcessReplicaPolicyTest {
  private static final String WRITE = "000000000000000a0000000000000001";
  private static final String FIRST = "000000000000000a0000000000000002";
  private static final String ADDED = "000000000000000b0000000000000001";

  private static ShardObservation copy(String attempt, ShardStatus status, boolean deep) {
    var location = new ShardLocation(3, attempt, "on-" + attempt.substring(15, 16), "i", true);
    return ShardObservation.of(location, status, deep, "");
  }

  private static List<ShardTrim> trims(boolean includeIntact, ShardObservation... copies) {
    return ExcessReplicaPolicy.selectTrims(
        WRITE, List.of(copies), includeIntact, _ -> true, _ -> false);
  }

  @Test
  void retainsOriginalCopy() {
    var first = copy(FIRST, ShardStatus.HEALTHY, true);
    var added = copy(ADDED, ShardStatus.HEALTHY, true);
    assertThat(trims(true, added, first)).containsExactly(new ShardTrim(3, ADDED, FIRST, null));
    assertThat(trims(false, added, first)).as("intact copies are not included").isEmpty();
  }

  @Test
  void requiresFullVerificationOfRetainedCopy() {
    var first = copy(FIRST, ShardStatus.HEALTHY, false);
    var added = copy(ADDED, ShardStatus.HEALTHY, false);
    assertThat(trims(true, added, first)).isEmpty();
    assertThat(trims(true, copy(ADDED, ShardStatus.HEALTHY, true), first))
        .as("the verified copy is retained")
        .containsExactly(new ShardTrim(3, FIRST, ADDED, null));
  }

  @Test
  void dropsDamagedCopyIfHealthyOneExists() {
    for (var damage : List.of(ShardStatus.MISSING, ShardStatus.CORRUPT, ShardStatus.STALE)) {
      assertThat(trims(false, copy(FIRST, damage, true), copy(ADDED, ShardStatus.HEALTHY, false)))
          .containsExactly(new ShardTrim(3, FIRST, ADDED, null));
    }
  }

  @Test
  void retainsUnreachableAndLastCopies() {
    var added = copy(ADDED, ShardStatus.HEALTHY, true);
    for (var status : List.of(ShardStatus.UNREACHABLE, ShardStatus.UNKNOWN)) {
      assertThat(trims(true, copy(FIRST, status, false), added)).isEmpty();
    }
    var absent = copy(FIRST, ShardStatus.ABSENT, false);
    assertThat(
            ExcessReplicaPolicy.selectTrims(
                WRITE, List.of(absent, added), true, "on-b"::equals, _ -> false))
        .as("its origin may come back")
        .isEmpty();
    assertThat(trims(false, absent, added))
        .as("unreadable on a stable origin")
        .containsExactly(new ShardTrim(3, FIRST, ADDED, null));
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
  void doesNotRelyOnUnstableOrigin() {
    var first = copy(FIRST, ShardStatus.HEALTHY, true);
    var added = copy(ADDED, ShardStatus.HEALTHY, true);
    assertThat(
            ExcessReplicaPolicy.selectTrims(
                WRITE, List.of(first, added), true, "on-b"::equals, _ -> false))
        .isEmpty();
  }

  @Test
  void listsRemainingDamagedCopies() {
    var intact = copy(FIRST, ShardStatus.HEALTHY, true);
    var corrupt = copy(ADDED, ShardStatus.CORRUPT, true);
    assertThat(ExcessReplicaPolicy.damagedCopies(List.of(intact, corrupt), _ -> false))
        .containsExactly(corrupt);
    assertThat(
            ExcessReplicaPolicy.damagedCopies(
                List.of(intact, copy(ADDED, ShardStatus.ABSENT, false)), _ -> true))
        .as("an absent copy may return intact")
        .isEmpty();
    assertThat(
            ExcessReplicaPolicy.damagedCopies(
                List.of(corrupt, copy(FIRST, ShardStatus.MISSING, true)), _ -> true))
        .as("a shard without an intact copy needs a rebuild")
        .isEmpty();
  }
}
