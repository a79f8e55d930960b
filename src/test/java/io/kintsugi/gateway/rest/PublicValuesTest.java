package io.kintsugi.gateway.rest;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.OutageState;
import io.kintsugi.core.FailureReason;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

/// Pins the API values that are derived from the names of enum constants. Clients branch on them,
/// so values may be added but never renamed.
class PublicValuesTest {
  @Test
  void failureReasons() {
    var expected =
        """
        block bucket cache-entry catalog change claim cluster content-length file gc-pass host id
        journal key key-file lease node origin part path policy raft rebuild request scan session
        shard size source staged-file strategy task upload version bucket-not-empty bucket-state
        checksum-mismatch delete-marker entity-too-small incomplete-body invalid-part
        invalid-part-order key-busy too-few-origins no-origin-available busy slow-down scan-ended
        file-changed file-unreadable directory-missing key-is-directory parent-is-file
        read-back-mismatch read-only read-stalled tree-overlap catalog-behind catalog-forked
        catalog-consistent journal-gap journal-diverged name-reserved retention-too-long
        """;
    assertThat(Arrays.stream(FailureReason.values()).map(FailureReason::toString))
        .contains(expected.strip().split("\\s+", -1));
  }

  @Test
  void healCauses() {
    assertThat(LabeledEnum.labels(HealCause.class))
        .containsExactly(
            "scan",
            "read",
            "write",
            "replace",
            "removed",
            "request",
            "backfill",
            "trim",
            "restripe",
            "drain",
            "rebalance");
  }

  @Test
  void outageAndCatalogStates() {
    assertThat(LabeledEnum.labels(OutageState.class))
        .containsExactly("down", "out", "lost", "returning");
    assertThat(LabeledEnum.labels(FenceCode.class))
        .containsExactly(
            "ready",
            "checking",
            "unfounded",
            "lost",
            "behind",
            "forked",
            "other-cluster",
            "rebuilding",
            "damaged",
            "unproven");
  }
}
