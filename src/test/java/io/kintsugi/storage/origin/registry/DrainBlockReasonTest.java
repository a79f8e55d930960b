package io.kintsugi.storage.origin.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.heal.OutageState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OutageContract.OriginOutage;
import io.kintsugi.contract.origin.OutageContract.OutageReport;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests the explanation of a drain whose origin cannot be read.
class DrainBlockReasonTest {
  private static final OriginDefinition DISK =
      OriginDefinition.of("a", OriginKind.LOCAL, Map.of("path", "/mnt/a"));

  @Test
  void disabledOriginBlocksItsDrainUntilItsShardsAreRebuilt() {
    var entry = new OriginRegistryEntry(DISK.toBuilder().enabled(false).build(), 0);
    assertThat(describe(entry, OutageState.DOWN)).contains("set a enabled=true", "mark-lost a");
    assertThat(describe(entry, OutageState.LOST)).isNull();
  }

  @Test
  void failedOriginBlocksItsDrainButStartingOriginDoesNot() {
    var entry = new OriginRegistryEntry(DISK, 0);
    assertThat(describe(entry, OutageState.DOWN)).isNull();
    entry.onDeployFailed("no credentials");
    assertThat(describe(entry, OutageState.DOWN)).contains("mark-lost a");
  }

  private static @Nullable String describe(OriginRegistryEntry entry, OutageState state) {
    var outage = new OriginOutage("a", state, Instant.EPOCH, null);
    var report = new OutageReport(List.of(outage), null, 0, null, Instant.EPOCH);
    return DrainBlockReason.describeSource(entry.definition(), entry.effectiveState(), report);
  }
}
