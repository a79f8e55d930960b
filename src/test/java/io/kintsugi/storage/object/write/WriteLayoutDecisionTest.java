package io.kintsugi.storage.object.write;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.core.FailureCode;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

class WriteLayoutDecisionTest {
  @Test
  void refusalNamesTheFullOrigins() {
    var placement =
        new Placement(List.of(new OriginRef("c", "0")), 3, 2, null, null, List.of("a", "b"));
    assertThatThrownBy(
            () -> WriteLayoutDecision.require(new ErasureLayout(2, 1), "degrade", placement))
        .hasMessageContaining("No room on a, b");
  }

  @Test
  void usesTargetLayoutWithEnoughOrigins() {
    assertThat(WriteLayoutDecision.decide(new ErasureLayout(6, 2), "refuse", 8))
        .isEqualTo(write(6, 2));
    assertThat(WriteLayoutDecision.decide(new ErasureLayout(1, 0), "refuse", 1))
        .isEqualTo(write(1, 0));
  }

  @Test
  void reducesDataShardsBeforeParity() {
    assertThat(WriteLayoutDecision.decide(new ErasureLayout(6, 2), "degrade", 7))
        .isEqualTo(write(5, 2));
    assertThat(WriteLayoutDecision.decide(new ErasureLayout(6, 2), "degrade", 3))
        .isEqualTo(write(1, 2));
    assertThat(WriteLayoutDecision.decide(new ErasureLayout(3, 0), "degrade", 1))
        .isEqualTo(write(1, 0));
  }

  @Test
  void refusesWhenParityDoesNotFit() {
    assertThat(WriteLayoutDecision.decide(new ErasureLayout(6, 2), "degrade", 2))
        .isInstanceOf(WriteLayoutDecision.Refuse.class);
    assertThat(WriteLayoutDecision.decide(new ErasureLayout(1, 0), "degrade", 0))
        .isInstanceOf(WriteLayoutDecision.Refuse.class);
  }

  @Test
  void refusePolicyRejectsAnyShortage() {
    assertThat(WriteLayoutDecision.decide(new ErasureLayout(6, 2), "refuse", 7))
        .isInstanceOf(WriteLayoutDecision.Refuse.class);
  }

  @Test
  void reportsStorageErrorOnlyWhenCapacityIsTheCause() {
    var target = new ErasureLayout(6, 2);
    assertThat(code(target, "degrade", 2, 6)).isEqualTo(FailureCode.STORAGE_ERROR);
    assertThat(code(target, "degrade", 0, 3)).isEqualTo(FailureCode.STORAGE_ERROR);
    assertThat(code(target, "degrade", 0, 2)).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(code(target, "refuse", 6, 1)).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(code(target, "refuse", 6, 2)).isEqualTo(FailureCode.STORAGE_ERROR);
    assertThat(code(target, "degrade", 2, null)).isEqualTo(FailureCode.UNAVAILABLE);
  }

  @Test
  @DisplayName("C1: Replicated uses all writable origins and refuses writes below the quorum")
  void replicatesToAllWritableOriginsAboveQuorum() {
    var target = new ErasureLayout(6, 2);
    assertThat(decideReplicated(target, 5, 3))
        .isEqualTo(new WriteLayoutDecision.Write(new ErasureLayout(1, 4), 3));
    assertThat(decideReplicated(target, 1, 1))
        .isEqualTo(new WriteLayoutDecision.Write(new ErasureLayout(1, 0), 1));
    assertThat(decideReplicated(target, 40, 3))
        .isEqualTo(new WriteLayoutDecision.Write(new ErasureLayout(1, 8), 3));
    assertThat(decideReplicated(target, 2, 3)).isInstanceOf(WriteLayoutDecision.Refuse.class);
    assertThat(decideReplicated(target, 0, 1)).isInstanceOf(WriteLayoutDecision.Refuse.class);
    assertThat(decideReplicated(target, 40, 10))
        .hasToString(
            "Refuse[reason=10 durable replicas are required (replication_factor,"
                + " min_healthy_backends), but the maximum is 9]");
    var full = new Placement(origins(2), 8, 1, 3, null, null);
    assertThat(WriteLayoutDecision.failureCode(target, "degrade", full))
        .isEqualTo(FailureCode.STORAGE_ERROR);
    var unhealthy = new Placement(origins(2), 8, 0, 3, null, null);
    assertThat(WriteLayoutDecision.failureCode(target, "degrade", unhealthy))
        .isEqualTo(FailureCode.UNAVAILABLE);
  }

  private static WriteLayoutDecision decideReplicated(
      ErasureLayout target, int writable, int acks) {
    return WriteLayoutDecision.decide(
        target, "refuse", new Placement(origins(writable), 50, 0, acks, null, null));
  }

  private static List<OriginRef> origins(int count) {
    return Collections.nCopies(count, new OriginRef("disk", "1"));
  }

  private static FailureCode code(
      ErasureLayout target, String onShortage, int writable, @Nullable Integer full) {
    return WriteLayoutDecision.failureCode(
        target, onShortage, new Placement(origins(writable), 8, full, null, null, null));
  }

  private static WriteLayoutDecision write(int k, int m) {
    return new WriteLayoutDecision.Write(new ErasureLayout(k, m), m == 0 ? k : k + 1);
  }
}
