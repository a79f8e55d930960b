package io.kintsugi.storage.origin.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.heal.OutageState;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainObstacle;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainObstacles;
import io.kintsugi.contract.origin.CatalogRegistryContract.FindDrainObstacles;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OutageContract.OriginOutage;
import io.kintsugi.contract.origin.OutageContract.OutageReport;
import io.kintsugi.gateway.rest.RestBusStubs;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests the explanation of a drain whose origin cannot be read, or whose shards fit nowhere.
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

  @Test
  void directoriesOfOneDiskAreNotCalledFailureDomains() {
    var candidates =
        List.of(
            new CandidateOrigin("a1", "a1", true, null, "a", "a", "STANDARD"),
            new CandidateOrigin("a2", "a2", true, null, "a", "a", "STANDARD"),
            new CandidateOrigin("b2", "b2", true, null, "b", "b", "STANDARD"));
    var sources = List.of("b1");
    var obstacle =
        new DrainObstacle(DrainObstacle.Kind.LAYOUT, "files", new ErasureLayout(2, 2), sources);

    var reasons =
        DrainBlockReason.describe(
            new FindDrainObstacles(sources, candidates, 1, false, null),
            new DrainObstacles(List.of(obstacle), 0, null),
            RestBusStubs.policies(RunState.STOPPED));

    assertThat(reasons.get("b1")).startsWith("Origins left that can each take a shard: 3");
  }

  private static @Nullable String describe(OriginRegistryEntry entry, OutageState state) {
    var outage = new OriginOutage("a", state, Instant.EPOCH, null);
    var report = new OutageReport(List.of(outage), null, 0, null, Instant.EPOCH);
    return DrainBlockReason.describeSource(entry.definition(), entry.effectiveState(), report);
  }
}
