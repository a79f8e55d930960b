package io.kintsugi.heal.repair;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogOutageContract.Trim;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.EnumSource.Mode;

/// Tests which replicas are dropped when their origin is drained (C3, C6).
class ReplicaReleasePlanTest {
  private static ShardObservation copy(int index, ShardStatus evidence, boolean deep) {
    return ShardObservation.of(
        new ShardLocation(index, "a" + index, "o" + index, "i", true), evidence, deep, "");
  }

  private static ReplicaReleasePlan release(@Nullable Integer enough, ShardObservation... staying) {
    return ReplicaReleasePlan.of(
        List.of(copy(9, ShardStatus.HEALTHY, false)), List.of(staying), enough, _ -> true);
  }

  @Test
  void copiesEnoughThatWereReadWholeSuffice() {
    var first = copy(0, ShardStatus.HEALTHY, true);
    var second = copy(1, ShardStatus.HEALTHY, true);
    assertThat(release(2, first, second, copy(2, ShardStatus.HEALTHY, false)))
        .isEqualTo(new ReplicaReleasePlan.GiveUp(List.of(new Trim(9, "a9", "a0", 2))));
  }

  @Test
  void asManyAreReadWholeAsMustStay() {
    var copies =
        new ShardObservation[] {
          copy(0, ShardStatus.HEALTHY, false), copy(1, ShardStatus.HEALTHY, true)
        };
    assertThat(release(1, copies)).isInstanceOf(ReplicaReleasePlan.GiveUp.class);
    assertThat(release(2, copies)).isEqualTo(new ReplicaReleasePlan.LookFirst(List.of(0)));
  }

  @Test
  void oneTooFewOrNobodyKnowsHowManyIsNotNow() {
    var one = copy(0, ShardStatus.HEALTHY, true);
    assertThat(release(2, one)).isInstanceOf(ReplicaReleasePlan.NotNow.class);
    assertThat(release(null, one)).isInstanceOf(ReplicaReleasePlan.NotNow.class);
    assertThat(release(0)).as("at least one replica must remain").isInstanceOf(ReplicaReleasePlan.NotNow.class);
    assertThat(release(2, one, copy(1, ShardStatus.ABSENT, false)))
        .as("an absent replica does not count")
        .isInstanceOf(ReplicaReleasePlan.NotNow.class);
  }

  @ParameterizedTest
  @EnumSource(
      mode = Mode.EXCLUDE,
      names = {"HEALTHY", "ABSENT"})
  void nothingGoesWhileAnotherIsNotSound(ShardStatus evidence) {
    assertThat(release(1, copy(0, ShardStatus.HEALTHY, true), copy(1, evidence, true)))
        .isInstanceOf(ReplicaReleasePlan.NotNow.class);
  }

  @Test
  void twoOnOneOriginAreOneAndWhatHasJustReturnedIsNone() {
    var twin =
        ShardObservation.of(
            new ShardLocation(1, "a1", "o0", "i", true), ShardStatus.HEALTHY, true, "");
    assertThat(release(2, copy(0, ShardStatus.HEALTHY, true), twin))
        .isInstanceOf(ReplicaReleasePlan.NotNow.class);
    var leaving = List.of(copy(9, ShardStatus.HEALTHY, false));
    var staying = List.of(copy(0, ShardStatus.HEALTHY, true), copy(1, ShardStatus.HEALTHY, true));
    assertThat(ReplicaReleasePlan.of(leaving, staying, 2, "o0"::equals))
        .isInstanceOf(ReplicaReleasePlan.NotNow.class);
  }
}
