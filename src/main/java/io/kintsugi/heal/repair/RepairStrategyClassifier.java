package io.kintsugi.heal.repair;

import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.core.Pure;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/// Determines the strategy name reported for a repair. The name refers to the source: lost parity
/// is a `DataShardRepair`, and lost data is a `ParityShardRepair`.
@Pure
final class RepairStrategyClassifier {
  static final String DATA = "DataShardRepair";
  static final String PARITY = "ParityShardRepair";
  static final String HYBRID = "HybridRepair";
  static final String REPLICA = "ReplicaRepair";
  static final String MANIFEST = "ManifestRepair";

  private RepairStrategyClassifier() {}

  /// Returns null if nothing was repaired. Header or footer damage counts only if no blocks were
  /// lost.
  static @Nullable String classify(ErasureLayout layout, Collection<ShardObservation> repaired) {
    if (repaired.isEmpty()) {
      return null;
    }
    var lost = repaired.stream().filter(shard -> !shard.manifestOnly()).toList();
    if (lost.isEmpty()) {
      return MANIFEST;
    }
    if (layout.k() == 1) {
      return REPLICA;
    }
    boolean dataLost = lost.stream().anyMatch(shard -> shard.index() < layout.k());
    boolean parityLost = lost.stream().anyMatch(shard -> shard.index() >= layout.k());
    if (dataLost && parityLost) {
      return HYBRID;
    }
    return parityLost ? DATA : PARITY;
  }
}
