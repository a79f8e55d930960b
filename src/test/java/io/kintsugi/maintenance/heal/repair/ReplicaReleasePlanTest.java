package io.kintsugi.maintenance.heal.repair;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.CatalogOutageContract.ShardTrim;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.EnumSource.Mode;

/// Tests which replicas are dropped when their origin is drained (C3, C6).
class ReplicaReleasePlanTest {
  private static ShardObservation copy(int index, ShardStatus status, boolean deep) {
    return ShardObservation.of(
        new ShardLocation(index, "a" + index, "o" + index, "i", true), status, deep, "");
  }

  private static ReplicaReleasePlan release(
      @Nullable Integer minCopies, ShardObservation... remaining) {
    return ReplicaReleasePlan.decide(
        List.of(copy(9, ShardStatus.HEALTHY, false)), List.of(remaining), minCopies, _ -> true);
  }

  @Test
  void dropsWhenEnoughReplicasAreVerified() {
    var first = copy(0, ShardStatus.HEALTHY, true);
    var second = copy(1, ShardStatus.HEALTHY, true);
    assertThat(release(2, first, second, copy(2, ShardStatus.HEALTHY, false)))
        .isEqualTo(new ReplicaReleasePlan.Drop(List.of(new ShardTrim(9, "a9", "a0", 2))));
  }

  @Test
  void verifiesRequiredNumberOfReplicas() {
    var copies =
        new ShardObservation[] {
          copy(0, ShardStatus.HEALTHY, false), copy(1, ShardStatus.HEALTHY, true)
        };
    assertThat(release(1, copies)).isInstanceOf(ReplicaReleasePlan.Drop.class);
    assertThat(release(2, copies)).isEqualTo(new ReplicaReleasePlan.VerifyFirst(List.of(0)));
  }

  @Test
  void defersWhenMinimumIsUnmetOrUnknown() {
    var replica = copy(0, ShardStatus.HEALTHY, true);
    assertThat(release(2, replica)).isInstanceOf(ReplicaReleasePlan.Deferred.class);
    assertThat(release(null, replica)).isInstanceOf(ReplicaReleasePlan.Deferred.class);
    assertThat(release(0))
        .as("at least one replica must remain")
        .isInstanceOf(ReplicaReleasePlan.Deferred.class);
    assertThat(release(2, replica, copy(1, ShardStatus.ABSENT, false)))
        .as("an absent replica does not count")
        .isInstanceOf(ReplicaReleasePlan.Deferred.class);
  }

  @ParameterizedTest
  @EnumSource(
      mode = Mode.EXCLUDE,
      names = {"HEALTHY", "ABSENT"})
  void defersWhileRemainingReplicaIsUnhealthy(ShardStatus status) {
    assertThat(release(1, copy(0, ShardStatus.HEALTHY, true), copy(1, status, true)))
        .isInstanceOf(ReplicaReleasePlan.Deferred.class);
  }

  @Test
  void ignoresColocatedAndUnstableReplicas() {
    var colocated =
        ShardObservation.of(
            new ShardLocation(1, "a1", "o0", "i", true), ShardStatus.HEALTHY, true, "");
    assertThat(release(2, copy(0, ShardStatus.HEALTHY, true), colocated))
        .isInstanceOf(ReplicaReleasePlan.Deferred.class);
    var departing = List.of(copy(9, ShardStatus.HEALTHY, false));
    var remaining = List.of(copy(0, ShardStatus.HEALTHY, true), copy(1, ShardStatus.HEALTHY, true));
    assertThat(ReplicaReleasePlan.decide(departing, remaining, 2, "o0"::equals))
        .isInstanceOf(ReplicaReleasePlan.Deferred.class);
  }
}
